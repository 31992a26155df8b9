package home

import (
	"cmp"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file has the messages between a recipient's home and its device.

// report handles a report from the device.
func (c *incoming) report(s *Step, w *invitation.Word) {
	c.clearUnanswered()
	c.inApp = true
	f, r := &c.facts, c.recipient()
	stage := protocol.Ringing // the stage that w.Remaining is about
	r.Seen = true
	switch w.Kind {
	case invitation.WordDone:
		if r.End == invitation.RemoteIdle {
			r.End = w.Remote
		}
	case invitation.WordAccepting:
		stage = protocol.Accepting
		if r.Reply == protocol.NoRequest {
			r.Reply = protocol.Accept
			r.Response = w.Response
		}
	default:
	}
	if w.Remaining != 0 {
		f.Deadlines[stage] = mono.Earliest(f.Deadlines[stage], s.Now.Add(w.Remaining))
	}
	f.Set(r)
}

// request handles a request of the device's user.
func (c *incoming) request(s *Step, call *protocol.Call) {
	switch call.Request {
	case protocol.Accept, protocol.Refuse:
		c.requestReply(s, call)
	case protocol.Query:
		if c.facts.Invite == nil { // the query is answered once the caller's side is found
			c.exchange.addPending(call)
			return
		}
		c.answerWithNotice(s, call, invitation.OK)
	default:
		answerNow(s, c.home.conn, call, protocol.Answer{Error: invitation.NotFound})
	}
}

// requestReply records an accept or a refuse. Only the invitation can decide whether it wins, so show answers it later.
func (c *incoming) requestReply(s *Step, call *protocol.Call) {
	r := c.recipient()
	ended := c.facts.Invite != nil && c.remoteState().Terminal()
	repeated := r.Reply == call.Request && c.exchange.isRepeat(call)
	switch {
	case !invitation.ValidText(call.Response, invitation.MaxResponse):
		c.answerWithNotice(s, call, invitation.InvalidArgument)
	case ended || repeated:
		c.exchange.addPending(call)
	case r.Reply == protocol.NoRequest:
		r.Seen = true
		r.Reply = call.Request
		r.Response = call.Response
		// Older clients refuse a call back by themselves, without saying that they are busy.
		r.Busy = call.Request == protocol.Refuse && (call.Busy || c.callsBack && c.home.inCall())
		r.Busy = r.Busy || call.Busy && r.Name == invitation.Agent
		c.facts.Set(r)
		c.exchange.firstID = call.RequestID
		c.exchange.addPending(call)
	case r.Reply == protocol.Accept:
		c.answerWithNotice(s, call, invitation.AlreadyAccept)
	default:
		c.answerWithNotice(s, call, invitation.AlreadyEnd)
	}
}

// answerWithNotice answers a request at once, with the current state if the terms are known.
func (c *incoming) answerWithNotice(s *Step, call *protocol.Call, err invitation.CallError) {
	a := protocol.Answer{ID: c.id, Error: err}
	if c.facts.Invite != nil {
		a.Notice = new(c.notice(s.Now))
	}
	c.exchange.noteAnswered(call)
	answerNow(s, c.home.conn, call, a)
}

// show sends the current state and the answers to its requests to the device.
//
// The state comes from the facts, never from the device's own request. An accept therefore leads to ACCEPTED only when
// the fact Confirmed has arrived from the invitation. Before that the caller's device may still cancel, and the callee
// would join a call that the caller has left.
func (c *incoming) show(s *Step) {
	h, conn := c.home, c.home.connection()
	if conn == 0 {
		return
	}
	n := c.notice(s.Now)
	n.Settled = c.settled
	c.answerPending(s, conn, n)

	ringing := n.Remote == invitation.RemoteInvitationReceived
	switch {
	case c.recipient().End != invitation.RemoteIdle && !n.Remote.Terminal():
		return // the device has ended the invitation, and the caller's side does not know that yet
	case ringing && c.skipsGroup():
		c.skipGroup()
		return
	case c.holdsOutcomeUntil() > s.Now:
		return
	case c.unseen() && !(ringing && c.mayStartRinging(s.Now)):
		return
	case ringing && !c.exchange.notified():
		if c.mustQueue() {
			h.queued = true
			return
		}
		c.unanswered = int32(1 + len(n.Content)/contentUnit)
		h.unanswered += c.unanswered
	}
	c.exchange.show(s, conn, &n)
}

// mayStartRinging reports whether an invitation that is new to the device may start ringing there. That takes a recent
// offer that was sent after the device connected, because the call of an older offer may have ended.
func (c *incoming) mayStartRinging(now Time) bool {
	h := c.home
	freshOffer := c.offeredAt >= h.since && now.Sub(c.offeredAt) < maxOfferAge
	return freshOffer && h.logout == 0 && !h.agent() && !c.cannotJoin()
}

// answerPending answers the pending requests whose result is known from the current notice n.
//
// The answer OK to an accept means only that this device's accept has won. If the home learns that in the stage
// Accepting, the answer precedes the caller's confirm. These answers never have the state ACCEPTED, which show sends
// in a separate notice.
func (c *incoming) answerPending(s *Step, conn uint64, n protocol.Notice) {
	answerer := c.state.Answerer == c.home.device.Name
	refused := n.Remote == invitation.RemoteRefused
	ringing := n.Remote == invitation.RemoteInvitationReceived
	if n.Remote == invitation.RemoteAccepted { // the device must get the answer to its accept before ACCEPTED
		n.Remote = invitation.RemoteAcceptSentToLocal
		n.Remaining = mono.Left(c.facts.Deadlines[protocol.Accepting], s.Now)
	}
	c.exchange.answer(s, conn, &n, func(request protocol.Request) (invitation.CallError, bool) {
		won := answerer && refused == (request == protocol.Refuse)
		if won || request == protocol.Query {
			return invitation.OK, true
		}
		return invitation.AlreadyEnd, !ringing
	})
}

// These constants limit how many unanswered invitations are offered to a device at once, so that its connection can
// carry them.
const (
	maxUnanswered = 200
	contentUnit   = 512 // bytes of content that count as another invitation
)

// mustQueue reports whether the device has to answer other invitations before it gets another offer.
func (c *incoming) mustQueue() bool { return c.home.unanswered >= maxUnanswered }

// clearUnanswered stops counting this invitation toward maxUnanswered.
func (c *incoming) clearUnanswered() {
	c.home.unanswered -= c.unanswered
	c.unanswered = 0
}

// updateWithoutCaller does what is due while the caller's side has not been found, or has removed the invitation.
func (c *incoming) updateWithoutCaller(s *Step) {
	c.heldUntil = max(c.heldUntil, s.awaitCallerUntil(c.ringsUntil(), &c.facts))
	due := c.disowned || c.callerSearchEnd() <= s.Now
	if c.recipient().End == invitation.RemoteIdle {
		if stored, known := c.inquire(s, due, c.begun); known && c.closeWithStored(s, stored) {
			return
		}
	}
	if due && !c.inquiry.open() {
		c.endWithoutCaller(s)
	}
}

// searchDeadline returns when to call updateWithoutCaller.
func (c *incoming) searchDeadline(s *Step) Time {
	firstQuestion := c.begun.Add(storedInterval)
	switch {
	case c.inquiry.open():
		return c.inquiry.deadline()
	case s.View.StoresOutcomes && s.Now < firstQuestion:
		return min(firstQuestion, c.callerSearchEnd())
	}
	return c.callerSearchEnd()
}

// endWithoutCaller ends an invitation that the device has reported, and whose caller was not found.
func (c *incoming) endWithoutCaller(s *Step) {
	r := c.recipient()
	if r.End != invitation.RemoteIdle || c.disowned {
		c.forget(s)
		return
	}
	why := invitation.Expired // after a deadline: the outcome that the caller gets, too
	switch end := c.reportedDeadline(); {
	case end == 0 || s.Now < end:
		why = invitation.CallerGone
	case r.Reply == protocol.Accept:
		why = invitation.CallerOffline
	}
	c.close(s, endedNotice(c.id, why))
}

// refusedNotice returns the last notice for a device whose own refusal has ended the invitation. That end has no reason.
func refusedNotice(id invitation.ID) protocol.Notice {
	return protocol.Notice{ID: id, Side: invitation.Callee, Remote: invitation.RemoteRefused, Settled: true}
}

// endedNotice returns the last notice for a callee's device whose home has ended the invitation.
func endedNotice(id invitation.ID, why invitation.Reason) protocol.Notice {
	v := protocol.View{Stage: protocol.Ended, Outcome: facts.OutcomeOf(why), Reason: why}
	state, code, reason := v.Remote("")
	if why == invitation.RejectedElsewhere { // the outcome is "refused", but not by this device
		state = invitation.RemoteCanceled
	}
	return protocol.Notice{
		ID: id, Side: invitation.Callee, Remote: state, Code: uint8(code), Reason: reason, Settled: true,
	}
}

// endReason returns the reason with which an invitation has ended for a device of the callee. It is NoReason if the
// invitation has not ended, or has ended by the answer of that device.
func endReason(state facts.State, d invitation.Device) invitation.Reason {
	if state.Stage != protocol.Ended {
		return invitation.NoReason
	}
	v := state.View()
	_, _, why := v.Remote(d)
	return why
}

// reportedDeadline returns when the device's state times out, according to the device's own report; 0: unknown.
func (c *incoming) reportedDeadline() Time {
	return cmp.Or(c.facts.Deadlines[protocol.Accepting], c.facts.Deadlines[protocol.Ringing])
}

// callerSearchEnd returns when the search for the caller stops. The search lasts for the grace, but not long past the
// deadline that the device has reported.
func (c *incoming) callerSearchEnd() Time {
	until := max(c.begun.Add(c.home.config.Timers.Grace), c.heldUntil)
	if end := c.reportedDeadline(); end != 0 && c.recipient().End == invitation.RemoteIdle {
		until = min(until, max(end, c.begun).Add(expiryMargin))
	}
	return until
}

// endUnawaited ends an invitation that the caller's side has removed without waiting for this device. The argument
// theirs has the facts that the caller's side still knows.
func (c *incoming) endUnawaited(s *Step, theirs *facts.Facts) {
	r := c.recipient()
	knownReason := endReason(c.state, r.Name)
	why := cmp.Or(endReason(theirs.State(), r.Name), knownReason)
	switch {
	case r.End != invitation.RemoteIdle:
		c.forget(s)
	case c.remoteState() == invitation.RemoteRefused && knownReason == invitation.NoReason:
		c.close(s, refusedNotice(c.id))
	case why == invitation.NoReason:
		c.disowned = true
		c.update(s, nil)
	default:
		c.close(s, endedNotice(c.id, why))
	}
}

// forget ends an invitation that the caller's side has forgotten.
func (c *incoming) forget(s *Step) {
	c.close(s, protocol.ForgottenNotice(c.id, invitation.Callee))
}

// close ends the invitation for the device, and rejects its pending requests.
func (c *incoming) close(s *Step, n protocol.Notice) {
	conn := c.home.connection()
	c.keepSentOutcome(&n)
	c.exchange.answer(s, conn, &n, func(protocol.Request) (invitation.CallError, bool) {
		return invitation.AlreadyEnd, true
	})
	s.toDevice(conn, &protocol.Down{Notice: &n})
	if r := c.recipient(); r.End == invitation.RemoteIdle {
		// The tombstone keeps the outcome, in case the caller connects again.
		r.End = n.Remote
		r.HomeReason = n.Reason
		c.facts.Set(r)
	}
	c.closed = true
	c.home.hasClosed = true
}
