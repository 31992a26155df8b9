package wire

import (
	"context"
	"fmt"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// Link is the open connection between a Go client and its node. The client calls Say from one goroutine at a time, and Close from any.
type Link interface {
	// Say sends a message. Messages are sent in the order of the calls. Say must not block, so a link with a full queue
	// returns an error. After an error the client closes the link and dials again. Neither side changes what up points to
	// afterwards; a repeated request is the same pointer again.
	Say(up protocol.Up) error
	// Request sends a request that the node answers without the device's home, and returns the body of the reply. It may
	// block until ctx is done, and is safe for concurrent use. The error is or wraps an [invitation.CallError], or
	// [errors.ErrUnsupported] if the node does not answer such requests. Any other error means that the connection was
	// lost.
	Request(ctx context.Context, body RequestBody) (ReplyBody, error)
	// Close ends the connection without a logout. It may be called more than once.
	Close() error
}

// Receiver is the client's end of a [Link]. Its methods do not block and are safe for concurrent use; a carrier may
// call them within its Dial and [Link.Say]. They may call [Link.Say] and [Link.Close], so a carrier must not call
// the Receiver while it holds a lock that Say or Close needs.
type Receiver interface {
	// Receive handles a message from the node. Messages are in the order of the calls. The client does not change what
	// down points to.
	Receive(down protocol.Down)
	// Lost reports that the connection is lost, and why. The client ignores what it receives afterwards.
	Lost(err error)
}

// QueueLink is a [Link] whose login can wait in the queue of a busy node.
type QueueLink interface {
	// Hurry sends that frame. It neither blocks nor calls the Receiver.
	Hurry()
}

// QueueReceiver has the methods that a [QueueLink] calls on its [Receiver].
type QueueReceiver interface {
	// CompleteLogin sets the fields of a login from which the node chooses its place in the queue, and the legs. Call it
	// right before the login is sent.
	CompleteLogin(login *Login)
	// ReceiveQueued handles a Queued frame.
	ReceiveQueued()
}

// LinkOf returns the [Link] behind a client.Link, which hides the methods from programs. It returns nil for nil.
func LinkOf(link interface{ Close() error }) Link { return unhide[Link](link) }

// ReceiverOf returns the [Receiver] behind a client.Receiver, which hides the methods from programs.
func ReceiverOf(receiver interface{ Lost(err error) }) Receiver { return unhide[Receiver](receiver) }

func unhide[T any](hidden any) T {
	whole, ok := hidden.(T)
	if !ok && hidden != nil {
		panic(fmt.Sprintf("client: a Carrier must pass the Receiver and the Link on unchanged, but has made a %T", hidden))
	}
	return whole
}
