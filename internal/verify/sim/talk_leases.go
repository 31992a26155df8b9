package sim

import (
	"time"

	legs "github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/lease"
)

// silenceReported is the silence of a connection after which the gateway tells the home.
const silenceReported = 35 * time.Second

// useLeases gives a node of a world with calls its leases.
func (n *node) useLeases() {
	after := func(d time.Duration, f func()) { n.world.later(d, onNode{n, f}) }
	enqueue := func(f func()) { after(0, f) }
	if n.processor != nil {
		enqueue = n.processor.enqueue
	}
	n.UseLeases(lease.Config{Send: n.sendLease, Enqueue: enqueue, After: after, Behind: n.behind})
	n.setLeases()
}

func (n *node) behind(m facts.Member) (from, until Time) {
	if !n.paced() {
		return 0, 0
	}
	return n.Pace.Behind(m)
}

// setLeases passes the members of the view to the leases.
func (n *node) setLeases() {
	if n.Leases != nil {
		n.Leases.SetMembers(n.View.Members)
	}
}

// sendLease sends a message about a lease. It takes the same link as the envelopes of calls, and has their faults.
func (n *node) sendLease(to facts.Member, m *lease.Message) {
	w := n.world
	if w.talks.losesLeases {
		return
	}
	if mutate := w.mutant.Talk.Lease; mutate != nil {
		mutate(m)
	}
	if len(m.Revocations) > 0 {
		w.log("%s revokes %+v at %s", n.name(), m.Revocations, to.Name())
	}
	w.envelopes.pass(w, func() {
		n.transmit(facts.Address{}, facts.Address{Node: to}, func(there *node) arrival {
			return onNode{there, func() { there.Leases.Receive(m) }}
		})
	})
}

// fallSilent stops the pongs of a phone's connection.
func (t *talks) fallSilent(p *handset, lastPong Time) {
	w, n := t.world, p.node
	t.lastPongs[p.Conn] = lastPong
	if n != nil {
		tell := func() { n.AtCalls(p.device(), (*legs.Home).Silent) }
		w.later(lastPong.Add(silenceReported).Sub(w.now), onNode{n, tell})
	}
}
