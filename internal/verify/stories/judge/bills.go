package judge

import (
	"slices"
	"time"
)

// This file checks what a back end has that follows the manual's recipe for bills.

// OldTicket says when a modified app has shown an old ticket.
type OldTicket struct {
	User string
	At   Time
}

// showsOldTicket reports whether a user's app has shown an old ticket after a time.
func (c *Chronicle) showsOldTicket(user string, after Time) bool {
	return slices.ContainsFunc(c.OldTickets, func(o OldTicket) bool { return o.User == user && o.At > after })
}

// BillsOf returns the bills that the back end has kept for a user in a call.
func (c *Chronicle) BillsOf(user, call string) []Bill {
	return slices.DeleteFunc(slices.Clone(c.Bills), func(b Bill) bool { return b.User != user || b.Call != call })
}

// checkBills checks the bills of the user who has the given legs.
func (t *trial) checkBills(legs []*Leg) {
	user, call := legs[0].user(), legs[0].Call
	s, bills := aboutLeg(Billed, legs[0]), t.BillsOf(user, call)
	if t.mergedWithNamesake(call) {
		t.leaveOpen(s, "a modified host has soon used the name of an open call again")
		return
	}
	t.expect(s, len(bills) <= len(legs), "%s has %d bills for %d times in the call", user, len(bills), len(legs))
	// Old tickets can prove the time up to a crash, and so make the record exact that was an estimate.
	mayBeShown := t.Lies && t.outages().touches(t.spanOf(call).extended(callGrace))
	var sum, bound time.Duration
	for _, b := range bills {
		sum += ms(b.TalkMs)
		bound += t.allowTalkError(s, legs, b.Estimated || mayBeShown)
		t.checkNotLowered(s, b)
	}
	together := t.together(legs)
	right := together.recorded()
	if t.Lies {
		right.Most += ReplayTime
	}
	claimsReturn := func(l *Leg) bool { return l.App.Crashed < t.spanOf(call).To && t.showsOldTicket(user, l.App.Crashed) }
	if sum > right.Most+bound && slices.ContainsFunc(legs, claimsReturn) {
		t.widenIf(s, true, "a modified app has lengthened its own bill")
		right.Most = t.spanOf(call).To - legs[0].From + ReplayTime
	}
	t.expect(s, right.errorOf(sum) <= max(bound, atOnce),
		"%s's %d bills have %v, not %v", user, len(bills), round(sum), right)
}

// mergedWithNamesake reports whether the nodes have taken two open calls of a modified host for one, which then has
// one call_ended, and a guest's bills of both. docs/races.md has this race.
func (c *Chronicle) mergedWithNamesake(call string) bool {
	const openingTime = 4 * time.Minute
	hostLies := func(r *Ring) bool { return r.Open && c.showsOldTicket(r.Caller, 0) }
	if !slices.ContainsFunc(c.Rings, hostLies) {
		return false
	}
	return slices.ContainsFunc(c.Calls(), func(other string) bool {
		apart := (c.spanOf(other).From - c.spanOf(call).From).Abs()
		ids := map[string]bool{}
		for _, e := range append(c.sent("call_ended", call), c.sent("call_ended", other)...) {
			ids[e.ID] = true
		}
		billsBoth := func(l *Leg) bool { return len(c.BillsOf(l.user(), l.Call)) > len(c.legsOf(l.user(), l.Call)) }
		hasStrayBill := slices.ContainsFunc(append(c.legsIn(call), c.legsIn(other)...), billsBoth)
		return other != call && apart <= openingTime && len(ids) == 1 && hasStrayBill
	})
}

func (s Span) extended(by time.Duration) Span { return Span{s.From, s.To + by} }

// checkNotLowered checks that the bill which is kept has not replaced a longer one. Only an honest exact time may
// replace a longer estimate.
func (t *trial) checkNotLowered(s subject, kept Bill) {
	for _, e := range t.Events {
		for _, b := range e.Bills {
			if b.ID != kept.ID {
				continue
			}
			if b.Rank == kept.Rank {
				return
			}
			mayYield := b.Estimated && !kept.Estimated && !t.Lies
			t.expect(s, mayYield || ms(b.TalkMs-kept.TalkMs) <= atOnce,
				"%s's bill of %v has become %v", b.User, round(ms(b.TalkMs)), round(ms(kept.TalkMs)))
		}
	}
}

// checkStrayBills checks that nobody pays for a call that no app has had.
func (t *trial) checkStrayBills() {
	for _, b := range t.Bills {
		if len(t.legsIn(b.Call)) == 0 {
			s := subject{check: Billed, call: b.Call}
			t.expect(s, ms(b.TalkMs) <= atOnce, "%s pays %v for a call that no app has shown", b.User, ms(b.TalkMs))
		}
	}
}

// checkLiars checks the bills of all calls, and that each user's history has the same time in all.
func (t *trial) checkLiars() {
	for _, call := range t.Calls() {
		for _, user := range t.usersIn(call) {
			t.checkBills(t.legsOf(user, call))
		}
	}
	for user, records := range t.History {
		var recorded, billed time.Duration
		for _, r := range records {
			recorded += r.Talk
		}
		for _, b := range t.Bills {
			if b.User == user {
				billed += ms(b.TalkMs)
			}
		}
		t.expect(subject{check: History, call: user}, (recorded-billed).Abs() <= atOnce,
			"%s's history has %v, and the bills have %v", user, round(recorded), round(billed))
	}
}
