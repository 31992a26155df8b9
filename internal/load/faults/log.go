package faults

import (
	"slices"
	"sync"
	"time"
)

// Record is a fault that was injected.
type Record struct {
	Fault
	Node    string    // the name of the node; "" for all
	Began   time.Time // by the clock of this process, like Ended and Settled
	Ended   time.Time // when the node answers or is reachable again; zero: not yet
	Settled time.Time // when all nodes see each other and no shard is moving; zero: not yet
}

// Takeover returns the time until which the fault may delay events (docs/spec.md §7, P2), without the additional second
// that the contract allows. For a fault that must not delay events, it returns the start of the fault.
func (r *Record) Takeover(now time.Time) time.Time {
	from := r.Began
	if r.Kind == All { // no node can recover before the fault has ended
		if from = r.Ended; from.IsZero() {
			from = now
		}
	}
	return from.Add(facts[r.Kind].takeover)
}

// Separates reports whether the fault can keep two nodes, and so the two sides of an invitation, from communicating.
func (r *Record) Separates() bool { return facts[r.Kind].takeover > 0 }

// Over returns when the fault and the recovery from it have ended.
func (r *Record) Over(now time.Time) time.Time {
	ended := r.Ended
	if ended.IsZero() {
		ended = now
	}
	if until := r.Takeover(now); until.After(ended) {
		return until
	}
	return ended
}

// Log has the faults of a run. Safe for concurrent use.
type Log struct {
	mu      sync.Mutex
	records []Record
}

// Add adds a fault and returns its index.
func (l *Log) Add(r Record) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.records = append(l.records, r)
	return len(l.records) - 1
}

// Change changes the fault at an index.
func (l *Log) Change(place int, change func(*Record)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change(&l.records[place])
}

// All returns all faults, the earliest first.
func (l *Log) All() []Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.records)
}

// Between returns the faults that lasted, or from which the nodes were recovering, at any time between from and to.
func (l *Log) Between(from, to time.Time) []Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	var found []Record
	for i := len(l.records) - 1; i >= 0; i-- {
		r := &l.records[i]
		if !r.Began.After(to) && !r.Over(to).Before(from) {
			found = append(found, *r)
		}
	}
	slices.Reverse(found)
	return found
}

// Begin returns when the fault began.
func (r *Record) Begin() time.Time { return r.Began }
