package record

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

const (
	// mediaLag is how long an app may take to notice that the other side's media has stopped.
	mediaLag = 10 * time.Second
	// pingTime is by how much a lost device's last sign of life usually differs from its death, in either direction.
	pingTime = 30 * time.Second
)

// Call stands for the whole call where a stay can be the subject of a record.
var Call = Key{}

// Question says which record is wanted.
type Question struct {
	Subject Key
	Grace   time.Duration // how long a call waits for a device that is not connected
	// Partial is set if the call was built again, so that the log knows nothing of the users who had left before.
	Partial bool
	// Restarted is set if the asking node has started after its device got its last ticket; see notice.go.
	Restarted bool
}

// Record is what the observations say about a subject. In a call of two all subjects have the same times.
type Record struct {
	// Talk is the time in which the subject has lasted and at least two users were in the call.
	Talk time.Duration
	// WithMedia is the part of Talk up to the last moment at which two devices had media. It is at most Talk.
	WithMedia time.Duration
	// Reported is the longest talk time that the reports of one device would give. It is at least Talk.
	Reported time.Duration
	// Until is the call's clock at the end of the talk. It is far below 0 if there was no talk.
	Until time.Duration
	Media protocol.MediaResult

	// Exact is set if somebody has ended the talk on purpose, and two devices were there until then.
	Exact bool
	// Settled is set if the devices that were there last will say nothing more about the subject.
	Settled bool
	// AwaitsReturn is set if Talk or WithMedia grows when a missing device returns. Another device has had media from
	// the missing device meanwhile. It rules out Settled.
	AwaitsReturn bool
}

// Fold returns the record of a subject. It is zero if the log has no observation of it.
func (g *Log) Fold(q Question) Record {
	var room [2]span // a call of two needs no allocation
	t := g.timelineFor(q, room[:0])
	own := &span{until: latest}
	if q.Subject != Call {
		own = t.last(q.Subject)
	}
	if own == nil {
		return Record{}
	}
	sum, end := g.addUp(t, q.Subject, own.until), t.finish(q.Subject)
	r := Record{
		Talk: sum.Talk, Reported: sum.Talk + end.reportedUntil - end.until, Until: end.until, Media: t.media(own),
		Exact: end.exact && !sum.Rough, Settled: end.settled && end.until >= own.until-Tolerance,
	}
	r.WithMedia = min(g.addUp(t, q.Subject, end.heardUntil).Talk, r.Talk)
	if earlier := g.earlier(q.Subject); earlier.Talk > t.talk(q.Subject, earliest, latest) && end.until < earlier.Until {
		r.Reported, r.Exact = r.Talk, !sum.Rough // the last talk was with a stay that only the sum knows
	}
	if r.Exact && t.rough(q.Subject, own.until, latest) { // the user may have met a guest after its last sign of life
		r.Exact = false
	}
	if len(t) > 2 {
		g.allowForMissing(&r, t, q.Subject, own.until)
		t.allowForUnnamed(&r, q.Subject, end.until)
		g.allowForNotice(&r, t, q.Subject, own)
		r.AwaitsReturn = r.AwaitsReturn || t.heardWhileMissing(end.heardUntil, own.until)
		r.Settled = r.Settled && !r.AwaitsReturn
	}
	for i := range t {
		if q.Partial && t[i].of(q.Subject) {
			r.Reported, r.Exact = max(r.Reported, t[i].until-t[i].from+t[i].ahead), false
		}
	}
	return r
}

// allowForMissing adds the time in the middle of a subject in which one device has had media from a missing one.
func (g *Log) allowForMissing(r *Record, t timeline, subject Key, until time.Duration) {
	gain := func(counts func(span) bool) time.Duration {
		longer := t.withEnds(nil, func(s span) time.Duration {
			if counts(s) {
				return max(s.until, s.heardBy)
			}
			return s.until
		})
		return g.addUp(longer, subject, until).Talk - r.Talk
	}
	if more := gain(func(s span) bool { return s.witness == Presumed }); more > 2*Tolerance {
		r.Reported, r.Exact = max(r.Reported, r.Talk+more), false
		r.AwaitsReturn = gain(func(s span) bool { return s.open }) > 2*Tolerance
	}
}

// allowForUnnamed adds the time after the end of a subject's talk in which one of its devices says that it had media.
// The device does not say from whom, but a missing member may still confirm that time.
func (t timeline) allowForUnnamed(r *Record, subject Key, talkedUntil time.Duration) {
	t.eachPair(subject, func(i, j int) {
		own, other := &t[i], &t[j]
		mayConfirm := other.witness == Presumed && !other.alive && !other.done && !other.replaced
		more := min(own.heardUntil, other.freedAt) - talkedUntil
		if mayConfirm && own.media == protocol.MediaStopped && more > mediaLag {
			r.Reported, r.Exact = max(r.Reported, r.Talk+more), false
		}
	})
}

// heardWhileMissing reports whether a device has had media from a missing one between two moments. The return of the
// missing device then makes [Record.WithMedia] longer, even if a third user without media has confirmed the talk time.
func (t timeline) heardWhileMissing(from, until time.Duration) bool {
	return slices.ContainsFunc(t, func(s span) bool {
		missing := s.open && !s.alive
		return missing && min(s.heardBy, until) > max(s.until, from)+2*Tolerance
	})
}

// rough reports whether a subject's talk time between two moments depends on when exactly a device has died, or on a
// clock that is ahead of the others.
func (t timeline) rough(subject Key, from, until time.Duration) bool {
	unsure := func(s span) bool {
		mayBeSilent := s.unheard && !s.of(subject) // its home notices that only with the next ping
		mayBeGone := !s.alive || mayBeSilent
		return mayBeGone && s.witness == Presumed
	}
	if !slices.ContainsFunc(t, func(s span) bool { return unsure(s) || s.openEnded || s.ahead > 0 }) {
		return false
	}
	talk := func(shift time.Duration) time.Duration {
		var room [2]span
		shifted := t.withEnds(room[:0], func(s span) time.Duration {
			switch {
			case s.openEnded:
				return s.until + max(shift, 0)
			case !unsure(s) && shift > 0:
				return s.until + s.ahead
			case !unsure(s):
				return s.until
			case s.open && shift > 0: // the device may return, and prove any later time
				return latest
			}
			return s.until + shift
		})
		return shifted.talk(subject, from, until)
	}
	return talk(pingTime)-talk(-pingTime) > Tolerance
}

// finish is the end of a subject's talk time. If Ben's phone dies at 10 s, Ann's media stops at 15 s, and she hangs up
// at 60 s, then until and heardUntil are 10 s, reportedUntil is 15 s, and the finish is not exact.
type finish struct {
	until, heardUntil, reportedUntil time.Duration

	exact, settled bool
}

// finish looks at each two users who were in the call together, and returns the end of the two who have lasted longest.
func (t timeline) finish(subject Key) finish {
	f := finish{until: earliest, heardUntil: earliest}
	t.eachPair(subject, func(i, j int) {
		f.until = max(f.until, min(t[i].until, t[j].until))
		f.heardUntil = max(f.heardUntil, min(t[i].heardUntil, t[j].heardUntil))
	})
	f.reportedUntil = f.until
	t.eachPair(subject, func(i, j int) {
		a, b := &t[i], &t[j]
		if min(a.until, b.until) < f.until-Tolerance {
			return
		}
		heard, reported := b.reportsAbout(a)
		if subject != Call && t.othersAfter(a, f.until) > 1 { // b's own times may be about a third user
			heard, reported = a.heardBy, a.heardBy
		}
		ownHeard, ownReported := a.reportsAbout(b)
		disputed := max(heard, ownHeard) > f.until+mediaLag
		onPurpose := a.leftBy(f.until) || b.leftBy(f.until)
		confirmed := a.confirms(b) && b.confirms(a)
		exact := onPurpose && confirmed && !disputed
		otherIsKnown := b.done || b.outlasts(a)
		final := a.done && otherIsKnown

		f.reportedUntil = max(f.reportedUntil, reported, ownReported)
		f.exact = f.exact || exact
		f.settled = f.settled || final
	})
	return f
}

// eachPair passes the indices of a span of the subject and of another user's span, for each two that meet.
func (t timeline) eachPair(subject Key, f func(own, other int)) {
	for i := range t {
		if !t[i].of(subject) {
			continue
		}
		for j := range t {
			overlap := min(t[i].until, t[j].until) - max(t[i].from, t[j].from)
			if t[i].User != t[j].User && overlap >= -Tolerance {
				f(i, j)
			}
		}
	}
}

// reportsAbout returns until when the device says that it had media from another span, and that the two have talked.
func (s *span) reportsAbout(other *span) (heard, talked time.Duration) {
	talked = s.until
	if s.media >= protocol.MediaConnected {
		talked = s.heardUntil
	}
	return min(s.heardUntil, other.freedAt), min(talked, other.freedAt) + s.ahead
}

func (s *span) leftBy(at time.Duration) bool { return s.witness == Left && s.until <= at+Tolerance }

// confirms reports whether the user was certainly there until this span or the other one has ended. No device confirms
// that another user leaves a call which goes on, so its home vouches for its connection. That is not enough if the
// other user's media had stopped before.
func (s *span) confirms(other *span) bool {
	vouched := s.outlasts(other) && !other.deaf
	return s.timed && (s.witness != Presumed || vouched)
}

// outlasts reports whether the user was there when another one left a call that has gone on.
func (s *span) outlasts(other *span) bool {
	return other.wentOn && s.seenAt >= other.until-Tolerance
}

// othersAfter returns how many spans other than one are still open, or have lasted well beyond a moment.
func (t timeline) othersAfter(except *span, at time.Duration) (n int) {
	for i := range t {
		later := t[i].open || t[i].until > at+Tolerance
		if later && &t[i] != except {
			n++
		}
	}
	return n
}

// media returns whether the media of a subject has ever connected, according to the apps that report their media. Two
// apps with media may have had it with each other, so they contradict no third app.
func (t timeline) media(own *span) protocol.MediaResult {
	var connected, never int
	for i := range t {
		switch {
		case t[i].media >= protocol.MediaConnected:
			connected++
		case t[i].media == protocol.MediaConnecting:
			never++
		}
	}
	switch {
	case connected > 1 && own.media == protocol.MediaConnecting:
		return protocol.MediaResultNever
	case connected == 1 && never > 0:
		return protocol.MediaResultOneSided
	case connected > 0:
		return protocol.MediaResultConnected
	case never > 0:
		return protocol.MediaResultNever
	}
	return protocol.MediaResultUnknown
}
