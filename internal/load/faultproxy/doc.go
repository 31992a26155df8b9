// Package faultproxy simulates network faults between processes on one machine: a proxy in user space
// for TCP and UDP, which needs neither root nor a firewall.
//
// # Usage
//
// A door is an address of the proxy that forwards to one node. Each node advertises the door address that [Proxy.Open]
// returned instead of its own address. So all traffic to a node passes through the proxy, and [Proxy.Set] decides what
// happens to it, for each pair of nodes and each direction. One call of Set cuts one direction. Rules may change at any
// time, and also apply to data in transit.
//
// # Senders
//
// All nodes use the same address for a door, so the proxy must identify the sender. A memberlist node sends datagrams
// from the socket on which it receives them, so the source address of a datagram is the target of a door. That door
// identifies the sender. A TCP connection may come from any port, so the proxy asks [Config].Who for its sender
// (package fleet looks for the process that owns the socket). An unknown sender has the name "", and rules can be set
// for that name, too.
//
// A datagram is forwarded from the door of its sender, so that a reply to its source address also goes through the
// proxy.
//
// # Differences from a real network
//
// A cut is silent: datagrams vanish, streams stall, connections stay open, and the close of a connection is not
// forwarded either. When the cut ends, streams continue where they stopped (TCP would retransmit) if
// both ends still have the connection. Unlike a real network, the proxy accepts a new connection during a cut, but
// nothing comes back on it. If the dialer gives up during the cut, the other end is not notified. [Rule].Reset is the
// other way to break connections.
//
// A stream never loses single bytes. If its [Framing] is known, whole frames can be lost, duplicated and reordered
// instead; data without a known framing, such as TLS, passes unchanged.
//
// All queues are limited: above the limit datagrams are dropped, and streams are not read.
package faultproxy
