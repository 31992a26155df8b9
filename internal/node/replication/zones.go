package replication

import (
	"slices"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/invitation"
)

// zones has the zone of each member that has one.
type zones map[string]string

func zonesOf(view cluster.View) zones {
	z := zones{}
	for _, m := range view.Members {
		if m.Zone != "" {
			z[m.Name] = m.Zone
		}
	}
	return z
}

// apart reports whether two members are known to be in different zones.
func (z zones) apart(a, b string) bool { return z[a] != "" && z[b] != "" && z[a] != z[b] }

// heir returns the first of a shard's ranked members that is outside its owner's zone, or "". That member becomes the
// owner if the zone is lost.
func (z zones) heir(ranked []string) string {
	for _, name := range ranked {
		if z.apart(ranked[0], name) {
			return name
		}
	}
	return ""
}

// HasZone reports whether this node has a zone.
func (g *Group) HasZone() bool { return g.current().zones[g.self] != "" }

// Apart reports whether two members are known to be in different zones.
func (g *Group) Apart(a, b string) bool { return g.current().zones.apart(a, b) }

// Holders returns the first n of [Group.Ranked], and the node that takes the shard over if its owner's zone is lost.
// The caller must not change the slice.
func (g *Group) Holders(shard invitation.Shard, n int) []string {
	r := g.current().ranking(shard)
	return r.withHeir(r.first[:min(n, len(r.first))])
}

func (r *ranking) withHeir(holders []string) []string {
	if r.heir == "" || slices.Contains(holders, r.heir) {
		return holders
	}
	return append(slices.Clip(holders), r.heir)
}

// outlastsZone implements replica.Config.Suffices. A copy in this node's own zone suffices only if no holder is in
// another zone.
func (g *Group) outlastsZone(node string, holders []string) bool {
	z := g.current().zones
	elsewhere := func(name string) bool { return z.apart(g.self, name) }
	return elsewhere(node) || !slices.ContainsFunc(holders, elsewhere)
}
