package peers

import (
	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/link"
)

// Supports reports whether a member has announced all features of want. It is false for a node that is not a member.
func (p *Peers) Supports(node string, want cluster.Features) bool {
	return node == p.config.Self.Name() || !p.Alone() && p.router.View().Supports(node, want)
}

// AllSupport reports whether each member has announced all features of want.
func (p *Peers) AllSupport(want cluster.Features) bool {
	return p.Alone() || p.router.View().AllSupport(want)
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

// fixedFeatures returns the features of a member in a cluster without gossip, where members announce nothing. Members
// on an in-memory link are in this process, so they run this build. Members behind any other link may run any build, so
// they get the messages that every build understands.
func (p *Peers) fixedFeatures(name string) cluster.Features {
	if _, inProcess := p.link.(*link.Memory); inProcess || name == p.config.Self.Name() {
		return cluster.SupportedFeatures()
	}
	return 0
}
