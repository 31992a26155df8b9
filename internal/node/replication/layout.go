package replication

import (
	"slices"
	"sync/atomic"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/placement"
	"github.com/ringfleet/ringfleet/invitation"
)

// Copies is the number of nodes that [Group.Ranked] returns.
const Copies = 3

// layout caches the data that is derived from one view of the members.
type layout struct {
	epoch   uint64
	members int
	zones   zones
	owners  *placement.Table
	others  *placement.Table                           // of the other members that serve or drain
	ranked  [invitation.Shards]atomic.Pointer[ranking] // computed on first use
}

// ranking is the order in which members get a shard.
type ranking struct {
	first []string // at most Copies
	heir  string   // see zones.heir
}

func (g *Group) current() *layout {
	view := g.peers.View()
	if l := g.layout.Load(); l != nil && l.epoch == view.Epoch {
		return l
	}
	l := newLayout(g.self, view)
	g.layout.Store(l)
	return l
}

func newLayout(self string, view cluster.View) *layout {
	l := &layout{epoch: view.Epoch, members: len(view.Members), zones: zonesOf(view)}
	var others []string
	for _, m := range view.Members {
		if m.Name != self && m.Lifecycle != cluster.Joining {
			others = append(others, m.Name)
		}
	}
	l.owners, _ = view.Placement() // the router has accepted the view, so it is valid
	l.others, _ = placement.New(others)
	return l
}

// Ranked returns the owner of a shard and the two nodes that would take it over next, or fewer nodes in a smaller
// cluster. It is empty for a node that is alone. The caller must not change the slice.
func (g *Group) Ranked(shard invitation.Shard) []string { return g.current().ranking(shard).first }

func (l *layout) ranking(shard invitation.Shard) *ranking {
	if r := l.ranked[shard].Load(); r != nil {
		return r
	}
	all := l.owners.Ranked(shard, l.members)
	r := &ranking{first: slices.Clone(all[:min(len(all), Copies)]), heir: l.zones.heir(all)}
	l.ranked[shard].Store(r)
	return r
}

// FormerOwners returns the two members that have most likely owned a shard before this node: an owner that is draining,
// or the owners before this node joined.
func (g *Group) FormerOwners(shard invitation.Shard) []string {
	return g.current().others.Ranked(shard, 2)
}
