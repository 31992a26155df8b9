package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file decides which failures of calls the faults of a world excuse. A fault excuses only what it could have
// caused, and the judge counts each failed check that it lets pass.

// The allowances for calls.
const (
	LostWithLogin      Allowance = "call: ends as lost because a login is over"
	LostApart          Allowance = "call: ends as lost because the sides were apart for the grace"
	LostApartLossy     Allowance = "call: ends as lost after a shorter separation, while messages are lost"
	LostUnanswered     Allowance = "call: ends as lost because only one side has got \"accepted\""
	LostOrder          Allowance = "call: the back end's hang-up becomes LOST after a reconnect"
	EndDelayed         Allowance = "call: a hang-up arrives late after a fault, a reconnect or lost messages"
	EndAwaitsDirectory Allowance = "call: a hang-up waits 400 ms for a directory that is ending an earlier login"
	EndMissed          Allowance = "call: a side that was lost, or has never seen the other side, does not learn of the end"
	TalkInexact        Allowance = "call: the talk time is inexact after a fault, a reconnect or lost messages"
	EndSeenOtherwise   Allowance = "call: a node that wakes up reports the end that a phone has seen, after a hang-up"
	LogoutInPause      Allowance = "call: a node that wakes up reports a logout that has waited there, after a hang-up"
	EventRepeated      Allowance = "call: a second call_ended after a fault, a reconnect or lost messages"
	EventUnverified    Allowance = "call: no call_ended, because a new home does not trust an end from before the answer"
	EventLostWithHome  Allowance = "call: no call_ended, because the homes were lost just after the end"
	EventLostWithApp   Allowance = "call: no call_ended, because an app has ended and its last home had a fault"
	EventUnreported    Allowance = "call: no call_ended, because an app has ended before it could report the call"
	EventUnchecked     Allowance = "call: no call_ended, because an app has ended and may-invite's answer was lost"
	NotRepaired        Allowance = "call: a text, a state or an end is overdue during a fault, an absence or lost messages"
	BusyLate           Allowance = "call: a user is not busy after a fault, a reconnect or lost messages"
	BusyUnpaired       Allowance = "call: a user is not busy while the other side has no leg, or may be lost"
	FreeLate           Allowance = "call: a user stays busy after a fault, an absence or lost messages"
	LetterLost         Allowance = "call: a message to a connected user fails after a fault, a reconnect or lost messages"
)

// allowed counts an allowance, and reports whether there is one. "" stands for none.
func (t *shortCalls) allowed(a Allowance) bool { return a != "" && t.world.allow(a) }

// allowedIf counts an allowance if it applies, and reports whether it does.
func (t *shortCalls) allowedIf(applies bool, a Allowance) bool { return applies && t.world.allow(a) }

// calm reports whether, since the given time, the apps have stayed connected and none of their nodes has had a fault.
func (t *shortCalls) calm(since Time, apps ...*talker) bool {
	return !slices.ContainsFunc(apps, func(a *talker) bool {
		return a.onlineSince() > since || a.phone.ending() || t.world.troubled(period{since, never}, a.phone.User)
	})
}

// disturbed reports whether anything may have kept the messages of the apps back since the given time.
func (t *shortCalls) disturbed(since Time, apps ...*talker) bool {
	return t.world.loss > 0 || !t.calm(since, apps...)
}

// loginIsOver reports whether an app has ended or logs out, or whether its home was told that its login has ended.
func (t *shortCalls) loginIsOver(p *handset) bool {
	return p.ending() || slices.ContainsFunc(t.world.history.received, func(r record) bool {
		ends := r.Registered != nil && r.Registered.End != 0 && !r.Registered.Raise
		return ends && r.To.Device == p.device() && r.at >= p.loggedInAt
	})
}

// directoryWait returns how long the home of the leg p may keep an end back because the directory has withheld its
// confirmation since the given time; see docs/contributors/adr/0018-calls.md.
func (t *shortCalls) directoryWait(p *part, since Time) time.Duration {
	withheld := func(r record) bool {
		unconfirmed := r.Registered != nil && r.Registered.Round == 0
		return unconfirmed && r.To.Device == p.app.phone.device() && r.at >= since
	}
	if slices.ContainsFunc(t.world.history.received, withheld) {
		return 400 * time.Millisecond
	}
	return 0
}

// whyLost returns what allows the call of the answered leg p to end as lost, or "".
func (t *shortCalls) whyLost(p *part) Allowance {
	if why := t.whyGone(p); why != "" {
		return why
	}
	other := t.otherSide(p)
	if other == nil {
		if slices.ContainsFunc(t.parts, func(o *part) bool { return o.id == p.id && o.side != p.side }) {
			return LostUnanswered
		}
		return "" // a side without a leg cannot be lost
	}
	if why := t.whyGone(other); why != "" {
		return why
	}
	// A new home does not trust a device's claim that the back end has hung up.
	if at := t.hungUp[p.id]; at != 0 && max(p.app.onlineSince(), other.app.onlineSince()) > at {
		return LostOrder
	}
	return ""
}

// whyGone returns why the homes may give up the app of the leg p, or "".
func (t *shortCalls) whyGone(p *part) Allowance {
	switch {
	case t.loginIsOver(p.app.phone):
		return LostWithLogin
	case t.wasApart(p, time.Second):
		return LostApart
	case t.world.loss > 0 && t.wasApart(p, 30*time.Second):
		return LostApartLossy
	}
	return ""
}

// wasApart reports whether the app of the leg p was unreachable from the other side for about as long as the grace.
// margin is how long the homes may have been out of contact before or after an absence.
func (t *shortCalls) wasApart(p *part, margin time.Duration) bool {
	periods := slices.Concat(p.app.absences, t.separations(p))
	slices.SortFunc(periods, func(a, b period) int { return cmp.Compare(a.from, b.from) })
	var away period
	for _, next := range periods {
		if next.from > away.until.Add(margin) {
			away.from = next.from
		}
		away.until = max(away.until, next.until)
		if min(away.until, t.world.now).Sub(max(away.from, t.sentAt(p))) >= callGrace-margin {
			return true
		}
	}
	return false
}

// separations returns when faults of nodes may have separated the two homes of a call.
func (t *shortCalls) separations(p *part) (periods []period) {
	sides := []*part{p}
	if other := t.otherSide(p); other != nil {
		sides = append(sides, other)
	}
	// A new home needs the directory. While nodes see different members, they look for a user in different parts of the
	// directory.
	needsDirectory := slices.ContainsFunc(sides, (*part).disconnectedInCall)
	for _, tr := range t.world.history.troublesOf(period{t.sentAt(p), never}, p.peer, p.app.phone.User) {
		periods = append(periods, period{tr.from, tr.from.Add(viewsAgree)}, period{tr.until.Add(-viewsAgree), tr.until})
		if tr.cut && needsDirectory {
			periods = append(periods, tr.period)
		}
		for _, s := range sides {
			periods = append(periods, t.world.history.atHome(s.app.phone, tr)...)
		}
	}
	return periods
}

// whyUnrecorded returns why no home may be left to report the end of the answered leg p, or "". If the other side has a
// leg, that leg is checked separately.
func (t *shortCalls) whyUnrecorded(p *part) Allowance {
	if p.endedAt == p.answeredAt && p.End().By != p.side && p.disconnectedInCall() {
		return EventUnverified
	}
	other := t.otherSide(p)
	otherCannotReport := other == nil || t.homeLostAtEnd(other) || t.endedWithApp(other)
	switch {
	case t.homeLostAtEnd(p) && otherCannotReport:
		return EventLostWithHome
	case !t.endedWithApp(p):
		return ""
	case t.lastHomeFailed(p):
		return EventLostWithApp
	case t.neverReported(p):
		return EventUnreported
	case t.config.Restricted && t.world.loss > 0 && other == nil:
		return EventUnchecked
	}
	return ""
}

// endedWithApp reports whether the app of the leg p has ended before a home had settled that leg. A later end of the
// app cannot have cost the event.
func (t *shortCalls) endedWithApp(p *part) bool {
	return t.loginIsOver(p.app.phone) && p.settledAt == 0
}

// lastHomeFailed reports whether the last home of an app that has ended had a fault before it would have given up the
// leg p.
func (t *shortCalls) lastHomeFailed(p *part) bool {
	h := t.world.history
	overAt := cmp.Or(p.app.overAt, t.world.now)
	last := h.connectionAt(p.app.phone.device(), overAt)
	hasLeg := period{max(last.at, p.createdAt), overAt.Add(givenUpAfter)}
	return slices.ContainsFunc(h.troubles, func(tr trouble) bool {
		return tr.node == last.node.name() && tr.overlaps(hasLeg)
	})
}

// neverReported reports whether an app lost its last connection before its report of the answer could arrive there.
func (t *shortCalls) neverReported(p *part) bool {
	a := p.app
	last := t.world.history.connectionAt(a.phone.device(), a.overAt)
	reportedAt := max(p.answeredAt, last.at)
	return a.onlineSince() == never && a.absences[len(a.absences)-1].from < reportedAt.Add(atOnce)
}

// mayRepeatEvent reports whether something has gone wrong between the start of a call and its last event.
func (t *shortCalls) mayRepeatEvent(p, other *part, lastEvent Time) bool {
	w := t.world
	reconnected := p.disconnectedInCall() || other.disconnectedInCall()
	return w.loss > 0 || reconnected || w.troubled(period{p.createdAt, lastEvent}, p.peer, p.app.phone.User)
}

// loggedOutAt reports whether the user whom an event blames has logged out on a connection to the node n.
func (t *shortCalls) loggedOutAt(n *node, id invitation.ID, end *protocol.CallEnd) bool {
	by := t.answered(id, end.By)
	if by == nil || end.Reason != invitation.CallLoggedOut {
		return false
	}
	h := by.app.phone
	return h.ending() && !by.app.wasKilled && t.world.history.connectionAt(h.device(), t.world.now).node == n
}

// homeLostAtEnd reports whether a leg's home was lost just after telling the app that somebody else had ended the call.
// The event is then lost with the home; see "`call_ended` can be missing" in docs/backends/events.md.
func (t *shortCalls) homeLostAtEnd(p *part) bool {
	h := t.world.history
	return p.endedAt != 0 && p.End().By != p.side && slices.ContainsFunc(h.troubles, func(tr trouble) bool {
		atEnd := p.endedAt <= tr.from && tr.from < p.endedAt.Add(atOnce)
		return atEnd && h.stopsForGood(tr) && len(h.atHome(p.app.phone, tr)) > 0
	})
}

// stopsForGood reports whether a fault is a kill, or a pause during which the node is killed.
func (h *history) stopsForGood(tr trouble) bool {
	if tr.killed || tr.cut {
		return tr.killed
	}
	return slices.ContainsFunc(h.troubles, func(kill trouble) bool {
		inPause := tr.from <= kill.from && kill.from < tr.until.Add(-viewsAgree)
		return kill.killed && kill.node == tr.node && inPause
	})
}

// disconnectedInCall reports whether the app lost a connection between the start of the invitation and a moment shortly
// after the end of the call.
func (p *part) disconnectedInCall() bool {
	end := cmp.Or(p.endedAt, never).Add(time.Second)
	return slices.ContainsFunc(p.app.absences, func(a period) bool { return a.until > p.createdAt && a.from < end })
}
