package sim

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
	"github.com/ringfleet/ringfleet/invitation/home"
)

// SendToNode sends a message to another node, or to another machine of this one.
func (n *node) SendToNode(m *facts.Message) {
	w := n.world
	if d := m.From.Device; w.explorer == nil && m.Register != nil && m.Register.Place.Compare(w.registered[d].Place) >= 0 {
		w.registered[d] = *m.Register
	}
	w.history.noteSent(n, m)
	if w.mutant.Message != nil && !w.mutant.Message(n, m) {
		return
	}
	if w.trace != nil {
		w.log("%s", describe(m))
	}
	n.carry(m.From, m.To, func(to *node) arrival {
		if to == n {
			return messageArrives{n, m}
		}
		return messageArrives{to, m.Shift(to.clock - n.clock)}
	})
}

// carry delays, loses or duplicates a message of this node. The function `arrives` creates the event that delivers the
// message to the receiving node.
func (n *node) carry(from, to facts.Address, arrives func(*node) arrival) {
	w := n.world
	i := slices.IndexFunc(w.nodes, func(o *node) bool { return o.View.Self == to.Node && o.up })
	if i < 0 {
		return
	}
	other := w.nodes[i]
	if other == n {
		w.inOrder(from.Device, to.Device, n.delay(), arrives(n))
		return
	}
	w.peerMessages++
	if n.cutFrom[other.name()] && !w.relayed(n, other) || w.Float64() < w.loss {
		w.log("          is lost")
		return
	}
	a := arrives(other)
	w.later(w.delay(), a)
	if w.Float64() < w.loss/2 {
		w.later(w.delay(), a)
	}
}

// envelopeFaults are faults that hit only the envelopes of calls between two nodes. The nodes remain members, and their
// invitations and directories work. The zero value has no fault.
type envelopeFaults struct {
	separated bool // no envelope passes
	lossy     bool // some envelopes are lost, but at most one a second, so that a loss alone is no excuse
	// If rough is set too, a tenth of the other envelopes is lost, and a tenth is repeated.
	rough  bool
	lostAt Time
}

// pass calls send for each copy of an envelope that the faults let through.
func (f *envelopeFaults) pass(w *World, send func()) {
	lost := f.separated
	if f.lossy && !lost {
		lost = w.now.Sub(f.lostAt) > time.Second && w.chance(4)
	}
	if f.lossy && f.rough && !lost {
		lost = w.chance(10)
		if w.chance(10) {
			w.after(w.between(0, time.Second), send)
		}
	}
	if lost {
		w.log("          is lost")
		f.lostAt = w.now
		return
	}
	send()
}

// delay returns how long a message takes between nodes.
func (w *World) delay() time.Duration {
	if w.loss > 0 && w.IntN(50) == 0 {
		return w.ms(1, 3000)
	}
	return w.ms(1, 30)
}

// relayed reports whether another node can relay messages between these two nodes.
func (w *World) relayed(from, to *node) bool {
	return slices.ContainsFunc(w.nodes, func(n *node) bool {
		return n != from && n != to && n.up && !n.suspended && !from.cutFrom[n.name()] && !n.cutFrom[to.name()]
	})
}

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

// checkMembers updates the node's view of the members that it reaches.
func (n *node) checkMembers() {
	w := n.world
	if !n.up {
		return
	}
	members, serving := w.members[:0], w.serving[:0]
	for _, o := range w.nodes {
		if o == n || o.up && !o.suspended && !n.cutFrom[o.name()] && !o.cutFrom[n.name()] {
			members = append(members, o.View.Self)
			if !o.draining {
				serving = append(serving, o.View.Self)
			}
		}
	}
	slices.SortFunc(members, facts.Member.Compare)
	w.members, w.serving = members, serving
	if len(serving) == 0 { // as in cluster.View.Owners
		serving = members
	}
	if slices.Equal(members, n.View.Members) && len(serving) == n.owners {
		return
	}
	members, serving = slices.Clone(members), slices.Clone(serving)
	w.log("%s reaches %v, and %v own the directory", n.name(), members, serving)
	n.do(func() {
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
		n.cutOff = 2*len(members) < n.seen
		n.setView(v)
		n.membersChanged()
		n.Update()
	})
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
	v.Quiet = n.cutOff || n.Now() < n.quietUntil
	if n.world.mutant.View != nil {
		n.world.mutant.View(&v)
	}
	n.View = &v
}

// checkMembersSoon makes all nodes update their views, each after a random delay.
func (w *World) checkMembersSoon(gone, back time.Duration) {
	for _, n := range w.nodes {
		w.later(back+w.ms(0, 500), memberCheck{n})
		w.later(gone+w.ms(0, 2000), memberCheck{n})
	}
}
