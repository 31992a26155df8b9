// Package link carries envelopes between nodes: it has the implementations of cluster.Link.
//
//	Stream    over TCP, with mutual TLS if configured, between processes
//	Network   in memory, for tests and for several nodes in one process; faults on demand
//
// Start passes the function that receives envelopes, usually Router.Receive. Goroutines of the link call it, one at a
// time for each peer. It must not block, and must not keep the bytes after it returns.
//
// # Stream
//
// Each node opens one connection to each other member, and sends envelopes only on that one. So there are two
// connections between two nodes, and the nodes need not agree on one. A connection carries
//
//	8 bytes      "ringpeer", so that other programs are refused before a frame is read
//	frames       4 bytes: a type and, in 3 bytes big-endian, a length; then the frame's body
//
// The first frame is a Hello (messages/peerpb), which the other node answers with a HelloAnswer. It checks that the
// cluster, the node and its start are those that the caller meant, that there is a common protocol version, and that
// the caller is a member. Then each frame carries an envelope, a ping, a pong or a stamp. A connection is closed if
// nothing was received for [StreamConfig.Timeout]. As a ping waits behind all earlier envelopes, a busy node also sends
// pongs while it delivers those. Frames of an unknown type are skipped.
//
// The Hello and its answer contain the clocks of both nodes. Envelopes follow a stamp with the sender's clock in
// microseconds, at most one in 10 ms. From these the receiver computes how long an envelope was delayed after Send, in
// a queue, a buffer or the network: by how much the difference of the two clocks exceeds its lowest value of the last
// minute or two. [Receive] gets the part over 50 ms. If a machine was suspended together with its clock, its messages
// seem too old for a minute or two. The measured difference is kept when a connection ends, for the same start of the
// peer's process.
//
// The queue for a peer is a bounded buffer of bytes ([StreamConfig.Queue]). Goroutines that have run actors write it
// before they rest ([Scheduler]), as far as possible without blocking; otherwise, and always with TLS, a goroutine of
// the link does. All that is queued goes into one write, so a busy link needs fewer system calls for each message.
// [Stream.SendBatched] delays a message that is not urgent until the next one to the same peer, or for at most 20 ms.
//
// Each incoming connection has a goroutine that reads it.
//
// When a connection breaks, its queue is dropped and counted, and Send returns cluster.ErrUnreachable until there is a
// new connection. [StreamConfig.Evidence] is called for refused and broken connections in both directions, which are
// the first sign of the death of a process.
//
// Connections that are not from a peer are refused, and each cause is logged once. Before the Hello a connection costs
// one goroutine for at most [StreamConfig.Timeout]; the number of these is limited.
//
// Why not protoactor's remote: docs/adr/0009-link.md.
package link
