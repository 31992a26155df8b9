package sim

import (
	"cmp"
	"slices"
	"time"
)

// This file decides which failures of calls the faults of a world excuse.

// calm reports whether, since the given time, the apps have stayed connected and none of their nodes has had a fault.
func (t *shortCalls) calm(since Time, apps ...*talker) bool {
	return !slices.ContainsFunc(apps, func(a *talker) bool {
		return a.onlineSince() > since || a.phone.ending() || t.world.troubled(period{since, never}, a.phone.User)
	})
}

// undisturbed reports whether nothing has gone wrong since the earlier of two legs was created.
func (t *shortCalls) undisturbed(p, other *part) bool {
	return t.world.loss == 0 && t.calm(min(p.createdAt, other.createdAt), p.app, other.app)
}

// loginIsOver reports whether a phone has logged out, or may have been logged out by a later login of the same user.
func (t *shortCalls) loginIsOver(p *handset) bool {
	return p.ending() || t.world.single && slices.ContainsFunc(t.world.phones, func(o *handset) bool {
		return o.User == p.User && o != p && o.loggedInAt != 0
	})
}

// mayBeLost reports whether something has happened that allows the call of the answered leg p to end as lost.
func (t *shortCalls) mayBeLost(p *part) bool {
	other := t.otherSide(p)
	switch {
	case lies(p.peer) || t.wasLost(p):
		return true
	case other == nil: // the other side has not accepted, or it has no leg and so cannot be lost
		return slices.ContainsFunc(t.parts, func(o *part) bool { return o.id == p.id && o.side != p.side })
	}
	// A home does not trust a device's claim that the back end has hung up.
	return t.wasLost(other) || t.hungUp[p.id] != 0 && !t.undisturbed(p, other)
}

// wasLost reports whether the app of the leg p has ended, or was unreachable from the other side for about as long as
// the grace.
func (t *shortCalls) wasLost(p *part) bool {
	if t.loginIsOver(p.app.phone) {
		return true
	}
	// margin is how long the homes may have been out of contact before or after an absence.
	margin := time.Second
	if t.world.loss > 0 {
		margin = 30 * time.Second
	}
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

// mayBeUnrecorded reports whether it is possible that no home is left to report the end of the answered leg p. That is
// the case if the leg's app has ended, and its last home was lost or never learned of the answer. If the other side has
// a leg, that leg is checked separately.
func (t *shortCalls) mayBeUnrecorded(p *part) bool {
	// One home told the device before the answer that the call had ended, and the next home does not trust the device's
	// claim about that.
	if p.endedAt == p.answeredAt && p.End().By != p.side && p.disconnectedInCall() {
		return true
	}
	other := t.otherSide(p)
	if t.homeLostAtEnd(p) && (other == nil || t.homeLostAtEnd(other) || t.loginIsOver(other.app.phone)) {
		return true
	}
	h := p.app.phone
	homeLost := slices.ContainsFunc(t.world.history.troubles, func(tr trouble) bool {
		return tr.until > p.createdAt && len(t.world.history.atHome(h, tr)) > 0
	})
	last := t.world.history.connectionAt(h.device(), p.app.overAt)
	lastReport := max(p.answeredAt, last.at)
	unreported := p.app.onlineSince() == never && p.app.absences[len(p.app.absences)-1].from < lastReport.Add(atOnce)
	// Without a leg on the other side, the home has to ask MayInvite, and that answer may be lost.
	unchecked := t.config.Restricted && t.world.loss > 0 && t.otherSide(p) == nil
	return t.loginIsOver(h) && (homeLost || unreported || unchecked)
}

// homeLostAtEnd reports whether a leg's home was lost just after telling the app that somebody else had ended the call.
// The event is then lost with the home; see "When `call_ended` is missing" in docs/backends/events.md.
func (t *shortCalls) homeLostAtEnd(p *part) bool {
	h := t.world.history
	return p.endedAt != 0 && p.End().By != p.side && slices.ContainsFunc(h.troubles, func(tr trouble) bool {
		return tr.killed && p.endedAt <= tr.from && tr.from < p.endedAt.Add(atOnce) && len(h.atHome(p.app.phone, tr)) > 0
	})
}

// disconnectedInCall reports whether the app lost a connection between the start of the invitation and a moment shortly
// after the end of the call.
func (p *part) disconnectedInCall() bool {
	end := cmp.Or(p.endedAt, never).Add(time.Second)
	return slices.ContainsFunc(p.app.absences, func(a period) bool { return a.until > p.createdAt && a.from < end })
}
