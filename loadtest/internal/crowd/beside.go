package crowd

import (
	"context"
	"math/rand/v2"
	"time"
)

const (
	callInterval  = time.Second            // between two calls of one pair
	probeInterval = 250 * time.Millisecond // between two probes from one node; it is within a user's default send rate
)

// keepCalling makes the calls of one pair of --pairs, until the context `running` is done or a phone is killed. The
// pair skips the calls that are due while it waits.
func (r *run) keepCalling(ctx, running context.Context, i int) {
	p := pair(r.holders() + i)
	due := time.Now().Add(callInterval * time.Duration(i) / time.Duration(r.pairs))
	var freeSince time.Time
	for sleepUntil(running, due) && r.intact(p) {
		c := r.newCall(newCall, p)
		accepted := c.dial(ctx) && c.conclude(ctx, &freeSince)
		if accepted {
			r.recent.Record(c.caller.Answer)
			c.talk(ctx)
			freeSince = time.Now()
		}
		due = due.Add(time.Since(due).Truncate(callInterval) + callInterval)
	}
}

// keepProbing calls random users of held calls from one node, and checks that they are busy.
func (r *run) keepProbing(ctx, running context.Context, i int) {
	from := pair(r.holders() + r.pairs + i).caller()
	for sleepUntil(running, time.Now().Add(probeInterval)) && !r.hostOf(from).gone.Load() {
		target := pair(rand.N(r.holders()))
		c := r.newCall(probe, target)
		if r.ledger.state(target) != held {
			continue
		}
		c.From, c.To = from, target.phones()[rand.N(2)]
		if dialed := c.dial(ctx); dialed {
			c.conclude(ctx, new(time.Time))
		}
	}
}

// resetBrokenPairs hangs up the new calls that have lost a phone, so that the other phone does not wait for a text.
func (r *run) resetBrokenPairs(ctx context.Context) {
	for i := range r.pairs {
		if p := pair(r.holders() + i); !r.intact(p) {
			r.newCall(newCall, p).reset(ctx)
		}
	}
}
