package chaos

import (
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/faults"
)

// setups has the set-up time of each call to a connected user, together with the time at which the call was due.
type setups struct {
	mu  sync.Mutex
	all []setup
}

type setup struct {
	due  time.Time
	took time.Duration
}

// maxSetups limits how many set-up times are kept, at 24 bytes each.
const maxSetups = 4_000_000

func (s *setups) add(due time.Time, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.all) < maxSetups {
		s.all = append(s.all, setup{due, took})
	}
}

// The criteria for normal set-up times after a fault.
const (
	recoverySlot  = time.Second           // the p99 of the set-up times is computed for each slot
	recoverySlots = 3                     // after this many normal slots in a row, recovery ended at the first of them
	recoveryMore  = 50 * time.Millisecond // tolerance above the p99 before the first fault
)

// between returns the sorted set-up times of the calls that were due between two times.
func (s *setups) between(from, to time.Time) []time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	var found []time.Duration
	for _, one := range s.all {
		if !one.due.Before(from) && one.due.Before(to) {
			found = append(found, one.took)
		}
	}
	slices.Sort(found)
	return found
}

// p99 returns the 99th percentile of sorted set-up times, 0 if there are none.
func p99(sorted []time.Duration) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[min(len(sorted)*99/100, len(sorted)-1)]
}

// normal returns the highest p99 of the set-up times in any slot before the first fault.
func (s *setups) normal(begin time.Time, all []faults.Record) time.Duration {
	until := time.Now()
	if len(all) > 0 {
		until = all[0].Began
	}
	var most time.Duration
	for at := begin; at.Before(until); at = at.Add(recoverySlot) {
		most = max(most, p99(s.between(at, at.Add(recoverySlot))))
	}
	return most
}

// recovery returns how long it took, counted from the time `from`, until set-up times were normal again. It returns
// false if they were still not normal at the time `until`.
func (s *setups) recovery(from, until time.Time, normal time.Duration) (time.Duration, bool) {
	most := normal + recoveryMore
	run := 0
	var first time.Time
	for at := from; at.Before(until); at = at.Add(recoverySlot) {
		if p99(s.between(at, at.Add(recoverySlot))) > most {
			run = 0
			continue
		}
		if run++; run == 1 {
			first = at
		}
		if run == recoverySlots {
			return first.Sub(from), true
		}
	}
	if run > 0 { // normal until the next fault, which came soon
		return first.Sub(from), true
	}
	return 0, false
}
