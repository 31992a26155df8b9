package call

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file says how calls make a user busy, and how that ends.

const (
	// busyTime is how long the directory keeps a user busy for a call. So it is also how long the user stays busy after
	// the home is lost. Without a lease the home renews the state after half of that time.
	busyTime = time.Minute
	// maxEndDelay is how long the end of a call waits for the directory. It has room for one repeated registration. A
	// device waits for a second after its hang-up, and the waits of both homes leave 200 ms of that for the messages.
	maxEndDelay = 400 * time.Millisecond
)

// updateBusy tells the device's home whether the calls make the user busy.
func (h *Home) updateBusy(s *Step) {
	h.busyLeased = s.Home.BusyLeased()
	renews := s.reached(h.renewBusyAt()) && !s.DefersUpkeep
	if !s.legChanged && !renews { // most inputs are texts
		return
	}
	switch {
	case h.counts.Busy == 0:
		h.busyUntil = 0
	case h.busyUntil == 0 || renews:
		h.busyUntil = s.Now.Add(busyTime)
	}
	if h.busyUntil != 0 {
		s.Home.AllowTransfer(s.Step, h.mayTransfer(s))
	}
	s.Home.SetCalls(s.Step, len(h.legs) > 0, h.counts.Accepting > 0, h.busyUntil)
	if h.busyUntil == 0 {
		s.Home.AllowTransfer(s.Step, h.latestPartner(s.Now))
	}
	s.Home.AllowCallBack(s.Step, h.mayCallBack(s))
	h.busyLeased = s.Home.BusyLeased()
}

// mayCallBack returns whose invitations ring although a call makes the user busy, or "". An app that has crashed has
// forgotten its call. So while a device is disconnected, the two users of a call can call each other. With further
// users an accept would take the callee away from them, so they can only add the disconnected user again.
func (h *Home) mayCallBack(s *Step) invitation.User {
	l := h.onlyBusyLeg()
	if l == nil {
		return ""
	}
	p, away := l.last(), l.link.awayAt != 0
	if !away && p.connected(s.Now) && l.trust.permission == permitted {
		return ""
	}
	switch onlyTwo := l.hasOnly(s.Now, p); {
	case away && l.isAddedAgain(s.Now): // the adder may have left, and the directory checks the ring at each repeat
		return facts.MembersOf(l.callID())
	case onlyTwo && away, onlyTwo && l.toShow(s, p) == shownAway:
		return p.user
	case away:
		return facts.MembersOf(l.callID())
	}
	return ""
}

// isAddedAgain reports whether another member waits for a ring of this leg's own user.
func (l *leg) isAddedAgain(now Time) bool {
	return l.anyPeer(func(p *peer) bool {
		waits := now < p.known().addedAgainUntil || l.isAwaitedBy(now, p)
		return p.seatKept() && waits
	})
}

func (l *leg) isAwaitedBy(now Time, p *peer) bool {
	ownRing := func(a awaited) bool { return a.user == l.user() && a.after >= l.own.Stay && now < a.until && !a.joins }
	return slices.ContainsFunc(p.known().guests, ownRing)
}

// keepAddedAgain is called before the first Sync from a member's new home is merged. After a reload that home knows no
// ring until the agent renews it. The directory would meanwhile refuse a ring of this leg's user as busy.
func (l *leg) keepAddedAgain(now Time, p *peer) {
	if l.isAwaitedBy(now, p) {
		p.addedAgainUntil = now.Add(renewalOverdue)
	}
}

// mayTransfer returns whose transfers ring although a call makes the user busy, or "". That is the other user of a call
// of two, who may have called to ask first.
func (h *Home) mayTransfer(s *Step) invitation.User {
	if l := h.onlyBusyLeg(); l != nil && l.hasOnly(s.Now, l.last()) {
		return l.last().user
	}
	return ""
}

// latestPartner returns the other user of the latest call of two, or "". With call waiting any transfer rings, but the
// device still has to know when its accept ends the call in which that user has asked first.
func (h *Home) latestPartner(now Time) (user invitation.User) {
	if h.counts.Seats() == 0 {
		return ""
	}
	var latest Time
	for _, l := range h.legs {
		if l.stage == talking && l.own.answeredAt >= latest && l.hasOnly(now, l.last()) {
			user, latest = l.last().user, l.own.answeredAt
		}
	}
	return user
}

// onlyBusyLeg returns the leg that makes the user busy, or nil unless there is exactly one.
func (h *Home) onlyBusyLeg() *leg {
	if h.counts.Busy != 1 || h.counts.Accepting > 0 {
		return nil
	}
	return h.legs[slices.IndexFunc(h.legs, func(l *leg) bool { return l.counted.Busy > 0 })]
}

// BusyCalls returns the ids of the calls that make the user busy.
func (h *Home) BusyCalls() (ids []invitation.ID) {
	for _, l := range h.legs {
		if l.counted.Busy > 0 && !slices.Contains(ids, l.callID()) {
			ids = append(ids, l.callID())
		}
	}
	return ids
}

// hasOnly reports whether p is the only other user who is in the call or about to enter it.
func (l *leg) hasOnly(now Time, p *peer) bool {
	only := p.seatKept() && l.countPeers((*peer).inCall) <= 1
	l.eachAwaited(now, func(a awaited) { only = only && a.user == p.user })
	return only
}

func (h *Home) renewBusyAt() Time {
	if h.busyUntil == 0 || h.busyLeased {
		return 0
	}
	return h.busyUntil.Add(-busyTime / 2)
}

// delayEnd keeps the end of a leg from the other homes until the directory knows that the user is no longer busy.
// Otherwise their devices could call again, and the offer could reach the directory first.
//
// An end that neither side has caused is not delayed. After the back end's hang-up, for example, the back end has its
// answer already, so a delay would only keep the other user busy for longer.
func (h *Home) delayEnd(l *leg) {
	freesUser := l.counted.Busy > 0 && h.counts.Busy == 1
	if freesUser && l.finale.end.By != 0 && h.delayed == nil && h.online() {
		h.delayed = l
	}
}

// releaseEnd lets the delayed leg go on, if there is nothing left to wait for.
func (h *Home) releaseEnd(s *Step) {
	l := h.delayed
	if l == nil {
		return
	}
	free := h.busyUntil == 0 && s.Home.Registered()
	if free || h.counts.Busy > 0 || !h.online() || s.reached(h.releaseEndAt()) {
		h.delayed = nil
		h.update(s, l)
	}
}

// releaseEndAt returns when the delayed leg stops waiting; 0: there is none.
func (h *Home) releaseEndAt() Time {
	if h.delayed == nil {
		return 0
	}
	return h.delayed.finale.at.Add(maxEndDelay)
}

func (l *leg) delayed() bool { return l.home.delayed == l }

// online reports whether the device is logged in and connected here. A home whose device is not online may be dropped
// at any time, so it must not delay an end.
func (h *Home) online() bool { return h.session.Conn != 0 && !h.session.LoggedOut }
