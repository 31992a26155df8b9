package call

import (
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/call/record"
)

// A user can enter a call again while the event of the earlier stay is an estimate that waits for a missing device. The
// other homes then talk only to the new leg, so that leg corrects the event.

// maxEstimates bounds the estimates that a leg keeps. The oldest one is dropped without a correction.
const maxEstimates = 4

// estimate is the event of a stay that can still be corrected.
type estimate struct {
	event *MemberEvent // it was emitted, so a change needs a copy
	until Time
}

func (e *estimate) stayKey() record.Key {
	return record.Key{User: e.event.Member.User, Number: e.event.Stay}
}

func (l *leg) estimates() []estimate {
	if l.group == nil {
		return nil
	}
	return l.group.estimates
}

// noteOwnLeft keeps the event about the end of this leg's stay for as long as it is an estimate.
func (l *leg) noteOwnLeft(s *Step, e *MemberEvent) {
	g := l.group
	g.estimates = slices.DeleteFunc(g.estimates, func(o estimate) bool { return o.event.Stay == e.Stay })
	if g.event.Grade == Estimate {
		g.estimates = append(g.estimates, estimate{e, l.forgetAt(s)})
	}
}

// keepEstimates takes over the corrections that a replaced leg may still owe. That leg must have emitted its events.
func (l *leg) keepEstimates(old *leg) {
	if l.group != nil {
		all := append(l.group.estimates, old.estimates()...)
		l.group.estimates = all[max(len(all)-maxEstimates, 0):]
	}
}

// correctEstimates emits the corrections that are due for the earlier stays.
func (l *leg) correctEstimates(s *Step) {
	var waiting []estimate
	for _, e := range l.group.estimates {
		if s.reached(e.until) || !e.event.Call.Same(l.charter()) {
			continue
		}
		if corrected := l.correction(s.Now, e); corrected != nil {
			s.Effects = append(s.Effects, Effect{Member: corrected})
			if !corrected.Quality.awaitsAnother() {
				continue
			}
			e.event = corrected
		}
		waiting = append(waiting, e)
	}
	l.group.estimates = waiting
}

// correction returns the event that replaces the estimate of an earlier stay; nil if none is due.
func (l *leg) correction(now Time, e estimate) *MemberEvent {
	if e.stayKey() == l.stayKey() {
		return nil
	}
	r := l.measure(now, e.stayKey())
	talk := provenTalk(&r, Event{Estimate, e.event.Together})
	if talk <= e.event.Together+2*tolerance {
		return nil
	}
	company := l.company(now, e.stayKey())
	if company.Pending && !r.Settled {
		return nil
	}
	corrected := *e.event
	corrected.Together, corrected.Quality = talk, qualityOfTalk(&r, talk)
	corrected.Quality.Correction = true
	corrected.MediaTime, _ = l.mediaTime(e.stayKey(), talk)
	corrected.Met = &company.Met
	return &corrected
}
