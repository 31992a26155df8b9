package judge

import (
	"cmp"
	"slices"
)

// This file checks that a ring into a call outlasts its adder's app, and stops when it must.

// mustRingOn reports whether nothing that the adder has done or suffered until a given time may have stopped a ring.
func (c *Chronicle) mustRingOn(r *Ring, until Time) bool {
	rings := Span{r.At, until}
	orderedOut := func(o *Order) bool {
		return o.User == r.Caller && o.At <= until && (o.Call == r.Call || o.Kind == EndSession && o.At >= r.At)
	}
	switch {
	case slices.ContainsFunc(c.Orders, orderedOut), r.Canceled <= until:
		return false
	case r.ByBackEnd, r.Transfer:
		return true
	case r.Open: // the host's app keeps the first invitations
		return c.workingApp(r.Caller, rings) != nil && !c.leftOneBehind(r, rings)
	}
	keepsSeat := func(l *Leg) bool {
		vanished := l.until() == l.App.Crashed && until < min(l.until()+callGrace, c.nextLogin(l.App)+joinWait)
		return l.From <= r.At && (c.parting(l) > until || vanished && c.nextLeg(l) == nil)
	}
	return slices.ContainsFunc(c.legsOf(r.Caller, r.Call), keepsSeat)
}

// leftOneBehind reports whether the host of an open call has left it within a span, while fewer than two others talked.
func (c *Chronicle) leftOneBehind(r *Ring, s Span) bool {
	return slices.ContainsFunc(c.legsOf(r.Caller, r.Call), func(host *Leg) bool {
		moment := around(host.until(), atOnce/4)
		talking := slices.DeleteFunc(c.othersOf(host), func(l *Leg) bool { return !l.covers(moment) })
		return s.has(host.until()) && (len(talking) < 2 || host.until() != host.HungUp)
	})
}

// checkStopped checks that a ring into a call stops when its adder cancels it, or the back end removes one of its users.
func (t *trial) checkStopped(r *Ring) {
	due := r.Canceled
	for _, o := range t.Orders {
		ofAdder := o.User == r.Caller && !r.ByBackEnd
		if o.Kind == RemoveMember && o.Acknowledged && o.Call == r.Call && o.At > r.Rang && (o.User == r.Callee || ofAdder) {
			due = min(due, o.At)
		}
	}
	if r.Call == "" || r.Rang > due || due == Never || min(r.Accepted, r.Declined) <= due {
		return // there is no ring to stop
	}
	s, quiet := aboutRing(Answer, r), Span{r.At, due + atOnce}
	crossed := when(min(r.Accepted, r.Declined) <= quiet.To, "an answer races with a cancel")
	if why := cmp.Or(crossed, t.disturbance(r, quiet)); why != "" {
		t.leaveOpen(s, why)
		return
	}
	t.expect(s, r.Stopped != 0 && r.Stopped <= due+atOnce, "%s: it rings on after %v", s.call, round(due))
}
