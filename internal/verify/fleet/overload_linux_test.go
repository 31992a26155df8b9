package fleet_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestBurst sends a node more calls at once than it can handle. It rejects some with a retryable error, completes all
// others for both sides, and then accepts calls again. The node is paused while they are sent, so the speed of the
// clients does not matter.
func TestBurst(t *testing.T) {
	if *size != "overload-short" {
		t.Skip("make overload-smoke runs this")
	}
	s := newStrain(t, "--max-queue-delay", "10ms")
	for calls := 5_000; s.refused.Load() == 0; calls *= 2 {
		if calls > 80_000 {
			t.Fatalf("none of %d calls was refused", s.sent.Load())
		}
		s.burst(calls)
	}
	t.Logf("of %d calls %d were refused", s.sent.Load(), s.refused.Load())
	completed := s.completed.Load()
	if completed == 0 {
		t.Error("no call was completed")
	}
	err := fleet.Until(within(t, limit), func(context.Context) error {
		s.offer.call(time.Now())
		if s.drained(t); s.completed.Load() == completed {
			return errors.New("it still refuses calls")
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
	s.wantNothingLost()
}

// burst makes calls while the node is paused, and waits until they have ended.
func (s *strain) burst(calls int) {
	s.Helper()
	if err := s.node.Pause(); err != nil {
		s.Fatal(err)
	}
	for range calls {
		s.offer.call(time.Now())
	}
	if err := s.node.Continue(); err != nil {
		s.Fatal(err)
	}
	s.drained(s.T)
}

// TestOverload sends a node twice the calls that it can handle. It must continue to complete calls, reject the others
// soon and with a time to retry, and recover soon after. Without the node's overload limit, calls wait for seconds, or
// few of them complete.
//
// The speed of a shared machine can change by a factor of two within seconds, so the capacity is measured at the same
// time, on a rival node that shares the processor. The clients have another processor.
func TestOverload(t *testing.T) {
	if *size != "overload" {
		t.Skip("make overload runs this")
	}
	if runtime.NumCPU() < 2 {
		t.Skip("the node and its clients need a processor each")
	}
	keepTo(t, 2)
	bounded, unbounded := newStrain(t), newStrain(t, "--max-queue-delay", "-1s")
	r := startRival(t)
	got := bounded.overload(r)
	t.Logf("offered twice the capacity: %v", got)
	if got.share() < leastShare {
		t.Errorf("it completed %.0f %% as many calls as its rival, want %.0f", 100*got.share(), 100*leastShare)
	}
	if got.refused == 0 {
		t.Error("nothing was refused: it was not offered too much")
	}
	took := bounded.recovered(r)
	if got.refusals[1] > soon || took > recoverTime {
		t.Errorf("99 of 100 refusals came within %v, want %v; refused until %v after the end of the load, want %v",
			got.refusals[1], soon, took, recoverTime)
	}
	bounded.wantNothingLost()
	bounded.Close()
	without := unbounded.overload(r)
	t.Logf("with --max-queue-delay -1s: %v", without)
	if without.share() >= leastShare && without.setUps[0] < 5*got.setUps[0] {
		t.Errorf("without a bound it completes %.0f %%, half of them within %v: this shows nothing", 100*without.share(),
			without.setUps[0])
	}
}

const (
	leastShare  = .8              // of the node's capacity
	soon        = time.Second     // within which nearly all calls are refused
	recoverTime = 5 * time.Second // after the overload has ended
	fullBatches = 900             // calls in progress; with 300 a node completes fewer, and with 2,700 hardly more
)

// strain is a node under load.
type strain struct {
	*testCluster
	*offer
	node *fleet.Node
}

// newStrain starts a node without limits per user, on the first processor.
func newStrain(t *testing.T, args ...string) *strain {
	t.Helper()
	for _, limit := range []string{
		"send-rate", "send-burst", "pair-rate", "max-outgoing", "max-incoming", "max-incoming-per-caller",
	} {
		args = append(args, "--"+limit, "1000000")
	}
	b := startCluster(t, fleet.Config{Env: []string{"GOMAXPROCS=1"}, Args: args})
	n, err := b.Add(within(t, limit), fleet.NodeOptions{Name: "node", CPU: 1})
	if err != nil {
		t.Fatal(err)
	}
	return &strain{b, newOffer(t, n.ClientURL(), 500), n}
}

// rival is a node that works at its capacity until the test ends.
type rival struct {
	*strain
	lastSecond atomic.Int64 // calls that it has completed
}

func startRival(t *testing.T) *rival {
	t.Helper()
	r := &rival{strain: newStrain(t, "--max-queue-delay", "-1s")}
	var running sync.WaitGroup
	running.Go(func() { r.closed(t.Context(), fullBatches, time.Hour) })
	running.Go(func() {
		ticker := time.NewTicker(time.Second)
		defer ticker.Stop()
		for before := int64(0); t.Context().Err() == nil; <-ticker.C {
			completed := r.completed.Load()
			r.lastSecond.Store(completed - before)
			before = completed
		}
	})
	t.Cleanup(running.Wait)
	return r
}

// rate returns the recent calls per second. It is never 0.
func (r *rival) rate() float64 { return float64(max(r.lastSecond.Load(), 1)) }

// work is the work of a node in a period.
type work struct {
	begin, end               time.Time
	sent, completed, refused int64
	ofRival                  int64         // calls that the rival completed meanwhile
	late                     time.Duration // delay of the clients
	refusals, setUps         [2]time.Duration
	codes                    map[invitation.CallError]int
}

// share returns the completed calls as a fraction of the capacity.
func (w *work) share() float64 { return float64(w.completed) / float64(w.ofRival) }

// String returns a summary in one line.
func (w *work) String() string {
	took := w.end.Sub(w.begin).Seconds()
	s := fmt.Sprintf("%.0f calls/s completed of %.0f, which is %.0f %% of what its rival completed",
		float64(w.completed)/took, float64(w.sent)/took, 100*w.share())
	if w.refused > 0 {
		s += fmt.Sprintf("; %.0f/s refused, within p50 %v p99 %v, as %v", float64(w.refused)/took, round(w.refusals[0]),
			round(w.refusals[1]),
			codeNames(w.codes))
	}
	return s + fmt.Sprintf("; set up in p50 %v p99 %v; clients late by %v", round(w.setUps[0]), round(w.setUps[1]),
		round(w.late))
}

func codeNames(codes map[invitation.CallError]int) (names []string) {
	for code := range codes {
		names = append(names, code.String())
	}
	return names
}

func round(d time.Duration) time.Duration { return d.Round(time.Millisecond) }

// measure offers calls at a rate, and returns the node's work.
func (s *strain) measure(r *rival, d time.Duration, rate func() float64) *work {
	s.Helper()
	w := &work{begin: time.Now()}
	sent, completed, refused, ofRival := s.sent.Load(), s.completed.Load(), s.refused.Load(), r.completed.Load()
	w.late = s.pace(s.Context(), d, rate)
	w.end = time.Now()
	w.sent, w.completed, w.refused = s.sent.Load()-sent, s.completed.Load()-completed, s.refused.Load()-refused
	w.ofRival = r.completed.Load() - ofRival
	if faults := r.failed.Load() + r.lost.Load() + r.refused.Load(); faults > 0 || w.ofRival == 0 {
		s.Fatalf("the rival shows no capacity: it completed %d calls, and had %d faults", w.ofRival, faults)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	w.codes = maps.Clone(s.codes)
	for i, q := range []float64{.5, .99} {
		w.refusals[i], w.setUps[i] = quantile(s.refusals, w.begin, w.end, q), quantile(s.setUps, w.begin, w.end, q)
	}
	return w
}

// overload warms the node up, and then offers twice its capacity.
func (s *strain) overload(r *rival) *work {
	s.Helper()
	s.closed(s.Context(), 100, 5*time.Second)
	return s.measure(r, 20*time.Second, func() float64 { return 2 * r.rate() })
}

// wantNothingLost checks that each call was completed for both sides, or was rejected with a retryable error.
func (s *strain) wantNothingLost() {
	s.Helper()
	// a callee may receive the outcome after its caller
	err := fleet.Until(within(s.T, limit), func(context.Context) error {
		if s.failed.Load()+s.lost.Load() == 0 && s.completed.Load()+s.refused.Load() == s.sent.Load() &&
			s.told.Load() == s.completed.Load() {
			return nil
		}
		return fmt.Errorf("of %d calls %d were refused, %d were completed for their caller and %d for their callee, %d "+
			"failed; %d connections were lost",
			s.sent.Load(), s.refused.Load(), s.completed.Load(), s.told.Load(), s.failed.Load(), s.lost.Load())
	})
	if err != nil {
		s.Error(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for code := range s.codes {
		if !code.Row().Retryable {
			s.Errorf("refused with %v, which may not come again", code)
		}
	}
}

// recovered offers a quarter of the rival's rate, and returns for how long more than 5 % of the calls were refused.
func (s *strain) recovered(r *rival) time.Duration {
	s.Helper()
	sent, refused := s.sent.Load(), s.refused.Load()
	last := time.Now()
	after := s.measure(r, 2*recoverTime, func() float64 {
		if n := s.refused.Load() - refused; n*20 > s.sent.Load()-sent {
			last = time.Now()
		}
		sent, refused = s.sent.Load(), s.refused.Load()
		return r.rate() / 4
	})
	s.drained(s.T)
	took := last.Sub(after.begin)
	s.Logf("then a quarter: %v; up to %v after the end, more than one of 20 was refused", after, round(took))
	return took
}

// keepTo binds this process to one processor, counted from 1.
func keepTo(t *testing.T, cpu int) {
	t.Helper()
	tasks, err := os.ReadDir("/proc/self/task")
	if err != nil {
		t.Fatal(err)
	}
	var one unix.CPUSet
	one.Set(cpu - 1)
	for _, task := range tasks { // new threads inherit the binding
		id, err := strconv.Atoi(task.Name())
		if err == nil {
			err = unix.SchedSetaffinity(id, &one)
		}
		if err != nil && !errors.Is(err, unix.ESRCH) {
			t.Fatal(err)
		}
	}
}
