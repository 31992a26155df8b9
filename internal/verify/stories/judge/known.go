package judge

import "slices"

// This file has the known faults of the product. The judge runs its checks as usual, and skips a failure only in the
// situation of such a fault. The tally counts each skip. Delete a fault here when it is mended.

const (
	transferLosesNode Allowance = "E1: a transfer fails if the node of the waiting user stops"
	restartEndsRing   Allowance = "E2: a restart of the only node ends the rings into a call"
	busyComesLate     Allowance = "E3: a transfer to a busy user rings or succeeds if a node is slow"
	hostIsOffline     Allowance = "E4: an accept into an open call fails while the host is offline"
	addCrossesEnd     Allowance = "E8: an add that crosses the end of its call on a slow node still rings"
)

// knownRingFault returns the known fault that may have ended a ring by a given time.
func (c *Chronicle) knownRingFault(r *Ring, until Time) Allowance {
	for _, f := range c.Faults {
		if r.Call == "" || r.Open || !f.touches(Span{r.At, until}) {
			continue
		}
		losesNode := func(l *Leg) bool {
			return l.user() != r.Caller && l.span().has(f.From) && slices.Contains(f.Apps, l.App)
		}
		switch {
		case r.Transfer && f.Kind == Slow && r.Result == "CALLEE_BUSY":
			return busyComesLate
		case c.Nodes == 1 && f.Kind == Restart:
			return restartEndsRing
		case r.Transfer && f.stopsNode() && slices.ContainsFunc(c.legsIn(r.Call), losesNode):
			return transferLosesNode
		}
	}
	return ""
}

// knownAcceptFault returns the known fault that may have kept a guest out who has accepted within a span.
func (c *Chronicle) knownAcceptFault(r *Ring, soon Span) Allowance {
	return when(r.Open && c.workingApp(r.Caller, soon) == nil, hostIsOffline)
}

// knownGuestFault returns the known fault by which the guest of a transfer has entered a call that was already over.
func (c *Chronicle) knownGuestFault(guest *Leg) Allowance {
	for _, r := range c.Rings {
		if c.enteredBy(r, r.Callee) != guest {
			continue
		}
		for _, l := range c.othersOf(guest) {
			if c.stopsWaiting(l, r) {
				return c.knownRingFault(r, l.Ended)
			}
		}
	}
	return ""
}

// knownAddFault returns the known fault by which a guest has entered a call that had ended just as it was added.
func (c *Chronicle) knownAddFault(call string) Allowance {
	for _, r := range c.Rings {
		guest := c.enteredBy(r, r.Callee)
		if r.Call != call || guest == nil || !c.slowness().touches(around(r.At, atOnce)) {
			continue
		}
		if !slices.ContainsFunc(c.othersOf(guest), func(l *Leg) bool { return l.Ended > r.At+2*atOnce }) {
			return addCrossesEnd
		}
	}
	return ""
}
