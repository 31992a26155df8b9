package gateway

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// An attached device has a conn like any other, so that all limits, timeouts and queues exist only once. This file adds
// the WebSocket header to each frame that enters the conn, and removes it from each frame that leaves. An empty frame
// stands for a ping or a pong.

// Transport carries frames to a device. The type of this name in package ringfleet has the rules for its methods.
type Transport interface {
	Send(ctx context.Context, frame []byte) error
	Close(end invitation.End)
}

// AttachOptions describe the device of [Gateway.Attach]. The type of this name in package ringfleet explains the fields.
type AttachOptions struct {
	Identity *auth.Identity
	Binary   bool
	Address  netip.Addr
}

// Attachment is a device's connection through a [Transport]. It has no goroutine while it is idle. Its methods are safe
// for concurrent use.
type Attachment struct {
	conn *conn

	mu      sync.Mutex // lock it before the mutex of conn
	reading bool       // a goroutine is the reader, and handles waiting before it stops
	closed  bool       // the reader ends the attachment after the last waiting frame
	waiting list.List  // of []byte: frames that have arrived while the reader was busy
	bytes   int        // of waiting; they are counted in Gateway.buffered
}

// Attach connects a device whose frames the program carries. The device's first frame is its login. The connection
// counts as a WebSocket in all limits and metrics. The program has to check the origin of a web page itself.
//
// The error wraps [invitation.EndShutdown] if the device should use another node, and [invitation.EndOverloaded] if it
// should try again later. Other errors are mistakes in the arguments. After an error transport is never called.
func (g *Gateway) Attach(transport Transport, options AttachOptions) (*Attachment, error) {
	return g.AttachWith(transport, options, nil)
}

// AttachWith is [Gateway.Attach] for a program that has to look the user up. Unless identify is nil, its result
// replaces options.Identity. It is called once, at the device's login, and may block until ctx is done.
// [auth.ErrSignedOut] rejects the login. After any other error the device tries again.
func (g *Gateway) AttachWith(
	transport Transport, options AttachOptions, identify func(ctx context.Context) (auth.Identity, error),
) (*Attachment, error) {
	if transport == nil {
		return nil, errors.New("gateway: attach: the transport is nil")
	}
	hello := credentials{Request: auth.Request{Address: options.Address}, identify: identify}
	if who := options.Identity; who != nil {
		if err := checkIdentity(who); err != nil {
			return nil, fmt.Errorf("gateway: attach: %w", err)
		}
		hello.identity = new(*who)
	}
	refused := &refusedDraining
	if !g.draining.Load() {
		refused = g.admission.enter(options.Address)
	}
	if refused != nil {
		g.stats.countUpgradeRefusal(refused.name)
		return nil, fmt.Errorf("gateway: attach: %s: %w", refused.text, refusalEnds[refused])
	}
	codec := wire.JSON
	if options.Binary {
		codec = wire.Binary
	}
	c := g.newConn(g.now(), codec, hello)
	c.nc = &transportWriter{conn: c, transport: transport}
	g.register(c)
	g.endIfDraining(c)
	return &Attachment{conn: c}, nil
}

// Receive handles a frame from the device. It neither changes nor keeps the frame, and ignores it after the end of the
// attachment.
//
// It never blocks. Frames wait in a queue during the login, and while many of the device's calls wait for
// Config.MayInvite. If the queue exceeds Config.QueueFrames or Config.QueueBytes, the attachment ends with
// [invitation.EndOverloaded], and the device connects again.
func (a *Attachment) Receive(frame []byte) {
	if !a.startReading(frame) {
		return
	}
	work := a.feed(frame)
	if work != nil || !a.stopReading() {
		go a.readOnGoroutine(work)
	}
}

// Close ends the attachment like a lost connection: the device is not logged out, and its calls wait for it. A login
// in progress is abandoned. The waiting frames of a device that has logged in are still handled. Close does not block,
// and may be called more than once.
func (a *Attachment) Close() {
	c := a.conn
	c.mu.Lock()
	welcomed := c.welcomed
	c.mu.Unlock()
	a.mu.Lock()
	a.closed = true
	leftToReader := a.reading && welcomed
	a.mu.Unlock()
	if !leftToReader {
		c.tearDown()
	}
}

// startReading makes the caller the reader, and returns true. If there already is a reader, it queues the frame.
func (a *Attachment) startReading(frame []byte) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	c, config := a.conn, &a.conn.g.config
	if a.closed {
		return false
	}
	if !a.reading {
		a.reading = c.startReading(false)
		return a.reading
	}
	full := a.waiting.Len() >= config.QueueFrames || a.bytes+len(frame) > config.QueueBytes ||
		c.g.buffered.Load()+int64(len(frame)) > config.MaxBuffered
	if full {
		c.finish(protocol.Ending{End: invitation.EndOverloaded, RetryAfter: config.RetryAfter},
			"too many frames of this device wait to be handled; reconnect after the given time")
		return false
	}
	a.waiting.PushBack(slices.Clone(frame))
	a.countLocked(len(frame))
	return false
}

// stopReading gives up the caller's role as the reader, and returns true. If a frame waits, it returns false instead.
func (a *Attachment) stopReading() bool {
	a.mu.Lock()
	if a.waiting.Len() > 0 {
		a.mu.Unlock()
		return false
	}
	a.reading = false
	a.conn.stopReading()
	closed := a.closed
	a.mu.Unlock()
	if closed {
		a.conn.tearDown()
	}
	return true
}

func (a *Attachment) countLocked(n int) {
	a.bytes += n
	a.conn.g.buffered.Add(int64(n))
}

// takeWaiting removes the oldest frame from the queue, which must not be empty.
func (a *Attachment) takeWaiting() []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	frame := a.waiting.Remove(a.waiting.Front()).([]byte)
	a.countLocked(-len(frame))
	return frame
}

// readOnGoroutine does work that may block, and is the reader until the queue is empty. work may be nil.
func (a *Attachment) readOnGoroutine(work func()) {
	for {
		if work != nil {
			a.conn.workSafely(work)
		}
		if a.stopReading() {
			return
		}
		work = a.feed(a.takeWaiting())
	}
}

// feed is [conn.feed] for a whole frame without a header. Only the reader calls it.
func (a *Attachment) feed(frame []byte) (work func()) {
	c := a.conn
	op := c.opcode()
	if len(frame) == 0 {
		op = ws.OpPong
	}
	buf := readBuffers.Get().(*[readSize]byte)
	defer readBuffers.Put(buf)
	header := len(appendClientHeader(buf[:0], op, len(frame)))
	for ; header+len(frame) > 0 && !c.discarding; header = 0 {
		n := copy(buf[header:], frame)
		frame = frame[n:]
		work = c.feedSafely(buf[:header+n]) // only the last part of a frame can return work
	}
	return work
}

// appendClientHeader is appendHeader for the frame of a client. Its mask is zero, which leaves the payload as it is.
func appendClientHeader(b []byte, op ws.OpCode, n int) []byte {
	const masked = 0x80
	start := len(b)
	b = appendHeader(b, op, n)
	b[start+1] |= masked
	return append(b, 0, 0, 0, 0)
}

// transportWriter is the [socketWriter] of an attached device.
type transportWriter struct {
	conn      *conn
	transport Transport
	deadline  time.Time
}

const transportPanic = "panic in the transport of an attached device"

// SetWriteDeadline implements socketWriter.
func (w *transportWriter) SetWriteDeadline(t time.Time) error {
	w.deadline = t
	return nil
}

// Write implements socketWriter. data consists of whole WebSocket frames.
func (w *transportWriter) Write(data []byte) (int, error) {
	ctx, cancel := context.WithDeadline(context.Background(), w.deadline)
	defer cancel()
	defer context.AfterFunc(ctx, w.giveUp)()
	for rest := slices.Clone(data); len(rest) > 0; {
		h, size, _ := parseHeader(rest) // the gateway has written the header
		if h.OpCode == ws.OpClose {
			return 0, net.ErrClosed // no answer will come, so the connection ends at once
		}
		end := size + int(h.Length)
		if err := w.send(ctx, rest[size:end:end]); err != nil {
			return 0, err
		}
		rest = rest[end:]
	}
	return len(data), nil
}

// giveUp ends the attachment at the write deadline, even if Send ignores its context.
func (w *transportWriter) giveUp() {
	w.conn.finish(protocol.Ending{End: invitation.EndSlowReader}, "")
	w.conn.tearDown()
}

func (w *transportWriter) send(ctx context.Context, frame []byte) error {
	c := w.conn
	c.mu.Lock()
	dead := c.dead
	c.mu.Unlock()
	err := net.ErrClosed
	if !dead {
		c.g.contain(transportPanic, func() { err = w.transport.Send(ctx, frame) })
	}
	if ctx.Err() != nil {
		return os.ErrDeadlineExceeded
	}
	return err
}

// Close implements socketWriter.
func (w *transportWriter) Close() error {
	c := w.conn
	c.mu.Lock()
	end := c.end
	c.mu.Unlock()
	c.g.contain(transportPanic, func() { w.transport.Close(end) })
	return nil
}
