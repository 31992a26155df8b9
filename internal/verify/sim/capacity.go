package sim

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/pace"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/verify/sim/host"
)

// This file bounds the messages that a node handles in a second, and connects such a node to package pace.

// PaceMutant breaks a rule of docs/contributors/adr/0023-pace.md.
type PaceMutant struct {
	NoPacer        bool
	NeverHolds     bool // each repeat is sent
	NeverExcuses   bool // no node counts as behind when its homes are silent
	NeverPostpones bool // upkeep needs no turn
}

// processor is the queue of a node with a bounded capacity. Frames of devices and timers do not wait in it.
type processor struct {
	node     *node
	capacity float64     // in messages a second; it may be changed at any time
	pacer    *pace.Pacer // nil: a mutant has removed it
	jobs     []job       // the oldest first, which is in progress
	messages int         // how many of the jobs are messages
	handled  int         // messages so far
}

type job struct {
	arrival
	isMessage bool // other jobs take no time
}

// boundCapacity gives a new node its queue and its pacer.
func (n *node) boundCapacity(self facts.Member) {
	w := n.world
	p := &processor{node: n, capacity: w.capacity}
	n.processor = p
	if w.mutant.Pace.NoPacer {
		return
	}
	p.pacer = pace.New(pace.Config{
		Self: self, Now: n.Now, Send: p.sendMark, Enqueue: p.enqueue, Wake: p.wake, ReadAt: p.readAt,
		After: func(d time.Duration, f func()) { w.later(d, onNode{n, f}) },
	})
	n.Pace = p
	if !w.mutant.Pace.NeverExcuses {
		n.Lag = p.pacer.RecentLag
	}
}

// paced reports whether the node has a pacer.
func (n *node) paced() bool { return n.Pace != nil }

func (p *processor) enqueue(f func()) { p.push(job{arrival: script(f)}) }

// queued returns an arrival that puts a message into the queue.
func (p *processor) queued(message arrival) arrival {
	return onNode{p.node, func() { p.push(job{arrival: message, isMessage: true}) }}
}

func (p *processor) push(j job) {
	p.jobs = append(p.jobs, j)
	if j.isMessage {
		p.messages++
	}
	if len(p.jobs) == 1 {
		p.startJob()
	}
}

func (p *processor) startJob() {
	var takes time.Duration
	if p.jobs[0].isMessage {
		takes = time.Duration(float64(time.Second) / p.capacity)
	}
	p.node.world.later(takes, onNode{p.node, p.finishJob})
}

func (p *processor) finishJob() {
	j := p.jobs[0]
	j.arrive(p.node.world)
	p.jobs = p.jobs[1:]
	if j.isMessage {
		p.messages--
		p.handled++
	}
	if len(p.jobs) > 0 {
		p.startJob()
	}
}

// sendMark sends a mark on the link of the other messages. The receiving pacer puts the mark into its node's queue.
//
// A mark takes no time there. A world has far fewer calls than a real node, but as many marks that a timer repeats.
func (p *processor) sendMark(to facts.Member, m *pace.Mark) {
	p.node.transmit(facts.Address{}, facts.Address{Node: to}, func(there *node) arrival {
		return onNode{there, func() { there.processor.pacer.Receive(m) }}
	})
}

// readAt stands for the pongs of the link, which a running node sends however long its queue is.
func (p *processor) readAt(m facts.Member) Time {
	for _, other := range p.node.world.nodes {
		if other.View.Self == m && other.up && !other.suspended && !p.node.cutFrom[m.Name()] {
			return p.node.Now()
		}
	}
	return 0
}

func (p *processor) wake(d facts.Device) {
	p.enqueue(func() {
		if h := p.node.Home(d); h != nil {
			p.node.giveTurn(h)
		}
	})
}

// MayRepeat implements home.Pace.
func (p *processor) MayRepeat(to, via facts.Member) bool {
	return p.node.world.mutant.Pace.NeverHolds || p.pacer.MayRepeat(to, via)
}

// Behind implements home.Pace.
func (p *processor) Behind(m facts.Member) (from, until Time) {
	from, until = p.pacer.Behind(m) // the mutant sends the same marks
	if p.node.world.mutant.Pace.NeverExcuses {
		return 0, 0
	}
	return from, until
}

// tickHome handles the timer of a home, whose upkeep needs a turn. Package actors/homes has the same rule.
func (n *node) tickHome(h *host.Home, update func(*home.Step)) {
	if !n.paced() || n.world.mutant.Pace.NeverPostpones {
		n.giveTurn(h)
		return
	}
	urgent := h.Machine.UrgentDeadline()
	var peer facts.Member
	if h.Calls != nil {
		urgent = mono.Earliest(urgent, h.Calls.UrgentDeadline())
		peer = h.Calls.UpkeepNode(n.View)
	}
	if urgent != 0 && urgent <= n.Now() {
		n.AtHome(h, update)
		return
	}
	granted := n.processor.pacer.TakeTurn(h.Key, n.View.Owner(h.Key.User), peer)
	if granted {
		n.giveTurn(h)
	} else {
		setTimerAt(n, h, urgent, (*node).tickHome)
	}
}

func (n *node) giveTurn(h *host.Home) {
	n.HasTurn = true
	n.AtHome(h, h.Machine.Update)
	n.HasTurn = false
}
