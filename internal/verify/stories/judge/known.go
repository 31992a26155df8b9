package judge

import "slices"

// This file has the known faults of the product. The judge runs its checks as usual, and skips a failure only in the
// situation of such a fault. The tally counts each skip. Delete a fault here when it is mended.

const addCrossesEnd Allowance = "E8: an add that crosses the end of its call on a slow node still rings"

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
