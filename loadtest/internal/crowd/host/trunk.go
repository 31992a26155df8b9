package host

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/mux"
)

// rejectedRetryAfter stands for the header Retry-After, with which a node rejects a WebSocket.
const rejectedRetryAfter = time.Second

var errCut = errors.New("the connection was closed without a reason")

// trunk is the shared connection to one node.
type trunk struct {
	conn   *mux.Conn
	ready  atomic.Bool
	echoes chan struct{} // gets a value for each echo, and is closed when all phones know that the connection is broken

	mu         sync.Mutex       // no receiver is called while it is held
	links      map[uint32]*link // nil: the connection is broken
	lastStream uint32
}

// link is one phone's connection to a node. It is a stream of a trunk, and has no goroutine. The phones do not use
// [client.Tunneled], because that needs three goroutines for each phone.
//
// A link answers the node's pings, but it sends no pings of its own.
type link struct {
	trunk    *trunk
	receiver wire.Receiver
	stream   uint32
}

// open opens a stream, and sends the login on it.
func (t *trunk) open(login invitation.Login, receiver client.Receiver) (client.Link, error) {
	t.mu.Lock()
	if t.links == nil {
		t.mu.Unlock()
		return nil, net.ErrClosed
	}
	t.lastStream++
	l := &link{trunk: t, receiver: wire.ReceiverOf(receiver), stream: t.lastStream}
	t.links[l.stream] = l
	t.mu.Unlock()
	frame := &wire.Login{Login: login, MinVersion: wire.ProtocolVersion, MaxVersion: wire.ProtocolVersion}
	if queue, ok := l.receiver.(wire.QueueReceiver); ok {
		queue.CompleteLogin(frame)
	}
	if err := l.send(mux.Open, wire.ClientFrame{Login: frame}); err != nil {
		t.remove(l.stream)
		return nil, err
	}
	return l, nil
}

// broken reports whether the connection has broken.
func (t *trunk) broken() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.links == nil
}

// remove removes a link and returns it, or nil if the stream has ended before.
func (t *trunk) remove(stream uint32) *link {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.links[stream]
	delete(t.links, stream)
	return l
}

// serve serves the connection until it breaks, and then tells all its phones.
func (t *trunk) serve() {
	err := t.conn.Serve(t.handle)
	t.ready.Store(false)
	t.mu.Lock()
	links := t.links
	t.links = nil
	t.mu.Unlock()
	for _, l := range links {
		l.receiver.Lost(err)
	}
	close(t.echoes)
}

func (t *trunk) handle(kind mux.Kind, stream uint32, payload []byte) {
	switch kind {
	case mux.Ready, mux.Unready:
		t.ready.Store(kind == mux.Ready)
	case mux.Close, mux.Reject:
		if l := t.remove(stream); l != nil {
			l.receiver.Lost(endError(kind, invitation.End(mux.End(payload))))
		}
	case mux.Frame:
		t.mu.Lock()
		l := t.links[stream]
		t.mu.Unlock()
		if l != nil {
			l.receive(payload)
		}
	case mux.Echo:
		t.echoes <- struct{}{}
	case mux.Open: // only devices open streams
	}
}

func endError(kind mux.Kind, end invitation.End) error {
	switch {
	case end == 0:
		return errCut
	case kind == mux.Reject:
		return &client.EndError{End: end, RetryAfter: rejectedRetryAfter}
	}
	return &client.EndError{End: end}
}

func (l *link) receive(payload []byte) {
	if len(payload) == 0 {
		_ = l.trunk.conn.Send(mux.Frame, l.stream, nil) // serve reports a broken connection
		return
	}
	frame, err := wire.DecodeDown(wire.Binary, payload)
	switch {
	case errors.Is(err, wire.ErrUnknownFrame):
	case err != nil:
		l.receiver.Lost(fmt.Errorf("decode a frame of the node: %w", err))
	case frame.Queued:
		if queue, ok := l.receiver.(wire.QueueReceiver); ok {
			queue.ReceiveQueued()
		}
	default:
		l.receiver.Receive(frame.Down) // the client ignores an empty Down
	}
}

// Say implements [wire.Link].
func (l *link) Say(up protocol.Up) error { return l.send(mux.Frame, wire.ClientFrame{Up: up}) }

// Hurry implements [wire.QueueLink].
func (l *link) Hurry() {
	_ = l.send(mux.Frame, wire.ClientFrame{Hurry: true}) // serve reports a broken connection
}

// payloads are buffers to encode into.
var payloads = sync.Pool{New: func() any { return new([]byte) }}

func (l *link) send(kind mux.Kind, frame wire.ClientFrame) (err error) {
	buffer := payloads.Get().(*[]byte)
	defer payloads.Put(buffer)
	*buffer, err = wire.EncodeUp((*buffer)[:0], wire.Binary, frame)
	if err != nil {
		return err
	}
	return l.trunk.conn.Send(kind, l.stream, *buffer)
}

// Request implements [wire.Link]. A trunk carries no requests.
func (*link) Request(context.Context, wire.RequestBody) (wire.ReplyBody, error) {
	return nil, errors.ErrUnsupported
}

// Close implements [wire.Link].
func (l *link) Close() error {
	if l.trunk.remove(l.stream) == nil {
		return nil
	}
	return l.trunk.conn.Send(mux.Close, l.stream, nil)
}
