package ringfleet

import "github.com/ringfleet/ringfleet/internal/gateway"

// Transport carries frames to a device, over a connection that belongs to the program. [gateway.Transport] has the
// rules for its methods:
//
//	Send(ctx context.Context, frame []byte) error // sends a frame, which may be empty; it may block until ctx is done
//	Close(end invitation.End)                     // is called once, when the attachment has ended
type Transport = gateway.Transport

// AttachOptions describe the device of [Node.Attach]. [gateway.AttachOptions] has the details of its fields:
//
//	Identity *auth.Identity // the user whom the program has authenticated; nil: the Authenticator checks a token
//	Binary   bool           // selects protobuf's binary encoding instead of JSON
//	Address  netip.Addr     // the device's address, for the limits of an address
type AttachOptions = gateway.AttachOptions

// Attachment is a device's connection through a [Transport]. It has no goroutine while it is idle.
// [gateway.Attachment] has the rules for its methods:
//
//	Receive(frame []byte) // handles a frame from the device, and never blocks
//	Close()               // ends the attachment like a lost connection, so the device's calls wait for it
type Attachment = gateway.Attachment

// ConnectionEvent is the argument of [Config.OnConnection]. [gateway.ConnectionEvent] has the details of its fields:
//
//	User       invitation.User
//	Device     invitation.Device
//	Session    string         // the Session of the connection's auth.Identity
//	Connection uint64         // the same in both events of a connection
//	Connected  bool           // true after the login, and false after the end
//	End        invitation.End // why the node has closed the connection; 0 if it was lost
type ConnectionEvent = gateway.ConnectionEvent

// Attach connects a device whose frames travel on a connection of your own, such as the socket of a chat. Pass each
// frame of the device to Receive of the result, and call its Close when your connection ends. The node treats the
// device like one with a WebSocket, but you have to check the origin of a web page yourself.
//
// Your connection must lose no frame. For most sockets [Node.NewTunnelServer] is easier and safer.
// [gateway.Gateway.Attach] lists the errors.
func (n *Node) Attach(transport Transport, options AttachOptions) (*Attachment, error) {
	return n.node.Attach(transport, options, nil)
}
