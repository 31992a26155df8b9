package crowd

import (
	"context"
	"math"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	// lengthSigma is the parameter σ of the log-normal lengths. With a mean of three minutes, the median is 109 s, and
	// one call in a hundred lasts for more than 18 minutes.
	lengthSigma = 1.0
	// turnoverTick is the resolution of the lengths.
	turnoverTick = 20 * time.Millisecond
	// leastRest is the least time between two held calls of one pair.
	leastRest = time.Second
)

// newLength returns the length of a new call.
func newLength(mean time.Duration) time.Duration {
	return time.Duration(float64(mean) * math.Exp(lengthSigma*rand.NormFloat64()-lengthSigma*lengthSigma/2))
}

// remainingLength returns the remaining time of a call that is in progress at a random moment. Such a call is more
// likely to be a long call, which multiplies a log-normal length by exp(σ²). With these times the run begins in the
// steady state.
func remainingLength(mean time.Duration) time.Duration {
	return time.Duration(float64(newLength(mean)) * math.Exp(lengthSigma*lengthSigma) * rand.Float64())
}

// turnover hangs up each held call at its length. At the same time, the pair that has rested longest begins a call. So
// the number of calls stays the same, and with --idle a device does not call again as soon as its call has ended.
type turnover struct {
	run   *run
	group *group
	began time.Time
	free  chan freePair // it has room for all pairs

	mu   sync.Mutex
	next int64            // the first tick that has not been handled
	due  map[int64][]pair // by tick
}

type freePair struct {
	pair  pair
	since time.Time
}

// startTurnover starts the turnover, which lasts until the group is stopped.
func (r *run) startTurnover(ctx context.Context, g *group) {
	t := &turnover{run: r, group: g, began: time.Now(), free: make(chan freePair, r.holders()), due: map[int64][]pair{}}
	for p := range pair(r.holders()) {
		if s := r.ledger.state(p); s == held {
			t.schedule(p, remainingLength(r.callLength))
		} else if s == resting {
			t.free <- freePair{pair: p}
		}
	}
	g.Go(func() {
		for sleepUntil(g.running, time.Now().Add(turnoverTick)) {
			for _, p := range t.takeDue() {
				if r.ledger.change(p, held, ending) {
					g.Go(func() { t.hangUp(ctx, p) })
				}
				g.Go(func() { t.begin(ctx) })
			}
		}
	})
}

func (t *turnover) schedule(p pair, length time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	tick := max(int64((time.Since(t.began)+length)/turnoverTick), t.next)
	t.due[tick] = append(t.due[tick], p)
}

// takeDue returns the calls that have reached their length.
func (t *turnover) takeDue() (due []pair) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for now := int64(time.Since(t.began) / turnoverTick); t.next < now; t.next++ {
		due = append(due, t.due[t.next]...)
		delete(t.due, t.next)
	}
	return due
}

// hangUp lets a random side hang up, and frees the pair. A call whose hang-up fails is dropped, and its pair
// makes no further call.
func (t *turnover) hangUp(ctx context.Context, p pair) {
	r := t.run
	c := r.newCall(heldCall, p)
	side := rand.N(2)
	if ok := c.hangUp(ctx, p.phones()[side], p.phones()[1-side]); !ok {
		if ctx.Err() != nil {
			return // the run is aborted, so the call has no verdict
		}
		c.reset(ctx)
		r.ledger.change(p, ending, dropped)
		r.tally.Load().add(droppedCalls, 1)
		return
	}
	r.ledger.change(p, ending, resting)
	c.tally.add(completedCalls, 1)
	since := time.Now()
	if sleepUntil(t.group.running, since.Add(leastRest)) {
		t.free <- freePair{pair: p, since: since}
	}
}

// begin sets up a held call of the next free pair. It retries until the call is accepted.
func (t *turnover) begin(ctx context.Context) {
	r, running := t.run, t.group.running
	var next freePair
	select {
	case next = <-t.free:
	case <-running.Done():
		return
	}
	r.ledger.change(next.pair, resting, dialing)
	for backoff := minBackoff; running.Err() == nil; backoff = min(2*backoff, maxBackoff) {
		c := r.newCall(heldCall, next.pair)
		if dialed := c.dial(ctx); !dialed {
			return // the run is aborted
		}
		if accepted := c.conclude(ctx, &next.since); accepted {
			r.ledger.hold(next.pair)
			t.schedule(next.pair, newLength(r.callLength))
			return
		}
		sleepUntil(running, time.Now().Add(backoff/2+rand.N(backoff/2)))
	}
}
