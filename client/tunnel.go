package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// Tunnel is one connection to a node, inside a connection that belongs to your platform. The server passes its frames
// to ringfleet.Node.Attach. Frames may be empty. One goroutine calls Send, and another calls Receive.
type Tunnel interface {
	// Send sends a frame, which it may keep.
	Send(frame []byte) error
	// Receive waits for the next frame. It returns an error when the tunnel or your connection has ended.
	Receive() ([]byte, error)
	// Close ends the tunnel, and makes Send and Receive return. It is called once, by any goroutine.
	Close() error
}

// Tunneled is the [Carrier] for a platform with a connection of its own. Its fields must not be changed once it is used.
type Tunneled struct {
	// Open opens a tunnel. It is called for the login and for each reconnect. ctx bounds Open, not the tunnel.
	Open func(ctx context.Context) (Tunnel, error)
	// Binary must be the same as in the server's AttachOptions. The default is JSON.
	Binary bool
	// Token is as in [WebSocket]. It is needed only if the server attaches the device without an identity.
	Token func(ctx context.Context) (string, error)

	once     sync.Once
	settings WebSocket
}

// Dial implements [Carrier].
func (t *Tunneled) Dial(ctx context.Context, login invitation.Login, receiver Receiver) (Link, error) {
	if t.Open == nil {
		return nil, setupError{errors.New("client: a Tunneled without Open")}
	}
	t.once.Do(func() { t.settings.JSON, t.settings.Token = !t.Binary, t.Token })
	return t.settings.logIn(ctx, login, func() (*socket, error) {
		tunnel, err := t.Open(ctx)
		if err != nil {
			return nil, fmt.Errorf("client: open a tunnel: %w", err)
		}
		return newSocket(&t.settings, startBridge(tunnel, t.settings.codec()), nil, wire.ReceiverOf(receiver)), nil
	})
}

// A bridge makes a tunnel look like a WebSocket, so that a [socket] serves both. It is the socket's end of a pipe.
type bridge struct {
	net.Conn

	far         net.Conn // the other end of the pipe
	tunnel      Tunnel
	codec       wire.Codec
	closeTunnel func()
}

func startBridge(tunnel Tunnel, codec wire.Codec) *bridge {
	b := &bridge{tunnel: tunnel, codec: codec}
	b.Conn, b.far = net.Pipe()
	b.closeTunnel = sync.OnceFunc(func() { _ = tunnel.Close() })
	go b.copyToTunnel()
	go b.copyFromTunnel()
	return b
}

// Close implements net.Conn. The tunnel is closed after its last Send, or after a timeout if that Send blocks.
func (b *bridge) Close() error {
	time.AfterFunc(closeTimeout, b.closeTunnel)
	return b.Conn.Close()
}

func (b *bridge) copyToTunnel() {
	defer b.closeTunnel()
	for {
		h, err := ws.ReadHeader(b.far)
		if err != nil || h.OpCode == ws.OpClose {
			return
		}
		frame := make([]byte, h.Length) // a pong is an empty frame
		if _, err := io.ReadFull(b.far, frame); err != nil {
			return
		}
		ws.Cipher(frame, h.Mask, 0)
		if h.OpCode == ws.OpPing {
			frame, err = wire.EncodeUp(nil, b.codec, wire.ClientFrame{Ping: new(pingNumber(frame))})
		}
		if err != nil || b.tunnel.Send(frame) != nil {
			return
		}
	}
}

func (b *bridge) copyFromTunnel() {
	defer b.far.Close()
	for {
		frame, err := b.tunnel.Receive()
		op := ws.OpBinary
		if len(frame) == 0 {
			op = ws.OpPing
		}
		if err != nil || ws.WriteFrame(b.far, ws.NewFrame(op, true, frame)) != nil {
			return
		}
	}
}

// pingNumber returns the number of the Ping frame that replaces a WebSocket ping. Only a probe has a payload, of one
// byte.
func pingNumber(payload []byte) uint64 {
	if len(payload) == 0 {
		return 0
	}
	return uint64(payload[0]) + 1
}

// pongPayload is the inverse of pingNumber.
func pongPayload(number uint64) []byte {
	if number == 0 {
		return nil
	}
	return []byte{byte(number - 1)}
}
