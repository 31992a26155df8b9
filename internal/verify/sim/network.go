package sim

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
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

// carry sends a message of this node. The function `arrives` creates the event that delivers the message to the
// receiving node. If that node has a bounded capacity, the message waits in its queue.
func (n *node) carry(from, to facts.Address, arrives func(*node) arrival) {
	if n.processor == nil {
		n.transmit(from, to, arrives)
		return
	}
	if n.paced() {
		n.processor.pacer.Sent(to.Node)
	}
	n.transmit(from, to, func(there *node) arrival { return there.processor.queued(arrives(there)) })
}

// transmit delays, loses or duplicates a message. Between nodes with a bounded capacity, messages stay in order and are
// not duplicated, because a mark must follow the messages that it measures.
func (n *node) transmit(from, to facts.Address, arrives func(*node) arrival) {
	w := n.world
	i := slices.IndexFunc(w.nodes, func(o *node) bool { return o.View.Self == to.Node && o.up })
	if i < 0 {
		return
	}
	other := w.nodes[i]
	if other == n && n.processor != nil {
		arrives(n).arrive(w)
		return
	}
	if other == n {
		w.inOrder(from.Device, to.Device, n.delay(), arrives(n))
		return
	}
	if to.Device.User != "" { // the real table of outcomes sends batches, so its messages are not counted
		w.peerMessages++
	}
	if n.cutFrom[other.name()] && !w.relayed(n, other) || w.Float64() < w.loss {
		w.log("          is lost")
		return
	}
	a := arrives(other)
	if n.processor != nil {
		w.inOrder(n, other, w.delay(), a)
		return
	}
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
