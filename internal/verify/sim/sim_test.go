package sim

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/testmain"
)

var (
	worlds      = flag.Uint64("homes.worlds", 300, "how many worlds")
	sleeps      = flag.Uint64("homes.sleeps", 300, "how many worlds with a device that sleeps")
	callWorlds  = flag.Uint64("homes.calls", pick(40, 200), "how many worlds with short calls that go on after the accept")
	longWorlds  = flag.Uint64("homes.long", pick(40, 400), "how many worlds with one long call")
	groupWorlds = flag.Uint64("homes.groups", pick(12, 150), "how many worlds with a group call")
	crowdWorlds = flag.Uint64("homes.crowds", pick(1, 3), "how many worlds with many calls and too little capacity")
	from        = flag.Uint64("homes.from", 0, "the first seed")
	trace       = flag.Bool("homes.trace", false, "print what happens in the first one, and run no other")
)

// pick chooses a number of worlds. The searches for mutants have their own seeds, and do not depend on it.
func pick(small, full uint64) uint64 { return testmain.Pick(small, full) }

// TestWorlds runs many worlds and lists their failures by kind and cause (make sim). It fails for each failure without
// the evidence of a published cause.
func TestWorlds(t *testing.T) { testWorlds(t, Run, *worlds) }

// TestSleep is TestWorlds for worlds in which a device sleeps.
func TestSleep(t *testing.T) { testWorlds(t, RunWithSleep, *sleeps) }

// TestCalls is TestWorlds for worlds in which apps go on after the accept.
func TestCalls(t *testing.T) { testWorlds(t, RunWithCalls, *callWorlds) }

// TestSleepNeedsTheWallClock shows that TestSleep fails if phones trust their monotonic clock, for callers and callees.
func TestSleepNeedsTheWallClock(t *testing.T) {
	var caller, callee bool
	for seed := uint64(0); seed < 1500 && !(caller && callee); seed++ {
		for _, f := range RunWithSleep(seed, Mutant{TrustsClock: true}, nil).Findings {
			if f.Kind == Overslept && len(RunWithSleep(seed, Mutant{}, nil).Findings) == 0 {
				t.Logf("found with seed %d: %s", seed, f.What)
				caller, callee = caller || f.phone.slept == 0, callee || f.phone.slept != 0
			}
		}
	}
	if !caller || !callee {
		t.Errorf("found for a caller who sleeps: %v, for a callee: %v", caller, callee)
	}
}

// worldFunc runs the world of a seed, as [Run] does.
type worldFunc func(seed uint64, m Mutant, trace io.Writer) Result

func testWorlds(t *testing.T, run worldFunc, worlds uint64) {
	if *trace {
		r := run(*from, Mutant{}, os.Stdout)
		t.Logf("%+v", r)
		return
	}
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // worlds allocate much and keep little
	start := time.Now()
	all := tally{ends: map[string]int{}, rows: map[explained]*row{}, allowed: map[Allowance]*row{}}
	var next atomic.Uint64
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for i := next.Add(1) - 1; i < worlds; i = next.Add(1) - 1 {
				all.add(*from+i, run(*from+i, Mutant{}, nil))
			}
		})
	}
	workers.Wait()
	for _, e := range slices.SortedFunc(maps.Keys(all.rows), explained.compare) {
		r, report := all.rows[e], t.Logf
		if e.cause == "" {
			report = t.Errorf
		}
		report("%s; %s: %v", e.kind, cmp.Or(e.cause, "NO KNOWN CAUSE"), r)
		if e.cause == "" {
			t.Log(strings.Join(r.examples, "\n"))
		}
	}
	for _, a := range slices.Sorted(maps.Keys(all.allowed)) {
		t.Logf("allowed: %s: %v", a, all.allowed[a])
	}
	t.Logf("%d worlds, %d of them at a limit, %d calls, %.0f worlds/s; callers were told: %v",
		worlds, all.failed, all.calls, float64(worlds)/time.Since(start).Seconds(), all.ends)
}

// tally adds up the results of worlds.
type tally struct {
	mu      sync.Mutex
	calls   int
	failed  uint64 // worlds
	ends    map[string]int
	rows    map[explained]*row
	allowed map[Allowance]*row
}

type explained struct {
	kind  Kind
	cause Cause
}

func (e explained) compare(o explained) int {
	return cmp.Or(cmp.Compare(e.kind, o.kind), cmp.Compare(e.cause, o.cause))
}

// row has the worlds with one kind of failure and one cause, or with one allowance.
type row struct {
	seeds    []uint64
	examples []string // what has failed in the first few of them
	lossless int
	mild     int // without lost messages, and with at most one fault
}

func (t *tally) add(seed uint64, r Result) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.calls += r.Calls
	for end, n := range r.Ends {
		t.ends[end] += n
	}
	if len(r.Findings) > 0 {
		t.failed++
	}
	for a := range r.Allowed {
		if t.allowed[a] == nil {
			t.allowed[a] = &row{}
		}
		t.allowed[a].add(seed, r, "")
	}
	for _, f := range r.Findings {
		e := explained{f.Kind, f.Cause}
		if t.rows[e] == nil {
			t.rows[e] = &row{}
		}
		t.rows[e].add(seed, r, f.What)
	}
}

func (w *row) String() string {
	first := slices.Sorted(slices.Values(w.seeds))[:min(len(w.seeds), 10)]
	return fmt.Sprintf("%d worlds, %d of them without lost messages, %d of these with at most one fault "+
		"(-homes.trace -homes.from %v)", len(w.seeds), w.lossless, w.mild, first)
}

func (w *row) add(seed uint64, r Result, what string) {
	if len(w.seeds) > 0 && w.seeds[len(w.seeds)-1] == seed {
		return
	}
	w.seeds = append(w.seeds, seed)
	if len(w.examples) < 10 {
		w.examples = append(w.examples, fmt.Sprintf("seed %d: %s", seed, what))
	}
	if r.Loss == 0 {
		w.lossless++
		if r.Faults <= 1 {
			w.mild++
		}
	}
}

// TestConfirmedDeviceIsAskedAgain: an earlier home of the confirmed device answers a recreated invitation, and the
// invitation's question to the device's current home is lost.
func TestConfirmedDeviceIsAskedAgain(t *testing.T) {
	if f := Run(116413, Mutant{}, nil).Failure; f.Kind != "" {
		t.Errorf("%s: %s", f.Kind, f.What)
	}
}

// TestAnsweredElsewhereWhileAway: the caller's phone changes networks while it cancels the remaining calls of a group,
// after one callee has answered.
func TestAnsweredElsewhereWhileAway(t *testing.T) {
	if f := Run(400002696, Mutant{}, nil).Failure; f.Kind != "" {
		t.Errorf("%s: %s", f.Kind, f.What)
	}
}
