package peers

import (
	"maps"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/core/facts"
)

// A member can lose this node while this node keeps that member, for example because this node is late or paused. This
// node's view then never changes, although the member has served without it. The only sign is the member's new
// connection. After that sign the homes register with that member again. The replicas need no repair here:
// that member sends its entries to the node that it has found, and this node repeats what was not acknowledged.

// reunionInterval is the least time between two such repairs, because a bad network can reset connections at any rate.
const reunionInterval = 5 * time.Second

// reunions has the numbers for home.View.Reunions. A member gets a new number when it connects again, and when it enters
// the view. No number is used twice, because an idle home may miss views, including the view that lacked the member.
type reunions struct {
	numbers    map[facts.Member]uint32 // replaced and never changed, because the homes' view has it
	last       uint32                  // the highest number so far
	reconnects map[facts.Member]uint32 // the link's counts as of the last check
	repairedAt time.Time
}

// setMembers gives numbers to the new members of a view, and forgets the members that are gone.
func (r *reunions) setMembers(v cluster.View) {
	numbers := map[facts.Member]uint32{}
	reconnects := map[facts.Member]uint32{}
	for _, m := range v.Members {
		member := facts.NewMember(m.Name, m.Boot)
		number, known := r.numbers[member]
		if !known {
			r.last++
			number = r.last
		}
		numbers[member] = number
		reconnects[member] = r.reconnects[member]
	}
	r.numbers, r.reconnects = numbers, reconnects
}

// check gives new numbers to the members that have connected to this node again, and reports whether there are any.
func (r *reunions) check(v cluster.View, l contacts) (found bool) {
	if time.Since(r.repairedAt) < reunionInterval {
		return false
	}
	for _, m := range v.Members {
		member := facts.NewMember(m.Name, m.Boot)
		contact, _ := l.Contact(m)
		if contact.Reconnects == r.reconnects[member] {
			continue
		}
		if !found {
			found = true
			r.numbers = maps.Clone(r.numbers)
			r.repairedAt = time.Now()
		}
		r.last++
		r.numbers[member] = r.last
		r.reconnects[member] = contact.Reconnects
	}
	return found
}

// checkReunions starts a repair if members have connected to this node again. The caller holds p.mu.
func (p *Peers) checkReunions(l contacts) {
	if p.reunions.check(p.last, l) {
		p.failedAt.Store(int64(p.config.Homes.Now()))
		p.updateHomes()
		p.queueChanged(nil) // the member may have taken over calls of the API
	}
}
