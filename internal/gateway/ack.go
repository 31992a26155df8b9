package gateway

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// A device may acknowledge each text of a call, and an acknowledgement covers all earlier texts of its stream. So of the
// acknowledgements that arrive together, only the last one needs to reach the other side. No acknowledgement waits for
// more input: the reader releases it when it has handled what one read has returned.

// isAck reports whether t is an acknowledgement in a call, without a text.
func isAck(t *protocol.Talk) bool {
	return t != nil && t.Message != nil && t.Message.Seq == 0 && t.Message.EarlyOffer == ""
}

// holdAck keeps an acknowledgement until releaseAck. It replaces a held acknowledgement that it covers.
func (c *conn) holdAck(t *protocol.Talk) {
	if c.heldAck != nil {
		held, next := c.heldAck.Message, t.Message
		if held.ID != next.ID || held.PeerLegID != next.PeerLegID || held.Peer != next.Peer || held.Ack > next.Ack {
			c.releaseAck()
		}
	}
	c.heldAck = t
}

// releaseAck forwards the held acknowledgement, if there is one. The reader calls it before it handles any other frame.
func (c *conn) releaseAck() {
	if t := c.heldAck; t != nil {
		c.heldAck = nil
		c.g.talk(c, c.user, t, &c.pendingHooks, maxPendingHooks)
	}
}
