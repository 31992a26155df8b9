package client

import (
	"context"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// Carrier connects a device to a node. [WebSocket] is one; a [ringfleet.Node] is another, for programs that embed a
// node.
//
// [ringfleet.Node]: https://pkg.go.dev/github.com/ringfleet/ringfleet#Node
type Carrier interface {
	// Dial opens a connection and sends login on it. It does not wait for the Welcome: receiver gets that like any other
	// message from the node, possibly before Dial returns. ctx bounds Dial, not the link. If the node rejects the login,
	// the error is or wraps its [invitation.End], as an [*EndError] if the node named a time to retry.
	Dial(ctx context.Context, login invitation.Login, receiver Receiver) (Link, error)
}

// Link is an open connection. The client calls Say from one goroutine at a time, and Close from any.
type Link interface {
	// Say sends a message. Messages are sent in the order of the calls. Say must not block, so a link with a full queue
	// returns an error. After an error the client closes the link and dials again. Neither side changes what up points to
	// afterwards; a repeated request is the same pointer again.
	Say(up protocol.Up) error
	// Request sends a request that the node answers without the device's home, and returns the body of the reply. It may
	// block until ctx is done, and is safe for concurrent use. The error is or wraps an [invitation.CallError], or
	// [errors.ErrUnsupported] if the node does not answer such requests. Any other error means that the connection was
	// lost.
	Request(ctx context.Context, body wire.RequestBody) (wire.ReplyBody, error)
	// Close ends the connection without a logout. It may be called more than once.
	Close() error
}

// Receiver is the client's end of a [Link]. Its methods do not block and are safe for concurrent use; a carrier may
// call them within [Carrier.Dial] and [Link.Say]. They may call [Link.Say] and [Link.Close], so a carrier must not call
// the Receiver while it holds a lock that Say or Close needs.
type Receiver interface {
	// Receive handles a message from the node. Messages are in the order of the calls. The client does not change what
	// down points to.
	Receive(down protocol.Down)
	// Lost reports that the connection is lost, and why. The client ignores what it receives afterwards.
	Lost(err error)
}
