package call

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// When one side ends a call, the other side's home emits the event, because only that home knows whether its own side
// has ended the call, too. No home forgets a leg before it has emitted the event, or has been told that the other home
// has emitted it. If a device was missing at the end, the event is an estimate. It is corrected once if that device
// returns and proves another talk time.

const (
	// confirmTime is how long an event waits for a connected device to confirm that it was still in the call.
	confirmTime = time.Second
	// eventDelay is how long a home waits for the other side's home to emit the event.
	eventDelay = 2 * time.Second
)

// Event is what homes tell each other about the event of a call's end.
type Event struct {
	Grade Grade
	Talk  time.Duration
}

// Grade says how far an event can still be corrected.
type Grade uint8

// The grades. Their numbers are part of the peer protocol.
const (
	NotEmitted Grade = iota
	OneSided         // see [Ended.OneSided]
	Estimate
	Final
)

// owesEvent reports whether the back end may not know the end yet, or needs a correction. If the device only repeats an
// end that an earlier home told it, this home cannot verify the end, and leaves the event to the other side's home.
func (l *leg) owesEvent(now Time) bool {
	f, p := &l.finale, l.partner()
	switch {
	case !l.stage.over() || !l.own.answered() || l.trust.permission == denied || f.event.Grade == Final || l.guessed():
		return false
	case f.event.Grade == NotEmitted:
		return f.origin != endedBefore
	case l.stage != ended || !p.done || p.end == nil || !p.answered() || p.older || f.origin == endedBefore:
		return false
	}
	change := l.provenTalk(l.measure(now)) - f.event.Talk
	return change > 2*tolerance || f.event.Grade == OneSided && change < -2*tolerance
}

// eventAt returns when this home emits the event; 0: it owes none.
func (l *leg) eventAt(now Time) Time {
	f, p := &l.finale, l.partner()
	switch {
	case !l.owesEvent(now):
		return 0
	case f.event.Grade != NotEmitted && l.side == invitation.Caller:
		return now
	case f.event.Grade != NotEmitted:
		return max(p.heardAt, l.link.reportedAt).Add(eventDelay)
	}
	missing := p.missingSince(now) != 0
	// If both sides have ended the call, the callee's home waits for the caller's.
	responsible := f.origin == endedByPeer || p.end != nil && !p.follows && l.side == invitation.Caller
	switch waits := l.awaitsConfirmation(now); {
	case (responsible || missing) && !waits:
		return now
	case responsible:
		return f.at.Add(confirmTime)
	}
	return f.at.Add(eventDelay)
}

// awaitsConfirmation reports whether a short wait can make the record exact. An older member does not wait.
func (l *leg) awaitsConfirmation(now Time) bool {
	p := l.partner()
	own, other := l.stage != ended, !p.done && p.Vacated == 0
	unreachable := own && l.link.awayAt != 0 || other && p.missingSince(now) != 0
	return (own || other) && !unreachable && !p.older && l.finale.end.Reason != invitation.CallLost
}

// emit emits the event of the end, if the home owes it and the call is known to be permitted.
func (l *leg) emit(s *Step) {
	if l.group != nil {
		l.emitGroup(s, true)
		return
	}
	if !l.owesEvent(s.Now) || l.trust.permission != permitted {
		return
	}
	if l.pay(s); !l.trust.paid {
		return
	}
	l.agreeOnTalk(s.Now)
	e, grade := l.event(s.Now), Final
	switch {
	case l.finale.event.Grade != NotEmitted:
	case e.OneSided:
		grade = OneSided
	case e.Estimated:
		grade = Estimate
	}
	l.finale.event = Event{grade, e.End.Talk}
	l.changed()
	s.Effects = append(s.Effects, Effect{Ended: e})
}

func (l *leg) event(now Time) *Ended {
	f, p, r := &l.finale, l.partner(), l.measure(now)
	e := &Ended{
		ID: l.id, Caller: l.home.session.Device, Callee: p.address().Device, End: *f.end,
		OneSided: !p.heard() || !p.answered(), Recovered: l.trust.proof != invited, Measured: l.own.Source == Measured,
		Estimated: !r.exact || f.end.Talk < r.talk-tolerance, Correction: f.event.Grade != NotEmitted,
		Media: l.mediaResult(),
	}
	if p.end != nil && p.answered() && p.end.Reason < f.end.Reason { // what a user did beats what a home has concluded
		e.End = *p.end
		e.End.Talk = f.end.Talk
	}
	if rest := r.claimed - e.End.Talk; rest > 2*tolerance {
		e.Unconfirmed = rest
	}
	if l.side == invitation.Callee {
		e.Caller, e.Callee = e.Callee, e.Caller
	}
	return e
}
