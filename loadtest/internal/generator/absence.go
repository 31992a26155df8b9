package generator

import (
	"sync"
	"time"
)

// absence is a period in which a user had no working connection.
type absence struct {
	from, to time.Time // to is zero until the user is connected again
	noticed  time.Time // when the client noticed; zero: not yet
}

// absences are the most recent absences of one user.
type absences struct {
	mu  sync.Mutex
	all []absence
}

// keptAbsences is how many absences are kept. No user loses its connection that often during one call.
const keptAbsences = 64

// begin records that the client has noticed the loss of its connection.
func (a *absences) begin(at time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if last := a.last(); last != nil { // the node was already paused
		if last.noticed.IsZero() {
			last.noticed = at
		}
		return
	}
	a.add(absence{from: at, noticed: at})
}

// stall records that the connection stopped working, because the node is paused. The client may notice later.
func (a *absences) stall(at time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.last() == nil {
		a.add(absence{from: at})
	}
}

// unstall records that the connection works again, if the client has not noticed the pause.
func (a *absences) unstall(at time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if last := a.last(); last != nil && last.noticed.IsZero() {
		last.to = at
	}
}

func (a *absences) add(one absence) {
	if len(a.all) == keptAbsences {
		a.all = append(a.all[:0], a.all[1:]...)
	}
	a.all = append(a.all, one)
}

// last returns the absence that has not ended, nil if there is none.
func (a *absences) last() *absence {
	if len(a.all) == 0 || !a.all[len(a.all)-1].to.IsZero() {
		return nil
	}
	return &a.all[len(a.all)-1]
}

// end records that the user is connected again. It returns how long the client has known that it was disconnected. It
// returns false if the client did not notice the loss, or was connected.
func (a *absences) end(at time.Time) (time.Duration, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	last := a.last()
	if last == nil {
		return 0, false
	}
	last.to = at
	if last.noticed.IsZero() {
		return 0, false
	}
	return at.Sub(last.noticed), true
}

// lasting returns how long, at the given time, the client has known that it is disconnected. It returns 0 if the client
// is connected.
func (a *absences) lasting(at time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	last := a.last()
	if last == nil || last.noticed.IsZero() {
		return 0
	}
	return at.Sub(last.noticed)
}

// since returns the absences that had not ended at the given time, and all later ones.
func (a *absences) since(at time.Time) []absence {
	a.mu.Lock()
	defer a.mu.Unlock()
	var found []absence
	for _, one := range a.all {
		if one.to.IsZero() || one.to.After(at) {
			found = append(found, one)
		}
	}
	return found
}

// away sums up a user's absences during a call.
type away struct {
	times   int
	total   time.Duration
	longest time.Duration // the longest single absence, including any part before the call
}

// during sums up the absences between two times.
func (a *absences) during(from, to time.Time) away {
	a.mu.Lock()
	defer a.mu.Unlock()
	var sum away
	for _, one := range a.all {
		end := one.to
		if end.IsZero() || end.After(to) {
			end = to
		}
		begin := one.from
		if begin.Before(from) {
			begin = from
		}
		if !end.After(begin) {
			continue
		}
		sum.times++
		sum.total += end.Sub(begin)
		sum.longest = max(sum.longest, end.Sub(one.from))
	}
	return sum
}

// conditions are the absences and faults during a call. They decide which outcomes and delays are allowed for the call.
type conditions struct {
	caller, callee away
	patience       time.Duration // the longest delay that absences may cause
	late           time.Duration // how late events may be for other reasons

	now    time.Time // when these conditions were recorded
	faults []Fault   // of nodes and their network, during the call
	noisy  bool      // messages between nodes are lost, duplicated, reordered and delayed all the time

	touches func(Fault) bool // see Chaos.Touches; nil: each fault touches the call
}

// separates reports whether a fault can keep the two sides of this call from communicating.
func (c conditions) separates(f Fault) bool {
	return f.Separates() && (c.touches == nil || c.touches(f))
}

// disturbed reports whether a side was disconnected during the call.
func (c conditions) disturbed() bool { return c.caller.times+c.callee.times > 0 }

// delay returns how much later than promised the call may end.
func (c conditions) delay() time.Duration {
	return c.late + min(c.caller.total+c.callee.total, c.patience)
}

// allow returns the latest time at which an event with the given deadline may arrive. That time is later while the
// nodes recover from a fault (docs/spec.md §7, P2).
func (c conditions) allow(due time.Time) time.Time {
	for i := range c.faults {
		f := c.faults[i]
		if until := f.Takeover(c.now).Add(slack); f.Separates() && !f.Begin().After(due) && until.After(due) {
			due = until
		}
	}
	return due.Add(c.delay())
}

// separated reports whether a fault kept the two sides from communicating at any time between from and until.
func (c conditions) separated(from, until time.Time) bool {
	for i := range c.faults {
		f := c.faults[i]
		if c.separates(f) && !f.Begin().After(until) && !f.Over(c.now).Add(slack).Before(from) {
			return true
		}
	}
	return false
}

// longestSeparation returns for how long one fault has kept the two sides from communicating.
func (c conditions) longestSeparation() (longest time.Duration) {
	for _, f := range c.faults {
		if c.separates(f) {
			longest = max(longest, f.Over(c.now).Sub(f.Begin()))
		}
	}
	return longest
}

// calm reports whether there was no fault, and no recovery from one, at the given time.
func (c conditions) calm(at time.Time) bool {
	for i := range c.faults {
		if f := c.faults[i]; !at.Before(f.Begin()) && !at.After(f.Over(c.now).Add(slack)) {
			return false
		}
	}
	return true
}
