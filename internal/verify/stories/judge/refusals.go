package judge

import (
	"cmp"
	"time"
)

// This file checks the rings that must not begin.

// sendRate is the result of a ring whose caller has begun too many calls.
const sendRate = "SEND_RATE"

// replayedAt returns when a user's modified app has brought an old ticket back, or Never. A story has one such step.
func (c *Chronicle) replayedAt(user string) Time {
	for _, r := range c.Rings {
		if r.Replayed && r.Caller == user {
			return r.At
		}
	}
	return Never
}

// checkReplay checks that an old ticket rings nobody for a call that the nodes have seen end.
func (t *trial) checkReplay(r *Ring) {
	s := aboutRing(RingEnds, r)
	over := t.emptyAt(r.Call)
	why := cmp.Or(
		when(over+atOnce > r.At, "the nodes may still wait for a missing member"),
		when(t.troubles().touches(Span{over, r.At + atOnce}), nodeFault),
	)
	if why != "" {
		t.leaveOpen(s, why)
		return
	}
	t.expect(s, r.Rang == Never, "%s: an old ticket rings for a call that has been over since %v", s.call, round(over))
}

// checkUndecided checks that nobody rings without may-invite's consent. Such a call need not fail for its caller,
// because the Go SDK repeats a send for as long as the app asks it to.
func (t *trial) checkUndecided(r *Ring) {
	s := aboutRing(Busy, r)
	t.expect(s, r.Rang == Never, "%s: it rings although may-invite has not answered", s.call)
}

// checkRate checks that only a user who has begun too many calls is refused for that.
func (t *trial) checkRate(r *Ring) {
	var refilledAt Time // when the caller may begin a whole burst again
	for _, o := range t.Rings {
		if o != r && o.Caller == r.Caller && o.At <= r.Over && o.Result != sendRate {
			refilledAt = max(refilledAt, o.At) + LowInterval
		}
	}
	const spare = time.Duration(LowBurst-1) * LowInterval
	s := aboutRing(Busy, r)
	exceeded := t.LowLimits && refilledAt-spare+atOnce > r.At
	t.expect(s, exceeded && r.Rang == Never, "%s: it fails as %s within the user's limits", s.call, r.Result)
}
