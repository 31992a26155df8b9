package call

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
)

// A roster has one entry for each user, so it forgets a stay when its user enters again. Before that, each home adds up
// all talk times as far as they depend on that stay, and the roster carries these tallies instead. The part of a stay
// before its user was lost and came back is treated in the same way.

// maxPastSpans bounds the replaced spans that a leg keeps for itself.
const maxPastSpans = 16

// past is what a leg of a group keeps of the spans that its roster no longer has.
type past struct {
	earlierCall ticket.Tally // see [ticket.Group.Earlier]; here Until is on this seat's clock
	spans       []span
	// unsure is set from the replacement of a span until no device is missing, silent or lost. The return of such a
	// device can raise the tallies.
	unsure bool
	// earlierLegs are the legs of this user's earlier stays whose events can still be corrected; see earlier_stay.go.
	earlierLegs []*leg
	// spanInherited is set in an earlier leg once a later leg has its span.
	spanInherited bool
}

// replaced is the user of each past span. It is not a valid id.
const replaced = "\n"

func (l *leg) pastSpans() []span {
	if l.group == nil {
		return nil
	}
	return l.group.spans
}

// wholeCall returns the span that stands for the call, as the subject of a record.
func (l *leg) wholeCall() span {
	t := span{from: dawn, until: dusk, earlier: ticket.Tally{Until: dawn}}
	if l.group != nil && !l.group.earlierCall.Empty() {
		t.earlier = l.group.earlierCall
	}
	return t
}

// learnCallTally merges the call's tally from a Sync. The tally's age counts back from now, because the sender can be
// wrong about this seat's clock. If a tally ended too early here, two homes would add the same time to it for ever.
func (l *leg) learnCallTally(now Time, in ticket.Tally) {
	known := &l.group.earlierCall
	in.Until = l.own.clock(now) - in.Until
	switch {
	case in.Beats(*known):
		*known = in
	case in.Talk == known.Talk: // this Sync may have been faster than the one before
		known.Until = min(known.Until, in.Until)
	}
}

// closeSpan is called before the span of a user is replaced.
func (l *leg) closeSpan(now Time, user invitation.User) {
	t := l.timeline(now, nil)
	closed := t.find(user)
	if closed == nil {
		return
	}
	l.raiseTallies(t, closed.until)
	l.group.keepSpan(*closed)
}

func (p *past) keepSpan(t span) {
	t.user, t.open = replaced, false
	p.spans = append(p.spans[max(len(p.spans)+1-maxPastSpans, 0):], t)
	p.unsure = true
}

// reviseTallies adds up the past spans again, until no device is missing.
func (l *leg) reviseTallies(now Time) {
	g := l.group
	if !g.unsure {
		return
	}
	until := dawn
	for i := range g.spans {
		until = max(until, g.spans[i].until)
	}
	t := l.timeline(now, nil)
	if l.raiseTallies(t, until) {
		l.changed()
	}
	missing := func(p *peer) bool {
		if p.status == ticket.Lost { // its device can still return, and say how long it has talked
			return true
		}
		certainlyThere := p.heard() && p.connected(now)
		return p.holdsSeat() && !certainlyThere
	}
	mayGrow := func(o span) bool { // a device can be silent long before its home calls it missing
		unfinished := o.open || !o.witnessed
		return o.user != replaced && unfinished && o.until < until-tolerance
	}
	g.unsure = l.link.awayAt != 0 || l.anyPeer(missing) || slices.ContainsFunc(t, mayGrow)
}

// raiseTallies continues the tallies of the call and of all stays up to a moment. It reports whether one has grown
// much.
func (l *leg) raiseTallies(t timeline, until time.Duration) (grown bool) {
	for i := range t { // a missing device makes no tally rough for good, because reviseTallies waits for it
		t[i].alive = t[i].open
	}
	raise := func(of *span, tally *ticket.Tally) {
		if of == nil || of.from > until {
			return
		}
		if next := t.tally(of, min(until, of.until)); next.Beats(*tally) {
			grown = grown || next.Talk > tally.Talk+tolerance
			next.Until -= of.start
			*tally = next
		}
	}
	raise(new(l.wholeCall()), &l.group.earlierCall)
	raise(t.find(l.user()), &l.group.earlier)
	for i := range l.peers {
		raise(t.find(l.peers[i].user), &l.peers[i].earlier)
	}
	return grown
}

// tally returns the talk time of a subject up to a moment. It either continues the subject's tally, or adds up the
// spans alone. Each way can miss some time, so the longer result is the better one.
func (t timeline) tally(of *span, until time.Duration) ticket.Tally {
	best := t.addUp(ticket.Tally{Until: of.from}, until)
	if first := of.firstTally(); first.Until <= until {
		continued := t.addUp(first, until)
		if sameTime := continued.Talk <= best.Talk+tolerance; sameTime { // homes measure slightly different times
			continued.Rough = continued.Rough || best.Rough
		}
		if continued.Beats(best) {
			best = continued
		}
	}
	// A lost device may also have lived beyond its last sign of life.
	best.Rough = best.Rough || t.addUp(ticket.Tally{Until: until}, min(until+pingTime, of.until)).Rough
	return best
}
