// Package faultproxy simulates network faults between processes on one machine: a proxy in user space
// for TCP and UDP, which needs neither root nor a firewall.
//
// # Usage
//
// Each node advertises the address of a door of the proxy in place of its own,
// which [Proxy.Open] returned. So all traffic to a node passes the proxy, and [Proxy.Set] decides
// what happens to it, for each pair of nodes and each direction: a cut in one direction only is one
// call. Rules may change at any time, and apply to data in transit.
//
// # Senders
//
// All nodes use the same address of a door, so the proxy must find the sender. A datagram comes from the socket
// behind one of its own doors, as a node of memberlist sends from the socket on which it receives; that is its
// sender. A TCP connection comes from any port; [Config].Who is asked for its sender (package fleet looks for the
// process that has the socket). An unknown sender is "", for which there may be rules, too.
//
// A datagram is passed on from the door of its sender, so that an answer to where it came from goes through
// the proxy again.
//
// # Differences from a real network
//
// A cut is silent: datagrams vanish, streams stand still, connections are not closed, and no end of one passes
// either. When the cut ends, streams go on where they stood, as repeated segments would, if both ends still
// have them. A new connection is accepted during a cut, which a real one would not be, but nothing comes
// back on it; if its maker gives up during the cut, the other end is not notified. [Rule].Reset is the other way that
// connections die.
//
// A stream loses no bytes in its middle. If its [Framing] is known, whole frames can be lost, duplicated and
// reordered instead; data without a known framing, such as TLS, passes unchanged.
//
// All queues are limited: above the limit datagrams are dropped, and streams are not read.
package faultproxy
