package sim

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/strength"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file models the replicated table of outcomes (docs/contributors/adr/0017-replication.md), and the questions of
// machines to it. Its messages have the same faults as all others. The explorer's worlds have no such table.

const (
	replicaBatch   = 250 * time.Millisecond // the longest time that an outcome waits for its batch
	replicaResend  = time.Second
	questionResend = 300 * time.Millisecond
)

// storedOutcome is an entry of a node's table.
type storedOutcome struct {
	protocol.View
	until   Time
	knownBy []facts.Member // the holders that have acknowledged it
	sending bool           // a timer will send it
}

// storedOutcome returns the node's entry for an invitation, or nil.
func (n *node) storedOutcome(id invitation.ID) *storedOutcome {
	for _, o := range n.outcomes {
		if o.Terms.ID == id && n.world.now < o.until {
			return o
		}
	}
	return nil
}

// store adds an outcome that this node has decided.
func (n *node) store(v *protocol.View) {
	if o := n.addOutcome(v, n.world.now.Add(config.Timers.Linger)); o != nil {
		n.replicate(o, n.world.between(0, replicaBatch))
	}
}

// addOutcome returns the new entry, or nil if the node has an outcome that is at least as strong.
func (n *node) addOutcome(v *protocol.View, until Time) *storedOutcome {
	if old := n.storedOutcome(v.Terms.ID); old != nil {
		if strength.Of(old.Outcome, old.Reason) >= strength.Of(v.Outcome, v.Reason) {
			return nil
		}
		old.until = 0
	}
	o := &storedOutcome{View: *v, until: until}
	n.outcomes = append(n.outcomes, o)
	return o
}

// holders returns the owners of both users or, if that is one node, that node and its successor.
func (n *node) holders(t *protocol.Terms) []facts.Member {
	first, second := n.View.Owner(t.Caller), n.View.Owner(t.Callee)
	if first == second && len(n.View.Members) > 1 {
		others := slices.DeleteFunc(slices.Clone(n.View.Members), func(m facts.Member) bool { return m == first })
		second = owner(others, t.Caller)
	}
	return []facts.Member{first, second}
}

// replicate sends an entry to its holders until they acknowledge it. A node that is no holder then drops the entry.
func (n *node) replicate(o *storedOutcome, after time.Duration) {
	if o.sending || o.until <= n.world.now {
		return
	}
	o.sending = true
	n.world.later(after, onNode{n, func() {
		o.sending = false
		holders := n.holders(o.Terms)
		for _, holder := range holders {
			if holder != n.View.Self && !slices.Contains(o.knownBy, holder) {
				n.sendOutcome(o, holder)
				n.replicate(o, replicaResend)
			}
		}
		if !o.sending && !slices.Contains(holders, n.View.Self) {
			o.until = 0
		}
	}})
}

func (n *node) sendOutcome(o *storedOutcome, holder facts.Member) {
	until := o.until
	n.sendFunc(holder, func(there *node) {
		added := there.addOutcome(&o.View, until)
		if added != nil && !slices.Contains(there.holders(o.Terms), holder) {
			there.replicate(added, replicaResend)
		}
		there.sendFunc(n.View.Self, func(*node) { o.knownBy = append(o.knownBy, holder) })
	})
}

// repairOutcomes sends the entries to their holders after a change of the members.
func (n *node) repairOutcomes() {
	for _, o := range n.outcomes {
		o.knownBy = nil
		n.replicate(o, n.world.between(0, replicaBatch))
	}
}

// sendFunc sends a message whose effect is that the receiver calls do.
func (n *node) sendFunc(to facts.Member, do func(*node)) {
	n.carry(facts.Address{}, facts.Address{Node: to}, func(there *node) arrival {
		return onNode{there, func() { do(there) }}
	})
}

// AskStored implements [host.Observer]. It repeats the question until the answer or the timeout, as package rpc does.
func (n *node) AskStored(q home.Question) {
	w := n.world
	w.log("%s asks for the stored outcome of %s", n.name(), shortID(q.ID))
	caller := w.userOfShard(q.ID.Shard())
	until := w.now.Add(home.StoredTimeout)
	receive := func(a *home.Stored) {
		if w.now < until {
			until = 0
			w.log("%s learns that the stored outcome of %s is %v %v", n.name(), shortID(q.ID), a.Outcome, a.Reason)
			n.ReceiveStored(a)
		}
	}
	var send func()
	send = func() {
		if until <= w.now {
			return
		}
		n.sendFunc(n.View.Owner(caller), func(there *node) {
			if !there.cutOff && there.View.Owner(caller) == there.View.Self {
				a := there.answer(q)
				there.sendFunc(n.View.Self, func(*node) { receive(a) })
			}
		})
		w.later(questionResend, onNode{n, send})
	}
	send()
}

func (n *node) answer(q home.Question) *home.Stored {
	o := n.storedOutcome(q.ID)
	if o == nil {
		return &home.Stored{Question: q}
	}
	return &home.Stored{
		Question: q, Callee: o.Terms.Callee, ChannelID: o.Terms.ChannelID,
		Outcome: o.Outcome, Reason: o.Reason, Answerer: o.Chosen,
	}
}

// userOfShard returns a user of a shard, because the simulator places users instead of shards.
func (w *World) userOfShard(s invitation.Shard) invitation.User {
	for _, p := range w.phones {
		if invitation.ShardOf(p.User) == s {
			return p.User
		}
	}
	return liarUser
}
