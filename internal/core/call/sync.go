package call

import (
	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file handles the Syncs that a leg receives, and inform.go has those that it sends. A Sync has one of two forms.
// In a call of two it describes both seats (pairing.go), and in a group it also has the roster (roster.go). The form
// only decides how the home finds the sender's seat.

// receive handles a Sync, and reports whether it belongs to this leg's call.
func (l *leg) receive(s *Step, e *Envelope) bool {
	in := e.Sync
	if !l.sameCall(e) {
		return false
	}
	if l.stage == moved || !l.adoptForm(s, in) {
		return true
	}
	switch {
	case l.seeksSeat():
		l.receiveAnswer(s, e)
	case e.From.Device.User == l.user():
		l.receiveOwn(s, e)
	case l.reusesInvitation(in):
		l.endSecondStay(s)
	case l.meetsOtherVersion(in):
		l.preferProven(s, e)
	case in.Replaces != 0:
		l.answerQuestion(s, e)
	case in.Gone:
		l.receiveGone(s, e)
	default:
		return l.receiveState(s, e)
	}
	return true
}

// sameCall reports whether a Sync with this leg's id can be from its call. Any two devices can make up a call with any
// id.
func (l *leg) sameCall(e *Envelope) bool {
	in := e.Sync
	switch {
	case !l.may(standing.Describe): // the leg does not know its call yet
		return true
	case l.hasOtherSerial(in):
		return false
	case in.Group != nil:
		return l.charter().Same(&in.Group.Charter)
	case l.group != nil: // the sender has no seat, or does not know yet that the call is a group
		return true
	}
	return in.Side != l.side && l.member(e.From.Device.User) != nil
}

// receiveState handles the state of another leg, and reports whether it was meant for this one.
func (l *leg) receiveState(s *Step, e *Envelope) bool {
	var p *peer
	switch {
	case l.group != nil:
		l.learnHostsRole(s, e.Sync)
		p = l.senderInRoster(s, e)
	case l.forOtherDevice(e):
		return false
	default:
		p = l.senderInPair(s, e)
	}
	if p == nil {
		return true
	}
	switch p.ageOf(e) {
	case earlierHome:
		l.correct(s, p, e)
	case overtaken:
		p.replyDue = p.replyDue || e.Sync.WantReply
	case current:
		l.merge(s, p, e)
	}
	return true
}

// correct answers an outdated home. The reply tells it that its seat has another leg, or its device a later home.
func (l *leg) correct(s *Step, p *peer, e *Envelope) {
	if e.Sync.WantReply {
		l.reply(s, p, e)
	}
}

// merge applies the latest Sync of another leg.
func (l *leg) merge(s *Step, p *peer, e *Envelope) {
	in, seen := e.Sync, l.acknowledged(e.Sync)
	if in.Event.Grade > l.finale.event.Grade && p.certainty != candidate {
		l.finale.event = in.Event
	}
	if seen.Number > l.version.Number && l.link.awayAt != 0 { // a later home of the device has the leg
		l.emit(s)
		l.fire(onDropped)
		return
	}
	l.followRelocation(s, p, in)
	sameHome := e.From.Node == p.node && in.Version.Number == p.version.Number
	if !sameHome {
		l.keepAddedAgain(s.Now, p)
	}
	p.ackComing = p.ackComing && sameHome && seen != l.version
	joinableChanges := (in.Own.Details == nil) != (p.Details == nil)
	if joinableChanges && l.own.Details != nil {
		l.link.viewDue = true
	}
	newlyVacant := in.Own.Vacated != 0 && p.Vacated == 0 // the device's next home must learn of the seat
	ordinary := l.ordinaryChange(p, e)

	p.merge(s, e, l.endIn(in))
	l.learnIdentity(p, in)
	l.learnDirection(s, in.Direction)
	if in.NoOrders {
		p.inquiries, p.inquireAt = 0, 0
	}
	l.rest.term = in.LeaseTerm
	l.mergeSendersLog(p, in)
	l.mergeOwn(s, p, &in.Yours)
	l.checkClocks(s.Now, in, sameHome)
	if seen.Number == l.version.Number && seen.Round > l.version.Round { // the device had this leg here before
		l.version.Round = seen.Round
		l.changed()
	}
	l.setLimit(in.Limit)

	complete := !in.Yours.lacks(&l.own.Occupant)
	p.acked = seen == l.version && complete
	if seen == l.version && l.deviceAbsent() {
		p.confirmsCall = !in.Doubted
	}
	p.sendNow = p.sendNow && !p.acked
	p.replyDue = p.replyDue || newlyVacant
	if in.WantReply {
		p.planReply(s.Now, ordinary)
	}
	l.withholdsAck = in.WantReply && ordinary
	if l.group != nil {
		l.noteRosterFrom(s.Now, p, in)
		l.mergeRoster(s, p, in)
	}
}

// acknowledged returns the version of this leg that the sender of a Sync has seen; zero if it has seen only an earlier
// leg of this user.
func (l *leg) acknowledged(in *Sync) Version {
	sameDevice := in.Yours.Device == l.own.Device
	if sameDevice && in.Yours.Stay == l.own.Stay {
		return in.Seen
	}
	return Version{}
}

// followRelocation handles a Sync that shows that one of the two devices has a new home.
func (l *leg) followRelocation(s *Step, p *peer, in *Sync) {
	if in.Version.Number == p.version.Number || l.stage.over() {
		return
	}
	if p.end == nil { // a hang-up that already waits must not wait longer
		l.trust.metAt = s.Now
	}
	if p.heard() { // messages to the earlier home were lost, and a view makes the device repeat them at once
		l.link.viewDue, l.link.samePaths = true, false
	}
	recovered := p.heard() || l.trust.proof != invited
	if recovered && l.stage.seated() {
		p.startInquiries(s.Now.Add(checkTime))
	}
	if !p.heard() && l.meetsNewcomer(s.Now, in) { // no node was lost, so one question is enough
		p.inquiries, p.inquireAt = 1, s.Now
	}
}

// meetsNewcomer reports whether the sender of a Sync or this leg's user has just entered a call that others have begun.
func (l *leg) meetsNewcomer(now Time, in *Sync) bool {
	enteredLater := max(in.Own.Stay, l.own.Stay) != 0
	return enteredLater && l.stage.seated() && min(in.Own.Talk, l.own.clock(now)) < settleTime
}

// endIn returns the end in a Sync, with the sides as this leg sees them. Two members of a group can have the same side.
func (l *leg) endIn(in *Sync) *protocol.CallEnd {
	if in.End == nil || in.End.By == 0 || in.Side != l.side {
		return in.End
	}
	end := *in.End
	end.By = opposite(end.By)
	return &end
}

// mergeOwn applies what another home remembers of this seat, which this home may know only from its device.
func (l *leg) mergeOwn(s *Step, p *peer, in *Seat) {
	o := &l.own
	if !o.answered() || !in.answered() || in.Stay != o.Stay {
		return
	}
	if in.Rank > 0 { // the device knows nothing of the seat's earlier legs
		o.Quality = in.Quality.Merge(o.Quality)
	}
	if in.Source > o.Source && p.lacksLog {
		l.recall(new(in.entry(l.user())))
	}
	o.mergeClock(s, in)
	if in.LegID == o.LegID {
		o.Rank = max(o.Rank, in.Rank)
	}
}

// receiveGone handles the answer that another user's device has no leg. If the device has a new login, its app was
// restarted, and may still join the call.
func (l *leg) receiveGone(s *Step, e *Envelope) {
	number := e.Sync.Version.Number
	p := l.findPeer(func(p *peer) bool { return p.address().Device == e.From.Device })
	switch {
	case p == nil, number < p.version.Number:
	case l.stage.over():
		p.done = true
	case !p.heard(), !p.seatKept(), p.end != nil, p.Vacated != 0, sameLogin(number, p.version.Number):
	case l.joinable() && new(p.describe(s.Now)).recent(s) && !l.overdue(s, p):
		p.stopClock(s.Now)
		p.Vacated, p.vacatedAt = invitation.CallLost, s.Now
		p.awayAt = mono.Earliest(p.awayAt, s.Now)
	default:
		p.stopClock(s.Now)
		p.end = &protocol.CallEnd{Reason: invitation.CallLost, By: opposite(l.side), Talk: p.Held}
		p.hasEnded, p.done = true, true
	}
}

// reseat gives a seat to a leg that this home has not heard yet, and tells the home of the earlier leg.
func (l *leg) reseat(s *Step, p *peer, next peer, from *Envelope) {
	earlier := p.address()
	tell := p.seatKept() && p.LegID != next.LegID && s.View.Members.Has(earlier.Node)
	if from != nil && from.From == earlier {
		tell = false
	}
	next.certainty = seen
	*p = next
	if tell {
		s.send(l.syncTo(s, p, earlier, wholeRoster))
	}
}

// successor returns the entry for the next leg of the same stay, which keeps the seat's clock.
func (p *peer) successor(now Time, o *Occupant) peer {
	next := newPeer(now, p.address().Device)
	next.seat = p.seat
	next.Device, next.Vacated = o.Device, 0
	next.Rank, next.LegID = o.Rank, o.LegID
	next.Comebacks = max(next.Comebacks, o.Comebacks)
	return next
}
