package gateway

import (
	"fmt"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// maxLarge is the length in bytes up to which a request over Config.MaxFrame is answered. A longer request closes the
// connection.
const maxLarge = 16 << 20

// A large message exceeds Config.MaxFrame. Only the fields that identify its request are kept, so that the request can
// be rejected without closing the connection.
type large struct {
	outline wire.Outline
	size    int64         // the size of the message, according to the headers so far
	mask    [4]byte       // of the current frame
	read    int           // bytes received of the current frame
	left    int64         // bytes of the current frame that are still missing
	fin     bool          // the current frame is the last one
	part    int           // bytes received since the rate limit last counted the message
	over    time.Duration // by how much it exceeds the rate limit
}

// beginLarge handles the header of a frame that makes its message too large, or that continues such a message.
func (c *conn) beginLarge(h ws.Header, now mono.Time) {
	if c.partial == nil {
		c.partial = new(partialMessage)
	}
	in := c.partial
	if h.OpCode != ws.OpContinuation {
		in.op = h.OpCode
	}
	if in.large == nil {
		in.large = &large{outline: wire.NewOutline(c.codec), size: int64(len(in.msg))}
		in.large.outline.Add(in.msg)
		in.msg = nil
	}
	l := in.large
	l.size += h.Length
	l.mask, l.read, l.left, l.fin = h.Mask, 0, h.Length, h.Fin
	if c.waitingLogin() != nil || !c.loggedIn || in.op != c.opcode() || l.size > maxLarge || l.outline.Lost() {
		c.fail(invitation.EndFrameTooLarge, "")
		return
	}
	if l.left == 0 && c.countLarge(now) && l.fin {
		c.endLarge(now)
	}
}

// countLarge counts a part of a large message as a frame, and reports whether the connection stays open.
func (c *conn) countLarge(now mono.Time) (ok bool) {
	l := c.partial.large
	l.part = 0
	l.over, ok = c.countFrame(now)
	c.discarding = !ok
	return ok
}

// readLarge reads a part of a large message, and returns its length. The rate limit and the idle timeout count each
// fragment, and each MaxFrame bytes of it, as a frame.
func (c *conn) readLarge(data []byte, now mono.Time) int {
	l := c.partial.large
	n := int(min(int64(len(data)), l.left, int64(c.g.config.MaxFrame-l.part)))
	ws.Cipher(data[:n], l.mask, l.read)
	l.outline.Add(data[:n])
	l.read += n
	l.left -= int64(n)
	l.part += n
	c.g.stats.bytesIn.Add(uint64(n))
	ends := l.left == 0 && l.fin
	if l.left == 0 || l.part == c.g.config.MaxFrame {
		c.lastFrameAt.Store(int64(now))
		if !c.countLarge(now) {
			return n
		}
	}
	switch {
	case l.outline.Lost():
		c.fail(invitation.EndFrameTooLarge, "")
	case ends:
		c.endLarge(now)
	}
	return n
}

// endLarge answers the request of a large message that is complete.
func (c *conn) endLarge(now mono.Time) {
	l := c.partial.large
	c.partial.large, c.partial.op = nil, 0
	c.g.stats.framesIn.Add(1)
	f, ok := l.outline.Frame()
	switch {
	case c.ended():
	case !ok:
		c.fail(invitation.EndFrameTooLarge, "")
	case f.Request != nil:
		c.request(f.Request, l.over, true)
	case l.over > 0:
		c.answer(f.Up.Call, protocol.Answer{Error: invitation.LimitExceeded, RetryAfter: l.over})
	default:
		c.g.timing.begin(c.id, f.Up.Call.RequestID, now)
		c.answer(f.Up.Call, protocol.Answer{Error: invitation.InvalidArgument, Refusal: &invitation.Refusal{
			Message: c.g.tooLarge(),
		}})
	}
}

// tooLarge tells a device why its large message is invalid.
func (g *Gateway) tooLarge() string {
	return fmt.Sprintf("the frame has more than %d bytes", g.config.MaxFrame)
}
