// Package link carries envelopes between nodes: it has the implementations of cluster.Link.
//
//	Stream    over TCP, with mutual TLS if configured, between processes
//	Network   in memory, for tests and for several nodes in one process; faults on demand
//
// Start takes the function that receives envelopes, usually Router.Receive. Goroutines of the link call it, one at a
// time for each peer. It must not block, and must not keep the bytes after it returns.
//
// This package is no API: it is a part of the node, and may change in any release.
//
// # Stream
//
// Each node opens one connection to each other member, and sends envelopes only on that connection. So there are two
// connections between two nodes, and the nodes need not agree on one. A connection carries
//
//	8 bytes      "ringpeer", so that other programs are rejected before a frame is read
//	frames       4 bytes: a type and, in 3 bytes big-endian, a length; then the frame's body
//
// The first frame is a Hello (messages/peerpb), which the other node answers with a HelloAnswer. That node checks that
// the caller has reached the intended cluster, node and boot, that there is a common protocol version, and that the
// caller is a member. Then each frame carries an envelope, a ping, a pong or a stamp. A connection is closed if nothing
// was received for [StreamConfig.Timeout]. Because a ping waits behind all earlier envelopes, a busy node also sends
// pongs while it delivers the envelopes. The pongs of a node that is short of CPU time contain its
// [StreamConfig.Patience], and its peers add that to the timeout of both connections. [Stream.Contact] returns the age
// of the last pong. Frames of an unknown type are skipped.
//
// The Hello and its answer contain the clocks of both nodes. Envelopes are preceded by a stamp with the sender's clock
// in microseconds, and there is at most one stamp every 10 ms. From the stamps the receiver computes how long an
// envelope was delayed after Send, in a queue, a buffer or the network. The delay is the amount by which the difference
// between the two clocks exceeds its lowest value of the last minute or two. [Receive] gets the part of the delay above
// 50 ms. If a machine was suspended together with its clock, its messages seem too old for a minute or two. The
// measured difference is kept when a connection ends, as long as the peer's process has not restarted.
//
// The queue for a peer is a bounded buffer of bytes ([StreamConfig.Queue]). Goroutines that have run actors write it
// before they go idle ([Scheduler]), as far as possible without blocking. Otherwise, and always with TLS, a goroutine
// of the link writes it. Everything that is queued goes into one write, so a busy link needs fewer system calls for
// each message. [Stream.SendBatched] delays a message that is not urgent until the next message to the same peer, or
// for at most 20 ms.
//
// Each incoming connection has a goroutine that reads it.
//
// When a connection breaks, its queue is dropped and counted, and Send returns cluster.ErrUnreachable until there is a
// new connection. [StreamConfig.Evidence] is called for refused and broken connections in both directions, which are
// the first sign of the death of a process.
//
// Connections that are not from a peer are rejected, and each cause is logged once. Before the Hello a connection costs
// one goroutine for at most [StreamConfig.Timeout]; the number of such connections is limited.
//
// docs/contributors/adr/0009-link.md explains why ringfleet does not use protoactor's remote package.
package link
