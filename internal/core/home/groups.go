package home

import (
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file has what group calls need to know about invitations.

// KnowsGroups reports whether the device's app can be in a call with more than two users.
func (h *Home) KnowsGroups() bool { return h.groups }

func (h *Home) welcome() *protocol.Welcome {
	w := &protocol.Welcome{Stamp: h.place.Number}
	if h.groups {
		w.MaxMembers = invitation.MaxMembers
	}
	return w
}

// Addition returns the terms of an invitation to the device that leads into a group call, or nil if this home has no
// such invitation. confirmed is set if the caller has confirmed the accept of this device, and no other
// outcome was sent on this connection.
func (h *Home) Addition(id invitation.ID) (terms *protocol.Terms, confirmed bool) {
	if kept := h.unopenedTerms(id); kept != nil {
		return kept, true
	}
	c := h.find(id)
	if c == nil || c.facts.Invite == nil || c.facts.Invite.Adds == nil {
		return nil, false
	}
	return c.facts.Invite, c.confirmed()
}

// AwaitsConfirm reports whether the device has accepted an invitation into a group call, and has no outcome yet.
func (h *Home) AwaitsConfirm(id, call invitation.ID) bool {
	c := h.find(id)
	if c == nil || c.facts.Invite == nil || c.facts.Invite.Adds == nil {
		return false
	}
	return c.facts.Invite.Adds.Roster.ID == call && c.recipient().Reply == protocol.Accept && !c.remoteState().Terminal()
}

// confirmed is the second result of [Home.Addition].
func (c *incoming) confirmed() bool {
	return c.remoteState() == invitation.RemoteAccepted && !c.sentOtherOutcome()
}

// Accepted reports whether this home has an invitation to the device that has ended as accepted.
func (h *Home) Accepted(id invitation.ID) bool {
	c := h.find(id)
	return c != nil && c.confirmed()
}

// Has reports whether the device has sent an invitation through this home, or the home has received it for the device.
func (h *Home) Has(id invitation.ID) bool {
	if i, known := h.findOutgoing(id); known && h.outgoing[i].sent {
		return true
	}
	c := h.find(id)
	return c != nil && c.facts.Invite != nil || h.unopenedTerms(id) != nil
}

// Rings reports whether an invitation that the device has sent has not ended.
func (h *Home) Rings(id invitation.ID) bool {
	i, known := h.findOutgoing(id)
	return known && h.outgoing[i].live
}

// SeeksCaller reports whether the device has an incoming invitation without an outcome, whose caller's node is unknown
// or lost.
func (h *Home) SeeksCaller(id invitation.ID) bool {
	c := h.find(id)
	if c == nil || c.closed || c.hasEnded() {
		return false
	}
	return c.awaitsInvite() || c.callerGoneAt != 0
}

// cannotJoin reports whether the device's app lacks what the call needs. Such a device does not ring, because its answer
// would end the ringing on the user's other devices.
func (c *incoming) cannotJoin() bool { return c.obstacle() != "" }

// obstacle returns why the device cannot join, or "".
func (c *incoming) obstacle() invitation.Cause {
	switch terms := c.facts.Invite; {
	case terms.Adds != nil && !c.home.groups:
		return invitation.GroupsUnsupported
	case c.home.wouldLeak(terms.Direction):
		return invitation.RelayUnsupported
	}
	return ""
}

// refusesGroup reports whether the home refuses for a device that cannot join. If the user can have other devices, the
// home refuses only after an accept, which can come from the API.
func (c *incoming) refusesGroup() bool {
	if !c.cannotJoin() {
		return false
	}
	h := c.home
	reply, only := c.recipient().Reply, h.config.Policy == session.Single && !h.agent() && h.connection() != 0
	return reply == protocol.Accept || only && c.unseen()
}

func (c *incoming) refuseGroup() {
	if c.refusesGroup() {
		r := c.recipient()
		r.Reply, r.Response = protocol.Refuse, string(c.obstacle())
		c.facts.Set(r)
	}
}

// skipsGroup reports whether a connected device cannot join, and leaves the answer to the user's other devices.
func (c *incoming) skipsGroup() bool {
	if !c.cannotJoin() || c.home.agent() {
		return false
	}
	return c.unseen() && !c.unreported && c.recipient().Reply == protocol.NoRequest
}

// skipGroup records that the device will not show the invitation, so that no push makes it ring. The invitation does not
// inform such a home again.
func (c *incoming) skipGroup() {
	r := c.recipient()
	r.Skipped = true
	c.facts.Set(r)
	c.closed = true
}

// refusedGroup reports whether the invitation has ended by refuseGroup, and not by the choice of its callee.
func (v *Invitation) refusedGroup(s *facts.State) bool {
	if s.Outcome != invitation.Refused || v.facts.Invite == nil || !v.facts.Invite.MaySkipDevices() {
		return false
	}
	cause := invitation.Cause(v.facts.Recipient(s.Answerer).Response)
	return cause == invitation.GroupsUnsupported || cause == invitation.RelayUnsupported
}
