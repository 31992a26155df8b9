package front

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/wire/envelope"
)

// maxMessage limits a WebSocket message. It is more than a node accepts or sends.
const maxMessage = 1 << 20

// A conn is one WebSocket between the client and the node.
type conn struct {
	front        *Front
	number       int
	binary       bool
	client, node net.Conn
	silent       atomic.Bool
	done         chan struct{} // closed by cut
	cutOnce      sync.Once
	lastDown     atomic.Pointer[envelope.Message] // the node's latest frame in a tunnel; nil: none
}

// relay passes frames in both directions until both have ended.
func (c *conn) relay(fromClient, fromNode *bufio.Reader) {
	var down sync.WaitGroup
	down.Go(func() { c.pump(fromNode, false) })
	c.pump(fromClient, true)
	c.front.observe(Frame{Conn: c.number, Up: true, Kind: Closed})
	down.Wait()
}

// pump passes the frames of one direction, and then the end of the stream.
func (c *conn) pump(from *bufio.Reader, up bool) {
	var message ws.Frame
	for {
		part, err := readFrame(from)
		if err != nil || !up && !c.front.downstream.wait(c.done) {
			break
		}
		switch {
		case part.Header.OpCode.IsControl():
			c.passControl(part, up)
			continue
		case part.Header.OpCode == ws.OpContinuation:
			message.Payload = append(message.Payload, part.Payload...)
		default:
			message = part
		}
		if len(message.Payload) > maxMessage {
			break
		}
		if part.Header.Fin {
			c.pass(message.Header.OpCode, message.Payload, up)
		}
	}
	if !c.silent.Load() {
		closeWrite(c.receiver(up))
	}
}

func readFrame(from io.Reader) (ws.Frame, error) {
	header, err := ws.ReadHeader(from)
	if err != nil {
		return ws.Frame{}, err
	}
	if header.Length > maxMessage {
		return ws.Frame{}, fmt.Errorf("a frame has %d bytes", header.Length)
	}
	payload := make([]byte, header.Length)
	_, err = io.ReadFull(from, payload)
	if header.Masked {
		ws.Cipher(payload, header.Mask, 0)
	}
	return ws.Frame{Header: header, Payload: payload}, err
}

func (c *conn) passControl(frame ws.Frame, up bool) {
	lost := c.silent.Load()
	if up && frame.Header.OpCode == ws.OpPing {
		c.front.observe(Frame{Conn: c.number, Up: true, Kind: "ping", Text: "(a WebSocket ping)", Lost: lost})
	}
	if !lost {
		c.write(frame.Header.OpCode, frame.Payload, up)
	}
}

func (c *conn) pass(op ws.OpCode, payload []byte, up bool) {
	wrap := func(frame []byte) []byte { return frame }
	unknown := unknownFrame(c.binary)
	if m, inTunnel := c.envelopeOf(payload); inTunnel {
		if m.Kind != envelope.Frame {
			if !c.silent.Load() {
				c.write(op, payload, up)
			}
			return
		}
		if !up {
			c.lastDown.Store(&m)
		}
		payload, unknown = []byte(m.Text), []byte(envelope.Message{Kind: "later", ID: m.ID, Sent: m.Sent + 1}.String())
		wrap = func(frame []byte) []byte { return rewrap(m, frame) }
	}
	frame := decode(payload, up, c.binary)
	frame.Conn, frame.Lost = c.number, c.silent.Load()
	c.front.observe(frame)
	if frame.Lost {
		return
	}
	action := c.front.decide(frame)
	switch action {
	case Double:
		c.write(op, wrap(payload), up)
	case Extend:
		c.write(op, unknown, up)
		payload = withUnknownFields(payload, c.binary)
	case Drop:
		return
	case Pass, CutAfter:
	}
	c.write(op, wrap(payload), up)
	if action == CutAfter {
		c.cut()
	}
}

// envelopeOf decodes a message of a tunnel. It returns false for a bare frame.
func (c *conn) envelopeOf(payload []byte) (envelope.Message, bool) {
	if c.binary || bytes.HasPrefix(payload, []byte("{")) {
		return envelope.Message{}, false
	}
	return envelope.Parse(string(payload))
}

// rewrap puts another frame into a message of a tunnel.
func rewrap(m envelope.Message, frame []byte) []byte {
	m.Text = string(frame)
	return []byte(m.String())
}

func (c *conn) receiver(up bool) net.Conn {
	if up {
		return c.node
	}
	return c.client
}

// write sends a frame in a single Write, so that the frames of several goroutines do not mix.
func (c *conn) write(op ws.OpCode, payload []byte, up bool) {
	frame := ws.NewFrame(op, true, payload)
	if up {
		frame = ws.MaskFrame(frame)
	}
	_, _ = c.receiver(up).Write(ws.MustCompileFrame(frame)) // if the connection is broken, its pump notices that
}

func (c *conn) cut() {
	c.cutOnce.Do(func() {
		c.silent.Store(true) // the pumps may have read further frames
		close(c.done)
		c.client.Close()
		c.node.Close()
	})
}

func (c *conn) end(code uint16) {
	if c.silent.Swap(true) {
		return
	}
	payload, op := ending(code, c.binary), ws.OpText
	if c.binary {
		op = ws.OpBinary
	}
	frame := decode(payload, false, c.binary)
	frame.Conn = c.number
	c.front.observe(frame)
	if last := c.lastDown.Load(); last != nil {
		next := *last
		next.Sent++
		payload = rewrap(next, payload)
	}
	c.write(op, payload, false)
	c.write(ws.OpClose, ws.NewCloseFrameBody(ws.StatusCode(code), ""), false)
	closeWrite(c.client)
	c.node.Close()
}

// closeWrite ends one direction. Close would reset the connection if input is unread, and the last frames could be
// lost.
func closeWrite(c net.Conn) {
	if tcp, ok := c.(*net.TCPConn); ok {
		_ = tcp.CloseWrite() // it fails only if the connection has ended
	}
}
