package sim

import (
	"math"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// This file records the faults of nodes, and finds the calls and users that each fault has touched.

// period is a time span on the world's clock.
type period struct{ from, until Time }

func (p period) overlaps(o period) bool { return p.from <= o.until && o.from <= p.until }

const never = Time(math.MaxInt64 / 2)

// trouble is a fault of a node. It lasts until all nodes have noticed that the fault is over.
type trouble struct {
	period

	node   string
	cut    bool
	killed bool
}

// viewsAgree is how long nodes take to agree on the members after a fault has begun or ended.
const viewsAgree = 5 * time.Second

// noteTrouble records that a node is suspended or cut off for a time. A duration of 0 records a change of the members.
func (h *history) noteTrouble(n *node, lasts time.Duration, cut bool) {
	if h != nil {
		now := h.world.now
		h.troubles = append(h.troubles, trouble{period: period{now, now.Add(lasts + viewsAgree)}, node: n.name(), cut: cut})
	}
}

// noteKill records that a node's process has ended.
func (h *history) noteKill(n *node) {
	if h != nil {
		h.noteTrouble(n, 0, false)
		h.troubles[len(h.troubles)-1].killed = true
	}
}

// service is a node that has a home or the directory entry of a user.
type service struct {
	node string
	user invitation.User
}

// noteService records when a node has first served a user.
func (h *history) noteService(node string, u invitation.User) {
	if h.serves == nil {
		h.serves = map[service]Time{}
	}
	if s := (service{node, u}); h.serves[s] == 0 {
		h.serves[s] = h.world.now
	}
}

// troublesOf returns the faults, during a period, of the nodes that have had a home or the directory entry of one of
// the users.
func (h *history) troublesOf(during period, users ...invitation.User) (found []trouble) {
	for _, tr := range h.troubles {
		if !tr.overlaps(during) {
			continue
		}
		until := min(tr.until, during.until)
		if slices.ContainsFunc(users, func(u invitation.User) bool {
			since := h.serves[service{tr.node, u}]
			return since != 0 && since <= until
		}) {
			found = append(found, tr)
		}
	}
	return found
}

// troubled reports whether troublesOf finds a fault. A world without a history is a script, whose faults are all aimed
// at its users.
func (w *World) troubled(during period, users ...invitation.User) bool {
	if w.history == nil {
		return w.faults > 0
	}
	return len(w.history.troublesOf(during, users...)) > 0
}

// lifetime returns the time from the send of a call until the last of its phones has seen it end.
func (c *call) lifetime() period {
	life := period{c.sentAt, c.sentAt}
	for p := range c.parts {
		if c.endedAt[p] == 0 {
			return period{c.sentAt, p.world.now}
		}
		life.until = max(life.until, c.endedAt[p])
	}
	return life
}

// touched reports whether a node of the call has had a fault during the call.
func (w *World) touched(c *call) bool { return w.troubled(c.lifetime(), c.from.User, c.to) }

// separated reports whether a fault, or the long absence of one of its phones, has kept the sides of a call apart.
func (w *World) separated(c *call) bool {
	if w.history == nil {
		return w.faults > 0 || w.apart
	}
	return w.separatedDuring(c, c.lifetime())
}

// separatedDuring is separated for a part of the call's lifetime.
func (w *World) separatedDuring(c *call, during period) bool {
	for p := range c.parts {
		if p.backAt(during) != 0 {
			return true
		}
	}
	return w.troubled(during, c.from.User, c.to)
}

// longAbsence is how long a callee's home waits beyond a deadline for a caller that reconnects.
const longAbsence = 5 * time.Second

// noteAbsence records that the phone cannot connect for a time.
func (p *handset) noteAbsence(d time.Duration) {
	if w := p.world; w.history != nil {
		p.longAbsences = append(p.longAbsences, period{w.now, w.now.Add(d)})
	}
}

// backAt returns the end of the phone's last sleep or other long absence during a period; 0: it had none.
func (p *handset) backAt(during period) (at Time) {
	for _, away := range p.longAbsences {
		if away.from <= during.until && away.until.Add(maxWakeTime) >= during.from {
			at = max(at, away.until)
		}
	}
	return at
}

// atHome returns the periods during a fault in which the faulty node had the latest home of a phone.
func (h *history) atHome(p *handset, tr trouble) (periods []period) {
	until := never
	for _, c := range slices.Backward(h.connections) {
		if c.phone != p {
			continue
		}
		if both := (period{max(c.at, tr.from), min(until, tr.until)}); c.node.name() == tr.node && both.from < both.until {
			periods = append(periods, both)
		}
		until = c.at
	}
	return periods
}
