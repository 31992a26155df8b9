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

// RoleIn returns the role of the device's user in the call that follows an invitation. It is the zero value if the home
// does not have the invitation.
func (h *Home) RoleIn(id invitation.ID) protocol.Role {
	if i, known := h.findOutgoing(id); known {
		return h.outgoing[i].direction.Role(invitation.Caller)
	}
	if c := h.find(id); c != nil && c.facts.Invite != nil {
		return c.facts.Invite.Direction.Role(invitation.Callee)
	}
	if kept := h.unopenedTerms(id); kept != nil {
		return kept.Direction.Role(invitation.Callee)
	}
	return protocol.Role{}
}
