package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/record"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file reads records from the leg's log, and relates them to the events and views that were sent before.

const tolerance = record.Tolerance

func (l *leg) question(subject record.Key) record.Question {
	return record.Question{
		Subject: subject, Grace: l.home.grace, Partial: l.lacksEarlierStays(), Restarted: l.link.predatesNode,
	}
}

// measure returns the record of a subject that ends now, or has ended.
func (l *leg) measure(now Time, subject record.Key) record.Record {
	l.observe(now)
	return l.log.Fold(l.question(subject))
}

func (l *leg) company(now Time, stay record.Key) record.Company {
	l.observe(now)
	return l.log.Company(l.question(stay))
}

// presence returns how long a stay has lasted.
func (l *leg) presence(now Time, stay record.Key) record.Presence {
	l.observe(now)
	return l.log.Presence(l.question(stay))
}

// talkIfPresent returns this user's talk time up to a moment, if the missing devices were there all along.
func (l *leg) talkIfPresent(now, until Time) time.Duration {
	l.observe(now)
	last := l.last()
	hasLeft := last.end != nil || last.status >= ticket.Left
	lastIsMissing := !hasLeft || l.endedUnheard() // even if it is lost
	return l.log.TalkIfPresent(l.question(l.stayKey()), l.callClock(until), func(k record.Key) time.Duration {
		p := l.member(k.User)
		if k == record.Call {
			p = last
		}
		missing := p == last && lastIsMissing
		inCall := p != nil && p.inCall()
		lostMeanwhile := p != nil && l.sighting.tooLate && l.departure(p).Reason == invitation.CallLost
		if !inCall && !missing && !lostMeanwhile {
			return 0
		}
		return l.callClock(mono.Earliest(until, p.known().mutedAt)) // any later media came from other members
	})
}

// provenTalk returns the talk time after the event that was emitted. A device that was missing at that time makes it
// longer only as far as two devices had media.
func provenTalk(r *record.Record, emitted Event) time.Duration {
	switch {
	case emitted.Grade <= OneSided:
		return r.Talk
	case r.WithMedia > emitted.Talk+2*tolerance:
		return r.WithMedia
	case emitted.Talk <= r.Talk+tolerance:
		return emitted.Talk
	}
	return r.Talk
}

// qualityOfTalk returns how far a talk time can be trusted that is reported for a record.
func qualityOfTalk(r *record.Record, talk time.Duration) Quality {
	q := Quality{Estimated: !r.Exact || talk < r.Talk-tolerance, Media: r.Media}
	if rest := r.Reported - talk; rest > 2*tolerance {
		q.Unconfirmed = rest
	}
	return q
}

// awaitsAnother reports whether the return of a further member may still prove more of a stay's talk time.
func (q Quality) awaitsAnother() bool { return q.Estimated && q.Unconfirmed > 0 }

// unansweredTalk returns the time beyond talk for which this device has stayed with one other user, while that user's
// node was silent. Without reports of media, nothing shows whether the users have talked in that time.
func (l *leg) unansweredTalk(now Time, talk time.Duration) time.Duration {
	p := l.last()
	if len(l.peers) != 1 || p.lapsedAt == 0 || l.own.Media != protocol.MediaUnreported {
		return 0
	}
	until := min(mono.Earliest(now, p.missingSince(now)), l.link.signAt)
	lapse := until.Sub(p.aliveAt(now))
	if !p.answered() || lapse <= longLapse {
		return 0
	}
	return min(lapse, max(l.own.clock(until)-talk, 0))
}

// agreeOnTalk brings the talk time of the leg's end up to date. The homes of the first two users measure slightly
// different times, so one of them takes the other's if it is close enough. Then both devices and the back end get the
// same time.
func (l *leg) agreeOnTalk(now Time) {
	f, emitted := &l.finale, l.ownEvent()
	if emitted.Grade == Final && emitted.Talk == f.end.Talk {
		return
	}
	p, r := l.last(), l.measure(now, l.stayKey())
	talk := provenTalk(&r, emitted)
	near := func(e *protocol.CallEnd) bool { return e != nil && (e.Talk-talk).Abs() <= tolerance }
	comesSecond := !p.follows && !l.before(p)
	yields := f.origin == endedByPeer || comesSecond || !near(f.end)
	switch {
	case emitted.Grade > OneSided:
	case l.begunWith(p) && near(p.end) && yields:
		talk = p.end.Talk
	case near(f.end):
		return
	}
	if talk != f.end.Talk {
		f.end = new(*f.end)
		f.end.Talk = talk
	}
}
