package home

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// incoming is a home's copy of an invitation to its user. It relays between the device and the invitation, and ends the
// invitation for its device if the caller's side is silent.
type incoming struct {
	home    *Home
	id      invitation.ID
	facts   facts.Facts
	state   facts.State
	display display
	retry   retry

	begun        Time
	callerGoneAt Time // when the caller's node became unreachable; 0: reachable
	endedAt      Time // when it ended for this device
	// the process was suspended, and the home does not end the invitation before this time; see holdTime
	heldUntil   Time
	due         Time  // when to call update; 0: never
	unanswered  int32 // this copy's part of Home.unanswered
	settled     bool
	closed      bool
	acceptKnown bool // the invitation knows that this device has reported "accepted"
	unreported  bool // the device may have the invitation, and was asked for its report; see checkReported

	offeredAt  Time             // when the last offer was sent that allows to show it
	reported   *facts.Recipient // what was sent to the invitation last; nil: nothing
	reportedTo uint64           // and the number of the caller's place then
}

const (
	// expiryMargin is how much later than the invitation a home ends it for its device, so that the home acts only if the
	// caller's side is silent. After a reconnect of the device others have as long to report the outcome.
	expiryMargin = 5 * time.Second
	// maxOfferAge is the largest age of an offer that makes a phone ring. Older ones come from a suspended process.
	maxOfferAge = 3 * time.Second
	// maxFirstOfferAge is how long before the copy was created an offer may have been sent. The call of an older one may
	// have ended meanwhile, so the home asks for another offer.
	maxFirstOfferAge = 500 * time.Millisecond
)

func newIncoming(h *Home, now Time, id invitation.ID) *incoming {
	c := &incoming{home: h, id: id, begun: now}
	c.facts.Set(facts.Recipient{Name: h.device.Name, Place: h.place})
	return c
}

// recipient returns the facts about the home's own device, which only this home writes.
func (c *incoming) recipient() facts.Recipient { return c.facts.Recipient(c.home.device.Name) }

// deriveState brings c.state up to date with the facts.
func (c *incoming) deriveState() { c.state = c.facts.State() }

// remoteState returns the state that the device should have.
func (c *incoming) remoteState() invitation.RemoteState {
	return c.facts.RemoteState(c.state, c.home.device.Name)
}

// notice returns the current state for the device. c.facts.Invite must be set.
func (c *incoming) notice(now Time) invitation.Notice {
	return c.facts.Notice(c.state, invitation.Callee, c.home.device.Name, now)
}

// reconnect resets the copy for a new connection: the device reports its state, because the home may have missed the
// end while the device was connected to another node.
func (c *incoming) reconnect() {
	c.display, c.retry, c.unanswered, c.unreported = display{}, retry{}, 0, false
	c.facts.Set(facts.Recipient{Name: c.home.device.Name, Place: c.home.place})
}

// skip records that the device's login has ended: it sends no more reports.
func (c *incoming) skip() {
	r := c.recipient()
	switch {
	case r.End != invitation.RemoteIdle:
		return
	case r.Reply == invitation.Accept && c.home.logout == invitation.EndLoggedOut && !c.awaitsEnd():
		failAccept(&r)
	default:
		r.Skipped = true
	}
	c.facts.Set(r)
}

// failAccept records that the program which accepted is gone, and was not sent the confirmation.
func failAccept(r *facts.Recipient) {
	r.End, r.HomeReason = invitation.RemoteFailure, invitation.AcceptNotConfirmed
}

// receive handles a message of the invitation, or of an earlier copy of it.
func (c *incoming) receive(s *Step, m *facts.Message) {
	f, own, sync := &c.facts, c.recipient(), m.Sync
	c.acceptKnown = c.acceptKnown ||
		sync.Facts.Confirmed == own.Name && sync.Facts.Recipient(own.Name).End == invitation.RemoteAccepted
	switch {
	case sync.Settled && f.Invite != nil && own.End != invitation.RemoteIdle:
		c.settled = true
	case sync.Settled:
		c.endUnawaited(s, &sync.Facts)
		return
	case f.Caller.Node != sync.Facts.Caller.Node && f.Caller.Number > sync.Facts.Caller.Number:
		// the message comes from an earlier home of the caller
		return
	}
	if sync.Ring && !s.View.Quiet && s.Now.Sub(m.SentAt) < maxOfferAge && c.begun.Sub(m.SentAt) < maxFirstOfferAge {
		c.offeredAt = max(c.offeredAt, m.SentAt)
	}
	if f.Invite == nil {
		c.reportedTo = sync.Facts.Caller.Number
	}
	theirs := sync.Facts.Without(own.Name)
	f.Merge(&theirs)
	f.Trim(maxRecipients(c.home.config), own.Name)
	if f.Caller.Number == theirs.Caller.Number && !s.View.Members.Has(f.Caller.Node) {
		f.Caller = theirs.Caller // the caller missed the Welcome of that lost node, so the number was given twice
	}
	c.update(s, m)
}

// update completes the handling of each input: it does all that follows from the facts. in is the message that has
// changed them, or nil.
func (c *incoming) update(s *Step, in *facts.Message) {
	switch {
	case c.closed:
		c.deriveState()
	case c.facts.Invite == nil:
		c.deriveState()
		if c.callerSearchEnd() <= s.Now {
			c.endWithoutCaller(s)
		}
	default:
		c.completeFacts(s.Now)
		c.deriveState()
		c.checkReported(s)
		c.refuseIfBusy(s.Now)
		c.expire(s)
		c.show(s)
		c.inform(s, in)
		c.closeIfOver(s)
	}
	c.due = c.deadline()

	h := c.home
	h.incomingDue = invitation.Earliest(h.incomingDue, c.due)
	h.closed = h.closed || c.closed
	h.awaitsInvites = h.awaitsInvites || c.awaitsInvite()
}

// awaitsInvite reports whether only the device has reported the invitation, and the caller's side has not sent it yet.
func (c *incoming) awaitsInvite() bool { return c.facts.Invite == nil && !c.closed }

// completeFacts adds the facts that the home itself knows: the device's place, and the deadlines of the stages that the
// device has begun.
func (c *incoming) completeFacts(now Time) {
	f, r := &c.facts, c.recipient()
	r.Place = c.home.place
	f.Set(r)
	t := &f.Invite.Timers
	limitDeadline(&f.Deadlines[invitation.Ringing], r.Seen, now.Add(t.Expire))
	limitDeadline(&f.Deadlines[invitation.Accepting], r.Reply == invitation.Accept, now.Add(t.AcceptWindow))
}

// closeIfOver notes when the invitation has ended for the device, and closes the copy when it is settled or has
// lingered.
func (c *incoming) closeIfOver(s *Step) {
	if c.endedAt == 0 && c.hasEnded() {
		c.endedAt = s.Now
	}
	lingerOver := c.endedAt != 0 && c.lingerEnd() <= s.Now
	if c.settled || lingerOver {
		c.closed = true
		c.reportAccepted(s)
	}
}

// limitDeadline sets the deadline of a stage that has begun. It is never later than latest, whatever the device has
// reported.
func limitDeadline(at *Time, begun bool, latest Time) {
	if begun || *at != 0 {
		*at = invitation.Earliest(*at, latest)
	}
}

// lingerEnd returns until when an ended invitation is kept. The caller chooses the linger, but cannot cut off the
// device's report of "accepted" with it.
func (c *incoming) lingerEnd() Time {
	linger := c.facts.Invite.Timers.Linger
	if c.display.shown.remote == invitation.RemoteAccepted && c.recipient().End == invitation.RemoteIdle {
		linger = max(linger, c.home.config.Timers.Grace)
	}
	return c.endedAt.Add(linger)
}

// hasEnded reports whether the invitation is over for this device. That needs no report, because a device may never
// send one.
func (c *incoming) hasEnded() bool {
	return c.state.Stage == invitation.Ended || c.recipient().End != invitation.RemoteIdle ||
		c.display.shown.remote.Terminal()
}

// reportAccepted reports the outcome if the invitation was accepted and the caller's side may not know that: its node
// was lost, or its device has left after the confirm and has not brought the invitation to its next node.
func (c *incoming) reportAccepted(s *Step) {
	if !c.acceptKnown && c.facts.Confirmed == c.home.device.Name && c.state.Outcome == invitation.Accepted {
		s.Out = append(s.Out, Effect{Expired: new(c.view())})
	}
}

// expire ends the invitation for this device if the caller's side has missed the deadline.
func (c *incoming) expire(s *Step) {
	switch {
	case s.View.Members.Has(c.facts.Caller.Node):
		c.callerGoneAt = 0
	case c.callerGoneAt == 0:
		c.callerGoneAt = s.Now
	}
	if c.callerGoneAt != 0 && s.View.ResumedAt != 0 {
		c.heldUntil = s.View.ResumedAt.Add(holdTime)
	}
	if at, why := c.expiry(); at != 0 && at <= s.Now {
		r := c.recipient()
		r.HomeReason = why
		c.facts.Set(r)
		if c.callerGoneAt != 0 { // otherwise the invitation reports the outcome
			v := c.view()
			v.Stage, v.Outcome, v.Reason = invitation.Ended, facts.OutcomeOf(why), why
			s.Out = append(s.Out, Effect{Expired: &v})
		}
	}
}

// expiry returns when the home ends the invitation for its device, and the reason; 0: never.
func (c *incoming) expiry() (Time, invitation.Reason) {
	f, r := &c.facts, c.recipient()
	if c.state.Stage >= invitation.Confirmed || r.End != invitation.RemoteIdle || r.HomeReason != invitation.NoReason ||
		c.home.place.Lost {
		return 0, invitation.NoReason // ended already, only the caller's side can end it, or no device is connected
	}
	at, why := f.Deadlines[invitation.Offering], invitation.NoResponse
	switch {
	case r.Reply == invitation.Accept:
		at, why = f.Deadlines[invitation.Accepting], invitation.AcceptNotConfirmed
		if c.callerGoneAt != 0 && c.callerGoneAt <= at.Add(-f.Invite.Timers.AcceptWindow) {
			why = invitation.CallerOffline
		}
	case r.Seen:
		at, why = f.Deadlines[invitation.Ringing], invitation.Expired
	}
	if c.callerGoneAt == 0 {
		at = at.Add(expiryMargin)
	} else if gone := c.callerGoneAt.Add(f.Invite.Timers.Grace); gone < at {
		at, why = gone, invitation.CallerGone
	}
	if c.unreported {
		at = max(at, c.home.readLazy().reportsUntil)
	}
	return max(at, c.home.since.Add(expiryMargin), c.heldUntil), why
}

func (c *incoming) deadline() Time {
	if c.facts.Invite == nil {
		return c.callerSearchEnd()
	}
	at, _ := c.expiry()
	if c.endedAt != 0 {
		at = c.lingerEnd()
	}
	if c.unreported {
		at = invitation.Earliest(at, c.home.readLazy().reportsUntil)
	}
	return invitation.Earliest(c.retry.at, at)
}

// inform sends the invitation the news of the device, and repeats what was not answered.
func (c *incoming) inform(s *Step, in *facts.Message) {
	f, h, r := &c.facts, c.home, c.recipient()
	ringing := c.remoteState() == invitation.RemoteInvitationReceived
	unseen := !r.Seen && !c.display.shown.any
	if state := c.state; unseen && !ringing && !c.unreported {
		r.Skipped = true
		if r.HomeReason != invitation.CalleeBusy {
			r.HomeReason = state.Reason
		}
		c.notifyRefused(s)
		// an earlier program of the device has accepted
		if state.Stage < invitation.Ended && state.Answerer == h.device.Name && c.connectedAfterAccept() {
			failAccept(&r)
		}
		f.Set(r)
		c.deriveState()
	}
	// the device needs an offer that is younger than its connection
	offer := ringing && unseen && !h.place.Lost && !c.mustQueue()
	reply := ringing && r.Reply != invitation.NoRequest
	first, due := offer && c.retry.at == 0, false
	switch {
	case offer, c.callerGoneAt != 0 && r.End == invitation.RemoteIdle:
		due = c.retry.due(s.Now, 0)
	case reply && c.state.Stage == invitation.Accepting: // the accept has won, and waits for the caller's phone
		due = c.retry.due(s.Now, retryLast)
	case reply:
		due = c.retry.due(s.Now, retryReply)
	case r.Seen && r.End == invitation.RemoteIdle:
		due = c.pollDue(s)
	case r.Seen:
		due = c.retry.due(s.Now, retrySettled)
	default:
		c.retry = retry{}
	}
	known := c.reportedTo == f.Caller.Number
	asked := in != nil && in.Sync.WantReply || due
	if c.reported == nil || r != *c.reported || !known || asked || first {
		c.reported, c.reportedTo = f.Find(r.Name), f.Caller.Number
		theirs := *f
		// the invitation knows the terms, unless it was recreated: then it needs them with the end
		if known && !asked && r.End == invitation.RemoteIdle {
			theirs.Invite = nil
		}
		to := facts.Address{Node: f.Caller.Node, Device: facts.Device{User: f.Invite.Caller, Name: f.Invite.Device}}
		s.sendSync(h.address(s), to, &facts.Sync{ID: c.id, Side: invitation.Caller, Facts: theirs, WantReply: due || first})
	}
	c.closed = c.closed || r.Skipped && !ringing
}

// connectedAfterAccept reports whether the device has connected here after the accept, so that it would have reported
// it. Otherwise it may have accepted on a later connection, of which this home knows nothing.
func (c *incoming) connectedAfterAccept() bool {
	end := c.facts.Deadlines[invitation.Accepting]
	return end != 0 && end.Add(-c.facts.Invite.Timers.AcceptWindow) < c.home.connectedAt
}

// pollDue reports whether to ask the invitation for its state while the device shows it: rarely, and often in the last
// seconds before the home would end it. An invitation on this node is asked only then, because its messages are never
// lost.
func (c *incoming) pollDue(s *Step) bool {
	now := s.Now
	end, _ := c.expiry()
	from := end.Add(-expiryMargin + time.Second)
	if end != 0 && from <= now {
		return c.retry.due(now, 0)
	}
	if end != 0 && c.facts.Caller.Node == s.View.Self {
		c.retry = retry{at: from}
		return false
	}
	due := c.retry.due(now, retryRinging)
	if end != 0 {
		c.retry.at = min(c.retry.at, from)
	}
	return due
}

// awaitsEnd reports whether the device must stay connected after a logout: it was sent "accepted", and the caller's
// side has not received its report yet.
func (c *incoming) awaitsEnd() bool {
	end := c.recipient().End
	return end == invitation.RemoteIdle && c.display.shown.remote == invitation.RemoteAccepted ||
		end == invitation.RemoteAccepted && !c.settled
}
