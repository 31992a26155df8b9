package sim

import (
	"cmp"
	"flag"
	"io"
	"maps"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

var (
	worlds = flag.Uint64("homes.worlds", 300, "how many worlds")
	sleeps = flag.Uint64("homes.sleeps", 300, "how many worlds with a device that sleeps")
	from   = flag.Uint64("homes.from", 0, "the first seed")
	trace  = flag.Bool("homes.trace", false, "print what happens in the first one, and run no other")
)

// The expected rates of failures (docs/verification.md). Each constant is the number of worlds per failure.
const (
	worldsPerPhoneFailure = 17_000
	worldsPerOverwritten  = 3_100
	worldsPerUnexplained  = 170_000 // see limits.rarelyUnexplained
)

// maxFailures returns how many of the given number of worlds may fail. The number of failures has a Poisson
// distribution, and at the expected rate fewer than one in a million sets of seeds exceed this limit.
func maxFailures(worlds, worldsPerFailure uint64) uint64 {
	expected := float64(worlds) / float64(worldsPerFailure)
	return uint64(expected + 5*math.Sqrt(expected) + 4)
}

// TestWorlds runs many worlds and lists their failures by kind and cause (make sim). It fails if too many worlds fail,
// and for failures without a known cause.
func TestWorlds(t *testing.T) {
	testWorlds(t, Run, *worlds, limits{
		perFailure: worldsPerPhoneFailure, perOverwritten: worldsPerOverwritten, rarelyUnexplained: []Kind{OldLogin, NotRung},
	})
}

// TestSleep is TestWorlds for worlds in which a device sleeps. No cause excuses a phone that rings because of a sleep.
// The causes do not cover devices that are away for minutes, so for the lesser failures only the rate is checked.
func TestSleep(t *testing.T) {
	testWorlds(t, RunWithSleep, *sleeps, limits{
		perFailure: 600, perOverwritten: 1_200, unexplained: []Kind{Late, OldLogin, Forgotten, OtherKind, Overwritten},
	})
}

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

// limits says which failures a set of worlds may have.
type limits struct {
	perFailure, perOverwritten uint64 // the allowed rates, as worlds per failure
	unexplained                []Kind // these need no known cause

	// rarelyUnexplained are the kinds of failure for which evidence.go finds no cause in one of every worldsPerUnexplained
	// worlds. For them only that rate is checked, because otherwise almost every second set of 100,000 new seeds would
	// fail by chance.
	rarelyUnexplained []Kind
}

func testWorlds(t *testing.T, run func(uint64, Mutant, io.Writer) Result, worlds uint64, allowed limits) {
	if *trace {
		r := run(*from, Mutant{}, os.Stdout)
		t.Logf("%+v", r)
		return
	}
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // worlds allocate much and keep little
	start, all := time.Now(), tally{ends: map[string]int{}, rows: map[explained]*row{}}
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
	var unexplained uint64
	for _, e := range slices.SortedFunc(maps.Keys(all.rows), explained.compare) {
		r, report := all.rows[e], t.Logf
		switch {
		case e.cause != "" || slices.Contains(allowed.unexplained, e.kind):
		case slices.Contains(allowed.rarelyUnexplained, e.kind):
			unexplained += uint64(len(r.seeds))
		default:
			report = t.Errorf
		}
		slices.Sort(r.seeds)
		report("%s; %s: %d worlds, %d of them without lost messages, %d of these with at most one fault (-homes.trace "+
			"-homes.from %v)",
			e.kind, cmp.Or(e.cause, "NO KNOWN CAUSE"), len(r.seeds), r.lossless, r.mild, r.seeds[:min(len(r.seeds), 10)])
	}
	if limit := maxFailures(worlds, worldsPerUnexplained); unexplained > limit {
		t.Errorf("%d worlds have failed without a known cause: want at most %d", unexplained, limit)
	}
	if limit := maxFailures(worlds, allowed.perFailure); all.failed > limit {
		t.Errorf("%d worlds have failed for phones: want at most %d", all.failed, limit)
	}
	if limit := maxFailures(worlds, allowed.perOverwritten); all.overwritten > limit {
		t.Errorf("%d worlds have replaced an outcome: want at most %d", all.overwritten, limit)
	}
	t.Logf("%d worlds, %d failed for phones, %d replaced an outcome, %d calls, %.0f worlds/s; callers were told: %v",
		worlds, all.failed, all.overwritten, all.calls, float64(worlds)/time.Since(start).Seconds(), all.ends)
}

// tally adds up the results of worlds.
type tally struct {
	mu          sync.Mutex
	calls       int
	failed      uint64 // worlds with a failure other than Overwritten
	overwritten uint64 // worlds
	ends        map[string]int
	rows        map[explained]*row
}

type explained struct {
	kind  Kind
	cause Cause
}

func (e explained) compare(o explained) int {
	return cmp.Or(cmp.Compare(e.kind, o.kind), cmp.Compare(e.cause, o.cause))
}

// row has the worlds with one kind of failure and one cause.
type row struct {
	seeds    []uint64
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
	if slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Kind != Overwritten }) {
		t.failed++
	}
	if slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Kind == Overwritten }) {
		t.overwritten++
	}
	for _, f := range r.Findings {
		e := explained{f.Kind, f.Cause}
		if t.rows[e] == nil {
			t.rows[e] = &row{}
		}
		t.rows[e].add(seed, r)
	}
}

func (w *row) add(seed uint64, r Result) {
	if len(w.seeds) > 0 && w.seeds[len(w.seeds)-1] == seed {
		return
	}
	w.seeds = append(w.seeds, seed)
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
