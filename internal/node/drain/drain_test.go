package drain_test

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/node/drain"
	"github.com/ringfleet/ringfleet/invitation"
)

// node is a model of the homes of a draining node, and of the other nodes as one queue with a fixed capacity.
type node struct {
	began     time.Time
	callEnds  map[facts.Device]time.Duration // 0: the device is idle
	capacity  int                            // the devices that the other nodes take in a second
	aloneFrom time.Duration                  // 0: another node always serves
	rate      int                            // see [drain.Config]
	spread    time.Duration                  // see [drain.Config]
	// Other work makes the queues otherLag longer, until otherUntil.
	otherLag, otherUntil time.Duration

	freeAt     time.Time   // when the queue is empty
	arrivals   []time.Time // of the devices that are on their way
	left       []departure
	longestLag time.Duration // without otherLag
	log        strings.Builder
}

type departure struct {
	at     time.Duration
	inCall bool
}

const (
	endless   = 24 * time.Hour
	reconnect = 150 * time.Millisecond
)

func newNode(capacity int) *node {
	return &node{
		began: time.Now(), callEnds: map[facts.Device]time.Duration{}, capacity: capacity,
		rate: 2_000, spread: 3 * time.Second, // the defaults of the command
	}
}

func (n *node) add(count int, callEnds time.Duration) *node {
	for range count {
		n.callEnds[facts.Device{User: invitation.User(fmt.Sprint(len(n.callEnds))), Name: "phone"}] = callEnds
	}
	return n
}

func (n *node) Devices() iter.Seq[facts.Device] { return maps.Keys(n.callEnds) }
func (n *node) Idle(d facts.Device) bool        { return time.Since(n.began) >= n.callEnds[d] }
func (n *node) ownLag() time.Duration           { return max(time.Until(n.freeAt), 0) }

func (n *node) Lag() time.Duration {
	if time.Since(n.began) < n.otherUntil {
		return n.ownLag() + n.otherLag
	}
	return n.ownLag()
}

func (n *node) Drain(d facts.Device) {
	n.left = append(n.left, departure{time.Since(n.began), !n.Idle(d)})
	n.freeAt = time.Now().Add(n.ownLag() + time.Second/time.Duration(n.capacity))
	n.arrivals = append(n.arrivals, n.freeAt.Add(reconnect))
	n.longestLag = max(n.longestLag, n.ownLag())
}

func (n *node) Moving() int {
	for len(n.arrivals) > 0 && !n.arrivals[0].After(time.Now()) {
		n.arrivals = n.arrivals[1:]
	}
	return len(n.arrivals)
}

// run drains the node, and returns how long that took. A timeout of 0 is no deadline.
func (n *node) run(t *testing.T, timeout time.Duration) time.Duration {
	t.Helper()
	ctx := t.Context()
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	drain.Run(ctx, drain.Config{
		Homes: n, Rate: n.rate, Spread: n.spread, Logger: slog.New(slog.NewTextHandler(&n.log, nil)),
		CanMove: func() bool { return n.aloneFrom == 0 || time.Since(n.began) < n.aloneFrom },
	})
	if n.aloneFrom == 0 && len(n.left) != len(n.callEnds) {
		t.Errorf("%d of %d devices have left", len(n.left), len(n.callEnds))
	}
	return time.Since(n.began)
}

func (n *node) movedCalls() []departure {
	return slices.DeleteFunc(slices.Clone(n.left), func(d departure) bool { return !d.inCall })
}

func expectWithin(t *testing.T, what string, got, least, most time.Duration) {
	t.Helper()
	if got < least || got > most {
		t.Errorf("%s is %v, want %v to %v", what, got, least, most)
	}
}

func TestFewCallsDoNotDelayAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(5_000).add(1_000, endless).add(200, 0)
		expectWithin(t, "the drain", n.run(t, time.Hour), 3*time.Second, 5*time.Second)
		if first := n.left[:200]; slices.ContainsFunc(first, func(d departure) bool { return d.inCall }) {
			t.Error("a call has moved before the idle devices")
		}
	})
}

func TestCallsThatEndInTimeDoNotMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(2_000).add(20_000, 0).add(800, endless)
		for second := range 300 {
			n.add(100, time.Duration(second+1)*time.Second)
		}
		expectWithin(t, "the drain", n.run(t, 10*time.Minute), 295*time.Second, 305*time.Second)
		if moved := len(n.movedCalls()); moved > 1_400 { // the trial, and the last thousand
			t.Errorf("%d devices have moved during their calls", moved)
		}
		if log := n.log.String(); !strings.Contains(log, "drain waits for calls") || strings.Contains(log, "WARN") {
			t.Errorf("the log is\n%s", log)
		}
	})
}

// The change of owners can fill the queues just when the first trial runs.
func TestQueuesAtTheStartMoveFewCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(2_000)
		for second := range 300 {
			n.add(100, time.Duration(second+1)*time.Second)
		}
		n.otherLag, n.otherUntil = 100*time.Millisecond, 40*time.Second
		n.run(t, 10*time.Minute)
		if moved := len(n.movedCalls()); moved > 2_200 { // three trials, and the last thousand
			t.Errorf("%d devices have moved during their calls", moved)
		}
	})
}

// The other nodes need more than the last third of the time, so the plan must begin earlier.
func TestSlowNodesGetTheCallsEarlier(t *testing.T) {
	for _, capacity := range []int{20, 100} {
		for _, needed := range []time.Duration{4 * time.Minute, 6 * time.Minute} {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(capacity).add(capacity*int(needed.Seconds()), endless)
				n.run(t, 10*time.Minute)
				what := fmt.Sprintf("the longest lag with %d devices a second for %v", capacity, needed)
				expectWithin(t, what, n.longestLag, 0, 400*time.Millisecond)
			})
		}
	}
}

func TestCallsKeepToTheRateAndTheSpread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(100_000).add(20_000, endless)
		n.rate = 50
		n.run(t, 10*time.Minute)
		for i := range len(n.left) - 500 {
			if took := n.left[i+500].at - n.left[i].at; took < 9500*time.Millisecond {
				t.Fatalf("500 devices have left within %v, from %v on", took, n.left[i].at)
			}
		}
		n = newNode(100_000).add(6_000, endless)
		n.spread = 8 * time.Minute
		n.run(t, 10*time.Minute)
		expectWithin(t, "the spread", n.left[len(n.left)-1].at-n.left[0].at, n.spread, 9*time.Minute)
	})
}

func TestEndlessCallsMoveLateAndEvenly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(2_000).add(6_000, endless)
		expectWithin(t, "the drain", n.run(t, 10*time.Minute), 8*time.Minute, 9*time.Minute)
		expectWithin(t, "the first move after the trial", n.left[100].at, 5*time.Minute, 7*time.Minute)
		expectWithin(t, "the longest lag", n.longestLag, 0, 100*time.Millisecond)
	})
}

func TestTheOtherNodesSetThePace(t *testing.T) {
	for _, capacity := range []int{20, 200, 1_500} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(capacity).add(60*capacity, endless)
			expectWithin(t, "the drain", n.run(t, 0), time.Minute, 2*time.Minute)
			expectWithin(t, "the longest lag", n.longestLag, 0, 400*time.Millisecond) // the first window at 20 a second
		})
	}
}

func TestTheRateHoldsUnlessTheDeadlineIsNear(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		took := newNode(1_000_000).add(60_000, 0).run(t, time.Hour)
		expectWithin(t, "the drain", took, 30*time.Second, 35*time.Second)
		took = newNode(1_000_000).add(60_000, 0).run(t, 30*time.Second)
		expectWithin(t, "the drain with a deadline", took, 10*time.Second, 16*time.Second)
	})
}

func TestADeadlineThatIsTooNearHurriesTheIdleDevices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(1_000).add(8_000, endless).add(50_000, 0)
		expectWithin(t, "the drain", n.run(t, 30*time.Second), 19*time.Second, 21*time.Second)
		calls := n.movedCalls()
		expectWithin(t, "the last move of a call", calls[len(calls)-1].at, 0, 15100*time.Millisecond)
		if warnings := strings.Count(n.log.String(), "drain runs out of time"); warnings != 1 {
			t.Errorf("the log has %d warnings", warnings)
		}
	})
}

func TestTheDrainEndsWithTheLastOtherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(2_000).add(5_000, endless)
		n.aloneFrom = 10 * time.Second
		expectWithin(t, "the drain", n.run(t, time.Hour), 10*time.Second, 11*time.Second)
	})
}
