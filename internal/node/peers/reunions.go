package peers

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation/facts"
)

// A member can lose this node while this node keeps that member, for example because this node is late or paused. This
// node's view then never changes, although the member has served without it. The only sign is the member's new
// connection. After that sign the homes register with that member again, and the replicas are compared.

// reunionInterval is the least time between two such repairs, because a bad network can reset connections at any rate.
const reunionInterval = 5 * time.Second

// checkReunions looks for members that have connected to this node again. The caller holds p.mu.
func (p *Peers) checkReunions(l contacts) {
	if time.Since(p.reunitedAt) < reunionInterval {
		return
	}
	counts := map[facts.Member]uint32{}
	grown := false
	for _, m := range p.last.Members {
		if contact, _ := l.Contact(m); contact.Reconnects > 0 {
			member := facts.NewMember(m.Name, m.Boot)
			counts[member] = contact.Reconnects
			grown = grown || contact.Reconnects != p.reunions[member]
		}
	}
	p.reunions = counts // a new map, because the homes' view has the old one
	if !grown {
		return
	}
	p.reunitedAt = time.Now()
	p.updateHomes()
	p.moves.add(func() { p.config.Changed(nil) })
}
