package call

import (
	"slices"

	"github.com/ringfleet/ringfleet/invitation"
)

// A user can enter a call again while the event of the earlier stay is an estimate that waits for a missing device. The
// other homes then talk only to the new leg. So the new leg keeps the earlier leg, and passes on what it learns about
// the other seats. The earlier leg gets no other input, and its only event is the correction.

// maxEarlierLegs bounds the earlier legs that a leg keeps. The oldest leg is dropped without a correction.
const maxEarlierLegs = 4

func (l *leg) earlierLegs() []*leg {
	if l.group == nil {
		return nil
	}
	return l.group.earlierLegs
}

// keepEstimates takes over the corrections that a replaced leg may still owe. That leg must have emitted its events.
func (l *leg) keepEstimates(old *leg) {
	if l.group == nil || old.group == nil {
		return
	}
	legs := append(l.group.earlierLegs, old.group.earlierLegs...)
	old.group.earlierLegs = nil
	if old.stage == ended && old.group.event.Grade == Estimate {
		legs = append(legs, new(*old)) // a copy, because the home drops the leg itself
	}
	l.group.earlierLegs = slices.Delete(legs, 0, max(len(legs)-maxEarlierLegs, 0))
}

// correctEarlierStays emits the corrections that are due for the earlier legs. It forgets a leg once its event is final,
// or once its linger is over.
func (l *leg) correctEarlierStays(s *Step) {
	l.group.earlierLegs = slices.DeleteFunc(l.group.earlierLegs, func(earlier *leg) bool {
		if s.reached(earlier.forgetAt(s)) || !earlier.charter().Same(l.charter()) {
			return true
		}
		l.inheritSpan(earlier)
		earlier.copySeats(s.Now, l)
		if s.reached(earlier.ownLeftAt(s.Now)) {
			earlier.emitOwnLeft(s)
		}
		return earlier.group.event.Grade == Final
	})
}

// inheritSpan adds the span of an earlier stay to the past spans. This home must be able to revise the tallies, because
// it may be the only home that a returning device contacts. The method waits for the answer, which starts this seat's
// clock.
func (l *leg) inheritSpan(earlier *leg) {
	if earlier.group.spanInherited || !l.own.answered() {
		return
	}
	earlier.group.spanInherited = true
	t := earlier.ownSpan(earlier.ownExcess())
	t.move(earlier.own.answeredAt.Sub(l.own.answeredAt))
	l.group.keepSpan(t)
}

// copySeats brings the other seats up to date from a later leg of the same home. It skips a member who has come back
// after a loss, because that seat's time includes the absence.
func (l *leg) copySeats(now Time, later *leg) {
	for i := range l.peers {
		p := &l.peers[i]
		latest := later.member(p.user)
		if latest == nil || !latest.heard() || !p.answered() {
			continue
		}
		if latest.Stay != p.Stay || latest.Comebacks != p.Comebacks {
			continue
		}
		known := p.membership // its lead is relative to this leg's seat
		*p = *latest
		p.membership = known
		if p.aliveAt(now) >= l.finale.at {
			p.cutOff(l.finale.at, l.finale.end)
		}
	}
}

// cutOff ends the copy of a seat together with the earlier stay. The seat's later time belongs to other stays, and
// would otherwise count as unconfirmed time of the earlier stay.
func (p *peer) cutOff(at Time, end *invitation.CallEnd) {
	p.Held = p.clock(at)
	p.Heard = min(p.Heard, p.Held)
	p.Witness = min(p.Witness, Present)
	p.end, p.done = end, true
}
