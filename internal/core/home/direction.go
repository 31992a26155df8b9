package home

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// ObeysRelayOnly reports whether the device can take part in a call that must use the relay. The API can, because it
// has no media.
func (h *Home) ObeysRelayOnly() bool { return h.relays || h.agent() }

// wouldLeak reports whether the device would reveal its IP address in a call with this direction, which may be nil.
func (h *Home) wouldLeak(d *protocol.Direction) bool {
	return d.OrZero().RelayOnly && !h.ObeysRelayOnly()
}

// DirectionOf returns the direction of an invitation in which the device has the given side. It is nil if the
// invitation has none, or if the home has no such invitation.
func (h *Home) DirectionOf(id invitation.ID, side invitation.Side) *protocol.Direction {
	if side == invitation.Caller {
		if i, known := h.findOutgoing(id); known {
			return h.outgoing[i].direction
		}
		return nil
	}
	if c := h.find(id); c != nil && c.facts.Invite != nil {
		return c.facts.Invite.Direction
	}
	if kept := h.unopenedTerms(id); kept != nil {
		return kept.Direction
	}
	return nil
}
