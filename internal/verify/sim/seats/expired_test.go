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

// setClocks sets how far the wall clocks of all nodes are ahead.
func (w *world) setClocks(ahead time.Duration) {
	for _, n := range w.nodes {
		n.skew = ahead
	}
}
