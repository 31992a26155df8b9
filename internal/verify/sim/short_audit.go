package sim

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/side"
	"github.com/ringfleet/ringfleet/internal/core/facts"
)

const (
	auditEvery = 7 * time.Second
	// auditsEnd is the time after which nobody can be in a call or busy, unless a phone has slept.
	auditsEnd = begin + Time(lastHangUp+5*time.Minute)
	// idleAsk is the longest interval at which homes query each other. A home that has missed a change learns of it at the
	// next query.
	idleAsk = 35 * time.Second
	// busyTime is how long the directory keeps a user busy after it has last heard from the user's home.
	busyTime = time.Minute
	// givenUpAfter is how long a home may keep the leg of a device that is gone. It waits 15 s longer than the grace.
	givenUpAfter = noticed + callGrace + 15*time.Second
)

// audit checks what must have happened by now.
func (t *shortCalls) audit() {
	for _, p := range t.parts {
		if p.answeredAt != 0 && p.endedAt == 0 && !p.app.phone.ending() && p.app.phone.User != talkLiar {
			p.sawPeer = p.sawPeer || p.Peer() == side.PeerConnected
			t.auditPart(p)
		}
	}
	t.auditBusy()
	if t.world.now < auditsEnd {
		t.world.after(auditEvery, t.audit)
	}
}

// repairTime returns how long homes and devices may take to resend what a fault or an absence has blocked.
func (t *shortCalls) repairTime() time.Duration {
	if t.world.loss > 0 {
		return 3 * time.Minute
	}
	return idleAsk + time.Second
}

// auditPart checks a leg that is still in a call.
func (t *shortCalls) auditPart(p *part) {
	w, other := t.world, t.otherSide(p)
	if other == nil || lies(p.peer) {
		return
	}
	since := w.now.Add(-t.repairTime())
	if max(p.answeredAt, other.answeredAt) < since {
		t.auditContact(p, other, since)
	}
	since = since.Add(-noticed - callGrace)
	switch goneAt := other.goneAt(); {
	case max(goneAt, p.answeredAt) >= since:
	case !p.sawPeer: // this side assumes that the other device uses invitations only
		w.allow(EndMissed)
	case !t.calm(since, p.app):
		w.allow(NotRepaired)
	default:
		w.fail(LateEnd, "%v goes on %v after the other side has gone", p, w.now.Sub(goneAt))
	}
}

// auditContact checks that two connected sides know what has happened before the time `since`.
func (t *shortCalls) auditContact(p, other *part, since Time) {
	w := t.world
	if max(p.app.onlineSince(), other.app.onlineSince()) == never {
		return
	}
	excused := func() bool { return t.allowedIf(!t.calm(since, p.app, other.app), NotRepaired) }
	if other.endedAt != 0 && other.endedAt < since && !excused() {
		if !t.allowedIf(!p.sawPeer || t.whyGone(p) != "", EndMissed) {
			w.fail(LateEnd, "%v goes on %v after the other side's end", p, w.now.Sub(other.endedAt))
		}
	}
	if other.Over() {
		return
	}
	if p.waitsAt < since && other.received[p] < p.sent && !excused() {
		w.fail(Stalled, "%v has sent %d texts, and %d have arrived", p, p.sent, other.received[p])
	}
	if p.Peer() != side.PeerConnected && !excused() {
		if !t.allowedIf(w.loss > 0 && p.Peer() == side.PeerReconnecting, NotRepaired) {
			w.fail(Stalled, "%v sees the other side as %v", p, p.Peer())
		}
	}
}

// inCall reports whether the leg's app is connected and in the call, or was so a moment ago.
func (p *part) inCall() bool { return p.goneAt() >= p.app.talks.world.now.Add(-atOnce) }

// goneAt returns the time at which the leg ended or its app was disconnected. It returns the constant `never` if the
// leg is still in the call.
func (p *part) goneAt() Time {
	at := cmp.Or(p.endedAt, never)
	if last := p.app.absences[len(p.app.absences)-1]; last.until == never {
		at = min(at, last.from)
	}
	return at
}

// auditBusy compares the directory with the calls of the phones.
func (t *shortCalls) auditBusy() {
	w := t.world
	i := slices.IndexFunc(w.nodes, func(n *node) bool { return n.up })
	if i < 0 {
		return
	}
	busy := map[facts.Device]bool{}
	for _, p := range w.phones {
		owner := w.nodes[i].View.Owner(p.User)
		disputed := slices.ContainsFunc(w.nodes, func(n *node) bool { return n.up && n.View.Owner(p.User) != owner })
		if disputed || w.troubled(period{w.now.Add(-time.Second), never}, p.User) {
			continue
		}
		for _, n := range w.nodes {
			if n.View.Self == owner && !lies(p.User) && !w.everSetBusy(p.User) {
				_, busy[p.device()] = n.Directory.BusyDevices(n.Now(), n.View.Members, p.User)[p.Device]
			}
		}
	}
	for _, d := range slices.SortedFunc(maps.Keys(busy), facts.Device.Compare) {
		has := func(is func(*part) bool) bool {
			return slices.ContainsFunc(t.parts, func(p *part) bool {
				return p.busyAt != 0 && p.app.phone.device() == d && is(p)
			})
		}
		if busy[d] && !has((*part).inCall) && !t.allowedIf(has(t.mayBeBusy), FreeLate) {
			w.fail(StaysBusy, "%v", d)
		} else if !busy[d] && has(t.mustBeBusy) {
			w.fail(NotBusy, "%v", d)
		}
	}
}

// mustBeBusy reports whether the directory must by now list the user as busy because of the leg p. It counts
// allowances, so call it only for a user who is not listed.
func (t *shortCalls) mustBeBusy(p *part) bool {
	w, other := t.world, t.otherSide(p)
	since := w.now.Add(-atOnce)
	if p.answeredAt == 0 || p.answeredAt >= since || p.Over() || !p.inCall() {
		return false
	}
	otherHasEnded := other != nil && other.Over()
	if otherHasEnded || t.hungUp[p.id] != 0 {
		return false
	}
	if t.allowedIf(t.disturbed(since, p.app), BusyLate) {
		return false
	}
	return !t.allowedIf(other == nil || lies(p.peer) || t.whyLost(p) != "", BusyUnpaired)
}

// mayBeBusy reports whether the directory may still list the user as busy because of the leg p.
func (t *shortCalls) mayBeBusy(p *part) bool {
	w := t.world
	if since := w.now.Add(-atOnce); w.loss == 0 && p.endedAt != 0 && p.endedAt < since && t.calm(since, p.app) {
		return false
	}
	// The home's last registration may be lost.
	since := w.now.Add(-givenUpAfter - busyTime)
	return p.goneAt() > since || w.troubled(period{since, never}, p.app.phone.User, p.peer)
}
