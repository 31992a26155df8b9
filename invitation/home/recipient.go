package home

import (
	"cmp"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// The messages between a recipient's home and its device.

// report handles a report of the device.
func (c *incoming) report(s *Step, w *invitation.Word) {
	c.clearUnanswered()
	f, r, stage := &c.facts, c.recipient(), invitation.Ringing
	r.Seen = true
	switch w.Kind {
	case invitation.WordDone:
		if r.End == invitation.RemoteIdle {
			r.End = w.Remote
		}
	case invitation.WordAccepting:
		stage = invitation.Accepting
		if r.Reply == invitation.NoRequest {
			r.Reply, r.Response = invitation.Accept, w.Response
		}
	default:
	}
	if w.Remaining != 0 {
		f.Deadlines[stage] = invitation.Earliest(f.Deadlines[stage], s.Now.Add(w.Remaining))
	}
	f.Set(r)
}

// request handles a request of the device's user.
func (c *incoming) request(s *Step, call *invitation.Call) {
	r, d := c.recipient(), &c.display
	a, known, ended := invitation.Answer{ID: c.id}, c.facts.Invite != nil, false
	if known {
		ended = c.remoteState().Terminal()
	}
	switch {
	case call.Request == invitation.Query && !known: // the caller's side is not found yet
		d.addPending(call)
		return
	case call.Request == invitation.Query:
	case call.Request != invitation.Accept && call.Request != invitation.Refuse:
		a.Error, a.ID, known = invitation.NotFound, invitation.ID{}, false
	case !invitation.ValidText(call.Response, invitation.MaxResponse):
		a.Error = invitation.InvalidArgument
	case r.Reply == invitation.NoRequest && !ended:
		r.Seen, r.Reply, r.Response, d.firstID = true, call.Request, call.Response, call.RequestID
		c.facts.Set(r)
		d.addPending(call)
		return
	case ended || r.Reply == call.Request && d.isRepeat(call):
		d.addPending(call)
		return
	case r.Reply == invitation.Accept:
		a.Error = invitation.AlreadyAccept
	default:
		a.Error = invitation.AlreadyEnd
	}
	if known {
		n := c.notice(s.Now)
		a.Notice = &n
	}
	reject(s, c.home.conn, call, a)
}

// show sends the device the current state, and the answers to its requests.
func (c *incoming) show(s *Step) {
	h, conn := c.home, c.home.connection()
	if conn == 0 {
		return
	}
	n, answerer := c.notice(s.Now), c.state.Answerer
	n.Settled = c.settled
	answer := n
	if n.Remote == invitation.RemoteAccepted { // the answer to the accept comes before the notice that it is confirmed
		answer.Remote = invitation.RemoteAcceptSentToLocal
		answer.Remaining = invitation.Left(c.facts.Deadlines[invitation.Accepting], s.Now)
	}
	c.display.answer(s, conn, &answer, func(request invitation.Request) (invitation.CallError, bool) {
		if request == invitation.Query {
			return invitation.OK, true
		}
		won := answerer == h.device.Name && (request == invitation.Refuse) == (n.Remote == invitation.RemoteRefused)
		if !won {
			return invitation.AlreadyEnd, n.Remote != invitation.RemoteInvitationReceived
		}
		return invitation.OK, true
	})
	r := c.recipient()
	if r.End != invitation.RemoteIdle && !n.Remote.Terminal() {
		return // ended for this device; the caller's side does not know yet
	}
	if !r.Seen && !c.display.shown.any &&
		(n.Remote != invitation.RemoteInvitationReceived || c.offeredAt < h.since || s.Now.Sub(c.offeredAt) >= maxOfferAge ||
			h.logout != 0 || h.agent()) {
		return // only an offer that is younger than the connection makes a device show a new invitation
	}
	if !c.display.shown.any && n.Remote == invitation.RemoteInvitationReceived {
		if c.mustQueue() {
			h.queued = true
			return
		}
		c.unanswered = int32(1 + len(n.Content)/contentUnit)
		h.unanswered += c.unanswered
	}
	c.display.show(s, conn, &n)
}

// The limits on unanswered invitations that a device is shown at once, so that its connection can carry them.
const (
	maxUnanswered = 200
	contentUnit   = 512 // bytes of content that count as another invitation
)

// mustQueue reports whether the device has to answer other invitations before it is shown another one.
func (c *incoming) mustQueue() bool { return c.home.unanswered >= maxUnanswered }

// clearUnanswered notes that the device has answered, or need not.
func (c *incoming) clearUnanswered() {
	c.home.unanswered -= c.unanswered
	c.unanswered = 0
}

// endWithoutCaller ends an invitation that the device has reported, and whose caller was not found.
func (c *incoming) endWithoutCaller(s *Step) {
	r := c.recipient()
	if r.End != invitation.RemoteIdle {
		c.forget(s)
		return
	}
	why := invitation.Expired // after a deadline: the outcome that the caller gets, too
	switch end := c.reportedDeadline(); {
	case end == 0 || s.Now < end:
		why = invitation.CallerGone
	case r.Reply == invitation.Accept:
		why = invitation.CallerOffline
	}
	c.close(s, endedNotice(c.id, why))
}

// endedNotice returns the last notice for a callee's device whose home has ended the invitation.
func endedNotice(id invitation.ID, why invitation.Reason) invitation.Notice {
	v := invitation.View{Stage: invitation.Ended, Outcome: facts.OutcomeOf(why), Reason: why}
	state, code, reason := v.Remote("")
	if why == invitation.RejectedElsewhere { // the outcome is "refused", but not by this device
		state = invitation.RemoteCanceled
	}
	return invitation.Notice{
		ID: id, Side: invitation.Callee, Remote: state, Code: uint8(code), Reason: reason, Settled: true,
	}
}

// endReason returns the reason with which an invitation has ended for a device of the callee. It is NoReason if the
// invitation has not ended, or has ended by the answer of that device.
func endReason(state facts.State, d invitation.Device) invitation.Reason {
	if state.Stage != invitation.Ended {
		return invitation.NoReason
	}
	v := state.View()
	_, _, why := v.Remote(d)
	return why
}

// reportedDeadline returns when the device's state ends, by its own report; 0: unknown.
func (c *incoming) reportedDeadline() Time {
	return cmp.Or(c.facts.Deadlines[invitation.Accepting], c.facts.Deadlines[invitation.Ringing])
}

// callerSearchEnd returns until when the caller is searched for: for the grace, and not long past the deadline that the
// device has reported.
func (c *incoming) callerSearchEnd() Time {
	until := c.begun.Add(c.home.config.Timers.Grace)
	if end := c.reportedDeadline(); end != 0 && c.recipient().End == invitation.RemoteIdle {
		until = min(until, max(end, c.begun).Add(expiryMargin))
	}
	return until
}

// endUnawaited ends an invitation that the caller's side has removed without waiting for this device. theirs is what
// that side still knows.
func (c *incoming) endUnawaited(s *Step, theirs *facts.Facts) {
	r := c.recipient()
	why := cmp.Or(endReason(theirs.State(), r.Name), endReason(c.state, r.Name))
	if why == invitation.NoReason || r.End != invitation.RemoteIdle {
		c.forget(s)
		return
	}
	c.close(s, endedNotice(c.id, why))
}

// forget ends an invitation that the caller's side has forgotten.
func (c *incoming) forget(s *Step) {
	c.close(s, invitation.ForgottenNotice(c.id, invitation.Callee))
}

// close ends the invitation for the device, and rejects its pending requests.
func (c *incoming) close(s *Step, n invitation.Notice) {
	conn := c.home.connection()
	c.display.answer(s, conn, &n, func(invitation.Request) (invitation.CallError, bool) {
		return invitation.AlreadyEnd, true
	})
	s.toDevice(conn, &invitation.Down{Notice: &n})
	if r := c.recipient(); r.End == invitation.RemoteIdle {
		r.End, r.HomeReason = n.Remote, n.Reason // in case the caller connects again
		c.facts.Set(r)
	}
	c.closed, c.home.closed = true, true
}
