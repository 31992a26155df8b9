package gateway

import (
	"encoding/binary"
	"sync"
	"unicode/utf8"

	"github.com/gobwas/ws"
)

// parseHeader returns the header of the WebSocket frame at the front of b, and its length: 0 if the header is
// incomplete. ws.CheckHeader validates it.
func parseHeader(b []byte) (ws.Header, int, error) {
	if len(b) < 2 {
		return ws.Header{}, 0, nil
	}
	h := ws.Header{
		Fin:    b[0]&0x80 != 0,
		Rsv:    b[0] >> 4 & 7,
		OpCode: ws.OpCode(b[0] & 0x0f),
		Masked: b[1]&0x80 != 0,
		Length: int64(b[1] & 0x7f),
	}
	size := 2
	switch {
	case h.Length == 126 && len(b) >= 4:
		h.Length, size = int64(binary.BigEndian.Uint16(b[2:])), 4
	case h.Length == 127 && len(b) >= 10:
		h.Length, size = int64(binary.BigEndian.Uint64(b[2:])), 10
		if h.Length < 0 {
			return h, 0, ws.ErrHeaderLengthMSB
		}
	case h.Length >= 126:
		return h, 0, nil
	}
	if h.Masked {
		if len(b) < size+4 {
			return h, 0, nil
		}
		copy(h.Mask[:], b[size:])
		size += 4
	}
	return h, size, nil
}

// appendHeader appends the header of a whole, unmasked frame of n bytes.
func appendHeader(b []byte, op ws.OpCode, n int) []byte {
	b = append(b, 0x80|byte(op))
	switch {
	case n < 126:
		return append(b, byte(n))
	case n < 1<<16:
		return binary.BigEndian.AppendUint16(append(b, 126), uint16(n))
	}
	return binary.BigEndian.AppendUint64(append(b, 127), uint64(n))
}

// headerRoom is the space that [frameAround] needs before the payload. It fits the header of a frame of up to 64 KiB;
// for larger ones the payload moves.
const headerRoom = 4

// frameAround writes the header of a frame at b[start]. The frame's payload begins headerRoom bytes after start, and
// extends to the end of b.
func frameAround(b []byte, start int, op ws.OpCode) []byte {
	payload := b[start+headerRoom:]
	var room [10]byte
	header := appendHeader(room[:0], op, len(payload))
	switch {
	case len(header) < headerRoom: // the header is short, so the payload moves toward the start
		copy(b[start+len(header):], payload)
		b = b[:start+len(header)+len(payload)]
	case len(header) > headerRoom: // the header is long, so the payload moves toward the end
		b = append(b, room[headerRoom:len(header)]...)
		copy(b[start+len(header):], payload)
	}
	copy(b[start:], header)
	return b
}

// appendClose appends a close frame. The reason is cut to what a control frame holds.
func appendClose(b []byte, code ws.StatusCode, reason string) []byte {
	reason = reason[:min(len(reason), ws.MaxControlFramePayloadSize-2)]
	b = appendHeader(b, ws.OpClose, 2+len(reason))
	b = binary.BigEndian.AppendUint16(b, uint16(code))
	return append(b, reason...)
}

// closeReply returns the close code with which to answer a client's close frame. That is normally the client's own
// code. It is 1000 if the client sent no code, and 1002 if the client's code is not allowed in a close frame (RFC 6455
// §7.4).
func closeReply(payload []byte) ws.StatusCode {
	if len(payload) == 0 {
		return ws.StatusNormalClosure
	}
	code, reason := ws.ParseCloseFrameData(payload)
	if len(payload) == 1 || !mayClose(code) || !utf8.ValidString(reason) {
		return ws.StatusProtocolError
	}
	return code
}

// mayClose reports whether a close frame may carry a code. The valid codes are those that IANA's registry of WebSocket
// close codes allows in a close frame, and the codes from 3000 upward, which belong to libraries and applications.
func mayClose(code ws.StatusCode) bool {
	switch {
	case code >= 1000 && code <= 1003, code >= 1007 && code <= 1014:
		return true
	}
	return code >= 3000
}

// A buffer holds frames to write, or the beginning of a frame.
type buffer struct {
	b      []byte
	frames int  // in b, while it waits to be written
	sent   int  // bytes of b that are written
	sealed bool // b has TLS records
	hasICE bool // b has ICE servers that the device has not asked for
}

// frameCount returns the number of frames that wait. b may be nil.
func (b *buffer) frameCount() int {
	if b == nil {
		return 0
	}
	return b.frames
}

// maxPooled is the capacity above which a buffer does not return to the pool, so that small frames do not hold large
// buffers. It is enough for a session description with its candidates.
const maxPooled = 16 << 10

var buffers = sync.Pool{New: func() any { return &buffer{b: make([]byte, 0, 1<<10)} }}

func getBuffer() *buffer { return buffers.Get().(*buffer) }

// release returns the buffer to the pool. The caller must not use its bytes after that.
func (b *buffer) release() {
	if b != nil && cap(b.b) <= maxPooled {
		*b = buffer{b: b.b[:0]}
		buffers.Put(b)
	}
}

// readSize is the size of a read, in bytes.
const readSize = 16 << 10

var readBuffers = sync.Pool{New: func() any { return new([readSize]byte) }}
