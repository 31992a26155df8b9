package judge

import (
	"slices"
	"time"
)

// This file is the model: who was in a call with whom, and for how long.
//
// While all devices are connected, the model has one value. The manual leaves some absences open, such as a hang-up
// while the other device has neither signaling nor media. Then the model has a least and a greatest value.

// Range is the right value of a duration.
type Range struct{ Least, Most time.Duration }

// errorOf returns how far a duration is outside the range.
func (r Range) errorOf(d time.Duration) time.Duration { return max(r.Least-d, d-r.Most, 0) }

// String rounds the range to tenths of a second.
func (r Range) String() string {
	if round(r.Least) == round(r.Most) {
		return round(r.Least).String()
	}
	return round(r.Least).String() + " to " + round(r.Most).String()
}

func round(d time.Duration) time.Duration { return d.Round(100 * time.Millisecond) }

// piece is a part of a user's time in a call.
type piece struct {
	Span
	leg *Leg
	// provenAt is when the device showed the nodes that it was there: 0 if it was connected, and Never if the piece may
	// count but need not.
	provenAt Time
	heard    bool // the user had media throughout
	unproven bool // no record may count it, although an app may
}

// mustCount reports whether the piece must be in a record of people who parted at the given time. After the parting,
// only media proves anything, and only for the time of corrections.
func (p piece) mustCount(parting Time) bool {
	if p.provenAt <= parting {
		return true
	}
	return p.heard && p.provenAt < parting+correctionTime-estimateError
}

// stay is the time from a user's entry until the user leaves. It outlasts a move, and a crash that a join follows.
type stay struct {
	// A join long after a crash may or may not begin a new stay, so the stay began at earliest or at latest.
	earliest, latest Time
}

func (c *Chronicle) stayOf(leg *Leg) (s stay) {
	var before *Leg
	for _, l := range c.legsOf(leg.user(), leg.Call) {
		switch {
		case before == nil || !takesOver(before, l):
			s = stay{l.From, l.From}
		case !c.keepsSeat(before, l):
			s.latest = l.From
		}
		if l == leg {
			break
		}
		before = l
	}
	return s
}

// takesOver reports whether a leg may continue the stay of the user's leg before it.
func takesOver(before, next *Leg) bool {
	if !next.Joined {
		return false
	}
	// The old app's call may end before the join only because the new app has displaced it.
	leftAt := min(before.HungUp, before.App.LoggedOut)
	if before.Ended < next.App.Started || before.App == next.App {
		leftAt = min(leftAt, before.Ended)
	}
	return leftAt > next.From || !before.leftInTouch()
}

// keepsSeat reports whether a join came so soon that it must continue the stay.
func (c *Chronicle) keepsSeat(before, next *Leg) bool {
	if before.HungUp <= next.From || before.Ended < next.App.Started {
		return false
	}
	for _, o := range c.Orders {
		if o.Kind == EndSession && o.User == before.user() && (Span{before.From, next.From}).has(o.At) {
			return false
		}
	}
	soonAfterLogin := next.From < c.nextLogin(before.App)+joinWait-atOnce
	return soonAfterLogin && next.From < before.lastSign()+callGrace-atOnce
}

// lastSign returns when the nodes last heard from the leg while it was in the call.
func (l *Leg) lastSign() Time {
	for _, a := range l.App.Absences {
		if a.From <= l.until() && l.until() < a.To+atOnce {
			return max(a.From, l.From)
		}
	}
	return l.until()
}

// pieces cuts a leg's time at the app's absences.
func (c *Chronicle) pieces(l *Leg) (all []piece) {
	// After an order or the time limit, a device that knows nothing of it may go on, but that time need not count.
	allowed := Span{l.From, min(l.until(), c.End, c.earliestLimit(l))}
	if orders := c.ordersFor(l); len(orders) > 0 {
		allowed.To = min(allowed.To, orders[0].At)
	}
	// As in a call of two, the talk of a member who is cut off ends with the media.
	if cutOff := c.cutOffAt(l); cutOff != Never && l.End.Reason == Lost {
		allowed.To = min(allowed.To, cutOff-callGrace)
	}
	inTouch := Span{l.From, min(l.lastSign(), c.End)}
	all = append(all, piece{Span: inTouch, provenAt: Never})
	for _, s := range (spans{allowed.within(inTouch)}).without(l.App.away()) {
		all = append(all, piece{Span: s})
	}
	for _, a := range l.App.Absences {
		heard := Span{a.From, min(a.To, c.heardUntil(l, a.From))}.within(allowed)
		endsSession := func(o *Order) bool { return o.Kind == EndSession && o.User == l.user() && a.has(o.At) }
		if slices.ContainsFunc(c.Orders, endsSession) { // the nodes refuse its login, so it reports nothing
			all = append(all, piece{Span: heard, provenAt: Never, heard: true})
			continue
		}
		all = append(all, piece{Span: heard, provenAt: a.To, heard: true})
		if a.To <= inTouch.To && a.length() < callGrace-atOnce {
			all = append(all, piece{Span: a.within(allowed), provenAt: a.To})
		}
	}
	all = append(all, c.piecesAfterLastSign(l)...)
	for i := range all {
		all[i].leg = l
	}
	return all
}

func (c *Chronicle) piecesAfterLastSign(l *Leg) []piece {
	rest := Span{l.lastSign(), min(l.until(), c.End)}
	if next := c.nextLeg(l); next != nil && takesOver(l, next) {
		gap := piece{Span: Span{rest.From, next.From}, provenAt: Never}
		if c.keepsSeat(l, next) {
			gap.provenAt = next.From
		}
		return []piece{gap}
	}
	neverBack := slices.ContainsFunc(l.App.away(), func(s Span) bool {
		return s.To == Never && s.From-atOnce <= l.until()
	})
	switch {
	case neverBack:
		return []piece{{Span: rest, provenAt: Never, unproven: true}}
	case l.End.Reason == Lost:
		heard := Span{rest.From, c.lastHeard(l, rest)}
		return []piece{{Span: heard, provenAt: Never}, {Span: rest, provenAt: Never, unproven: true}}
	}
	return []piece{{Span: rest, provenAt: Never}}
}

// parting returns when the leg's user left the call, on whichever device.
func (c *Chronicle) parting(l *Leg) Time {
	if next := c.nextLeg(l); next != nil && takesOver(l, next) && c.keepsSeat(l, next) {
		return c.parting(next)
	}
	return l.until()
}

// company is a set of moments, with three degrees of certainty. Each includes the one before it.
type company struct {
	certain  spans // a record must count them
	possible spans // a record may count them
	apparent spans // an app may count them
}

func (t *company) add(s Span, certain, unproven bool) {
	t.apparent = append(t.apparent, s)
	if !unproven {
		t.possible = append(t.possible, s)
	}
	if certain {
		t.certain = append(t.certain, s)
	}
}

func (t *company) recorded() Range { return Range{t.certain.length(), t.possible.length()} }

// together returns when one of the given legs and a leg of another user were both in the call.
func (c *Chronicle) together(legs []*Leg) (t company) {
	for _, l := range legs {
		own := c.pieces(l)
		for _, other := range c.othersOf(l) {
			parting := min(c.parting(l), c.parting(other))
			withMedia := c.heard(l).common(c.heard(other))
			for _, q := range c.pieces(other) {
				for _, p := range own {
					both := p.within(q.Span)
					certain := p.mustCount(parting) && q.mustCount(parting)
					corrected := max(p.provenAt, q.provenAt) > parting
					t.add(both, certain && !corrected, p.unproven || q.unproven)
					// long-calls.md promises a correction only if "the media of both proves" further talk.
					returnedAt := max(p.provenAt, q.provenAt)
					if certain && corrected && !c.hangUpWasLost(l, returnedAt) && !c.hangUpWasLost(other, returnedAt) {
						t.certain = append(t.certain, withMedia.within(both)...)
					}
				}
			}
		}
	}
	return t
}

// present returns when the given legs were in the call, alone or not.
func (c *Chronicle) present(legs []*Leg) (t company) {
	for _, l := range legs {
		for _, p := range c.pieces(l) {
			t.add(p.Span, p.mustCount(c.parting(l)), p.unproven)
		}
	}
	return t
}

// countStays returns in how many stays the given legs were.
func (c *Chronicle) countStays(legs []*Leg) int {
	return len(slices.DeleteFunc(slices.Clone(legs), func(l *Leg) bool { return c.stayOf(l).latest != l.From }))
}

// hangUpWasLost reports whether an app has replaced the time of its hang-up with a node's estimate, and a node has then
// stopped before the given time. docs/races.md has this race.
func (c *Chronicle) hangUpWasLost(l *Leg, before Time) bool {
	tookEstimate := l.HungUp < before && l.End.Talk < l.HungUp-l.From-atOnce
	stopsBetween := func(f *Fault) bool { return f.stopsNode() && Span{l.HungUp, before}.has(f.From) }
	return tookEstimate && slices.ContainsFunc(c.Faults, stopsBetween)
}
