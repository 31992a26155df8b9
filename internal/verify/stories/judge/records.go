package judge

import (
	"cmp"
	"slices"
	"time"
)

// This file checks the talk times, and what else the apps, the history and the events say about a call that is over.

// bound returns the error that docs/apps/long-calls.md allows for one stay in a call.
func (c *Chronicle) bound(call string, estimated bool) time.Duration {
	if !estimated {
		return atOnce
	}
	s := c.spanOf(call)
	if !c.outages().touches(Span{s.From, s.To + callGrace}) {
		return estimateError
	}
	if slices.ContainsFunc(c.legsIn(call), func(l *Leg) bool { return l.Joined }) {
		return lostNodeError + c.skew()
	}
	return lostNodeError
}

// allowError returns the bound for a check, and records it if it is wider than the bound of an exact time.
func (t *trial) allowError(s subject, estimated bool) time.Duration {
	bound := t.bound(s.call, estimated)
	t.widenIf(s, bound == estimateError, "the bound is 27 s")
	t.widenIf(s, bound >= lostNodeError, "the bound is 70 s, because a node has failed")
	t.widenIf(s, bound > lostNodeError, wrongClocks)
	return bound
}

// allowTalkError is allowError for the talk time of the user who has the given legs.
func (t *trial) allowTalkError(s subject, legs []*Leg, estimated bool) time.Duration {
	unnoticed := !estimated && slices.ContainsFunc(legs, t.leftSilentGroup)
	t.widenIf(s, unnoticed, "a member without media has left just after all others had fallen silent")
	return t.allowError(s, estimated || unnoticed)
}

// leftSilentGroup reports whether a leg without media has left a group whose other members were all away, before the
// nodes could notice that one of them had fallen silent. docs/races.md has this race.
func (c *Chronicle) leftSilentGroup(l *Leg) bool {
	at := l.until()
	others := slices.DeleteFunc(c.othersOf(l), func(o *Leg) bool { return !o.span().has(at) })
	connected := func(o *Leg) bool { return o.App.works(Span{at, at}) }
	justSilent := func(o *Leg) bool {
		return slices.ContainsFunc(o.App.Absences, func(a Absence) bool {
			return a.Silent && a.has(at) && at <= a.From+estimateError
		})
	}
	goesOn := len(others) > 1 || c.ringing(l.Call).touches(Span{at, at})
	unnoticed := !slices.ContainsFunc(others, connected) && slices.ContainsFunc(others, justSilent)
	return goesOn && unnoticed && l.leftInTouch() && len(c.heard(l)) == 0
}

// hungUpWithoutNode reports whether the app had no connection from its hang-up until it has shown the end.
func (l *Leg) hungUpWithoutNode() bool {
	if l.End.Reason != HungUp || l.End.By != Self || l.End.Moved || l.HungUp > l.Ended {
		return false
	}
	waitedInVain := l.Ended >= l.HungUp+hangUpWait
	return slices.ContainsFunc(l.App.away(), func(s Span) bool {
		// An end in the instant of the reconnection comes from a node, unless the app's wait has run out.
		justBefore := l.Ended == s.To && waitedInVain
		endedAway := l.Ended < s.To || justBefore
		return s.From < l.HungUp && endedAway
	})
}

func (t *trial) checkAppTalk(l *Leg) {
	s := aboutLeg(AppTalk, l)
	if l.Ended == Never {
		t.leaveOpen(s, noEndShown)
		return
	}
	together := t.together(t.legsOf(l.user(), l.Call))
	stay := t.stayOf(l)
	// The app shows its time at its end, and learns of no correction.
	least := together.certain.within(Span{stay.latest, l.Ended})
	for _, other := range t.othersOf(l) {
		for _, gap := range other.App.gaps() {
			if gap.To+atOnce >= min(l.until(), other.until()) {
				t.widenIf(s, least.within(gap.Span).length() > 0, "another member was missing at the end")
				least = least.without(spans{gap.Span})
			}
		}
	}
	most := together.apparent
	if !l.leftInTouch() {
		// An app without a connection cannot know that the others have gone.
		t.widenIf(s, true, appAway)
		most = append(most, Span{l.lastSign(), l.Ended})
	}
	endedItself := l.End.Reason == Lost && l.End.By == Self || l.End.TimeLimit
	gaveUp := endedItself && l.App.away().touches(Span{l.Ended, l.Ended})
	if gaveUp || l.End.Reason == LoggedOut && l.End.By == Self {
		// Such an app gets no time from a node, so it counts from its answer. For an app that gives up, see the table
		// "the talk time lasts until" in protocol-calls.md.
		t.widenIf(s, true, "an app that is logged out or has given up counts by itself")
		most = append(most, Span{stay.earliest, l.Ended})
	}
	right := Range{least.within(Span{0, l.lastSign()}).length(), most.within(Span{stay.earliest, l.Ended}).length()}
	if l.hungUpWithoutNode() { // no view can tell it another time than its own (protocol-calls.md)
		right = Range{l.HungUp - stay.latest, l.HungUp - stay.earliest}
	}
	t.noteRange(s, right)
	bound := t.allowError(s, !t.calm(l.Call))
	t.expect(s, right.errorOf(l.End.Talk) <= bound,
		"%s's app shows a talk time of %v, not %v", l.user(), round(l.End.Talk), right)
}

func (t *trial) checkRecords(call string) {
	ofUsers := []Check{History, CallLog, MemberLeft, Billed, Members, Estimate, Unconfirmed, Media, MediaTime}
	why := cmp.Or(
		when(len(t.usersIn(call)) < 2, "only one app has shown the call"),
		when(t.mayLackRecords(call), "a node was killed before it had saved the call"),
	)
	if why != "" {
		t.leaveAllOpen(call, why, append(ofUsers, CallEnded)...)
		return
	}
	t.checkCallEnded(call)
	for _, user := range t.usersIn(call) {
		legs := t.legsOf(user, call)
		if slices.ContainsFunc(legs, t.mayBeRefused) {
			t.leaveAllOpen(call, refusable, ofUsers...)
			continue
		}
		t.checkHistory(legs)
		t.checkMemberEvents(legs)
		t.checkMembers(legs)
		t.checkBills(legs)
	}
}

// mayLackRecords reports whether the manual allows that a call has no call_ended. That is so if a node was killed before
// it had saved the call, and no device could tell its next node that it has ended the call.
func (c *Chronicle) mayLackRecords(call string) bool {
	answered := c.spanOf(call).From
	killedEarly := slices.ContainsFunc(c.Faults, func(f *Fault) bool {
		return f.Kind == Kill && Span{answered, answered + saveTime}.has(f.From)
	})
	if len(c.Kept("call_ended", call)) > 0 || !killedEarly {
		return false
	}
	return !slices.ContainsFunc(c.legsIn(call), func(l *Leg) bool { return l.HungUp != Never && l.App.Crashed == Never })
}

// AwaitsStore reports whether an end may still be known only to the store, or may wrongly come from there.
func (c *Chronicle) AwaitsStore() bool { return c.LacksAnEnd() || c.AllNodesStopped() }

// LacksAnEnd reports whether some call has no call_ended.
func (c *Chronicle) LacksAnEnd() bool {
	return slices.ContainsFunc(c.Calls(), func(call string) bool { return len(c.Kept("call_ended", call)) == 0 })
}

// AllNodesStopped reports whether each node was restarted or killed.
func (c *Chronicle) AllNodesStopped() bool {
	stopped := map[string]bool{}
	for _, f := range c.Faults {
		if f.stopsNode() {
			stopped[f.Node] = true
		}
	}
	return len(stopped) == c.Nodes
}

func (t *trial) checkCallEnded(call string) {
	s := subject{check: CallEnded, call: call}
	kept := t.Kept("call_ended", call)
	t.expect(s, len(kept) == 1, "the back end has %d call_ended with different ids, not 1", len(kept))
	if len(kept) != 1 {
		return
	}
	e := kept[0]
	legs := t.legsIn(call)
	together := t.together(legs)
	right := together.recorded()
	t.noteRange(s, right)
	t.widenIf(s, e.OneSided, oneSided)
	if e.OneSided {
		right.Most = t.spanOf(call).length() // it has only the word of one device
	}
	bound := t.allowError(s, e.Estimated)
	t.expect(s, right.errorOf(ms(e.TalkMs)) <= bound,
		"call_ended has a talk time of %v (estimated: %t), not %v", round(ms(e.TalkMs)), e.Estimated, right)
	t.checkCallReason(s, e)
	t.checkNotEarly(s)
	record := Record{Talk: ms(e.TalkMs), Unconfirmed: ms(e.UnconfirmedMs), Estimated: e.Estimated, Media: e.Media}
	t.checkDetails("call_ended", legs, record)
	t.checkMediaTimesOfCall(e)
}

// RecordsOf returns the records in a user's history that have a time for a call.
func (c *Chronicle) RecordsOf(user, call string) (records []Record) {
	for _, r := range c.History[user] {
		if r.Ended && r.Call == call {
			records = append(records, r)
		}
	}
	return records
}

// joinedAfterLostRing reports whether a user has entered an open call only by joins, and a kill has left no `ended` for
// the user's invitation (docs/races.md).
func (c *Chronicle) joinedAfterLostRing(legs []*Leg) bool {
	user, call := legs[0].user(), legs[0].Call
	isAccepted := func(l *Leg) bool { return !l.Joined }
	hasOutcome := func(e Event) bool { return e.Type == "ended" && e.CallID == call && e.Callee == user }
	if slices.ContainsFunc(legs, isAccepted) || slices.ContainsFunc(c.Events, hasOutcome) {
		return false
	}
	return slices.ContainsFunc(c.Rings, func(r *Ring) bool {
		interrupts := func(f *Fault) bool { return f.Kind == Kill && f.touches(Span{r.At, legs[0].From}) }
		beginsMeanwhile := func(l *Leg) bool { return r.span().has(l.From) }
		isFromHost := r.Open && slices.ContainsFunc(c.legsOf(r.Caller, call), beginsMeanwhile)
		return isFromHost && r.Callee == user && slices.ContainsFunc(c.Faults, interrupts)
	})
}

// checkHistory checks the record of the user who has the given legs.
func (t *trial) checkHistory(legs []*Leg) {
	user, call := legs[0].user(), legs[0].Call
	s := aboutLeg(History, legs[0])
	records := t.RecordsOf(user, call)
	together := t.together(legs)
	right := together.recorded()
	if len(records) == 0 && right.Least < atOnce {
		t.leaveAllOpen(call, "a user who has hardly talked has no record", History, CallLog)
		return
	}
	if len(records) == 0 && t.joinedAfterLostRing(legs) {
		t.leaveAllOpen(call, "a user has joined after all rings for the user were lost", History, CallLog)
		return
	}
	t.expect(s, len(records) == 1, "%s's history has %d records with a time for the call, not 1", user, len(records))
	if len(records) != 1 {
		return
	}
	r := records[0]
	if slices.ContainsFunc(t.Kept("call_ended", call), func(e Event) bool { return e.OneSided }) {
		t.widenIf(s, true, oneSided)
		right.Most = t.spanOf(call).length()
	}
	off := right.errorOf(r.Talk)
	t.noteRange(s, together.recorded())
	t.widenIf(s, t.countStays(legs) > 1, severalStays)
	bound := t.allowTalkError(s, legs, r.Estimated) * time.Duration(t.countStays(legs))
	t.Measures = append(t.Measures, Measure{
		Error: off, Estimated: r.Estimated, Width: right.Most - right.Least, RejectsZero: right.errorOf(0) > bound,
	})
	t.expect(s, off <= bound,
		"%s's history has a talk time of %v (estimated: %t), not %v", user, round(r.Talk), r.Estimated, right)
	t.checkDetails(user+"'s history", legs, r)
	t.checkMediaTime(user+"'s history", legs, r)

	logged := slices.ContainsFunc(t.Logs[user], func(o Record) bool {
		return o.Invitation == r.Invitation && o.Talk == r.Talk
	})
	t.expect(aboutLeg(CallLog, legs[0]), logged, "%s's call log lacks the call with its %v", user, round(r.Talk))
}

// checkMemberEvents checks the events about the user who has the given legs.
func (t *trial) checkMemberEvents(legs []*Leg) {
	user, call := legs[0].user(), legs[0].Call
	isOther := func(e Event) bool { return e.Member != user }
	left := slices.DeleteFunc(t.Kept("member_left", call), isOther)
	joined := slices.DeleteFunc(t.Kept("member_joined", call), isOther)
	if !t.isGroup(call) && len(left) == 0 {
		return // a call of two has no member events
	}
	s := aboutLeg(MemberLeft, legs[0])
	t.checkStayCount(s, legs, joined, left)
	t.checkMemberReasons(s, legs)
	t.checkComebacks(s, legs)
	t.widenIf(s, len(left) > 1, severalStays)
	var sum Record
	var stayed, stayBound, talkBound time.Duration
	for _, e := range left {
		stayed += ms(e.TalkMs)
		stayBound += t.allowError(s, e.Estimated)
		talkBound += t.allowTalkError(s, legs, e.TogetherEstimated)
		sum.Talk += ms(e.TogetherMs)
		sum.Unconfirmed += ms(e.UnconfirmedMs)
		sum.addMediaTime(e.MemberMediaMs)
		sum.Estimated = sum.Estimated || e.TogetherEstimated
		if sum.Media != "connected" {
			sum.Media = e.Media
		}
	}
	present, together := t.present(legs), t.together(legs)
	stay := Range{together.certain.length(), present.possible.length()}
	if t.calm(call) {
		stay = present.recorded()
	}
	t.widenIf(s, stay.Least+atOnce < present.certain.length(), "after an absence or a fault, time alone need not count")
	if t.replayedAt(user) != Never { // docs/races.md: such a lie changes only the time of the liar's own stay
		stay.Most = max(stay.Most, t.replayedAt(user)-legs[0].From)
	}
	t.noteRange(s, present.recorded())
	t.noteRange(s, together.recorded())
	t.expect(s, stay.errorOf(stayed) <= max(stayBound, atOnce),
		"%s's %d member_left have a talk_ms of %v, not %v", user, len(left), round(stayed), stay)
	t.expect(s, together.recorded().errorOf(sum.Talk) <= max(talkBound, atOnce),
		"%s's %d member_left have a together_ms of %v (estimated: %t), not %v",
		user, len(left), round(sum.Talk), sum.Estimated, together.recorded())
	if len(left) > 0 {
		t.checkDetails(user+"'s member_left", legs, sum)
		t.checkMediaTime(user+"'s member_left", legs, sum)
	}
}

// mayHaveVanished reports whether the nodes may have seen another end of the leg than its app. That includes a leg that
// was cut off, because groups.md says that "a third member who loses all media leaves after the call grace, with the
// end LOST". The user can hang up before the app has learned of that end.
func (c *Chronicle) mayHaveVanished(l *Leg) bool {
	mayBeLost := c.mayBeLost(l) < l.Ended || c.cutOffAt(l) <= l.Ended
	return l.Ended == Never || !l.leftInTouch() || mayBeLost || l.End.Reason == LoggedOut
}

// checkDetails checks the other fields of a record about the given legs.
func (t *trial) checkDetails(name string, legs []*Leg, r Record) {
	t.checkEstimate(name, legs, r)
	t.checkUnconfirmed(name, legs, r)
	t.checkMedia(name, legs, r)
}

func (t *trial) checkEstimate(name string, legs []*Leg, r Record) {
	call := legs[0].Call
	s := aboutLeg(Estimate, legs[0])
	all := t.legsIn(call)
	deciding := legs // the legs whose ends are certain to be ends of the record's time
	if users := t.usersIn(call); len(users) == 2 {
		deciding = all
	} else if len(legs) == len(all) {
		deciding = nil
	}
	switch {
	case !slices.ContainsFunc(all, t.endsUnseen):
		t.expect(s, !r.Estimated, "%s is an estimate, although all devices have seen the end", name)
	case slices.ContainsFunc(deciding, t.endsByCrash):
		t.expect(s, r.Estimated, "%s is no estimate, although a device has crashed", name)
	default:
		t.leaveOpen(s, "a node or a device may have missed the end of a stay")
	}
}

// endsUnseen reports whether a node or a device of the call may have missed the end of a leg's stay.
func (c *Chronicle) endsUnseen(l *Leg) bool {
	if c.mayBeLost(l) < l.until() || c.mayBeRefused(l) {
		return true
	}
	if next := c.nextLeg(l); next != nil && takesOver(l, next) {
		return !c.keepsSeat(l, next) || c.troubles().touches(Span{l.lastSign(), next.From})
	}
	moment := around(l.until(), atOnce)
	if l.End.Reason != HungUp || !l.leftInTouch() || c.troubles().touches(moment) {
		return true
	}
	// Nobody confirms that a member leaves a call which goes on, so only the media shows that the others were there.
	hadMedia := slices.ContainsFunc(c.legsOf(l.user(), l.Call), func(own *Leg) bool {
		return own.From >= c.stayOf(l).earliest && own.From <= l.From && len(c.heard(own)) > 0
	})
	mediaFailed := hadMedia && !c.heard(l).touches(moment)
	stayOn := slices.DeleteFunc(c.othersOf(l), func(other *Leg) bool { return !other.covers(moment) })
	goesOn := len(stayOn) > 1 || c.ringing(l.Call).touches(moment)
	if mediaFailed && goesOn {
		return true
	}
	return slices.ContainsFunc(c.othersOf(l), func(other *Leg) bool {
		there := Span{other.From, max(other.until(), c.parting(other))}.touches(moment)
		return there && !other.App.works(moment.within(Span{other.From, Never}))
	})
}

// endsByCrash reports whether an app has crashed for good while another user was still in the call.
func (c *Chronicle) endsByCrash(l *Leg) bool {
	hasShownEnd := l.Ended <= l.App.Crashed
	if l.App.Crashed != l.until() || hasShownEnd || l.App.Reloaded || c.nextLeg(l) != nil {
		return false
	}
	after := Span{l.until(), l.until() + atOnce}
	return slices.ContainsFunc(c.othersOf(l), func(other *Leg) bool { return other.covers(after) })
}

// checkUnconfirmed checks that the time in which a connected device had media is in one of the record's two times.
func (t *trial) checkUnconfirmed(name string, legs []*Leg, r Record) {
	call := legs[0].Call
	s := aboutLeg(Unconfirmed, legs[0])
	var reported spans
	for _, l := range legs {
		allowed := Span{l.From, min(l.lastSign(), t.earliestLimit(l))}
		for _, other := range t.legsIn(call) {
			if orders := t.ordersFor(other); len(orders) > 0 {
				allowed.To = min(allowed.To, orders[0].At)
			}
		}
		reported = append(reported, t.heard(l).within(allowed).without(l.App.away())...)
	}
	right := Range{reported.length(), t.spanOf(call).length()}
	for _, l := range legs {
		if at := t.replayedAt(l.user()); at != Never { // the time that only the liar reports is unconfirmed
			right.Most = max(right.Most, at-l.From)
		}
	}
	stays := t.countStays(t.legsOf(legs[0].user(), call))
	t.noteRange(s, right)
	t.widenIf(s, stays > 1, severalStays)
	bound := t.allowError(s, !t.calm(call)) * time.Duration(stays)
	t.expect(s, right.errorOf(r.Talk+r.Unconfirmed) <= bound,
		"%s has %v of talk and %v unconfirmed, which is not %v", name, round(r.Talk), round(r.Unconfirmed), right)
}

func (t *trial) checkMedia(name string, legs []*Leg, r Record) {
	call := legs[0].Call
	s := aboutLeg(Media, legs[0])
	want := ""
	if t.ReportsMedia {
		want = "never"
	}
	// The nodes know the reports if all apps have worked for a while after the first media, or after their answers.
	reportedAt := legs[0].From
	for _, l := range slices.Backward(legs) {
		if heard := t.heard(l); len(heard) > 0 {
			want = "connected"
			reportedAt = heard[0].From
		}
	}
	soon := Span{reportedAt, reportedAt + atOnce/2}
	working := slices.DeleteFunc(t.legsIn(call), func(l *Leg) bool { return !l.covers(Span{soon.To, soon.To}) })
	disturbed := slices.ContainsFunc(working, func(l *Leg) bool { return !l.App.works(soon) })
	// One side's record may say one_sided if only others had media.
	othersHadMedia := want == "never" && slices.ContainsFunc(t.Flows, func(f *Flow) bool {
		return f.Legs[0].Call == call
	})
	why := cmp.Or(
		when(len(working) < 2, "a member has left before the first reports"),
		when(disturbed, appAway),
		when(othersHadMedia, "only other members had media"),
		when(t.troubles().touches(Span{soon.From, t.End}), nodeFault),
	)
	if why != "" {
		t.leaveOpen(s, why)
		return
	}
	t.expect(s, r.Media == want, "%s has the media %q, not %q", name, r.Media, want)
}

// checkInventedCalls checks that no talk is reported for a call that no app has had.
func (t *trial) checkInventedCalls() {
	for _, e := range t.Events {
		if e.Type == "call_ended" && len(t.legsIn(e.Invitation)) == 0 {
			s := subject{check: CallEnded, call: e.Invitation}
			t.expect(s, ms(e.TalkMs) <= atOnce, "call_ended has %v for a call that no app has shown", ms(e.TalkMs))
		}
	}
}
