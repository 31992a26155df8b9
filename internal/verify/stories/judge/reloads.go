package judge

import "slices"

// This file checks that a member who restarts the app gets back into the call.

// checkReload checks a join that comes while the call must keep the seat of the user's app that has crashed.
func (t *trial) checkReload(j *JoinAttempt) {
	before := t.crashedBefore(j)
	if before == nil {
		return
	}
	away := Span{before.until(), j.At + atOnce}
	inTime := away.To < min(t.nextLogin(before.App)+joinWait, before.lastSign()+callGrace)
	if !inTime || len(t.reportable(before, Event{At: j.At})) > 0 || !t.goesOn(before, away) {
		return
	}
	s := aboutLeg(Join, before)
	switch {
	case t.troubles().touches(away):
		t.leaveOpen(s, nodeFault)
	case !j.App.works(Span{j.At, away.To}):
		t.leaveOpen(s, appAway)
	default:
		t.expect(s, j.Failure == "", "%s cannot join at %v after a restart: %s", j.App.User, round(j.At), j.Failure)
	}
}

// crashedBefore returns the user's last leg before a join if its app has visibly crashed in the call, or else nil.
func (c *Chronicle) crashedBefore(j *JoinAttempt) *Leg {
	for _, l := range slices.Backward(c.Legs) {
		if l.user() != j.App.User || l.From >= j.At {
			continue
		}
		if l.crashedVisibly(j.At) {
			return l
		}
		break
	}
	return nil
}

// goesOn reports whether the call of a leg must last throughout a span, because another member is connected or a guest
// rings.
func (c *Chronicle) goesOn(l *Leg, s Span) bool {
	stays := func(other *Leg) bool {
		cause := min(other.HungUp, other.App.LoggedOut) <= s.To || len(c.reportable(other, Event{At: s.To})) > 0
		return other.From < s.From-atOnce && other.until() > s.From && other.App.works(s) && !cause
	}
	rings := func(r *Ring) bool {
		began := r.Rang < s.From && r.Callee != l.user()
		if r.Call != l.Call || !began {
			return false
		}
		return c.dueAt(r) > s.To && c.whyRingMayStop(r, s.From) == "" && c.mustRingOn(r, s.To)
	}
	return slices.ContainsFunc(c.othersOf(l), stays) || slices.ContainsFunc(c.Rings, rings)
}
