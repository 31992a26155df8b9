package home

import (
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/session"
)

// This file has what group calls need to know about invitations.

// KnowsGroups reports whether the device's app can be in a call with more than two users.
func (h *Home) KnowsGroups() bool { return h.groups }

func (h *Home) welcome() *invitation.Welcome {
	w := &invitation.Welcome{Stamp: h.place.Number}
	if h.groups {
		w.MaxMembers = invitation.MaxMembers
	}
	return w
}

// Addition returns the terms of an invitation to the device that leads into a group call, or nil if this home has no
// such invitation. confirmed is set if the caller has confirmed the accept of this device, and no other
// outcome was sent on this connection.
func (h *Home) Addition(id invitation.ID) (terms *invitation.Terms, confirmed bool) {
	c := h.find(id)
	if c == nil || c.facts.Invite == nil || c.facts.Invite.Adds == nil {
		return nil, false
	}
	return c.facts.Invite, c.remoteState() == invitation.RemoteAccepted && !c.sentOtherOutcome()
}

// Rings reports whether an invitation that the device has sent has not ended.
func (h *Home) Rings(id invitation.ID) bool {
	i, known := h.findOutgoing(id)
	return known && h.outgoing[i].live
}

// refusesGroup reports whether the home refuses a group call for an app that does not know groups. If the user can have
// other devices, the home waits for this device's accept, because a refusal would end the ringing on all of them.
func (c *incoming) refusesGroup() bool {
	h := c.home
	if c.facts.Invite.Adds == nil || h.groups {
		return false
	}
	reply, only := c.recipient().Reply, h.config.Policy == session.Single && !h.agent() && h.connection() != 0
	return reply == invitation.Accept || only && c.unseen()
}

func (c *incoming) refuseGroup() {
	if c.refusesGroup() {
		r := c.recipient()
		r.Reply, r.Response = invitation.Refuse, string(invitation.GroupsUnsupported)
		c.facts.Set(r)
	}
}
