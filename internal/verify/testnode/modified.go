package testnode

import (
	"bytes"
	"net"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
)

// Modify turns the app at one end of a WebSocket connection into a modified app. edit may change each request about an
// invitation and each message about a call, before the node gets it.
func Modify(conn net.Conn, edit func(*protocol.Up)) net.Conn {
	return &modified{Conn: conn, edit: edit}
}

type modified struct {
	net.Conn
	edit     func(*protocol.Up)
	upgraded bool
	pending  []byte // the start of a frame
}

// Write implements net.Conn.
func (m *modified) Write(written []byte) (int, error) {
	if !m.upgraded {
		m.upgraded = bytes.HasSuffix(written, []byte("\r\n\r\n"))
		return m.Conn.Write(written)
	}
	m.pending = append(m.pending, written...)
	for frame, ok := m.nextFrame(); ok; frame, ok = m.nextFrame() {
		if frame.Header.OpCode == ws.OpBinary {
			frame = ws.MaskFrame(ws.NewBinaryFrame(m.edited(ws.UnmaskFrame(frame).Payload)))
		}
		if _, err := m.Conn.Write(ws.MustCompileFrame(frame)); err != nil {
			return 0, err
		}
	}
	return len(written), nil
}

// nextFrame takes the next frame, if it is complete.
func (m *modified) nextFrame() (frame ws.Frame, ok bool) {
	rest := bytes.NewBuffer(m.pending)
	header, err := ws.ReadHeader(rest)
	if err != nil || int64(rest.Len()) < header.Length {
		return frame, false
	}
	frame = ws.Frame{Header: header, Payload: rest.Next(int(header.Length))}
	m.pending = rest.Bytes()
	return frame, true
}

func (m *modified) edited(message []byte) []byte {
	f, err := wire.DecodeUp(wire.Binary, message)
	isAboutCall := f.Up.Call != nil || f.Up.Talk != nil
	if err != nil || !isAboutCall {
		return message
	}
	m.edit(&f.Up)
	changed, _ := wire.EncodeUp(nil, wire.Binary, f) // it was decoded just now
	return changed
}
