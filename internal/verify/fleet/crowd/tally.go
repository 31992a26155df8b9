package crowd

import (
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/fleet/crowd/host"
	"github.com/ringfleet/ringfleet/loadtest/stats"
)

// tally has the figures of one step.
type tally struct {
	name  string
	began time.Time

	// Only the goroutine that plays the steps uses these fields.
	lasted time.Duration
	held   int        // calls at the end of the step
	usage  host.Usage // of all nodes: the CPU time and counters during the step, and the memory at its end

	mu     sync.Mutex
	counts map[string]int
	waits  map[string]*stats.Histogram
}

func newTally(name string) *tally {
	return &tally{
		name: name, began: time.Now(), usage: host.Usage{Counters: map[string]float64{}},
		counts: map[string]int{}, waits: map[string]*stats.Histogram{},
	}
}

// add adds n to a count, and returns the sum.
func (t *tally) add(what string, n int) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts[what] += n
	return t.counts[what]
}

func (t *tally) took(what string, wait time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.waits[what] == nil {
		t.waits[what] = new(stats.Histogram)
	}
	t.waits[what].Record(wait)
}
