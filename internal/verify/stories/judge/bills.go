package judge

import (
	"slices"
	"time"
)

// This file checks what a back end has that follows the manual's recipe for bills.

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
		// An app that has crashed can claim to have come back, and so lengthen its own bill.
		if slices.ContainsFunc(legs, func(l *Leg) bool { return l.App.Crashed < t.spanOf(call).To }) {
			right.Most = max(right.Most, t.spanOf(call).To-legs[0].From)
		}
		right.Most += ReplayTime
	}
	t.expect(s, right.errorOf(sum) <= max(bound, atOnce),
		"%s's %d bills have %v, not %v", user, len(bills), round(sum), right)
}

// mergedWithNamesake reports whether the nodes have taken two open calls of a modified host for one, which then has
// one call_ended. docs/races.md has this race.
func (c *Chronicle) mergedWithNamesake(call string) bool {
	const openingTime = 4 * time.Minute
	if !c.Lies || !slices.ContainsFunc(c.Rings, func(r *Ring) bool { return r.Open }) {
		return false
	}
	return slices.ContainsFunc(c.Calls(), func(other string) bool {
		apart := (c.spanOf(other).From - c.spanOf(call).From).Abs()
		ids := map[string]bool{}
		for _, e := range append(c.sent("call_ended", call), c.sent("call_ended", other)...) {
			ids[e.ID] = true
		}
		return other != call && apart <= openingTime && len(ids) == 1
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
