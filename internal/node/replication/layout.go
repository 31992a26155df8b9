package replication

import (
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
	members []string
	mixed   bool
	owners  *placement.Table
	others  *placement.Table                            // of the other members that serve or drain
	ranked  [invitation.Shards]atomic.Pointer[[]string] // computed on first use
}

func (g *Group) current() *layout {
	view := g.peers.View()
	if l := g.layout.Load(); l != nil && l.epoch == view.Epoch {
		return l
	}
	l := &layout{epoch: view.Epoch, mixed: !view.AllSupport(cluster.FeatureReplicas)}
	var others []string
	for _, m := range view.Members {
		l.members = append(l.members, m.Name)
		if m.Name != g.self && m.Lifecycle != cluster.Joining {
			others = append(others, m.Name)
		}
	}
	l.owners, _ = view.Placement() // the router has accepted the view, so it is valid
	l.others, _ = placement.New(others)
	g.layout.Store(l)
	return l
}

// Ranked returns the owner of a shard and the two nodes that would take it over next, or fewer nodes in a smaller
// cluster. It is empty for a node that is alone. The caller must not change the slice.
func (g *Group) Ranked(shard invitation.Shard) []string {
	l := g.current()
	if names := l.ranked[shard].Load(); names != nil {
		return *names
	}
	names := l.owners.Ranked(shard, Copies)
	l.ranked[shard].Store(&names)
	return names
}

// FormerOwners returns the two members that have most likely owned a shard before this node: an owner that is draining,
// or the owners before this node joined.
func (g *Group) FormerOwners(shard invitation.Shard) []string {
	return g.current().others.Ranked(shard, 2)
}

// Members returns the names of all members. The caller must not change the slice.
func (g *Group) Members() []string { return g.current().members }
