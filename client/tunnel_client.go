package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire/envelope"
)

// maxUnread limits the bytes that wait for Receive in one tunnel. A tunnel that exceeds it ends.
const maxUnread = 16 << 20

var (
	errTunnelClosed   = errors.New("the node has closed the tunnel")
	errTunnelLoss     = errors.New("a message of the tunnel was lost")
	errTunnelUnread   = errors.New("too many messages of the tunnel are unread")
	errSocketHasEnded = errors.New("the platform's socket has ended")
)

// A TunnelClient is the device's end of a socket that belongs to your platform. The server passes its messages to a
// ringfleet.TunnelServer. The socket may lose, repeat, delay and reorder messages. Give its Open to a [Tunneled]
// without Binary:
//
//	carrier := &client.Tunneled{Open: tunnels.Open}
//
// It serves one [Client] at a time, and may outlive the socket. Its methods are safe for concurrent use.
type TunnelClient struct {
	sender *envelope.Sender

	mu      sync.Mutex                 // also guards the fields of the tunnels
	tunnels map[string]*numberedTunnel // by the id of their Open
}

// NewTunnelClient returns a client that sends its messages with send. send is called by one goroutine at a time, and
// may block until ctx is done. While the socket is down, it should return an error or drop the message.
func NewTunnelClient(send func(ctx context.Context, message string) error) *TunnelClient {
	return &TunnelClient{sender: envelope.NewSender(send), tunnels: map[string]*numberedTunnel{}}
}

// Open opens a tunnel. It asks the node once a second until ctx is done, so the socket need not be open yet.
func (c *TunnelClient) Open(ctx context.Context) (Tunnel, error) {
	t := &numberedTunnel{client: c, request: envelope.NewID(), changed: make(chan struct{}, 1)}
	t.ctx, t.cancel = context.WithCancelCause(context.Background())
	c.mu.Lock()
	c.tunnels[t.request] = t
	t.ask()
	c.mu.Unlock()
	select {
	case <-t.changed:
		return t, nil
	case <-t.ctx.Done():
		return nil, context.Cause(t.ctx)
	case <-ctx.Done():
		_ = t.Close()
		return nil, fmt.Errorf("no answer through the platform's socket: %w", context.Cause(ctx))
	}
}

// Receive handles a text that the server's TunnelServer has sent, and ignores any other text. It does not block.
func (c *TunnelClient) Receive(message string) {
	m, ok := envelope.Parse(message)
	if !ok {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch m.Kind {
	case envelope.Opened:
		if t := c.tunnels[m.ID]; t != nil && t.ID == "" {
			t.ID = m.Text
			t.signal()
		}
	case envelope.Frame, envelope.Check, envelope.Ack, envelope.Close:
		for _, t := range c.tunnels {
			if t.ID == m.ID {
				t.receive(m)
				return
			}
		}
		c.sender.Post(envelope.Message{Kind: envelope.Close, ID: m.ID})
	case envelope.Open: // only a device sends it
	}
}

// Disconnected reports that the socket has ended. The [Client] then opens a new tunnel.
func (c *TunnelClient) Disconnected() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range c.tunnels {
		t.forget(errSocketHasEnded)
	}
}

// A numberedTunnel is a tunnel of a [TunnelClient]. Its unexported methods are called with the client's mutex held.
type numberedTunnel struct {
	envelope.Counts // ID is empty until the node has answered

	client  *TunnelClient
	request string
	ctx     context.Context // is done after the end
	cancel  context.CancelCauseFunc
	changed chan struct{} // gets an element when the tunnel has opened, and when a frame has arrived
	timer   *time.Timer   // nil: no answer is missing
	unread  []string
	bytes   int // of unread
}

// Send implements [Tunnel].
func (t *numberedTunnel) Send(frame []byte) error {
	ctx, cancel := context.WithTimeout(t.ctx, writeTimeout)
	defer cancel()
	return t.client.sender.Send(ctx, func() (envelope.Message, error) {
		t.client.mu.Lock()
		defer t.client.mu.Unlock()
		t.awaitAnswer()
		return t.Message(envelope.Frame, string(frame)), context.Cause(t.ctx)
	})
}

// Receive implements [Tunnel]. It returns the frames that have arrived before the end, such as an Ending.
func (t *numberedTunnel) Receive() ([]byte, error) {
	t.client.mu.Lock()
	defer t.client.mu.Unlock()
	for len(t.unread) == 0 {
		if err := context.Cause(t.ctx); err != nil {
			return nil, err
		}
		t.client.mu.Unlock()
		select {
		case <-t.changed:
		case <-t.ctx.Done():
		}
		t.client.mu.Lock()
	}
	frame := t.unread[0]
	t.unread[0], t.unread = "", t.unread[1:]
	t.bytes -= len(frame)
	return []byte(frame), nil
}

// Close implements [Tunnel].
func (t *numberedTunnel) Close() error {
	t.client.mu.Lock()
	defer t.client.mu.Unlock()
	t.end(net.ErrClosed)
	return nil
}

func (t *numberedTunnel) receive(m envelope.Message) {
	t.Count(m, t.queue)
	switch {
	case t.ctx.Err() != nil:
		return
	case t.Closed():
		t.end(errTunnelClosed)
		return
	case m.Kind == envelope.Check:
		t.client.sender.Post(t.Message(envelope.Ack, ""))
	}
	t.AwaitMissing(&t.client.mu, func() { t.end(errTunnelLoss) })
}

// queue keeps a frame for Receive.
func (t *numberedTunnel) queue(frame string) {
	if t.bytes+len(frame) > maxUnread {
		t.end(errTunnelUnread)
		return
	}
	t.unread = append(t.unread, frame)
	t.bytes += len(frame)
	t.signal()
}

func (t *numberedTunnel) signal() {
	select {
	case t.changed <- struct{}{}:
	default:
	}
}

// ask asks the node for what is missing: the answer to the Open, or the confirmation of the frames.
func (t *numberedTunnel) ask() {
	switch {
	case t.ctx.Err() != nil:
	case t.ID == "":
		t.client.sender.Post(envelope.Message{Kind: envelope.Open, ID: t.request})
		t.awaitAnswer()
	case t.Confirmed < t.Sent:
		t.client.sender.Post(t.Message(envelope.Check, ""))
		t.awaitAnswer()
	}
}

func (t *numberedTunnel) awaitAnswer() {
	if t.timer != nil || t.ctx.Err() != nil {
		return
	}
	t.timer = time.AfterFunc(envelope.RepeatAfter, func() {
		t.client.mu.Lock()
		defer t.client.mu.Unlock()
		t.timer = nil
		t.ask()
	})
}

// end ends the tunnel, and tells the node.
func (t *numberedTunnel) end(cause error) {
	if t.ID != "" && t.ctx.Err() == nil {
		t.client.sender.Post(t.Message(envelope.Close, ""))
	}
	t.forget(cause)
}

func (t *numberedTunnel) forget(cause error) {
	delete(t.client.tunnels, t.request)
	t.cancel(cause)
	t.Discard()
	if t.timer != nil {
		t.timer.Stop()
	}
}
