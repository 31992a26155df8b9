package record

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// Log is what one home knows of all observations of a call. The zero value is empty.
type Log struct {
	Stays   []Stay // ordered by key, each key once
	Earlier Sum    // of the whole call
}

// Key identifies a stay: the time from a user's entry into the call until the user leaves.
type Key struct {
	User   invitation.User
	Number uint64 // higher for a later entry; 0 for those who have begun the call
}

// Stay has the observations of one stay.
type Stay struct {
	Key

	// Start is the call's clock at the answer. A better Basis replaces it. With the same Basis it only falls, because each
	// delay of a message makes a start seem later. It is 0 for those who have begun the call.
	Start time.Duration
	Basis Basis

	Periods []Period // ordered by Since; never empty
	Earlier Sum      // of this stay
	Marks   Marks
}

// Basis says where the start of a stay comes from.
type Basis uint8

// The bases, from the worst to the best.
const (
	Unknown    Basis = iota
	Guessed          // from a roster that may be as old as the ring
	AfterGuess       // a home has compared the stay's clock with its own, whose start is a guess
	Retold           // from the roster of an earlier release, or from two devices that have built a call again
	Compared         // a home has compared the stay's clock with its own
)

// Period is a part of a stay. The next one begins when a user comes back whom the group had given up. Its times are on
// the stay's clock.
type Period struct {
	Since time.Duration // when it has begun, in whole milliseconds; 0 for the first period
	// HeardByOthers is until when other devices have reported media from this user. It only grows, and is 0 in a call of
	// two.
	HeardByOthers time.Duration
	// GivenUp is the user's last sign of life before the group has gone on without the user; 0: it has not. It only grows.
	GivenUp time.Duration
	// Observations are ordered by connection. [Log.Trim] drops those that no longer matter.
	Observations []Observation
}

// Find returns a stay, or nil. The pointer is valid until a stay is added or dropped.
func (g *Log) Find(k Key) *Stay {
	for i := range g.Stays {
		if s := &g.Stays[i]; s.Number == k.Number && s.User == k.User {
			return s
		}
	}
	return nil
}

// Enter is like Find, but adds a stay that is missing.
func (g *Log) Enter(k Key) *Stay {
	if known := g.Find(k); known != nil {
		return known
	}
	i, _ := slices.BinarySearchFunc(g.Stays, k, func(s Stay, k Key) int {
		return cmp.Or(cmp.Compare(s.User, k.User), cmp.Compare(s.Number, k.Number))
	})
	if g.Stays == nil {
		g.Stays = make([]Stay, 0, 2) // each call has at least two
	}
	g.Stays = slices.Insert(g.Stays, i, Stay{Key: k, Periods: make([]Period, 1)})
	if k.Number == 0 {
		g.Stays[i].Basis = Compared
	}
	return &g.Stays[i]
}

// Place merges a value for the start.
func (s *Stay) Place(start time.Duration, basis Basis) {
	better := basis > s.Basis || basis == s.Basis && start < s.Start
	if better && s.Number != 0 {
		s.Start, s.Basis = start, basis
	}
}

// Resume returns the period that begins at a time, which it adds if needed.
func (s *Stay) Resume(since time.Duration) *Period {
	since = since.Truncate(time.Millisecond)
	i, found := slices.BinarySearchFunc(s.Periods, since, func(p Period, since time.Duration) int {
		return cmp.Compare(p.Since, since)
	})
	if !found {
		s.Periods = slices.Insert(s.Periods, i, Period{Since: since})
	}
	return &s.Periods[i]
}

// Current returns the last period.
func (s *Stay) Current() *Period { return &s.Periods[len(s.Periods)-1] }

// LastLived returns the current period, or the period before it if the user has only returned to learn of the end.
func (s *Stay) LastLived() *Period {
	current := s.Current()
	wasLive := slices.ContainsFunc(current.Observations, func(o Observation) bool { return o.Live })
	if len(s.Periods) == 1 || len(current.Observations) == 0 || wasLive {
		return current
	}
	return &s.Periods[len(s.Periods)-2]
}

// Write stores the next revision of an observation in the last period.
func (s *Stay) Write(o *Observation) {
	period := s.Current()
	if known := period.Find(o.Connection); known != nil {
		o.Revision.Edits = known.Revision.Edits + 1
	}
	period.keep(o)
	period.trim()
}

// Revise also stores an observation in the earlier periods that have its connection. A device that returns is first
// observed in the period in which it was lost.
func (s *Stay) Revise(o *Observation) {
	for i := range s.Periods[:len(s.Periods)-1] {
		if period := &s.Periods[i]; period.Find(o.Connection) != nil {
			period.keep(o)
		}
	}
}

// Find returns an observation, or nil.
func (p *Period) Find(c Connection) *Observation {
	for i := range p.Observations {
		if p.Observations[i].Connection == c {
			return &p.Observations[i]
		}
	}
	return nil
}

// Withdraw removes an observation that its writer has stored under a wrong connection.
func (p *Period) Withdraw(c Connection) {
	p.Observations = slices.DeleteFunc(p.Observations, func(o Observation) bool { return o.Connection == c })
}

// Latest returns the observation of the last connection, or nil.
func (p *Period) Latest() *Observation {
	if len(p.Observations) == 0 {
		return nil
	}
	return &p.Observations[len(p.Observations)-1]
}

// Hear notes that another device has had media from the user until a time.
func (p *Period) Hear(until time.Duration) { p.HeardByOthers = max(p.HeardByOthers, until) }

// GiveUp notes that the group goes on without the user.
func (p *Period) GiveUp(lastSign time.Duration) {
	p.GivenUp = max(p.GivenUp, lastSign, time.Millisecond)
}

func (p *Period) keep(o *Observation) {
	if known := p.Find(o.Connection); known != nil {
		if o.newerThan(known) {
			*known = *o
		}
		return
	}
	p.Observations = append(p.Observations, *o)
	slices.SortFunc(p.Observations, func(a, b Observation) int { return a.Connection.compare(b.Connection) })
}
