package call

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// This file computes the record of a call from its seats.

// tolerance is the largest difference between two times that still counts as agreement. A record that is not an
// estimate can contain two such differences.
const tolerance = time.Second

// mediaLag is how long an app may take to notice that the other side's media has stopped.
const mediaLag = 10 * time.Second

// record is what the seats say about a call.
type record struct {
	talk    time.Duration // in which this seat and another one were held
	heard   time.Duration // the part of talk up to which both had media
	claimed time.Duration // the longest time that one seat alone reports
	exact   bool          // somebody has ended the call at talk, and both devices have confirmed their times
}

// measure returns the record of a call that ends now, or has ended.
func (l *leg) measure(now Time) record {
	own := &l.own
	r := record{claimed: own.claim()}
	for i := range l.peers {
		p := &l.peers[i]
		if !p.answered() {
			if r.talk = own.Held; p.standing == seen {
				r.talk = min(r.talk, own.clock(p.aliveAt(now)))
			}
			continue
		}
		other := p.Occupant
		if other.Held = p.clock(p.aliveAt(now)); p.end == nil {
			other.Held = min(other.Held, p.clock(cmp.Or(l.finale.at, now)))
		}
		var lead time.Duration // by which this seat has answered first
		if min(own.Source, p.Source) > Guessed {
			lead = p.answeredAt.Sub(own.answeredAt)
		}
		ownTalk, otherTalk := own.Held-max(lead, 0), other.Held+min(lead, 0)
		talk := max(min(ownTalk, otherTalk), 0)
		r.heard, r.claimed = max(r.heard, min(talk, own.lastHeard(), other.lastHeard())), max(r.claimed, other.claim())
		if talk >= r.talk {
			left := own.Witness == Left && ownTalk <= talk+tolerance || p.Witness == Left && otherTalk <= talk+tolerance
			clocksAgree := min(own.Source, p.Source) > Guessed && lead.Abs() <= tolerance
			disputed := own.hearsAfter(talk) || other.hearsAfter(talk)
			r.talk, r.exact = talk, left && clocksAgree && !disputed && min(own.Witness, p.Witness) > Presumed
		}
	}
	return r
}

// hearsAfter reports whether the seat's device still had media long after a time at which the other side claims to have
// left.
func (o *Occupant) hearsAfter(talk time.Duration) bool { return o.lastHeard() > talk+mediaLag }

// claim returns for how long the seat's device says that it has talked.
func (o *Occupant) claim() time.Duration {
	if o.Media >= invitation.MediaConnected {
		return o.lastHeard()
	}
	return o.Held
}

// provenTalk returns the talk time after the event that was emitted. A device that was missing at that time makes the
// call longer only as far as both sides had media.
func (l *leg) provenTalk(r record) time.Duration {
	switch event := l.finale.event; {
	case event.Grade <= OneSided:
		return r.talk
	case r.heard > event.Talk+2*tolerance:
		return r.heard
	case event.Talk <= r.talk+tolerance:
		return event.Talk
	}
	return r.talk
}

// agreeOnTalk brings the talk time of the end up to date. The two homes measure slightly different times, so one of
// them takes the other's if it is close enough. Then both devices and the back end get the same time.
func (l *leg) agreeOnTalk(now Time) {
	f, p := &l.finale, l.partner()
	talk := l.provenTalk(l.measure(now))
	near := func(e *invitation.CallEnd) bool { return e != nil && (e.Talk-talk).Abs() <= tolerance }
	yields := f.origin == endedByPeer || !p.follows && l.side == invitation.Callee
	switch {
	case f.event.Grade > OneSided:
	case near(p.end) && (yields || !near(f.end)):
		talk = p.end.Talk
	case near(f.end):
		return
	}
	if talk != f.end.Talk {
		f.end = new(*f.end)
		f.end.Talk = talk
	}
}

// mediaResult returns whether the media has ever connected.
func (l *leg) mediaResult() invitation.MediaResult {
	never := l.own.Media == invitation.MediaConnecting ||
		l.anyPeer(func(p *peer) bool { return p.Media == invitation.MediaConnecting })
	connected := l.own.Media >= invitation.MediaConnected ||
		l.anyPeer(func(p *peer) bool { return p.Media >= invitation.MediaConnected })
	switch {
	case never && connected:
		return invitation.MediaResultOneSided
	case connected:
		return invitation.MediaResultConnected
	case never:
		return invitation.MediaResultNever
	}
	return invitation.MediaResultUnknown
}
