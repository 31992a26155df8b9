package judge

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Compare checks that a story of two gives the same ends, times and busy states after a declined add as without it.
func Compare(pair, added *Chronicle) Verdict {
	t := &trial{Chronicle: added}
	sameAnswer := func(a, b *Order) bool { return a.Acknowledged == b.Acknowledged }
	sameSteps := slices.Equal(pair.Unable, added.Unable) && slices.EqualFunc(pair.Orders, added.Orders, sameAnswer)
	if !sameSteps && len(pair.troubles()) > 0 {
		// An app reconnects to a node after a random wait, so a step or an order may have been possible in one run only.
		for _, call := range added.Calls() {
			t.leaveAllOpen(call, "a step was possible in only one run", SameAsPair)
		}
		return t.Verdict
	}
	timedOut := pair.timedOutDuringSilence() != added.timedOutDuringSilence()
	if timedOut || pair.lostInBriefSilence() != added.lostInBriefSilence() {
		for _, call := range added.Calls() {
			t.leaveAllOpen(call, "only one run has noticed a silent network in time", SameAsPair)
		}
		return t.Verdict
	}
	for _, r := range pair.Rings {
		t.compareRing(pair, r)
	}
	for _, l := range pair.Legs {
		t.compareLeg(pair, l)
	}
	return t.Verdict
}

func (t *trial) compareRing(pair *Chronicle, r *Ring) {
	i := slices.IndexFunc(t.Rings, func(o *Ring) bool {
		return o.Caller == r.Caller && o.Callee == r.Callee && o.At == r.At
	})
	if r.At > min(pair.LastStep, t.LastStep) {
		return // the final probes are not part of the story
	}
	if i < 0 {
		t.leaveOpen(aboutRing(SameAsPair, r), "a step was possible in only one run")
		return
	}
	s := aboutRing(SameAsPair, t.Rings[i])
	if t.troubles().touches(around(r.At, atOnce)) {
		t.leaveOpen(s, nodeFault)
		return
	}
	isBusy := func(r *Ring) bool { return r.Rang == Never && r.Result == "CALLEE_BUSY" }
	t.expect(s, isBusy(r) == isBusy(t.Rings[i]),
		"%s: the result is %q without the add, and %q after it", s.call, r.Result, t.Rings[i].Result)
}

func (t *trial) compareLeg(pair *Chronicle, l *Leg) {
	twins := slices.DeleteFunc(slices.Clone(t.Legs), func(o *Leg) bool {
		return o.user() != l.user() || !around(l.From, atOnce).has(o.From)
	})
	if len(twins) == 0 {
		s := subject{check: SameAsPair, call: l.Call}
		if t.troubles().touches(around(l.From, atOnce)) {
			t.leaveOpen(s, nodeFault)
		} else {
			t.expect(s, false, "%s enters a call at %v only without the add", l.user(), round(l.From))
		}
		return
	}
	twin := slices.MinFunc(twins, func(a, b *Leg) int { // a user can move twice within that time
		return cmp.Compare((a.From - l.From).Abs(), (b.From - l.From).Abs())
	})
	s := aboutLeg(SameAsPair, twin)
	bound := max(pair.bound(l.Call, !pair.calm(l.Call)), t.allowError(s, !t.calm(twin.Call)))
	if bound == estimateError && slices.ContainsFunc(pair.legsIn(l.Call), (*Leg).endsInSilence) {
		bound *= 2 // the add moves the pings, so the two estimates can be off in opposite directions
	}
	near := func(a, b time.Duration) bool { return (a - b).Abs() <= bound }

	sameLimit := l.End.TimeLimit == twin.End.TimeLimit && l.End.NoMedia == twin.End.NoMedia
	overtaken := l.End.NoMedia && twin.End.TimeLimit // the wait for media begins again after the add's ring
	sameEnd := l.End.Reason == twin.End.Reason && l.End.By == twin.End.By && (sameLimit || overtaken)
	sameTalk := near(l.End.Talk, twin.End.Talk) || pair.endedUnproven(l)
	t.widenIf(s, pair.endedUnproven(l), "the call of an absent app has ended before its time was proven")
	sameTimes := near(l.Ended, twin.Ended) && sameTalk
	t.expect(s, sameEnd && sameTimes,
		"%s's call %s without the add, and %s after it", l.user(), l.ending(), twin.ending())

	records, twinRecords := pair.RecordsOf(l.user(), l.Call), t.RecordsOf(l.user(), twin.Call)
	endedByOrder := pair.endedUnproven(l) && l.End.By == Server // its record depends on who returns first, too
	if len(records) != 1 || len(twinRecords) != 1 || endedByOrder {
		t.leaveOpen(s, noRecord)
		return
	}
	a, b := records[0], twinRecords[0]
	if !a.Estimated && !b.Estimated {
		bound = atOnce
		if l.End.NoMedia { // each run begins that wait with a Sync of its own, and the two ends were compared above
			bound += (l.Ended - twin.Ended).Abs()
		}
	}
	t.expect(s, near(a.Talk, b.Talk), "%s's history has %v without the add, and %v after it", l.user(), a.Talk, b.Talk)
}

// endedUnproven reports whether a call has ended while the leg's app was away, and that app may learn the end before it
// has proven how long its user has talked. The time in that app then depends on who returns first (long-calls.md), or on
// which frames have waited in a silent connection. checkAppTalk still bounds it in each run.
func (c *Chronicle) endedUnproven(l *Leg) bool {
	lately := Span{l.Ended - patience, l.Ended}
	wasSilent := slices.ContainsFunc(l.App.Absences, func(a Absence) bool { return a.Silent && a.touches(lately) })
	hasProof := c.ReportsMedia && len(c.heard(l)) > 0
	limitsCall := func(o *Order) bool { return o.Kind == SetCallLimit && l.App.away().touches(Span{o.At, o.At}) }
	byOrder := l.End.By == Server && (!l.End.TimeLimit || slices.ContainsFunc(c.Orders, limitsCall))
	byOrder = byOrder || l.End.Reason == LoggedOut && len(c.Orders) > 0
	if l.End.Reason == LoggedOut && l.End.By == Self { // the app measures the talk time if no view precedes the logout
		return l.App.away().touches(lately)
	}
	return byOrder && !l.App.works(lately) && !hasProof || l.End.By == Peer && wasSilent
}

// lostInBriefSilence reports whether a call was lost in a silence that it could have outlasted, if the app's last frame
// had come later.
func (c *Chronicle) lostInBriefSilence() bool {
	return slices.ContainsFunc(c.Legs, func(l *Leg) bool {
		endsAtReturn := func(a Absence) bool {
			mayBeLost := a.length() >= callGrace && a.length() <= idleTimeout+callGrace
			withinOnePing := Span{a.To - pingTime, a.To + atOnce} // the add moves the pings
			return a.Silent && mayBeLost && withinOnePing.has(l.Ended)
		}
		// The silent app shows no loss if its user has hung up meanwhile.
		wasSilent := func(o *Leg) bool { return slices.ContainsFunc(o.App.Absences, endsAtReturn) }
		return l.End.Reason == Lost && slices.ContainsFunc(c.legsIn(l.Call), wasSilent)
	})
}

// endsInSilence reports whether the app has left its call while its connection dropped all packets.
func (l *Leg) endsInSilence() bool {
	return slices.ContainsFunc(l.App.Absences, func(a Absence) bool { return a.Silent && a.has(l.until()) })
}

func (l *Leg) ending() string {
	if l.Ended == Never {
		return "does not end"
	}
	return fmt.Sprintf("ends at %v as %s by %s with %v", round(l.Ended), l.End.Reason, l.End.By, round(l.End.Talk))
}
