package fleet_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringfleet/ringfleet/internal/verify/fleet"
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
// The node has one processor and the clients another, but other programs run, too. So the node's work is compared with
// the time for which it could have run. This is a measurement, which needs a quiet machine.
func TestOverload(t *testing.T) {
	if *size != "overload" {
		t.Skip("make overload runs this")
	}
	if runtime.NumCPU() < 2 {
		t.Skip("the node and its clients need a processor each")
	}
	keepTo(t, 2)
	unbounded := newStrain(t, "--max-queue-delay", "-1s")
	most := unbounded.most(10 * time.Second)
	t.Logf("at most: %v", most)
	bounded := newStrain(t)
	bounded.closed(t.Context(), 100, time.Second) // warm up
	bounded.drained(t)
	for range 3 { // a full queue makes larger batches, so the capacity may be higher than in a closed loop
		more := bounded.overload(most, 5*time.Second)
		bounded.drained(t)
		if more.capacity() <= 1.05*most.capacity() {
			break
		}
		most = more
		t.Logf("and even more: %v", most)
	}
	got := bounded.overload(most, 20*time.Second)
	t.Logf("offered twice of that: %v", got)
	bounded.want(got, most)
	took := bounded.recovered(got, most)
	if got.refusals[1] > soon || took > recoverTime {
		t.Errorf("99 of 100 refusals came within %v, want %v; refused until %v after the end of the load, want %v",
			got.refusals[1], soon, took, recoverTime)
	}
	bounded.wantNothingLost()
	bounded.Close()
	without := unbounded.overload(most, 20*time.Second)
	t.Logf("with --max-queue-delay -1s: %v; %.0f %% of the most", without, 100*without.share(most))
	if without.share(most) >= leastShare && without.setUps[0] < 5*got.setUps[0] {
		t.Errorf("without a bound it completes %.0f %%, half of them within %v: this shows nothing", 100*without.share(most),
			without.setUps[0])
	}
}

const (
	leastShare  = .8              // of the node's capacity
	soon        = time.Second     // within which nearly all calls are refused
	recoverTime = 5 * time.Second // after the overload has ended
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
		"send-rate", "send-burst", "frame-rate", "frame-burst", "max-outgoing", "max-incoming", "max-incoming-per-caller",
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

// work is the work of a node in a period.
type work struct {
	begin, end               time.Time
	ran, waited              time.Duration // time that its threads ran, and waited for the processor
	sent, completed, refused int64
	late                     time.Duration // delay of the clients
	refusals, setUps         [2]time.Duration
	codes                    map[invitation.CallError]int
}

// could returns how long the node could have run, which excludes the time that it waited for the processor.
func (w *work) could() time.Duration { return max(w.end.Sub(w.begin)-w.waited, w.ran) }

// capacity returns the calls per second that the node would complete with the whole processor.
func (w *work) capacity() float64 { return float64(w.completed) / w.ran.Seconds() }

// share returns the completed calls as a fraction of the capacity.
func (w *work) share(most *work) float64 {
	return float64(w.completed) / w.could().Seconds() / most.capacity()
}

// String returns a summary in one line.
func (w *work) String() string {
	took := w.end.Sub(w.begin).Seconds()
	s := fmt.Sprintf("%.0f calls/s completed of %.0f, in %.1f s of which the node could run for %.1f s and did for "+
		"%.1f s: %.0f for each second that it ran",
		float64(w.completed)/took, float64(w.sent)/took, took, w.could().Seconds(), w.ran.Seconds(), w.capacity())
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

// during measures the node's work while do runs.
func (s *strain) during(do func() (late time.Duration)) *work {
	s.Helper()
	w := &work{begin: time.Now()}
	ran, waited := s.times()
	sent, completed, refused := s.sent.Load(), s.completed.Load(), s.refused.Load()
	w.late = do()
	w.end = time.Now()
	w.sent, w.completed, w.refused = s.sent.Load()-sent, s.completed.Load()-completed, s.refused.Load()-refused
	after, waitedAfter := s.times()
	w.ran, w.waited = after-ran, waitedAfter-waited
	s.mu.Lock()
	defer s.mu.Unlock()
	w.codes = maps.Clone(s.codes)
	for i, q := range []float64{.5, .99} {
		w.refusals[i], w.setUps[i] = quantile(s.refusals, w.begin, w.end, q), quantile(s.setUps, w.begin, w.end, q)
	}
	return w
}

// times returns how long the node's threads have run, and waited for the processor.
func (s *strain) times() (ran, waited time.Duration) {
	s.Helper()
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", s.node.PID()))
	if err != nil || len(threads) == 0 {
		s.Fatalf("the node's threads: %v, %v", threads, err)
	}
	for _, thread := range threads {
		text, err := os.ReadFile(thread)
		var run, wait int64
		if err == nil {
			_, err = fmt.Sscan(string(text), &run, &wait)
		}
		if err != nil {
			s.Fatal(err)
		}
		ran, waited = ran+time.Duration(run), waited+time.Duration(wait)
	}
	return ran, waited
}

// most measures the node's capacity with a closed loop.
func (s *strain) most(each time.Duration) *work {
	s.Helper()
	s.closed(s.Context(), 100, each/2) // warm up
	s.drained(s.T)
	var best *work
	for _, calls := range []int{100, 300, 900} {
		w := s.during(func() time.Duration {
			s.closed(s.Context(), calls, each)
			return 0
		})
		s.drained(s.T)
		if best == nil || w.capacity() > best.capacity() {
			best = w
		}
	}
	return best
}

// fold returns a rate that is a multiple of the node's recent capacity.
func (s *strain) fold(times float64, most *work) func() float64 {
	last := time.Now()
	_, waited := s.times()
	return func() float64 {
		now := time.Now()
		_, w := s.times()
		free := 1 - (w-waited).Seconds()/max(now.Sub(last), time.Millisecond).Seconds()
		last, waited = now, w
		return times * most.capacity() * min(max(free, .05), 1)
	}
}

// overload offers twice the node's capacity.
func (s *strain) overload(most *work, d time.Duration) *work {
	s.Helper()
	return s.during(func() time.Duration { return s.pace(s.Context(), d, s.fold(2, most)) })
}

func (s *strain) want(got, most *work) {
	s.Helper()
	s.Logf("it completed %.0f %% of the most", 100*got.share(most))
	if got.share(most) < leastShare {
		s.Errorf("it completed %.0f %% of the most, want %.0f", 100*got.share(most), 100*leastShare)
	}
	if got.refused == 0 {
		s.Error("nothing was refused: it was not offered too much")
	}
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

// recovered offers a quarter of the node's capacity, and returns for how long more than 5 % of the calls were refused.
func (s *strain) recovered(got, most *work) time.Duration {
	s.Helper()
	var sent, refused int64
	last := got.end
	after := s.during(func() time.Duration {
		return s.pace(s.Context(), 2*recoverTime, func() func() float64 {
			rate := s.fold(.25, most)
			return func() float64 {
				if n := s.refused.Load() - refused; n*20 > s.sent.Load()-sent {
					last = time.Now()
				}
				sent, refused = s.sent.Load(), s.refused.Load()
				return rate()
			}
		}())
	})
	s.drained(s.T)
	took := last.Sub(got.end)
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
