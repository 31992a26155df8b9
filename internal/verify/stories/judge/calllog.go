package judge

import (
	"cmp"
	"maps"
	"slices"
)

// This file checks what users are told about a call afterwards: whether they have missed it, who was in it, and the
// pushes.

// isQuiet reports whether the callee had do-not-disturb at a ring, and whether that is certain.
func (c *Chronicle) isQuiet(r *Ring) (quiet, sure bool) {
	moment := around(r.At, atOnce/4)
	for _, q := range c.Quiets {
		if q.User == r.Callee && (Span{q.From, q.To + c.skew()}).touches(moment) {
			return true, c.skew() == 0 && q.has(moment.From) && q.has(moment.To)
		}
	}
	return false, true
}

func (r *Ring) id() string { return cmp.Or(r.Invitation, r.Sent) }

// fate is how a ring has ended for its callee.
type fate int

const (
	unknown  fate = iota
	answered      // the callee has accepted or declined
	turnedAway
	canceled
	takenByColleague
)

// colleagueTalked returns when another callee of a team's call has entered it, or Never.
func (c *Chronicle) colleagueTalked(r *Ring) Time {
	for _, o := range c.Rings {
		sameTeam := r.Team && o.Team && o != r && o.Caller == r.Caller && o.At == r.At
		if l := c.enteredBy(o, o.Callee); sameTeam && l != nil {
			return l.From
		}
	}
	return Never
}

// fateOf returns how a ring has ended and when, or why that is unknown.
func (c *Chronicle) fateOf(r *Ring) (fate, Time, Allowance) {
	var f fate
	at := min(r.Accepted, r.Declined, r.Canceled, c.colleagueTalked(r))
	switch {
	case r.Rang == Never && r.Result == "CALLEE_BUSY":
		f, at = turnedAway, r.Over
	case at == Never:
		return unknown, Never, "nobody has answered or canceled the ring"
	case at == r.Canceled:
		f = canceled
	case at == r.Accepted, at == r.Declined:
		f = answered
	default:
		f = takenByColleague
	}
	calm := Span{r.At, at + atOnce/2}
	overBefore := r.Over < at && f != takenByColleague
	declinedIn := func(l *Leg) bool { return l.user() == r.Callee && l.span().has(r.Declined) }
	why := cmp.Or(
		when(c.troubles().touches(calm), nodeFault),
		when(c.workingApp(r.Caller, calm) == nil, callerAway),
		when(overBefore, "the ring was over before its answer or cancel"),
		when(c.racesWithCancel(r), "an answer races with a cancel"),
		when(f == answered && c.workingApp(r.Callee, calm) == nil, calleeAway),
		when(slices.ContainsFunc(c.Legs, declinedIn), "a ring that is declined during a call may count as busy"),
	)
	if why != "" {
		return unknown, Never, why
	}
	return f, at, ""
}

// enteredLater reports whether the callee has entered the ring's call after the ring, and whether that is certain.
func (c *Chronicle) enteredLater(r *Ring) (entered, sure bool) {
	sure = true
	for _, l := range c.legsOf(r.Callee, r.Call) {
		if l.From+c.skew() < r.At {
			continue
		}
		begins := c.stayOf(l).earliest >= r.At+c.skew()
		if begins && !c.mayBeRefused(l) && c.calm(r.Call) && l.span().length() >= atOnce/2 {
			return true, true
		}
		sure = false
	}
	return false, sure
}

// checkMissed checks all places that say whether the callee has missed a call.
func (t *trial) checkMissed(r *Ring) {
	if r.Accepted != Never && r.Call != "" {
		return // a user has one record of a group, which checkHistory finds
	}
	s := aboutRing(Missed, r)
	f, _, unknownFate := t.fateOf(r)
	entered, sure := t.enteredLater(r)
	colleagueAt := t.colleagueTalked(r)
	lateTrouble := colleagueAt != Never && t.troubles().touches(around(colleagueAt, atOnce))
	why := cmp.Or(
		when(r.id() == "", unnamedRing),
		unknownFate,
		when(!sure, "the callee may have entered the call later"),
		when(lateTrouble, nodeFault),
	)
	if why != "" {
		t.leaveOpen(s, why)
		return
	}
	want := f != answered && !entered && colleagueAt == Never
	isRing := func(record Record) bool { return record.Invitation == r.id() }
	for name, records := range map[string][]Record{"history": t.History[r.Callee], "call log": t.Logs[r.Callee]} {
		i := slices.IndexFunc(records, isRing)
		if i < 0 && len(t.legsOf(r.Callee, r.Call)) > 0 {
			t.leaveOpen(s, "the user's one record of the group is another invitation")
			continue
		}
		t.expect(s, i >= 0 && records[i].Missed == want, "%s: the %s has no record with missed = %t", s.call, name, want)
	}
	i := slices.IndexFunc(t.MissedCalls[r.Callee], isRing)
	t.expect(s, (i >= 0) == want, "%s: it is among the missed calls: %t, want %t", s.call, i >= 0, want)
	if i >= 0 {
		t.checkCalledWith(r, t.MissedCalls[r.Callee][i])
	}
	for _, e := range t.Events {
		for _, callee := range e.Callees {
			if r.Team && callee.Invitation == r.id() {
				t.expect(s, (callee.Missed == "true") == want, "%s: group_ended lacks missed = %t", s.call, want)
			}
		}
	}
}

// company returns the users besides a ring's two who were certainly in its call at the ring, and those who may have been
// in it or rung for it until a given time.
func (c *Chronicle) company(r *Ring, until Time) (certain, possible []string) {
	if r.Call == "" {
		return nil, nil
	}
	moment := around(r.At, atOnce/2)
	// A ring has the members from its question to may-invite, which may have waited for the answer.
	asked := Span{max(r.Requested, r.At-hookTimeout) - atOnce/2, moment.To}
	note := func(list *[]string, user string) {
		if user != r.Caller && user != r.Callee && !slices.Contains(*list, user) {
			*list = append(*list, user)
		}
	}
	for _, l := range c.legsIn(r.Call) {
		if l.covers(moment) && l.App.works(moment) && !c.mayBeRefused(l) {
			note(&certain, l.user())
		}
		if c.mayBeIn(l).touches(asked) {
			note(&possible, l.user())
		}
	}
	for _, o := range c.Rings {
		together := r.Open && o.Open && o.Caller == r.Caller && o.At == r.At
		if together && until > r.At+atOnce/4 && o.Rang != Never {
			note(&certain, o.Callee)
		}
		// Members wait for a guest for a while after the ring, but a transfer is over when it returns.
		awaited := o.Call == r.Call && o != r.ReturnOf && (Span{o.At, o.span().To + callGrace}).touches(moment)
		if together || awaited {
			note(&possible, o.Callee)
		}
	}
	return certain, possible
}

// checkCalledWith checks the members of a missed call.
func (t *trial) checkCalledWith(r *Ring, record Record) {
	s := aboutRing(Members, r)
	if r.Open && r.Call == "" {
		t.leaveOpen(s, unnamedCall)
		return
	}
	certain, possible := t.company(r, r.Over)
	t.widenIf(s, len(possible) > len(certain), "further users may have been in the call")
	listed := slices.Sorted(maps.Keys(record.Members))
	for _, user := range certain {
		t.expect(s, slices.Contains(listed, user), "%s: the missed call lists %v, without %s", s.call, listed, user)
	}
	for _, user := range listed {
		isAdder := user == r.Caller && r.Call != ""
		ok := slices.Contains(possible, user) || isAdder
		t.expect(s, ok, "%s: the missed call lists %s, who was not in the call", s.call, user)
	}
}

// mayBeIn returns the times in which the nodes may have taken a leg's user for a member.
func (c *Chronicle) mayBeIn(l *Leg) spans {
	s := Span{l.From - atOnce/8, l.until() + atOnce/8}
	if c.troubles().touches(Span{l.From, l.until() + callGrace}) {
		s = Span{s.From - lostNodeError - c.skew(), s.To + lostNodeError + c.skew()}
	} else if l.leftInTouch() && l.End.Reason == HungUp && c.nextLeg(l) == nil {
		return spans{s}
	}
	if next := c.nextLeg(l); next != nil && takesOver(l, next) {
		s.To = max(s.To, next.From)
	}
	return append(c.seated(l), s)
}

// checkMembers checks whom the records of the user with the given legs name.
func (t *trial) checkMembers(legs []*Leg) {
	user, call := legs[0].user(), legs[0].Call
	records := t.RecordsOf(user, call)
	if len(records) != 1 {
		t.leaveAllOpen(call, noRecord, Members)
		return
	}
	s, named := aboutLeg(Members, legs[0]), records[0].Members
	for _, logged := range t.Logs[user] {
		if logged.Invitation == records[0].Invitation {
			t.expect(s, maps.Equal(logged.Members, named),
				"%s's call log has %v, and the history %v", user, logged.Members, named)
		}
	}
	if !t.isGroup(call) {
		return
	}
	for other := range named {
		mayHaveMet := t.anyPair(legs, other, func(own, l *Leg) bool {
			return slices.ContainsFunc(t.mayBeIn(own), t.mayBeIn(l).touches)
		})
		unseen := t.acceptedUnseen(other, call)
		t.widenIf(s, unseen, "a guest has accepted, but the app has shown no call")
		t.expect(s, mayHaveMet || unseen, "%s's record names %s, whom %[1]s has not met", user, other)
	}
	for _, other := range t.usersIn(call) {
		met := t.anyPair(legs, other, func(own, l *Leg) bool {
			both := own.proven().within(l.proven())
			start := Span{both.From, both.From + atOnce}
			return both.length() >= atOnce && own.App.works(start) && l.App.works(start) && !t.mayBeRefused(l)
		})
		switch {
		case other == user:
		case !met:
			_, isNamed := named[other]
			t.widenIf(s, isNamed || t.anyPair(legs, other, overlap), "two members have met briefly or without proof")
		case t.troubles().touches(t.spanOf(call)):
			t.leaveOpen(s, nodeFault) // a lost node may take an invitation's record or a stay's start with it
		default:
			name, isNamed := named[other]
			t.expect(s, isNamed && name == t.shownProfile(other).Name,
				"%s's record names %v, but not %s by name", user, named, other)
		}
	}
}

func overlap(a, b *Leg) bool { return a.span().touches(b.span()) }

// proven returns the time in which the nodes must know that the leg was in its call.
func (l *Leg) proven() Span {
	if l.leftInTouch() {
		return l.span()
	}
	return Span{l.From, l.lastSign() - lostNodeError}
}

// anyPair reports whether a condition holds for one of some legs, and a leg of another user in the same call.
func (c *Chronicle) anyPair(legs []*Leg, other string, holds func(own, l *Leg) bool) bool {
	return slices.ContainsFunc(legs, func(own *Leg) bool {
		return slices.ContainsFunc(c.legsOf(other, own.Call), func(l *Leg) bool { return holds(own, l) })
	})
}

// acceptedUnseen reports whether a user has accepted a ring for a call, but the app has shown no call for it.
func (c *Chronicle) acceptedUnseen(user, call string) bool {
	return slices.ContainsFunc(c.Rings, func(r *Ring) bool {
		return r.Callee == user && r.Call == call && r.Accepted != Never && c.enteredBy(r, user) == nil
	})
}

// PushesOf returns the pushes that a ring has caused.
func (c *Chronicle) PushesOf(r *Ring) []Push {
	return slices.DeleteFunc(slices.Clone(c.Pushes), func(p Push) bool { return p.Invitation != r.id() })
}

// checkPushes checks that a user learns of a missed call by one push if no app could show it, and of no other.
func (t *trial) checkPushes(r *Ring) {
	s := aboutRing(Pushed, r)
	f, at, unknownFate := t.fateOf(r)
	if why := cmp.Or(when(r.id() == "", unnamedRing), unknownFate); why != "" {
		t.leaveOpen(s, why)
		return
	}
	pushes, missed := t.PushesOf(r), 0
	for _, p := range pushes {
		if p.Missed {
			missed++
		}
		certain, possible := t.company(r, p.At)
		fits := len(certain) <= p.Others && p.Others <= len(possible)
		unnamed := r.Open && r.Call == ""
		t.widenIf(s, unnamed, unnamedCall)
		t.widenIf(s, len(possible) > len(certain), "further users may have been in the call")
		t.expect(s, fits || unnamed, "%s: a push has %d others, but %v were there", s.call, p.Others, certain)
	}
	switch {
	case f == turnedAway && t.expectationOf(r) == mustBeBusy:
		t.expect(s, len(pushes) == 0, "%s: a busy user gets %d pushes", s.call, len(pushes))
	case f == answered && r.Call == "", f == takenByColleague && r.Over >= at-atOnce:
		t.expect(s, missed == 0, "%s: a push says that it is missed", s.call)
	case f == canceled && slices.ContainsFunc(t.StoreOutages, func(o *Span) bool { return o.touches(r.span()) }):
		t.widenIf(s, true, "the store is down, so a push is optional")
		t.expect(s, missed <= 1, "%s: %d pushes say that it is missed", s.call, missed)
	case f == canceled && t.needsPush(r, at):
		t.expect(s, missed == 1, "%s: %d pushes say that it is missed, not 1", s.call, missed)
	default:
		t.widenIf(s, true, "an app may have shown the end, so a push is optional")
		t.expect(s, missed <= 1, "%s: %d pushes say that it is missed", s.call, missed)
	}
}

// needsPush reports whether the callee is registered, and no app can have shown that the ring has ended at a given time.
func (c *Chronicle) needsPush(r *Ring, at Time) bool {
	var last *App
	for _, a := range c.Apps {
		if a.User == r.Callee && a.Started <= at+atOnce/4 {
			last = a
		}
	}
	orderedOut := slices.ContainsFunc(c.Orders, func(o *Order) bool { return o.Kind == EndSession && o.User == r.Callee })
	if last == nil || orderedOut || last.Registered > r.At || min(last.LoggedOut, last.Dismissed) <= at+atOnce {
		return false
	}
	if r.Rang == Never {
		return !last.works(Span{r.At, at})
	}
	return last.Crashed < at-atOnce/4 && !last.away().touches(around(last.Crashed, atOnce/4))
}
