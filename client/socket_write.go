package client

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
)

var errWriteQueueFull = errors.New("client: the write queue is full: the node does not read")

// Say implements [wire.Link].
func (l *socket) Say(up protocol.Up) error {
	if t := up.Talk; t != nil && t.Message != nil && t.Message.Seq != 0 && l.nodeInfo().TakesBundles {
		return l.sendText(t.Message)
	}
	return l.sendFrame(wire.ClientFrame{Up: up})
}

// sendText queues a text of a call. The texts that wait for the same write become one frame.
func (l *socket) sendText(m *protocol.CallMessage) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.checkRoom(len(m.Text)); err != nil {
		return err
	}
	limit := int(l.nodeInfo().MaxMessage)
	if !l.texts.Add(m, limit) {
		l.appendTexts()
		l.texts.Add(m, limit)
	}
	l.startFlush()
	return nil
}

// appendTexts moves the texts that wait to out.
func (l *socket) appendTexts() {
	bundle := l.texts.Take()
	if bundle == nil {
		return
	}
	frame := wire.ClientFrame{Up: protocol.Up{Talk: &protocol.Talk{Message: bundle}}}
	err := l.encode(frame, func(op ws.OpCode, payload []byte) error {
		l.out = appendMasked(l.out, op, payload)
		return nil
	})
	l.writeErr = cmp.Or(l.writeErr, err)
}

// payloads are buffers to encode into.
var payloads = sync.Pool{New: func() any { return new([]byte) }}

func (l *socket) sendFrame(f wire.ClientFrame) error { return l.encode(f, l.write) }

// encode passes the encoding of a frame to use, which must not keep it.
func (l *socket) encode(f wire.ClientFrame, use func(op ws.OpCode, payload []byte) error) error {
	b := payloads.Get().(*[]byte)
	defer payloads.Put(b)
	payload, err := wire.EncodeUp((*b)[:0], l.codec, f)
	if err != nil {
		return fmt.Errorf("client: %w", err)
	}
	if cap(payload) <= keptBuffer {
		*b = payload
	}
	op := ws.OpBinary
	if l.codec.Text() {
		op = ws.OpText
	}
	return use(op, payload)
}

// write queues one frame and starts flush if needed. It masks the payload in place.
func (l *socket) write(op ws.OpCode, payload []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.checkRoom(len(payload)); err != nil {
		return err
	}
	l.queue(op, payload)
	return nil
}

// checkRoom returns why the connection cannot take size further bytes, or nil.
func (l *socket) checkRoom(size int) error {
	switch {
	case l.writeErr != nil:
		return l.writeErr
	case l.closed:
		return net.ErrClosed
	case len(l.out)+size > maxUnwritten:
		return errWriteQueueFull
	}
	return nil
}

func (l *socket) queue(op ws.OpCode, payload []byte) {
	l.appendTexts()
	l.out = appendMasked(l.out, op, payload)
	l.startFlush()
}

func (l *socket) startFlush() {
	if !l.writing {
		l.writing = true
		go l.flush()
	}
}

// appendMasked appends a frame. It masks the payload in place.
func appendMasked(b []byte, op ws.OpCode, payload []byte) []byte {
	mask := ws.NewMask()
	ws.Cipher(payload, mask, 0)
	return append(appendHeader(b, op, mask, len(payload)), payload...)
}

// appendHeader appends the header of an unfragmented, masked frame of n bytes (RFC 6455 §5.2).
func appendHeader(b []byte, op ws.OpCode, mask [4]byte, n int) []byte {
	const fin, masked = 0x80, 0x80
	b = append(b, fin|byte(op))
	switch {
	case n < 126:
		b = append(b, masked|byte(n))
	case n < 1<<16:
		b = binary.BigEndian.AppendUint16(append(b, masked|126), uint16(n))
	default:
		b = binary.BigEndian.AppendUint64(append(b, masked|127), uint64(n))
	}
	return append(b, mask[:]...)
}

// flush writes the queued frames, several in one write, and closes the connection after the last one. It runs in a
// goroutine that exists only while there is something to write.
func (l *socket) flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for {
		l.appendTexts()
		if len(l.out) == 0 || l.writeErr != nil {
			break
		}
		batch, timeout := l.out, writeTimeout
		l.out, l.spareBuffer = l.spareBuffer, nil
		if l.closed {
			timeout = closeTimeout
		}
		l.mu.Unlock()
		l.conn.SetWriteDeadline(time.Now().Add(timeout)) // if this fails, the write fails too
		_, err := l.conn.Write(batch)
		l.mu.Lock()
		if cap(batch) <= keptBuffer {
			l.spareBuffer = batch[:0]
		}
		if err != nil {
			l.writeErr = fmt.Errorf("client: write: %w", err)
		}
	}
	l.writing = false
	if l.closed || l.writeErr != nil {
		l.conn.Close() // the reading goroutine reports the loss to the client
	}
}

// Close implements [wire.Link]. It does not wait: queued frames are still written.
func (l *socket) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil
	}
	l.closed = true
	l.queue(ws.OpClose, ws.NewCloseFrameBody(ws.StatusNormalClosure, ""))
	return nil
}
