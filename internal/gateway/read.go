package gateway

import (
	"io"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// The number of input bytes that are discarded between the start of a disconnect and the closing of the socket. If a
// socket is closed with unread input, the client may not receive the close frame.
const (
	maxDiscard = 1 << 20      // after the close frame was written
	maxUnread  = 2 * maxLarge // before the close frame was written
)

// A partialMessage holds the received part of an incomplete message.
type partialMessage struct {
	raw   *buffer   // an incomplete frame; nil: none
	msg   []byte    // the payload of the complete fragments
	op    ws.OpCode // of the message; 0: no fragment was received
	large *large    // set instead of msg if the message is too large
}

// readLoop is the reader of a connection without a poller. It waits for one byte, so that an idle connection has no
// buffer. A client's frame has at least six bytes, so that the second read does not wait for the next frame.
func (c *conn) readLoop(socket io.Reader, first []byte) {
	defer c.endReading()
	c.feedAll(first)
	for {
		if _, err := socket.Read(c.firstByte[:]); err != nil {
			return
		}
		buf := readBuffers.Get().(*[readSize]byte)
		buf[0] = c.firstByte[0]
		n, err := socket.Read(buf[1:])
		c.feedAll(buf[:1+n])
		readBuffers.Put(buf)
		if err != nil {
			return
		}
	}
}

// endReading tears down a connection that cannot be read any further.
func (c *conn) endReading() {
	c.mu.Lock()
	c.reading = false
	c.releaseLocked()
	c.mu.Unlock()
	c.tearDown()
}

// feedAll is feed for a reader that may block: it does the work that feed returns.
func (c *conn) feedAll(data []byte) {
	for work := c.feedSafely(data); work != nil; work = c.feedSafely(nil) {
		c.workSafely(work)
	}
}

func (c *conn) feedSafely(data []byte) func() {
	defer c.recoverPanic()
	return c.feed(data)
}

func (c *conn) workSafely(work func()) {
	defer c.recoverPanic()
	work()
}

// feed handles the frames in data, continuing any incomplete frame from the previous call. If data ends with an
// incomplete frame, feed stores it. It does not block. If handling a frame may block, feed returns that work and keeps
// the input after the frame. The caller then does the work and calls feed again. feed overwrites data. Only the reader
// calls it.
func (c *conn) feed(data []byte) (work func()) {
	if c.discarding {
		c.discard(len(data))
		return nil
	}
	now := c.g.now()
	var raw *buffer
	if c.partial != nil && c.partial.raw != nil {
		raw, c.partial.raw = c.partial.raw, nil
		raw.b = append(raw.b, data...)
		data = raw.b
	}
	for len(data) > 0 && work == nil && !c.discarding {
		n := 0
		if c.partial != nil && c.partial.large != nil && c.partial.large.left > 0 {
			n = c.readLarge(data, now)
		} else if n, work = c.frame(data, now); n == 0 {
			break
		}
		data = data[n:]
	}
	c.releaseAck()
	c.keepRest(raw, data)
	return work
}

// keepRest stores the incomplete frame rest. If raw is not nil, rest is a suffix of raw.
func (c *conn) keepRest(raw *buffer, rest []byte) {
	switch {
	case c.discarding:
		raw.release()
		c.partial = nil
	case len(rest) == 0:
		raw.release()
		if c.partial != nil && c.partial.op == 0 {
			c.partial = nil
		}
	default:
		if raw == nil {
			raw = getBuffer()
		}
		if len(rest) != len(raw.b) { // else rest is all of raw
			raw.b = append(raw.b[:0], rest...)
		}
		if c.partial == nil {
			c.partial = new(partialMessage)
		}
		c.partial.raw = raw
	}
	if !c.countPartial() {
		c.fail(invitation.EndOverloaded, "OVERLOADED: too many unfinished frames; reconnect after the given time")
		c.keepRest(nil, nil)
	}
}

// countPartial updates Gateway.buffered for the incomplete message, and reports whether that is within
// Config.MaxBuffered.
func (c *conn) countPartial() bool {
	held := 0
	if c.partial != nil {
		held = len(c.partial.msg)
		if c.partial.raw != nil {
			held += len(c.partial.raw.b)
		}
		if c.partial.large != nil {
			held += c.partial.large.outline.Len()
		}
	}
	if int32(held) == c.inBuffered {
		return true
	}
	total := c.g.buffered.Add(int64(held) - int64(c.inBuffered))
	c.inBuffered = int32(held)
	return held == 0 || total <= c.g.config.MaxBuffered
}

// discard counts input that arrives after the disconnect, and tears the connection down if there is too much.
func (c *conn) discard(n int) {
	if c.discarded += int32(n); c.discarded <= maxDiscard {
		return
	}
	c.mu.Lock()
	written := c.flushedLocked()
	c.mu.Unlock()
	if written || c.discarded > maxUnread {
		c.tearDown()
	}
}

// frame handles the frame at the front of data and returns its length, 0 if it is incomplete. It checks the length in
// the header first, so that memory is allocated only for received bytes.
func (c *conn) frame(data []byte, now mono.Time) (int, func()) {
	h, size, err := parseHeader(data)
	if err == nil && size == 0 {
		return 0, nil
	}
	state := ws.StateServerSide
	if c.partial != nil && c.partial.op != 0 {
		state = state.Set(ws.StateFragmented)
	}
	if err == nil {
		err = ws.CheckHeader(h, state)
	}
	if err != nil {
		c.fail(invitation.EndBadFrame, "BAD_FRAME: not a WebSocket frame of a client: "+err.Error())
		return 0, nil
	}
	begun := int64(0)
	if c.partial != nil && !h.OpCode.IsControl() {
		begun = int64(len(c.partial.msg))
	}
	if !h.OpCode.IsControl() &&
		(h.Length > int64(c.g.config.MaxFrame)-begun || c.partial != nil && c.partial.large != nil) {
		c.beginLarge(h, now)
		return size, nil
	}
	whole := size + int(h.Length)
	if len(data) < whole {
		return 0, nil
	}
	payload := data[size:whole]
	ws.Cipher(payload, h.Mask, 0)
	c.lastFrameAt.Store(int64(now))
	c.g.stats.framesIn.Add(1)
	c.g.stats.bytesIn.Add(uint64(whole))
	return whole, c.handle(h, payload, now)
}

// fail closes a connection that has sent malformed or too much input. It discards all further input, even the client's
// close frame.
func (c *conn) fail(end invitation.End, text string) {
	c.discarding = true
	e := protocol.Ending{End: end}
	if end == invitation.EndOverloaded {
		e.RetryAfter = c.g.config.RetryAfter
	}
	c.finish(e, text)
}
