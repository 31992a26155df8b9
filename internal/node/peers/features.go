package peers

import (
	"github.com/ringfleet/ringfleet/cluster"
)

// Supports reports whether a member has announced all features of want. It is false for a node that is not a member.
// Each member has [requiredFeatures], so there is no need to ask for those.
func (p *Peers) Supports(node string, want cluster.Features) bool {
	return node == p.config.Self.Name() || !p.Alone() && p.router.View().Supports(node, want)
}

// Lacking returns the names of the other members that have not announced all features of want.
func (p *Peers) Lacking(want cluster.Features) (names []string) {
	for _, m := range p.View().Members {
		if m.Name != p.config.Self.Name() && !m.Features.Has(want) {
			names = append(names, m.Name)
		}
	}
	return names
}

// AllSupport reports whether this node is in a cluster whose members have all announced the features of want.
func (p *Peers) AllSupport(want cluster.Features) bool {
	if p.Alone() {
		return true
	}
	return p.Joined() && p.router.View().AllSupport(want)
}
