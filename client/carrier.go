package client

import (
	"context"

	"github.com/ringfleet/ringfleet/invitation"
)

// Carrier connects a device to a node: a [WebSocket], a [Tunneled] for a socket of your own, or the [ringfleet.Node]
// of a program that embeds it.
//
// A carrier of your own chooses one of these for each connection, and calls its Dial. It must pass the arguments and
// the results on unchanged.
//
// [ringfleet.Node]: https://pkg.go.dev/github.com/ringfleet/ringfleet#Node
type Carrier interface {
	// Dial opens a connection and sends login on it. It does not wait for the node's answer. ctx bounds Dial, not the
	// link. If the node rejects the login, the error is or wraps its [invitation.End], as an [*EndError] if the node
	// named a time to retry.
	Dial(ctx context.Context, login invitation.Login, receiver Receiver) (Link, error)
}

// Link is an open connection. The messages on it are not part of the API, so only ringfleet's carriers can make one.
type Link interface {
	// Close ends the connection without a logout. It may be called more than once.
	Close() error
}

// Receiver is the client's end of a [Link]. Only a [Client] can make one.
type Receiver interface {
	// Lost reports that the connection is lost, and why. The client then connects again. Lost does not block.
	Lost(err error)
}
