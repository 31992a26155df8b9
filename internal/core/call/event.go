package call

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/record"
	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// When the last but one user leaves, the last user's home emits the event of the call's end, because only that home
// knows whether its own user has left, too. No home forgets a leg before it has emitted the event, or has been told
// that another home has emitted it. If a device was missing at the end, the event is an estimate. It is corrected once
// if that device returns and proves another talk time.
//
// A group has the same kind of event for each stay; see member_event.go. Such an event is corrected again while it has
// unconfirmed time, because several members may be missing.

const (
	// confirmTime is how long an event waits for a connected device to confirm that it was still in the call.
	confirmTime = time.Second
	// eventDelay is how long a home waits for another home to emit an event.
	eventDelay = 2 * time.Second
	// turnTime is how much longer it waits for each further home that comes before it.
	turnTime = 500 * time.Millisecond
)

// Event is what homes tell each other about the event of an end.
type Event struct {
	Grade Grade
	Talk  time.Duration
}

// Grade says how far an event can still be corrected.
type Grade uint8

// The grades. Their numbers are part of the peer protocol.
const (
	NotEmitted Grade = iota
	OneSided         // see [Ended.OneSided], and awaitsSecondSide for a stay
	Estimate
	Final
)

// emit emits all events that the home owes, because the leg is being removed.
func (l *leg) emit(s *Step) { l.emitDue(s, true) }

// emitDue emits the events whose time has come, or with `all` each event that the home owes.
func (l *leg) emitDue(s *Step, all bool) {
	due := func(at Time) bool {
		early := at > s.Now && !all
		if at == 0 || early || l.trust.permission != permitted {
			return false
		}
		l.pay(s)
		return l.trust.paid
	}
	if l.group != nil {
		l.emitStays(s, due)
	}
	if due(l.eventAt(s.Now)) {
		l.emitEnd(s)
		l.closeClaim(s)
	}
}

// owesEvents reports whether the home has to emit an event before it forgets the leg.
func (l *leg) owesEvents(now Time) bool { return l.nextEventAt(now) != 0 }

// nextEventAt returns when the home emits its next event; 0: it owes none.
func (l *leg) nextEventAt(now Time) Time {
	at := l.eventAt(now)
	if l.group != nil {
		l.eachStayEventAt(now, func(next Time) { at = mono.Earliest(at, next) })
	}
	return at
}

// mayReport reports whether the home knows enough for any event. A doubted leg may have gone on elsewhere.
func (l *leg) mayReport() bool {
	if !l.own.answered() || l.trust.permission == denied || !l.may(standing.Report) || l.awaitsGrant() {
		return false
	}
	if l.stage.over() {
		return !l.guessed()
	}
	return l.link.doubtedSince == 0
}

// eventAt returns when this home emits the event of the call's end; 0: it owes none. If the device only repeats an end
// that an earlier home told it, this home cannot verify the end, and leaves the event to the other homes.
func (l *leg) eventAt(now Time) Time {
	f := &l.finale
	if !l.callOver(now) || !l.mayReport() || f.origin == endedBefore {
		return 0
	}
	if now < l.awaitsNewsUntil() {
		return l.awaitsNewsUntil()
	}
	p := l.last()
	if f.event.Grade != NotEmitted {
		switch {
		case !l.owesCorrection(now, record.Call, f.event):
			return 0
		case l.before(p):
			return now
		}
		return max(p.heardAt, l.link.reportedAt).Add(eventDelay)
	}
	overAt, responsible := l.overAt(), l.responsible()
	missing := p.missingSince(now) != 0
	switch waits := l.awaitsConfirmation(now, record.Call); {
	case responsible && waits:
		return overAt.Add(confirmTime)
	case responsible, missing && !waits:
		return now
	}
	if l.countPeers(l.thereAtEnd) > 1 {
		return overAt.Add(eventDelay + l.turn(l.thereAtEnd))
	}
	return overAt.Add(eventDelay)
}

// overAt returns when the home has learned that the call is over. That is later than the leg's end if the others had
// gone on at first, or if the directory's claim had said so.
func (l *leg) overAt() Time {
	at := max(l.finale.at, l.withholdsEndUntil())
	for i := range l.peers {
		if p := &l.peers[i]; p != l.last() || l.finale.wentOn {
			at = max(at, p.goneAt)
		}
	}
	return at
}

// responsible reports whether the others expect the event of the call's end from this home. That is the home of the
// user who was left alone. If the last users have all left by themselves at the same time, it is the home of the first
// one.
func (l *leg) responsible() bool {
	if l.finale.origin == endedByPeer {
		return true
	}
	mayReportInstead := func(p *peer) bool {
		if !l.thereAtEnd(p) {
			return false
		}
		leftItself := p.hasEnded && !p.follows
		return !leftItself || !l.before(p)
	}
	return l.anyPeer(l.thereAtEnd) && !l.anyPeer(mayReportInstead)
}

// thereAtEnd reports whether another user was in the call until about the end of this leg, or longer.
func (l *leg) thereAtEnd(p *peer) bool {
	leftShortlyBefore := p.goneAt != 0 && p.goneAt.Add(eventDelay) > l.finale.at
	return p.seatKept() || p.sharesEnd || leftShortlyBefore
}

// turn returns how long this home waits for the homes before it that may emit the same event.
func (l *leg) turn(mayEmit func(*peer) bool) time.Duration {
	earlier := l.countPeers(func(p *peer) bool { return mayEmit(p) && !l.before(p) })
	return time.Duration(min(earlier, invitation.MaxMembers)) * turnTime
}

// awaitsConfirmation reports whether a short wait can make the record of a subject exact, after this leg's end.
func (l *leg) awaitsConfirmation(now Time, subject record.Key) bool {
	ownPending := l.stage != ended
	ownMissing := ownPending && l.link.awayAt != 0
	if ownMissing || l.finale.end.Reason == invitation.CallLost {
		return false
	}
	pending := func(p *peer) bool {
		inTouch := p.heard() || p.sentAt != 0    // an answer of that user's home may be on its way
		if p.status == ticket.Left && !inTouch { // that user has left before this leg began
			return false
		}
		concerned := !l.former(p) || l.thereAtEnd(p) // at a time limit the members leave a moment apart
		return concerned && !p.done && p.Vacated == 0 && !l.staysOn(now, p)
	}
	answersSoon := func(p *peer) bool { return pending(p) && p.missingSince(now) == 0 }
	if l.anyPeer(answersSoon) {
		return ownPending || len(l.peers) == 1 || !l.measure(now, subject).Exact
	}
	if pending(l.last()) {
		return ownPending && l.othersGoOn(now)
	}
	return ownPending
}

// staysOn reports whether another user has been heard since this leg left a call that goes on. That is all the
// confirmation that this leg's record can get, unless its media had stopped before.
func (l *leg) staysOn(now Time, p *peer) bool {
	if !p.inCall() || p.aliveAt(now) < now || p.heardAt < l.finale.at {
		return false
	}
	mediaFailed := l.own.Media == protocol.MediaStopped && l.own.Heard < l.ownSeat(now).Held-tolerance
	return !mediaFailed && l.othersGoOn(now)
}

// owesCorrection reports whether the devices have proven another talk time than an event has for a subject, or
// the call itself.
func (l *leg) owesCorrection(now Time, subject record.Key, emitted Event) bool {
	if emitted.Grade == Final || l.stage != ended {
		return false
	}
	r := l.measure(now, subject)
	pending := func(p *peer) bool { return !l.former(p) && !p.confirmedEnd() }
	if !r.Settled && l.anyPeer(pending) {
		return false
	}
	change := provenTalk(&r, emitted) - emitted.Talk
	if emitted.Grade == OneSided {
		change = change.Abs()
	}
	mayLackBills := emitted.Grade == OneSided && l.trust.backing != protocol.ByTicket
	if mayLackBills && l.anyPeer(func(p *peer) bool { return p.heard() && p.answered() }) {
		return true
	}
	return change > 2*tolerance
}

// nextEvent returns the talk time and the quality for the next event about a subject, and notes that event in emitted.
func (l *leg) nextEvent(now Time, subject record.Key, emitted *Event) (time.Duration, Quality) {
	r := l.measure(now, subject)
	talk := provenTalk(&r, *emitted)
	sameTime := subject == l.stayKey() || l.begunWith(l.last())
	if l.stage.over() && sameTime && (talk-l.finale.end.Talk).Abs() <= tolerance {
		talk = l.finale.end.Talk // see agreeOnTalk
	}
	q := qualityOfTalk(&r, talk)
	q.Unconfirmed = max(q.Unconfirmed, l.unansweredTalk(now, talk))
	q.Correction = emitted.Grade != NotEmitted
	*emitted = Event{Final, talk}
	firstEstimate := q.Estimated && !q.Correction
	if firstEstimate || subject != record.Call && q.awaitsAnother() {
		emitted.Grade = Estimate
	}
	l.changed()
	return talk, q
}

// emitEnd emits the event of the call's end.
func (l *leg) emitEnd(s *Step) {
	f := &l.finale
	l.agreeOnTalk(s.Now)
	end := l.endOfCall()
	mayFollowEstimate := f.event.Grade != NotEmitted || l.sighting.statement.Late || l.sighting.tooLate
	if end.Reason == invitation.CallLost && mayFollowEstimate && l.may(standing.NameEnd) {
		end = l.endOfTalk(s.Now, end)
	}
	talk, q := l.nextEvent(s.Now, record.Call, &f.event)
	e := l.aboutEnd(end, talk, q)
	l.addMediaTimes(e)
	if e.OneSided && !e.Correction {
		f.event.Grade = OneSided
	}
	s.Effects = append(s.Effects, Effect{Ended: e})
}

// endOfCall returns the departure that has ended the whole call. A departure after which the call went on is not the
// reason. If the last two users have left together, a user's action wins over a home's conclusion.
func (l *leg) endOfCall() protocol.CallEnd {
	f, p := &l.finale, l.last()
	waitedAlone := p.goneAt != 0 && p.goneAt < f.at && !f.alone
	talker := l.findPeer(l.talkedOn)
	switch {
	case !l.may(standing.NameEnd):
		return protocol.CallEnd{Reason: invitation.CallLost, By: l.side}
	case waitedAlone, !p.answered():
		return *f.end
	case f.wentOn && !p.seatKept() && p.goneAt > f.at:
		return l.departure(p)
	case talker != nil:
		return l.departure(talker)
	case p.end != nil && p.end.Reason < f.end.Reason:
		return *p.end
	}
	return *f.end
}

// talkedOn reports whether a member who is gone has had media long after this leg had left that member and another one.
// If so, the call has gone on, although no connected member has said so.
func (l *leg) talkedOn(p *peer) bool {
	heardUntil := p.answeredAt.Add(p.lastHeard())
	return l.finale.leftTwo && !p.seatKept() && p.hadMedia() && heardUntil > l.finale.at.Add(departureTime)
}

// endOfTalk returns the departure that has ended the talk if that was no loss, and otherwise end. A member who returns
// late knows only of a loss. Its event has the longer time, so it replaces an estimate that had the right reason.
func (l *leg) endOfTalk(now Time, end protocol.CallEnd) protocol.CallEnd {
	r := l.measure(now, record.Call)
	talkedUntil := r.Until + r.Reported - r.Talk // a missing device may still prove the time that another one reports
	for i := range l.peers {
		p := &l.peers[i]
		departure := cmp.Or(p.end, l.loggedHangUp(p))
		if departure == nil || departure.Reason >= end.Reason || !p.answered() {
			continue
		}
		start, _ := l.startOf(p.stayKey())
		if start+l.presence(now, p.stayKey()).Until >= talkedUntil-tolerance {
			end = *departure
		}
	}
	return end
}

// loggedHangUp returns the end of a user who has hung up according to the log, or nil. A roster has no reasons, so only
// the log tells a new home why a user has left before.
func (l *leg) loggedHangUp(p *peer) *protocol.CallEnd {
	stay := l.log.Find(p.stayKey())
	if stay == nil {
		return nil
	}
	last := stay.Current().Latest()
	if last == nil || last.Statement.Kind != record.HungUp {
		return nil
	}
	return &protocol.CallEnd{Reason: invitation.CallHungUp, By: opposite(l.side)}
}

// isOneSided reports whether no other home has confirmed the call to this leg.
func (l *leg) isOneSided() bool {
	return !l.may(standing.Bill) && !l.anyPeer(func(p *peer) bool { return p.heard() && p.answered() })
}

func (l *leg) aboutEnd(end protocol.CallEnd, talk time.Duration, q Quality) *Ended {
	end.Talk = talk
	e := &Ended{
		End: end, Recovered: l.trust.proof != invited, Measured: l.own.Source == Measured,
		OneSided:  l.isOneSided() || l.lacksFirstUser(),
		Estimated: q.Estimated, Correction: q.Correction, Unconfirmed: q.Unconfirmed, Media: q.Media,
		Serial: cmp.Or(l.serial(), l.link.recalledSerial), ChannelID: l.channelID(), Tag: l.tag(),
	}
	if e.OneSided {
		e.Estimated, e.Backing = true, l.trust.backing
	}
	l.nameCall(e)
	e.CallerQuality, e.CalleeQuality = l.qualityOf(e.Caller.User), l.qualityOf(e.Callee.User)
	return e
}
