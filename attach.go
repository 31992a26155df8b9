package ringfleet

import "github.com/ringfleet/ringfleet/gateway"

type (
	// Transport carries frames to a device, over a connection that belongs to the program.
	Transport = gateway.Transport
	// AttachOptions describe the device of [Node.Attach].
	AttachOptions = gateway.AttachOptions
	// Attachment is a device's connection through a [Transport].
	Attachment = gateway.Attachment
	// ConnectionEvent is the argument of [Config.OnConnection].
	ConnectionEvent = gateway.ConnectionEvent
)

// Attach connects a device whose frames travel on a connection of your own, such as the socket of a chat. Pass each
// frame of the device to Receive of the result, and call its Close when your connection ends. The node treats the
// device like one with a WebSocket, but you have to check the origin of a web page yourself.
//
// [gateway.Gateway.Attach] lists the errors, and docs/backends/embedding.md has an example.
func (n *Node) Attach(transport Transport, options AttachOptions) (*Attachment, error) {
	return n.node.Attach(transport, options)
}
