package judge

import (
	"cmp"
	"slices"
	"time"
)

// This file checks that a transfer which nobody takes returns to its desk.

// askAgain is how long a node may need to ask may-invite or the store again after an outage.
const askAgain = 6 * time.Second

// returnDelays returns the times after a transfer in which its return may wait for may-invite or the store.
func (c *Chronicle) returnDelays(r *Ring) (delays spans) {
	if !r.HandedOver {
		return nil
	}
	outages := slices.Clone(c.HookOutages)
	for _, o := range c.StoreOutages {
		outages = append(outages, *o)
	}
	for i := range outages {
		outages[i].To += askAgain
	}
	for _, o := range spans(outages).merged() {
		if o.touches(Span{r.At, c.failsBy(r) + atOnce}) {
			delays = append(delays, Span{max(o.From, r.At), min(o.To, c.returnedAt(r))})
		}
	}
	return delays
}

// failsBy returns when the nodes must know that nobody takes a transfer.
func (c *Chronicle) failsBy(r *Ring) Time {
	expired := r.At + longestRing
	for _, s := range c.troubles().merged() {
		if s.touches(Span{r.At, min(r.Declined, expired) + atOnce}) {
			return max(expired, s.To)
		}
	}
	if r.Declined != Never && c.workingApp(r.Callee, around(r.Declined, atOnce/4)) != nil {
		return r.Declined
	}
	return expired
}

// returnedAt returns when a transfer has returned, or Never.
func (c *Chronicle) returnedAt(r *Ring) Time {
	if i := slices.IndexFunc(c.Rings, func(o *Ring) bool { return o.ReturnOf == r }); i >= 0 {
		return c.Rings[i].At
	}
	return Never
}

func (t *trial) checkReturn(r *Ring) {
	if !r.HandedOver {
		return
	}
	s, returned := aboutRing(Return, r), t.returnedAt(r)
	if t.enteredBy(r, r.Callee) != nil {
		crossed := r.TakenBack != 0 && returned <= r.Accepted+atOnce/4
		t.expect(s, returned == Never || crossed, "%s: it returns, although it was taken", s.call)
		return
	}
	due := t.failsBy(r)
	for _, delay := range t.returnDelays(r) {
		due = max(due, delay.To)
	}
	ok := returned <= due+patience || t.missedInOutage(r)
	if why := t.whyNoReturn(r, due+patience); !ok && why != "" {
		t.leaveOpen(s, why)
		return
	}
	t.expect(s, ok, "%s: nobody has taken it, and it has not returned by %v", s.call, round(due+patience))
}

// checkTakenBack checks that a transfer returns at once if its desk takes it back while it must ring.
func (t *trial) checkTakenBack(r *Ring) {
	if r.TakenBack == 0 {
		return
	}
	s, soon := aboutRing(Return, r), Span{r.TakenBack, r.TakenBack + atOnce}
	overAt := min(r.Accepted, r.Declined, r.At+ringGrace)
	if r.Rang != Never {
		overAt = min(r.Accepted, r.Declined, t.expiry(r))
	}
	ok := t.returnedAt(r) <= soon.To
	why := cmp.Or(
		when(overAt <= soon.To, "an answer or the timer races with a take-back"),
		when(spans(t.HookOutages).touches(soon), "may-invite is down"),
		when(t.troubles().touches(soon), nodeFault),
		t.whyNoReturn(r, soon.To),
	)
	if !ok && why != "" {
		t.leaveOpen(s, why)
		return
	}
	t.expect(s, ok, "%s: it is taken back at %v, but does not return", s.call, round(r.TakenBack))
}

// missedInOutage reports whether an outage has held a return up, and the desk has a missed call that no ring explains.
func (c *Chronicle) missedInOutage(r *Ring) bool {
	unexplained := func(missed Record) bool {
		return !slices.ContainsFunc(c.Rings, func(o *Ring) bool { return o.id() == missed.Invitation })
	}
	return len(c.returnDelays(r)) > 0 && slices.ContainsFunc(c.MissedCalls[r.Caller], unexplained)
}

// whyNoReturn returns what may have kept a transfer from returning by a given time.
func (c *Chronicle) whyNoReturn(r *Ring, by Time) Allowance {
	waits := func(l *Leg) bool {
		isLast := c.nextLeg(l) == nil && l.user() != r.Caller
		return isLast && l.until() > r.At && len(c.reportable(l, Event{At: min(by, l.Ended)})) == 0
	}
	namesUser := func(o *Order) bool {
		return o.Kind != SetCallLimit && o.At <= by && slices.Contains([]string{r.Caller, r.Callee}, o.User)
	}
	cameBack := func(l *Leg) bool { return Span{r.At, by}.has(l.From) }
	calledBack := func(o *Ring) bool {
		return o.Call == r.Call && o.Callee == r.Caller && o.ReturnOf != r && Span{r.At, by}.has(o.At)
	}
	return cmp.Or(
		when(r.Accepted != Never, "a guest has accepted, but the app has shown no call"),
		when(r.Canceled <= by && r.TakenBack == 0, "the caller has canceled"),
		when(slices.ContainsFunc(c.Orders, namesUser), "an order names the caller or the callee"),
		when(!slices.ContainsFunc(c.legsIn(r.Call), waits), "all members may have left"),
		when(slices.ContainsFunc(c.legsOf(r.Caller, r.Call), cameBack), "the desk is in the call again"),
		when(slices.ContainsFunc(c.Rings, calledBack), "the desk has been added again"),
		when(c.wouldMeet(r.Caller, r.Call, by), refusable),
	)
}

// checkMarked checks that a ring's pushes and events have return_reason if and only if the ring is a return.
func (t *trial) checkMarked(r *Ring) {
	if r.id() == "" || r.Call == "" {
		return
	}
	s, isReturn := aboutRing(Return, r), r.ReturnOf != nil
	for _, p := range t.PushesOf(r) {
		if p.Kind == "ring" {
			t.expect(s, (p.ReturnReason != "") == isReturn, "%s: its push has return_reason %q", s.call, p.ReturnReason)
		}
	}
	for _, e := range t.sent("ended", r.id()) {
		t.expect(s, (e.ReturnReason != "") == isReturn, "%s: its event has return_reason %q", s.call, e.ReturnReason)
	}
}
