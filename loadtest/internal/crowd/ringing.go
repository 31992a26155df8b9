package crowd

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/host"
)

const promiseExpires judge.Promise = "a ringing call expires on time"

// checkAllRing returns an error unless the calls that were set up all ring at the same time.
func (r *run) checkAllRing(ctx context.Context) error {
	r.sweep(ctx, false)
	n := r.ledger.count(expiring) + r.ledger.count(expired)
	if n > 0 {
		return fmt.Errorf("%d calls have expired during the set-up: raise --ring (RING for make)", n)
	}
	return nil
}

// awaitExpiry waits until each call has expired on both phones, or is overdue. All calls have rung by the given time.
func (r *run) awaitExpiry(ctx context.Context, rang time.Time) {
	latest := rang.Add(r.ring + r.maxLate)
	for r.ledger.count(held)+r.ledger.count(expiring) > 0 {
		awake := sleepUntil(ctx, time.Now().Add(sweepInterval))
		if !awake {
			return
		}
		overdue := time.Now().After(latest) // before the sweep, so that a slow sweep does not count against the nodes
		r.sweep(ctx, false)
		if overdue {
			r.judgeStillRinging()
		}
	}
}

func (r *run) judgeStillRinging() {
	for _, s := range []state{held, expiring} {
		for _, p := range r.ledger.move(s, overstayed, r.calls) {
			r.violate(r.tally.Load(), promiseExpires, "the call of %s still rings", p.caller().User())
		}
	}
}

// judgeRung judges the outcome of a ringing call on one phone.
func (r *run) judgeRung(t *tally, rung host.Rung) {
	if first := r.ledger.stopRinging(pairOf(rung.Phone), rung.Reason); first {
		t.add(expiredCalls, 1)
	}
	user := rung.Phone.User()
	if rung.Reason != invitation.Expired {
		r.violate(t, promiseExpires, "the call of %s has ended as %v after %v", user, rung.Reason, round(rung.SinceRing))
		return
	}
	late := max(rung.SinceRing-r.ring, 0)
	t.took("held calls: lateness of the expiry on each phone", late)
	switch {
	case rung.SinceStart < r.ring:
		r.violate(t, promiseExpires, "the call of %s has expired %v early", user, round(r.ring-rung.SinceStart))
	case late > r.maxLate:
		r.violate(t, promiseExpires, "the call of %s has expired %v late", user, round(late))
	}
}
