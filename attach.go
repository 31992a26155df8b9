package ringfleet

import (
	"context"
	"net/netip"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/invitation"
)

// Transport carries frames to a device, over a connection that belongs to the program. Its methods may be called
// before Attach has returned.
type Transport interface {
	// Send sends a frame, which it may keep. It is called by one goroutine at a time, and may block until ctx is done.
	// Further frames wait meanwhile, up to the limits of a connection. An error ends the attachment.
	//
	// An empty frame is a ping, which the device answers with an empty frame. Pass both on like any other frame.
	Send(ctx context.Context, frame []byte) error
	// Close is called once, when the attachment has ended. A Send that is blocked may not have returned yet. end is 0 if
	// the program has closed the attachment, or if Send has failed before its deadline.
	//
	// With [invitation.EndShutdown] the device should move to another node, so close its connection. In all other cases
	// it is enough to tell the device.
	Close(end invitation.End)
}

// AttachOptions describe the device of [Node.Attach].
type AttachOptions struct {
	// Identity is the user whom the program has authenticated. Its Expires is required. If it is nil, the Authenticator
	// checks the device's token instead.
	Identity *auth.Identity
	// Binary selects protobuf's binary encoding. The default is JSON, which all SDKs support.
	Binary bool
	// Address is the device's address, for the limits of an address. By default those limits do not apply.
	Address netip.Addr
}

// Attachment is a device's connection through a [Transport]. It has no goroutine while it is idle. Its methods are safe
// for concurrent use.
type Attachment struct{ attachment *gateway.Attachment }

// Attach connects a device whose frames travel on a connection of your own, such as the socket of a chat. Pass each
// frame of the device to Receive of the result, and call its Close when your connection ends. The node treats the
// device like one with a WebSocket, but you have to check the origin of a web page yourself.
//
// Your connection must lose no frame. For most sockets [Node.NewTunnelServer] is easier and safer.
//
// The error wraps [invitation.EndShutdown] if the device should use another node, and [invitation.EndOverloaded] if it
// should try again later. Other errors are mistakes in the arguments. After an error transport is never called.
func (n *Node) Attach(transport Transport, options AttachOptions) (*Attachment, error) {
	attachment, err := n.node.Attach(transport, gateway.AttachOptions(options), nil)
	if err != nil {
		return nil, err
	}
	return &Attachment{attachment}, nil
}

// Receive handles a frame from the device, which it neither changes nor keeps. It never blocks. If too many frames
// wait, the attachment ends with [invitation.EndOverloaded], and the device connects again.
func (a *Attachment) Receive(frame []byte) { a.attachment.Receive(frame) }

// Close ends the attachment like a lost connection: the device is not logged out, and its calls wait for it. Close does
// not block, and may be called more than once.
func (a *Attachment) Close() { a.attachment.Close() }
