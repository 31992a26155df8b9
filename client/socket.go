package client

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// Bounds of one connection.
const (
	readBuffer   = 1 << 10          // per connection; larger payloads bypass the buffer
	maxUnwritten = 16 << 20         // limit of unwritten bytes; a connection that exceeds it is closed
	keptBuffer   = 16 << 10         // larger buffers are freed after a burst
	writeTimeout = 10 * time.Second // how long a write may take
	closeTimeout = time.Second      // how long writing the close frame may take
)

// socket is a [wire.Link] over one WebSocket connection.
type socket struct {
	carrier  *WebSocket
	codec    wire.Codec
	conn     net.Conn
	receiver wire.Receiver
	owner    *connection     // gets the pongs; nil: a Client did not dial
	user     invitation.User // of the login
	liveness

	// Used by the reading goroutine only.
	reader    *bufio.Reader
	head      [ws.MaxHeaderSize]byte
	control   [ws.MaxControlFramePayloadSize]byte
	message   []byte // the parts of a message so far
	state     ws.State
	pingAfter time.Duration
	deadline  time.Time // the read deadline that is set
	renewal   renewal

	info atomic.Pointer[wire.Info] // nil before the Welcome
	ice  atomic.Pointer[keptICE]   // nil: no servers have come with a ring

	mu          sync.Mutex
	out         []byte           // frames to be written
	texts       protocol.Bundler // the frame that follows out
	spareBuffer []byte
	writing     bool
	closed      bool
	writeErr    error

	queries queries
}

func newSocket(carrier *WebSocket, conn net.Conn, early *bufio.Reader, receiver wire.Receiver) *socket {
	l := &socket{
		carrier: carrier, codec: carrier.codec(), conn: conn, receiver: receiver,
		state: ws.StateClientSide, pingAfter: positive(carrier.PingAfter, 30*time.Second),
	}
	l.opened = time.Now()
	var source io.Reader = l
	if early != nil { // frames that came with the response to the upgrade
		source = io.MultiReader(io.LimitReader(early, int64(early.Buffered())), l)
	}
	l.reader = bufio.NewReaderSize(source, readBuffer)
	return l
}

// read handles the node's frames until the connection is lost.
func (l *socket) read() {
	err := l.readMessages()
	l.stopRenewing()
	l.receiver.Lost(err)
	l.failQueries()
	_ = l.Close()
}

func (l *socket) readMessages() error {
	for {
		if err := l.await(); err != nil {
			return err
		}
		h, err := ws.ReadHeaderBuffer(l.reader, l.head[:])
		if err == nil {
			err = ws.CheckHeader(h, l.state)
		}
		switch {
		case err != nil:
			return fmt.Errorf("client: read: %w", err)
		case h.OpCode.IsControl():
			err = l.readControl(h)
		default:
			err = l.readData(h)
		}
		if err != nil {
			return err
		}
	}
}

// await waits for the first byte of a frame. After PingAfter without one it pings the node.
func (l *socket) await() error {
	if l.reader.Buffered() > 0 {
		return nil
	}
	now := time.Now()
	if l.deadline.Sub(now) < l.pingAfter-l.pingAfter/16 { // moving the deadline costs more than a slightly late ping
		l.deadline = now.Add(l.pingAfter)
		l.conn.SetReadDeadline(l.deadline)
	}
	_, err := l.reader.Peek(1)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		if err = l.write(ws.OpPing, nil); err != nil {
			return err
		}
		l.deadline = time.Now().Add(positive(l.carrier.PongTimeout, maxPongTimeout))
		l.conn.SetReadDeadline(l.deadline)
		if _, err = l.reader.Peek(1); errors.Is(err, os.ErrDeadlineExceeded) {
			return errNoPong
		}
	}
	if err != nil {
		return fmt.Errorf("client: read: %w", err)
	}
	return nil
}

func (l *socket) readControl(h ws.Header) error {
	payload := l.control[:h.Length] // CheckHeader bounds it
	if _, err := io.ReadFull(l.reader, payload); err != nil {
		return fmt.Errorf("client: read: %w", err)
	}
	switch h.OpCode {
	case ws.OpPing:
		return l.write(ws.OpPong, payload)
	case ws.OpPong:
		l.owner.receivePong(payload)
	case ws.OpClose:
		code, reason := ws.ParseCloseFrameData(payload)
		if end := invitation.End(code); end.Row().Name != "UNKNOWN" || code >= 4_000 && code < 5_000 {
			return &EndError{End: end}
		}
		return fmt.Errorf("client: the node closed the connection: %d %s", code, reason)
	}
	return nil
}

// readData reads one fragment of a message, and handles the message after the last.
func (l *socket) readData(h ws.Header) error {
	limit := positive(l.carrier.MaxFrame, 1<<20)
	if h.Length > int64(limit-len(l.message)) {
		return fmt.Errorf("client: read: a message over the limit of %d bytes", limit)
	}
	start := len(l.message)
	l.message = append(l.message, make([]byte, h.Length)...)
	if _, err := io.ReadFull(l.reader, l.message[start:]); err != nil {
		return fmt.Errorf("client: read: %w", err)
	}
	if !h.Fin {
		l.state = l.state.Set(ws.StateFragmented)
		return nil
	}
	l.state = l.state.Clear(ws.StateFragmented)
	err := l.received(l.message)
	l.message = l.message[:0]
	if cap(l.message) > readBuffer {
		l.message = nil
	}
	return err
}

func (l *socket) received(message []byte) error {
	frame, err := wire.DecodeDown(l.codec, message)
	switch {
	case errors.Is(err, wire.ErrUnknownFrame):
		return nil // a frame that only newer nodes send
	case err != nil:
		return fmt.Errorf("client: decode a frame of the node: %w", err)
	case frame.Down.Welcome != nil && frame.Info.Version != wire.ProtocolVersion:
		return &EndError{End: invitation.EndBadVersion}
	case frame.Down.Welcome != nil && l.user != "" && frame.Info.User != "" && frame.Info.User != l.user:
		return &EndError{End: invitation.EndUnauthorized, Refusal: invitation.TokenOtherUser.Refusal()}
	case frame.Token != nil:
		l.receiveTokenState(*frame.Token)
	case frame.Reply != nil && frame.Reply.ID == 0:
		l.keepICE(frame.Reply)
	case frame.Reply != nil:
		l.receiveQueryAnswer(frame.Reply)
	case frame.Queued:
		l.owner.ReceiveQueued()
	case frame.Heartbeat: // not requested by this client
	case frame.Down.Welcome != nil:
		l.info.Store(frame.Info)
		l.carrier.maxSent.Store(int64(frame.Info.MaxFrame))
		l.receiver.Receive(frame.Down)
	case frame.Pong != nil: // in a tunnel
		l.owner.receivePong(pongPayload(*frame.Pong))
	default:
		l.receiver.Receive(frame.Down)
	}
	return nil
}

// nodeInfo returns what the node has announced in its Welcome. The caller must not change it.
func (l *socket) nodeInfo() *wire.Info {
	if info := l.info.Load(); info != nil {
		return info
	}
	return new(wire.Info)
}
