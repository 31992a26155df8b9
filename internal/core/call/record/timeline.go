package record

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// This file lays the periods side by side on the call's clock, and adds up where they overlap. Here Ann talks to Ben,
// waits alone for Cat, and talks to her:
//
//	        0    10   20   30   40
//	Ann     |-------------------|   talk time 30, of a stay of 40
//	Ben     |---------|             20
//	Cat                    |----|   10
//	call    |---------|    |----|   30

// The bounds of a timeline.
const (
	earliest time.Duration = -latest
	latest   time.Duration = 1 << 61 // 73 years, so that sums do not overflow
)

// span is a period on the call's clock.
type span struct {
	Key

	from, until time.Duration // from is not after until, and the spans of one user do not overlap
	heardUntil  time.Duration // until when its device had media
	heardBy     time.Duration // until when another device says that it has had media from this one
	freedAt     time.Duration // since when the others know that the user is gone; latest: that is not known
	seenAt      time.Duration // when its own home has last seen the device; earliest: not on the last connection
	ahead       time.Duration // the further time that only its device reports

	media    protocol.Media
	witness  Witness
	timed    bool // its start and its clock are no guesses
	deaf     bool // its device has reported that the media stopped before its end
	unheard  bool // the other devices have lost its media long before its end, and its device has not said so
	done     bool // its device will say nothing more
	wentOn   bool // the call has gone on after its end
	open     bool // the user still has the seat
	alive    bool // it is open, and its device is neither missing nor silent
	replaced bool // its user has a later span

	openEnded, deviceTimed bool          // see [Presence]
	leastUntil             time.Duration // see [Presence]
	deducted               time.Duration // from until; see notice.go
}

// timeline has the spans of a call, by their start.
type timeline []span

// timeline appends the spans to an empty slice.
func (g *Log) timeline(grace time.Duration, t timeline) timeline {
	for i := range g.Stays {
		stay := &g.Stays[i]
		for j := range stay.Periods {
			if stay.Periods[j].Latest() == nil {
				continue
			}
			t = append(t, newSpan(stay, &stay.Periods[j], grace))
			if n := len(t); n > 1 && t[n-2].User == stay.User {
				t[n-2].replaceBy(&t[n-1], stay.Basis)
			}
		}
	}
	if len(t) == 1 {
		t = t.withUnpaired(g.Find(t[0].Key).Current().Latest())
	}
	slices.SortStableFunc(t, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	return t
}

func newSpan(stay *Stay, period *Period, grace time.Duration) span {
	b, o, start := period.Presence(grace), period.Latest(), stay.Start
	s := span{
		Key:        stay.Key,
		from:       start + period.Since,
		until:      start + b.Until,
		heardUntil: start + b.heardBefore(b.Until),
		heardBy:    start + period.HeardByOthers,
		freedAt:    latest,
		seenAt:     earliest,
		ahead:      o.Ahead,
		media:      b.media,
		witness:    b.Witness,
		timed:      b.timed && stay.Basis > Guessed,
		done:       o.End.Done,
		wentOn:     o.End.WentOn,
		openEnded:  b.openEnded,
	}
	s.deviceTimed, s.leastUntil = b.deviceTimed, start+b.leastUntil
	s.deaf = o.Media == protocol.MediaStopped && s.heardUntil < s.until-Tolerance
	s.unheard = b.media == protocol.MediaConnected && period.HeardByOthers > 0 && s.heardBy < s.until-mediaLag
	s.open = o.End.Cause == NotEnded && o.Note.FreedAt == 0
	s.alive = s.open && o.Open && !o.Note.Missing
	if o.Live {
		s.seenAt = min(start+o.LastSign-o.Ahead, s.until)
	}
	switch {
	case o.Note.FreedAt != 0:
		s.freedAt = start + o.Note.FreedAt
	case o.End.Cause != NotEnded && o.Clock != ClockGuessed:
		s.freedAt = start + o.End.At - o.Ahead
	}
	return s
}

// replaceBy ends a span before the next one of its user, whose start has the given basis.
func (s *span) replaceBy(next *span, basis Basis) {
	s.replaced = true
	s.open, s.alive = false, false
	if s.Key == next.Key && s.until >= next.from-Tolerance { // the user has never been away
		s.witness = max(s.witness, Present)
	}
	if basis > AfterGuess {
		s.until = max(min(s.until, next.from), s.from)
	}
	next.from = max(next.from, s.until)
	next.until = max(next.until, next.from)
}

// withUnpaired adds another side of which no home has seen anything. o is the latest observation of the only span.
func (t timeline) withUnpaired(o *Observation) timeline {
	if o == nil || !o.Unpaired {
		return t
	}
	other := span{until: t[0].until, freedAt: latest, seenAt: earliest}
	if o.Deserted {
		other.until = min(other.until, o.AloneFrom)
	}
	return append(t, other)
}

// of reports whether the span belongs to a subject.
func (s *span) of(subject Key) bool { return subject == Call || s.Key == subject }

// talk returns the time between two moments in which a subject has lasted and at least two users were in the call.
func (t timeline) talk(subject Key, from, until time.Duration) (sum time.Duration) {
	if subject == Call {
		return t.overlap(from, until)
	}
	for i := range t {
		if t[i].Key == subject {
			sum += t.overlap(max(from, t[i].from), min(until, t[i].until))
		}
	}
	return sum
}

// overlap returns for how long at least two users were in the call between two moments.
func (t timeline) overlap(from, until time.Duration) (sum time.Duration) {
	latestEnd := earliest // of the spans that have begun earlier
	for i := range t {
		first, last := max(t[i].from, from), min(t[i].until, latestEnd, until)
		if first < last {
			sum += last - first
			from = last
		}
		latestEnd = max(latestEnd, t[i].until)
	}
	return sum
}

// withEnds appends a copy of the timeline to an empty slice, and gives each span another end.
func (t timeline) withEnds(into timeline, end func(span) time.Duration) timeline {
	for _, s := range t {
		s.until = end(s)
		into = append(into, s)
	}
	return into
}

// last returns the last span of a stay, or nil.
func (t timeline) last(stay Key) *span {
	for i := len(t) - 1; i >= 0; i-- {
		if t[i].Key == stay {
			return &t[i]
		}
	}
	return nil
}
