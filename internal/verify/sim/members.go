package sim

import (
	"maps"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file models the gossip and the quorum: which members a node sees, and whether it is cut off.

// owner returns the node that has a user's part of the directory, by rendezvous hashing as in cluster/placement.
func owner(members facts.Members, u invitation.User) facts.Member {
	var best facts.Member
	var highest uint64
	for _, m := range members {
		score := uint64(14695981039346656037)
		for _, s := range []string{m.Name(), "/", string(u)} {
			for i := range len(s) {
				score = (score ^ uint64(s[i])) * 1099511628211
			}
		}
		score = score * 0xff51afd7ed558ccd >> 1
		if best.Name() == "" || score > highest {
			best, highest = m, score
		}
	}
	return best
}

// linked reports whether the node exchanges messages with another node directly.
func (n *node) linked(o *node) bool {
	return o.up && !o.suspended && !n.cutFrom[o.name()] && !o.cutFrom[n.name()]
}

// gossipsWith returns the nodes that this node considers alive. A path through other nodes is enough, because a failed
// probe is repeated indirectly, and the refutation of a suspicion spreads by gossip.
func (n *node) gossipsWith() []*node {
	alive := []*node{n}
	for i := 0; i < len(alive); i++ {
		for _, o := range n.world.nodes {
			if alive[i].linked(o) && !slices.Contains(alive, o) {
				alive = append(alive, o)
			}
		}
	}
	return alive
}

// unlinkedTime is how long a member still counts for the quorum after its link was found silent.
const unlinkedTime = 7 * time.Second

// checkLinks notes which links have fallen silent, and which are back.
func (n *node) checkLinks() {
	w := n.world
	for _, o := range w.nodes {
		member := o.View.Self
		wasLinked := n.unlinkedAt[member] == 0
		switch {
		case o == n || !o.up:
		case wasLinked && !n.linked(o):
			if n.unlinkedAt == nil {
				n.unlinkedAt = map[facts.Member]Time{}
			}
			n.unlinkedAt[member] = w.now
			w.later(unlinkedTime, memberCheck{n})
		case !wasLinked && n.linked(o):
			delete(n.unlinkedAt, member)
			w.later(w.ms(0, 1000), onNode{o, func() { o.reunite(n.View.Self) }})
		}
	}
}

// reunite tells the machines that a member has connected again; see [home.View.Reunions].
func (n *node) reunite(member facts.Member) {
	v := *n.View
	v.Reunions = map[facts.Member]uint32{}
	maps.Copy(v.Reunions, n.View.Reunions)
	v.Reunions[member]++
	n.setView(v)
	n.repairOutcomes()
	n.Update()
}

// lacksQuorum reports whether the node has links with less than half of the nodes.
func (n *node) lacksQuorum(members facts.Members) bool {
	present := 0
	for _, m := range members {
		if since := n.unlinkedAt[m]; since == 0 || n.world.now.Sub(since) < unlinkedTime {
			present++
		}
	}
	return 2*present < max(n.seen, len(members))
}

// checkMembers updates the node's view of the members that it reaches.
func (n *node) checkMembers() {
	w := n.world
	if !n.up || n.suspended { // a paused node checks again when it continues
		return
	}
	n.checkLinks()
	members, serving := w.members[:0], w.serving[:0]
	for _, o := range n.gossipsWith() {
		members = append(members, o.View.Self)
		if !o.draining {
			serving = append(serving, o.View.Self)
		}
	}
	slices.SortFunc(members, facts.Member.Compare)
	w.members, w.serving = members, serving
	if len(serving) == 0 { // as in cluster.View.Owners
		serving = members
	}
	cutOff := n.lacksQuorum(members)
	if slices.Equal(members, n.View.Members) && len(serving) == n.owners && cutOff == n.cutOff {
		return
	}
	members, serving = slices.Clone(members), slices.Clone(serving)
	w.log("%s reaches %v, and %v own the directory; cut off: %v", n.name(), members, serving, cutOff)
	n.seen, n.owners = max(n.seen, len(members)), len(serving)
	v := *n.View
	v.Members = members
	owners := map[invitation.User]facts.Member{}
	v.Owner = func(u invitation.User) facts.Member {
		if _, known := owners[u]; !known {
			owners[u] = owner(serving, u)
		}
		return owners[u]
	}
	n.cutOff = cutOff
	n.setView(v)
	n.membersChanged()
	n.repairOutcomes()
	n.Update()
	if n.cutOff {
		w.history.noteTrouble(n, 0, false)
		for _, p := range w.phones {
			if p.node == n {
				p.disconnect(0, w.ms(20, 1000))
			}
		}
	}
}

func (n *node) setView(v home.View) {
	v.CutOff, v.ResumedAt = n.cutOff, n.resumedAt
	v.StoresOutcomes = n.world.explorer == nil
	v.Quiet = n.cutOff || n.Now() < n.quietUntil
	if n.world.mutant.View != nil {
		n.world.mutant.View(&v)
	}
	n.View = &v
	n.setLeases()
	if n.paced() {
		n.processor.pacer.SetMembers(v.Members, v.Placement)
	}
}

// checkMembersSoon makes all nodes update their views, each after a random delay.
func (w *World) checkMembersSoon(gone, back time.Duration) {
	for _, n := range w.nodes {
		w.later(back+w.ms(0, 500), memberCheck{n})
		w.later(gone+w.ms(0, 2000), memberCheck{n})
	}
}
