package judge

import "slices"

// This file checks what call_ended and the member events say besides their times: why somebody has left, who has
// caused that, and when and how often the back end is told.

const byBackEnd = "backend"

// partyOf returns the value of ended_by that stands for the user of a leg.
func (e Event) partyOf(l *Leg) string {
	switch {
	case e.CallID != "":
		return "member"
	case e.Caller == l.user():
		return "caller"
	}
	return "callee"
}

// seenLeaving reports whether working nodes have learned at once that the leg is over.
func (c *Chronicle) seenLeaving(l *Leg) bool {
	displaced := l.End.Reason == LoggedOut && c.nextLogin(l.App) <= l.Ended // its seat waits for a join
	return l.leftInTouch() && !displaced && !c.troubles().touches(around(l.until(), atOnce))
}

// seenOverAt returns when the nodes have certainly seen a call end, or Never. That is when a connected member has left,
// and at most one other user can have been in the call afterwards.
func (c *Chronicle) seenOverAt(call string) Time {
	first := Never
	for _, l := range c.legsIn(call) {
		after := Span{l.until(), Never}
		remaining := map[string]bool{}
		for _, other := range c.othersOf(l) {
			if c.mayBeIn(other).touches(after) {
				remaining[other.user()] = true
			}
		}
		goesOn := len(remaining) > 1 || c.nextLeg(l) != nil || c.ringing(call).touches(after)
		if c.seenLeaving(l) && !goesOn {
			first = min(first, l.until())
		}
	}
	return first
}

// reportable returns the values of reason and ended_by that an event may have because of what happened to one leg.
func (c *Chronicle) reportable(l *Leg, e Event) (causes []cause) {
	at := e.At
	if c.seenLeaving(l) {
		at = min(at, l.until())
	}
	if next := c.nextLeg(l); next != nil && takesOver(l, next) && c.keepsSeat(l, next) {
		at = min(at, next.From)
	}
	if c.earliestLimit(l) <= at+atOnce || c.mayBeRefused(l) {
		causes = append(causes, cause{HungUp, byBackEnd})
	}
	if next := c.nextLeg(l); next != nil && !next.Joined && !l.leftInTouch() && next.From <= at+atOnce {
		causes = append(causes, cause{Lost, e.partyOf(l)}) // a missing member was added again, which begins a new stay
	}
	if c.replayedAt(l.user()) <= e.At { // the nodes take the hang-up of an old ticket for a late hang-up
		causes = append(causes, cause{HungUp, e.partyOf(l)})
	}
	for _, own := range c.causesOf(l, at) {
		if own.by == Server {
			causes = append(causes, cause{own.reason, byBackEnd})
		} else {
			causes = append(causes, cause{own.reason, e.partyOf(l)})
		}
	}
	return causes
}

// lastLegs returns the legs whose departure may have ended a call.
func (c *Chronicle) lastLegs(call string) []*Leg {
	talk := c.together(c.legsIn(call)).certain
	for _, l := range c.legsIn(call) {
		if !c.seenLeaving(l) { // the nodes may have learned of this talk only after the end
			talk = talk.without(spans{{l.lastSign(), l.until()}})
		}
	}
	return slices.DeleteFunc(c.legsIn(call), func(l *Leg) bool {
		gone := l.until()
		if !c.seenLeaving(l) {
			for _, s := range c.mayBeIn(l) {
				gone = max(gone, s.To)
			}
		}
		return talk.touches(Span{gone + atOnce, Never})
	})
}

// checkCallReason checks reason and ended_by of the call_ended that a back end keeps.
func (t *trial) checkCallReason(s subject, e Event) {
	// A later hang-up of an absent device has a higher rank. A later loss has one only if it proves a longer time.
	isShorter := func(o Event) bool { return o.Reason == HungUp && o.TalkMs < e.TalkMs }
	if e.Reason != HungUp && !slices.ContainsFunc(t.sent("call_ended", s.call), isShorter) {
		e.At = min(e.At, t.seenOverAt(s.call))
	}
	last := t.lastLegs(s.call)
	var causes []cause
	for _, l := range last {
		causes = append(causes, t.reportable(l, e)...)
	}
	t.widenIf(s, differ(causes), severalCauses)
	t.expect(s, slices.Contains(causes, cause{e.Reason, e.EndedBy}),
		"call_ended says %s by %s, but the last members had the causes %v", e.Reason, e.EndedBy, causes)
	shown := slices.ContainsFunc(last, func(l *Leg) bool { return l.reason() == e.Reason })
	t.widenIf(s, !shown && !t.calm(s.call), otherReason)
	t.expect(s, shown || !t.calm(s.call), "call_ended has the reason %s, which no last member has had", e.Reason)
}

// mustHaveSeat reports whether a leg is in its call at a given time, and nothing allows the nodes to think otherwise.
func (c *Chronicle) mustHaveSeat(l *Leg, at Time) bool {
	return l.covers(Span{at, at + atOnce}) && len(c.reportable(l, Event{At: at})) == 0
}

// checkNotEarly checks that no call_ended arrives while the call goes on.
func (t *trial) checkNotEarly(s subject) {
	for _, e := range t.sent("call_ended", s.call) {
		soon := Span{e.At, e.At + atOnce}
		seated := map[string]bool{}
		informed := false // an app would have been told if the call had ended
		for _, l := range t.legsIn(s.call) {
			if t.mustHaveSeat(l, e.At) {
				seated[l.user()] = true
			}
			// A call that was given up may come back, and get new members.
			entered := l.From <= soon.To || t.calm(s.call)
			// An event arrives a moment after the nodes have given up the call, and an app can return in that moment.
			justBack := t.mayBeLost(l) <= e.At && !l.App.works(Span{e.At - atOnce/4, e.At})
			if entered && l.until() > soon.To && l.App.works(soon) && !t.troubles().touches(soon) {
				t.widenIf(s, justBack, "a lost app has returned while the event was on its way")
				informed = informed || !justBack
			}
		}
		goesOn := informed || len(seated) > 1
		outlasted := t.spanOf(s.call).To > soon.To
		t.widenIf(s, outlasted && !goesOn, "an app that cannot know of the end is still in the call")
		t.expect(s, !goesOn, "call_ended is sent at %v, during the call", round(e.At))
	}
}

// checkMemberReasons checks that each member_left of a user has a cause, by the time at which it arrives.
func (t *trial) checkMemberReasons(s subject, legs []*Leg) {
	user := legs[0].user()
	separated := t.troubles().touches(Span{legs[0].From, t.End}) || slices.ContainsFunc(legs, t.mayHaveVanished)
	for _, e := range t.sent("member_left", s.call) {
		if e.Member != user {
			continue
		}
		// The nodes cannot tell an old ticket from the return of an app that was absent for that long.
		returnsLate := func(l *Leg) bool {
			away := l.App.away()
			wasAway := away.touches(around(e.Made, patience)) || away.touches(around(e.At, patience))
			wasLost := t.mayBeLost(l) < e.At && wasAway
			return wasLost || t.replayedAt(l.user()) <= e.At
		}
		mayRepeat := separated || slices.ContainsFunc(t.legsIn(s.call), returnsLate)
		if mayRepeat && t.comesOutranked(e) {
			t.leaveOpen(s, "after an absence or a fault, a repeat that a back end drops may have other values")
			continue
		}
		var causes []cause
		for _, l := range legs {
			causes = append(causes, t.reportable(l, e)...)
			causes = append(causes, t.reportableIfAlone(l, e)...)
		}
		t.widenIf(s, differ(causes), severalCauses)
		t.expect(s, slices.Contains(causes, cause{e.Reason, e.EndedBy}),
			"%s's member_left at %v says %s by %s, but the causes are %v",
			user, round(e.At), e.Reason, e.EndedBy, causes)
		shown := slices.ContainsFunc(legs, func(l *Leg) bool { return l.End.Reason == e.Reason })
		crossed := slices.ContainsFunc(legs, func(l *Leg) bool { return t.hungUpAlone(l, e.Reason) })
		mayDiffer := separated || crossed || t.replayedAt(user) <= e.At
		t.widenIf(s, !shown && mayDiffer, otherReason)
		t.expect(s, shown || mayDiffer,
			"a member_left at %v has the reason %s, which %s's app has not shown", e.At, e.Reason, user)
	}
}

// hungUpAlone reports whether a leg's hang-up may have crossed the news that the nodes had just lost all the others.
func (c *Chronicle) hungUpAlone(l *Leg, reason string) bool {
	at := min(l.HungUp, c.tookAnotherCall(l))
	lostAt := func(other *Leg) Time { return min(c.mayBeLost(other), c.nextLogin(other.App)+joinWait) }
	lostLater := func(other *Leg) bool { return lostAt(other) > at && other.until() > at }
	justLost := func(other *Leg) bool { return around(at, atOnce).has(lostAt(other)) }
	others := c.othersOf(l)
	crossed := slices.ContainsFunc(others, justLost) && !slices.ContainsFunc(others, lostLater)
	return reason == Lost && at != Never && crossed
}

// reportableIfAlone returns the causes for which the others may have left a leg alone, or nil if one of them stayed.
func (c *Chronicle) reportableIfAlone(l *Leg, e Event) (causes []cause) {
	if c.seenLeaving(l) {
		e.At = min(e.At, l.until())
	}
	for _, other := range c.othersOf(l) {
		if c.mustHaveSeat(other, e.At) {
			return nil
		}
		causes = append(causes, c.reportable(other, e)...)
	}
	return causes
}

// checkStayCount checks that the back end keeps one member_joined and one member_left for each stay of a user.
func (t *trial) checkStayCount(s subject, legs []*Leg, joined, left []Event) {
	least, most := 0, t.countStays(legs)
	for _, l := range legs {
		if t.stayOf(l).earliest == l.From {
			least++
		}
	}
	if t.calm(s.call) {
		least = most
	}
	t.widenIf(s, least < most, "a late join may or may not begin a new stay")
	t.expect(s, len(joined) == len(left) && least <= len(left) && len(left) <= most,
		"%s has %d member_joined and %d member_left for %d to %d stays",
		legs[0].user(), len(joined), len(left), least, most)
}

// checkComebacks checks that member_joined is sent again if a member who was reported as lost is in the call again.
func (t *trial) checkComebacks(s subject, legs []*Leg) {
	user := legs[0].user()
	for _, e := range t.sent("member_left", s.call) {
		isBack := func(l *Leg) bool {
			connected := t.together([]*Leg{l}).certain.without(l.App.away())
			return connected.within(Span{e.At, Never}).longest().length() > patience
		}
		if e.Member != user || e.Reason != Lost || !slices.ContainsFunc(legs, isBack) {
			continue
		}
		joins := slices.DeleteFunc(t.sent("member_joined", s.call), func(j Event) bool { return j.Member != user })
		t.expect(s, len(joins) > 1, "%s talks on after a member_left at %v, without a member_joined", user, round(e.At))
	}
}
