package crowd

import (
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/stats"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/host"
)

// tally has the figures of one step.
type tally struct {
	name  string
	began time.Time

	// Only the goroutine that plays the steps uses these fields.
	lasted time.Duration
	unread bool // the run was stopped, and the processes have not reported their usage in time
	held   int  // calls at the end of the step
	// These have the CPU time and the counters during the step, and the memory at its end. Embedded phones are part of
	// their nodes.
	nodes, devices child.Usage

	mu     sync.Mutex
	counts map[string]int
	waits  map[string]*stats.Histogram
	peak   memory
	// The sets of what has moved. They are nil after the step, because they are large.
	movedPhones map[host.Number]bool
	movedCalls  map[callKey]bool
}

// callKey identifies a held call.
type callKey struct {
	pair   int32
	serial uint32
}

// The counts that the report also uses in its sentences.
const (
	droppedCalls   = "held calls: dropped"
	completedCalls = "held calls: hung up at their length"
	checkedCalls   = "held calls: alive with a text each way"
	expiredCalls   = "held calls: expired"
	movedCalls     = "held calls: moved"
	movedDevices   = "devices: moved"
	moves          = "devices: reconnects"
)

func newTally(name string) *tally {
	return &tally{
		name: name, began: time.Now(), nodes: child.Usage{Counters: map[string]float64{}},
		counts: map[string]int{}, waits: map[string]*stats.Histogram{},
		movedPhones: map[host.Number]bool{}, movedCalls: map[callKey]bool{},
	}
}

// add adds n to a count, and returns the sum.
func (t *tally) add(what string, n int) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts[what] += n
	return t.counts[what]
}

// usageOf returns the sum to which a member's usage belongs.
func (t *tally) usageOf(m *member) *child.Usage {
	if m.node == "" {
		return &t.devices
	}
	return &t.nodes
}

// addMoves counts the moves, and the devices and the calls that have moved at least once in the step.
func (t *tally) addMoves(news []host.Move) {
	for _, m := range news {
		if m.InCall {
			t.took("devices: away during a held call", m.Away)
		} else {
			t.took("devices: away without a held call", m.Away)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts[moves] += len(news)
	if t.movedPhones == nil {
		return
	}
	for _, m := range news {
		t.movedPhones[m.Phone] = true
		if m.InCall {
			t.movedCalls[callKey{int32(pairOf(m.Phone)), m.Serial}] = true
		}
	}
	t.counts[movedDevices], t.counts[movedCalls] = len(t.movedPhones), len(t.movedCalls)
}

// notePeak records the memory that the processes have now.
func (t *tally) notePeak(now memory) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.peak = memory{nodes: max(t.peak.nodes, now.nodes), devices: max(t.peak.devices, now.devices)}
}

// finish records the end of the step. Calls that began in the step may still add their figures.
func (t *tally) finish(held int) {
	t.lasted, t.held = time.Since(t.began), held
	t.mu.Lock()
	defer t.mu.Unlock()
	t.movedPhones, t.movedCalls = nil, nil
}

func (t *tally) took(what string, wait time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.waits[what] == nil {
		t.waits[what] = new(stats.Histogram)
	}
	t.waits[what].Record(wait)
}
