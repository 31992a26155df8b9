package cluster

import "errors"

// Link sends envelopes to other nodes. Package link has the implementations. All methods must be safe for concurrent
// use.
type Link interface {
	// Send queues a copy of an envelope for a peer, and never waits. The error is [ErrBusy], or [ErrUnreachable] if there
	// is no connection to the peer. nil does not mean that the envelope arrives: envelopes in flight are lost with a
	// connection.
	Send(to Member, envelope []byte) error
	// SetPeers sets the other members. Connections to former members are closed, and their queues are dropped.
	SetPeers(peers []Member)
}

// Batcher is a [Link] that can delay an envelope to write it together with others, which saves a system call and a
// wake-up.
type Batcher interface {
	// SendBatched is Send for an envelope that is not urgent: it is written with the next envelope to that peer, or after
	// some milliseconds. The order of the envelopes is preserved.
	SendBatched(to Member, envelope []byte) error
}

// The errors of sending. The message was dropped.
var (
	// ErrBusy means that a queue on this node is full. If Deliver returns it, the receiver's queue is full. Retry later.
	ErrBusy = errors.New("cluster: too many messages wait: try again later")
	// ErrUnreachable means that there is no connection to the owner, and no other member to forward the message. Retry
	// later, when there is a connection or another owner.
	ErrUnreachable = errors.New("cluster: the node cannot be reached: try again later")
	// ErrNoOwner means that this node knows no member that serves. Retry later, or at another node.
	ErrNoOwner = errors.New("cluster: no member serves")
	// ErrNoNode means that the node is not in the view. It is gone, with its connections.
	ErrNoNode = errors.New("cluster: no such node")
	// ErrTooLarge means that the encoded message exceeds Config.MaxEnvelope. Do not retry.
	ErrTooLarge = errors.New("cluster: the message is too large for another node")
)
