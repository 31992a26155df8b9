// Package fleet runs nodes as real processes, as operators do, and kills, pauses and partitions them.
//
// A [Process] is any program with its [Log]. A [Fleet] has nodes that find each other, and a [Load] makes calls through
// them. Network faults come from package faultproxy, which needs no privileges, or from a [Network] of namespaces, in
// which the kernel's TCP sees real delay and loss. Package faults injects faults by a random schedule, and package
// chaos judges the calls meanwhile.
//
// # Usage
//
//	binaries, err := fleet.Build(ctx, fleet.BuildOptions{})
//	defer binaries.Remove()
//	f, err := fleet.New(fleet.Config{Binary: binaries.Path("node"), Proxied: true})
//	defer f.Close()
//	a, err := f.Add(ctx, fleet.NodeOptions{Name: "a"}) // and b and c
//	err = f.Settled(ctx)                               // all see all, and have their shards
//	f.Proxy().Set("a", "b", faultproxy.Rule{Cut: true})
//	err = a.Kill()
//	err = a.Start(ctx, fleet.StartOptions{NewAddress: true})
//
// # Addresses
//
// On Linux each node takes its own address from 127.0.0.0/8, and takes another address when it is restarted with
// [StartOptions].NewAddress. On other systems all nodes share 127.0.0.1. A node uses free ports, and keeps them as long
// as it keeps its address. Nodes find each other through a file with the gossip addresses of all nodes.
//
// With [Config].Proxied the nodes connect to each other through a [faultproxy.Proxy]. Clients and operators connect
// directly. The proxy knows the sender of a datagram by its address. A TCP connection comes from any port, so the
// fleet looks up in /proc which process has the socket. This works with TLS and with encrypted gossip, but on Linux
// only.
//
// A node with a [Host] runs in that network namespace instead, on the default ports.
//
// # Failure
//
// No process outlives the fleet. Close kills them all, and on Linux the kernel kills them if this process exits without
// calling Close. A node's output goes to a file, and errors include its last lines. Nothing is retried, so the node
// does not run after Add or Start has returned an error.
//
// All types are safe for concurrent use. Starts and stops of the same node happen one after the other.
package fleet
