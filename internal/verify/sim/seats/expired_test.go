package seats_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/call"
)

// TestGroupsWithExpiredTickets: a member loses its seat while it is offline, and then all nodes restart. Their clocks
// are so far ahead that only that member's ticket is valid, so it vouches for the others. It must not get its seat
// back, because their devices have given up its messages.
func TestGroupsWithExpiredTickets(t *testing.T) {
	const ahead = 5 * time.Hour
	for name, loseSeat := range map[string]func(*party, *member){
		"its call has moved": func(p *party, m *member) { p.start(m.User, p.newName()).member.joinCall(m.saved()) },
		"it was removed": func(p *party, m *member) {
			p.removed[m.User] = true
			p.atHomes(p.talkers()[0].User, func(h *call.Home, s *call.Step) { h.Remove(s, p.id, m.User, "") })
		},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(10) {
				p := newParty(t, seed)
				p.liar = ""
				p.setClocks(ahead)
				p.begin()
				all := p.talkers()
				absent := all[len(all)-1]
				absent.block()
				p.setClocks(0)
				loseSeat(p, absent)
				p.wait(10 * time.Second) // the others get new tickets
				p.require(absent.talks(), "seed %d: %v has given up too early", seed, absent.Device)

				p.lossless = false
				delete(p.in, absent.User)
				p.killAll(time.Second)
				p.setClocks(ahead)
				absent.blocked = false
				p.judgeRound()
				p.require(!absent.talks(), "seed %d: %v has its seat again", seed, absent.Device)
			}
		})
	}
}

// killAllAndShiftClocks restarts all nodes with clocks that differ from the earlier ones, and waits for the apps.
func (w *world) killAllAndShiftClocks(shift time.Duration) {
	w.killAll(time.Second)
	w.setClocks(shift)
	w.wait(4 * grace)
}

// shifts has changes of the clocks, and whether tickets are valid after them.
var shifts = map[time.Duration]bool{-5 * time.Hour: false, -time.Minute: true, time.Minute: true, 5 * time.Hour: false}

// TestWorldsWithShiftedClocks: only a valid ticket keeps a call that the back end no longer permits.
func TestWorldsWithShiftedClocks(t *testing.T) {
	for shift, valid := range shifts {
		w := newWorld(t, 0)
		w.kinds["alice"], w.kinds["bob"], w.aliceLies = modern, modern, false
		w.setClocks(0)
		w.answer()
		w.hook = forbids
		w.killAllAndShiftClocks(shift)
		w.require(w.apps[0].talks() == valid, "clocks shifted by %v: alice talks: %v", shift, !valid)
	}
}

// TestGroupsWithShiftedClocks: a group call needs a valid ticket when no node knows it.
func TestGroupsWithShiftedClocks(t *testing.T) {
	for shift, valid := range shifts {
		p := newParty(t, 0)
		p.liar = ""
		p.setClocks(0)
		p.begin()
		p.killAllAndShiftClocks(shift)
		p.require(len(p.talkers()) > 0 == valid, "clocks shifted by %v: %d apps talk", shift, len(p.talkers()))
	}
}

// setClocks sets how far the wall clocks of all nodes are ahead.
func (w *world) setClocks(ahead time.Duration) {
	for _, n := range w.nodes {
		n.skew = ahead
	}
}
