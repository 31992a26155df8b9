package ringfleet

import (
	"context"
	"net/netip"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/gateway/tunnels"
)

// TunnelOptions describe the socket of [Node.NewTunnelServer]. The node logs a panic of their functions, and goes on.
type TunnelOptions struct {
	// Send sends a text to the app, which passes it to the TunnelClient of its SDK. It is required. It is called by one
	// goroutine at a time, and may block until ctx is done. After an error the SDK opens a new tunnel.
	Send func(ctx context.Context, message string) error
	// Identify returns the socket's user. It is called for each login and reconnect of the SDK, and may block until ctx
	// is done. Return [auth.ErrSignedOut] if the session has ended. After any other error the SDK tries again later.
	// Without Identify, [Config.Authenticator] checks the device's token.
	Identify func(ctx context.Context) (auth.Identity, error)
	// Move is called when the device should use another node, because this node stops or has too many devices. Close
	// the socket, so that your load balancer chooses again. Without Move the SDK opens a new tunnel in the same socket.
	Move func()
	// Address is the device's address, for the limits of an address. By default those limits do not apply.
	Address netip.Addr
}

// A TunnelServer is the node's end of one socket of your own, such as the socket of a chat. A tunnel is one connection
// of an SDK inside that socket, and a socket has one tunnel at a time.
//
// The socket may lose, repeat, delay and reorder messages. A missing message ends the tunnel. The SDK then opens a new
// tunnel, and its calls go on.
//
// A TunnelServer has no goroutine while it is idle. Its methods are safe for concurrent use.
type TunnelServer struct{ server *tunnels.Server }

// NewTunnelServer lets a device connect through a socket of your own. The node treats the device like one with a
// WebSocket, but you have to check the origin of a web page yourself. It panics if options.Send is nil.
func (n *Node) NewTunnelServer(options TunnelOptions) *TunnelServer {
	if options.Send == nil {
		panic("ringfleet: NewTunnelServer: TunnelOptions.Send is nil")
	}
	attach := func(transport gateway.Transport) (*gateway.Attachment, error) {
		return n.node.Attach(transport, gateway.AttachOptions{Address: options.Address}, options.Identify)
	}
	config := tunnels.Config{Send: options.Send, Move: options.Move, Attach: attach, Log: n.config.Logger}
	return &TunnelServer{tunnels.New(config)}
}

// Receive handles a text that the SDK's TunnelClient has sent, and ignores any other text. It never blocks, so one
// goroutine can read the messages of many users. If too many messages of a device wait, only its tunnel ends.
func (s *TunnelServer) Receive(message string) { s.server.Receive(message) }

// Close reports that the socket has ended. The device is not logged out, and its calls wait for it. Close does not
// block, and may be called more than once.
func (s *TunnelServer) Close() { s.server.Close() }
