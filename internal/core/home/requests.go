package home

import (
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// lingerFactor limits how many invitations a home keeps, including ended ones. That limit is lingerFactor times the
// limit of live invitations.
const lingerFactor = 4

// canAddIncoming reports whether the home can keep another incoming invitation. At the limit it first removes the
// invitations whose outcome the device has reported.
func (h *Home) canAddIncoming() bool {
	limit := lingerFactor * h.config.MaxIncoming
	if len(h.incoming) >= limit {
		for _, c := range h.incoming {
			end := c.recipient().End
			dispensable := end != invitation.RemoteIdle && end != invitation.RemoteAccepted // an accept must reach the caller
			if c.endedAt != 0 && dispensable {
				c.closed = true
			}
		}
		h.dropClosed()
	}
	return len(h.incoming) < limit
}

// canAddOutgoing is like canAddIncoming, but for the invitations that the device has sent.
func (h *Home) canAddOutgoing() bool {
	limit := lingerFactor * h.config.MaxOutgoing
	if h.agent() { // its live invitations are limited by their accounts
		limit += lingerFactor * max(h.config.APILimits().MaxOutgoing, int(h.live))
	}
	if len(h.outgoing) >= limit {
		h.outgoing = slices.DeleteFunc(h.outgoing, func(o outgoing) bool {
			over := !o.live && !o.awaitsEnd && !o.reportedOnly
			if over {
				h.remember(tombstone{id: o.id, accepted: o.accepted})
			}
			return over
		})
	}
	userHasRoom := h.agent() || h.senders.live(account{user: h.device.User}) < h.config.MaxDevices*h.config.MaxOutgoing
	return len(h.outgoing) < limit && userHasRoom
}

// FromDevice handles a message from the device on a connection.
func (h *Home) FromDevice(s *Step, conn uint64, up *protocol.Up) {
	if conn != h.conn || h.place.Lost {
		return
	}
	switch {
	case up.Logout:
		h.logOut(s, invitation.EndLoggedOut)
	case up.Busy != nil && h.logout == 0:
		h.receiveBusy(s.Now, up.Busy)
	case up.Word != nil:
		h.report(s, up)
	case up.Call != nil:
		h.request(s, up)
	}
	h.finish(s)
}

// report handles a report from the device about an invitation. An invitation that is unknown here was known to a lost
// home, or to an earlier home of the device.
func (h *Home) report(s *Step, up *protocol.Up) {
	w := up.Word
	if h.hasEnded(w.ID) {
		e, _ := h.tombstones.find(w.ID)
		n := e.notice(w.Side)
		s.toDevice(h.conn, &protocol.Down{Notice: &n})
		return
	}
	if w.Side == invitation.Caller {
		if _, known := h.findOutgoing(w.ID); known || h.mayBring(w) {
			h.forward(s, w.ID, up, false)
		}
		return
	}
	c := h.find(w.ID)
	if c == nil {
		if !h.canAddIncoming() {
			return
		}
		c = h.addIncoming(s, w.ID)
	}
	c.report(s, w)
	c.update(s, nil)
}

// mayBring reports whether the device may report an outgoing invitation that this home does not have.
func (h *Home) mayBring(w *invitation.Word) bool {
	withinLimit := w.Kind == invitation.WordDone || h.mayResume() // an ended invitation is not live
	return h.mayHaveSent(w.ID) && withinLimit && h.canAddOutgoing()
}

// mayHaveSent reports whether an id can be one of the device's own invitations. Ids begin with the caller's shard.
func (h *Home) mayHaveSent(id invitation.ID) bool {
	return id.Shard() == invitation.ShardOf(h.device.User)
}

// request handles a request of the device's user.
func (h *Home) request(s *Step, up *protocol.Up) {
	call := up.Call
	id := call.About(h.device.User, h.device.Name)
	if h.hasEnded(id) {
		side := invitation.Callee
		if call.Request == protocol.Send || call.Request == protocol.Cancel {
			side = invitation.Caller
		}
		e, _ := h.tombstones.find(id)
		n := e.notice(side)
		answerNow(s, h.conn, call, protocol.Answer{Error: invitation.AlreadyEnd, ID: id, Notice: &n})
		return
	}
	_, sent := h.findOutgoing(id)
	c := h.find(id)
	switch {
	case call.Request == protocol.Send && !sent:
		counted, a := h.checkSend(s.Now, call, h.senders)
		if a.Error != invitation.OK {
			a.Request, a.RequestID = call.Request, call.RequestID
			s.reject(h.conn, new(a), call.Attempt(h.device.User, h.device.Name, a.Error, a.Refusal))
			return
		}
		h.forward(s, id, up, counted)
	case sent:
		h.forward(s, id, up, false)
	case h.agent() && c == nil && isReply(call.Request):
		c = h.addIncoming(s, id) // the API answers for a user: the home searches for the caller
		fallthrough
	case c != nil:
		c.request(s, call)
		c.update(s, nil)
	case h.awaitsReports(s.Now):
		h.postpone(s, call)
	case h.mustHold(s.Now, call):
		h.hold(s, call)
	default:
		answerNow(s, h.conn, call, protocol.Answer{Error: invitation.NotFound, ID: id})
		if call.Request == protocol.Query {
			s.Out[len(s.Out)-1].Unknown = &h.device
		}
	}
}

// isReply reports whether a request is the callee's reply to an invitation.
func isReply(r protocol.Request) bool { return r == protocol.Accept || r == protocol.Refuse }

// validSend reports whether the fields of a send are valid.
func (h *Home) validSend(call *protocol.Call) bool {
	terms := protocol.Terms{
		Caller: h.device.User, Callee: call.Callee,
		Content: call.Content, ChannelID: call.ChannelID, Timers: call.Timers,
	}
	validGroup := call.Group == "" || invitation.ValidKey(call.Group)
	return terms.Check() == invitation.OK && invitation.ValidKey(call.Key) && validGroup
}

// forward passes a message from the device to the invitation, which is created if it does not exist. counted is set for
// a send that has been counted toward the send rate.
func (h *Home) forward(s *Step, id invitation.ID, up *protocol.Up, counted bool) {
	i, known := h.findOutgoing(id)
	if !known {
		ended := up.Word != nil && up.Word.Kind == invitation.WordDone
		h.outgoing = slices.Insert(h.outgoing, i, outgoing{
			id: id, awaitsEnd: true, reportedOnly: ended, byAPI: h.accountOf(up.Call).api,
		})
		h.setLive(i, !ended)
	}
	if up.Call != nil && up.Call.Request == protocol.Send && !h.outgoing[i].sent {
		h.outgoing[i].sent, h.outgoing[i].direction = true, up.Call.Direction
		h.outgoing[i].sentTo, h.outgoing[i].channelID = up.Call.Callee, up.Call.ChannelID
		h.outgoing[i].tag, h.outgoing[i].resumed = up.Call.Tag, up.Call.Resumed != nil
	}
	if counted {
		h.outgoing[i].callee, h.outgoing[i].maxTalkSeconds = up.Call.Callee, up.Call.MaxTalkSeconds
	}
	m := &ToInvitation{ID: id, Create: !known, FromDevice: up, profile: h.profile}
	if !counted && !h.agent() { // a node itself resumes the calls of the API, so they were counted before
		m.senders, m.config = h.senders, h.config
	}
	h.toInvitation(s, m)
}

func (h *Home) findOutgoing(id invitation.ID) (int, bool) {
	return slices.BinarySearchFunc(h.outgoing, id, func(o outgoing, id invitation.ID) int { return o.id.Compare(id) })
}

// hasEnded reports whether an invitation is remembered as ended.
func (h *Home) hasEnded(id invitation.ID) bool {
	if _, sent := h.findOutgoing(id); sent || h.find(id) != nil {
		return false
	}
	e, over := h.tombstones.find(id)
	mayComeAgain := e.unsent && !e.told
	return over && !e.skipped && !mayComeAgain
}

// find returns the copy of an incoming invitation, or nil.
func (h *Home) find(id invitation.ID) *incoming {
	if i, known := h.findIncoming(id); known {
		return h.incoming[i]
	}
	return nil
}

func (h *Home) findIncoming(id invitation.ID) (int, bool) {
	return slices.BinarySearchFunc(h.incoming, id, func(c *incoming, id invitation.ID) int { return c.id.Compare(id) })
}

// knows reports whether the home has, or had, a copy of an incoming invitation.
func (h *Home) knows(id invitation.ID) bool {
	_, over := h.tombstones.find(id)
	return over || h.find(id) != nil
}

// addIncoming creates the copy of an incoming invitation.
func (h *Home) addIncoming(s *Step, id invitation.ID) *incoming {
	c := newIncoming(h, s.Now, id)
	i, _ := h.findIncoming(id)
	h.incoming = slices.Insert(h.incoming, i, c)
	return c
}
