package homes

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/pace"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
)

// A machine sees a new view with its next input, so the host sends an update to the machines that a change concerns.
// Invitations and their homes get it at once, because people wait for them. Other homes get it in their turn (package
// pace), and only if their user has a new owner or their calls may be affected. A full mailbox drops an update, which
// is harmless because that machine has other inputs.

// updates has the state of the passes that bring a new view to the machines.
type updates struct {
	active, owners pass
	activeHomes    activeHomes
	pausedAt       mono.Time // the last long pause that the active pass has handled
}

// pass merges all views that arrive during a pass over the machines into one further pass.
type pass struct {
	mu      sync.Mutex
	started bool
	views   views // begins with the last view of the previous pass
}

// views is a series of views, the oldest first. A machine may have seen any of them last.
type views []*home.View

// add notes a change of the view, and starts run unless the pass is running.
func (p *pass) add(before, after *home.View, run func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.views == nil {
		p.views = views{before}
	}
	p.views = append(p.views, after)
	if !p.started {
		p.started = true
		go run()
	}
}

// next returns the views for the next pass. If it returns nil, there is none and the caller stops.
func (p *pass) next() views {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.views
	p.views = nil
	p.started = all != nil
	return all
}

// runActivePass updates the invitations and the active homes. A further pass waits until the first machines have run.
func (h *Host) runActivePass() {
	all := h.updates.active.next()
	if all == nil {
		return
	}
	for id := range h.invitations.Keys() {
		_ = h.invitations.Tell(id, update{})
	}
	atOnce, inTurn := h.concernedHomes(all)
	for _, d := range atOnce {
		_ = h.homes.Tell(d, update{})
	}
	go h.schedule(inTurn, all.last(), pace.News) // the next pass must not wait for that
	h.system.Enqueue(func() { go h.runActivePass() })
}

// concernedHomes returns the active homes that need an update.
func (h *Host) concernedHomes(all views) (atOnce, inTurn []facts.Device) {
	pausedAt := h.system.PausedAt(h.Now())
	paused := pausedAt != h.updates.pausedAt
	h.updates.pausedAt = pausedAt
	wasCutOff := slices.ContainsFunc(all, func(v *home.View) bool { return v.CutOff })
	wasAlone := slices.ContainsFunc(all, func(v *home.View) bool { return len(v.Members) == 1 })
	gotCompany := wasAlone && len(all.last().Members) > 1 // from now on a pause makes a home doubt its calls
	stayed, newOwners := all.stayed(), all.mayChangeOwners()
	h.updates.activeHomes.each(func(d facts.Device, a activity) {
		switch {
		case a.invitations, all.last().CutOff: // a node that is cut off sends the devices away
			atOnce = append(atOnce, d)
		case a.claims && newOwners: // a new owner waits only briefly for the claims of group calls
			atOnce = append(atOnce, d)
		case paused, wasCutOff, gotCompany, !stayed[a.restsWith]:
			inTurn = append(inTurn, d)
		}
	})
	return atOnce, inTurn
}

// runOwnersPass schedules the homes that must register again. It reads the key of each home, but wakes no other
// home.
func (h *Host) runOwnersPass() {
	for all := h.updates.owners.next(); all != nil; all = h.updates.owners.next() {
		if all.mayChangeOwners() {
			h.scheduleRegistrations(all)
		}
		h.pacer.Listed(all.last().Placement)
	}
}

func (h *Host) scheduleRegistrations(all views) {
	last, earlier := all.last(), all[:len(all)-1]
	var moved []facts.Device
	for d := range h.homes.Keys() {
		owner := last.Owner(d.User)
		differs := func(v *home.View) bool { return v.Owner(d.User) != owner || v.Reunions[owner] != last.Reunions[owner] }
		if slices.ContainsFunc(earlier, differs) {
			moved = append(moved, d)
		}
	}
	h.schedule(moved, last, pace.Registration)
}

func (all views) last() *home.View { return all[len(all)-1] }

// stayed returns the members that each view has.
func (all views) stayed() map[facts.Member]bool {
	members := map[facts.Member]bool{}
	for _, m := range all.last().Members {
		members[m] = true
	}
	for _, v := range all {
		maps.DeleteFunc(members, func(m facts.Member, _ bool) bool { return !v.Members.Has(m) })
	}
	return members
}

// mayChangeOwners reports whether any home may have to register again. A member that only enters or leaves the view
// without owning users changes nothing.
func (all views) mayChangeOwners() bool {
	last := all.last()
	for _, v := range all {
		if v.Placement == 0 || v.Placement != last.Placement {
			return true
		}
		for m, number := range v.Reunions {
			if now, stays := last.Reunions[m]; stays && now != number {
				return true
			}
		}
	}
	return false
}

// lossKept is how long a view says when a member was lost. It exceeds the wait of a home for its turn.
const lossKept = 15 * time.Minute

// lossTimes returns LostAt for the view that follows another view.
func lossTimes(before, after *home.View, now mono.Time) map[facts.Member]mono.Time {
	times := map[facts.Member]mono.Time{}
	maps.Copy(times, before.LostAt)
	for _, m := range before.Members {
		times[m] = now
	}
	maps.DeleteFunc(times, func(m facts.Member, at mono.Time) bool {
		return after.Members.Has(m) || now >= at.Add(lossKept)
	})
	return times
}
