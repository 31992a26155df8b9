// Package cluster routes messages between the nodes of a cluster. It knows members, shards and envelopes, but not the
// content of envelopes.
//
//	placement    which member owns which shard; pure
//	directory    where users' devices are connected; pure
//	membership   gossip → the immutable View of the members
//	link         carries envelopes to other nodes: in memory, or over TCP and TLS
//	balance      when a node sends devices to other nodes
//
// This package is no API: it is a part of the node, and may change in any release.
//
// # Usage
//
//	peers := …                           // a Link, of package link
//	router, err := cluster.NewRouter(cluster.Config{Self: "node-0", Codec: codec, Link: peers, Deliver: deliver})
//	peers.Start(router.Receive)
//	router.SetView(view)                 // for each new view of the membership
//
//	err = router.SendNode("node-1", kind, payload)
//	err = router.Send(shard, kind, payload)
//
// A message is addressed to a node, or to the owner of a shard. On this node its payload is passed to Config.Deliver;
// for another node it is encoded and passed to the link. If a node receives a message for a shard that its own view
// assigns to another owner, it forwards the message, up to a limit of hops.
//
// # Guarantees
//
// Messages arrive at most once. They are in order only if one goroutine sends them to one node over one connection.
// Homes need stronger guarantees, so they repeat their messages until they are answered. An error means that this node
// has dropped the message; nil does not mean that it arrives.
//
// No method blocks: every queue is bounded, and [ErrBusy] is returned when it is full.
//
// # Concurrency
//
// All methods are safe for concurrent use. The view is swapped atomically; a Send sees one view.
//
// # Failure
//
// Peers cannot harm a node: malformed envelopes, unknown kinds, versions or messages, and envelopes over the limit of
// hops are dropped and counted ([Stats]). A panic of the codec or of Deliver affects only the envelope that caused it,
// and is counted and logged.
//
// # Testing
//
// link.Network is a network in memory that loses, duplicates and delays envelopes and cuts connections as a test
// requires. It works in testing/synctest bubbles, and encodes envelopes just as they are encoded between processes.
package cluster
