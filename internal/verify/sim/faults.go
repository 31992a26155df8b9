package sim

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/home"
)

// kill kills a node's process, and starts it again after a time.
func (w *World) kill(i int, again time.Duration) {
	n := w.nodes[i]
	if !n.up {
		return
	}
	n.crash()
	w.checkMembersSoon(600*time.Millisecond, 600*time.Millisecond)
	w.after(again, func() {
		w.log("%s is started again", n.name())
		w.history.noteTrouble(n, 0, false)
		started := w.start(n.name(), n.View.Self.Start()+1)
		started.cutFrom, started.refuses = n.cutFrom, true
		w.nodes[i] = started
		w.after(600*time.Millisecond, func() { started.refuses = false })
		w.checkMembersSoon(600*time.Millisecond, 50*time.Millisecond)
	})
}

// crash ends a node's process.
func (n *node) crash() {
	w := n.world
	w.log("%s is killed", n.name())
	w.faults++
	w.history.noteKill(n)
	n.up = false
	w.backEnd.lose(n)
	for _, c := range w.calls {
		if n.Invitation(c.id) != nil && !c.known() {
			c.overAt = 0 // the outcome is lost with the node, so the call continues
		}
	}
	for _, p := range w.phones {
		if p.node == n {
			p.disconnect(0, w.ms(20, 3000))
		}
	}
}

// drain hands a node's part of the directory to the other nodes, moves its phones to them, and then stops the node.
func (w *World) drain(i int) {
	n := w.nodes[i]
	if !n.up || n.refuses {
		return
	}
	w.log("%s drains", n.name())
	w.faults++
	w.history.noteTrouble(n, 0, false)
	n.refuses, n.draining = true, true
	n.checkMembers()
	w.checkMembersSoon(0, 0)
	for _, p := range w.phones {
		if p.node == n {
			w.after(w.ms(0, 2000), func() {
				if p.node == n {
					p.disconnect(0, w.ms(20, 500))
				}
			})
		}
	}
	w.after(3*time.Second, func() { w.kill(i, w.ms(500, 5000)) })
}

// longPause is the shortest pause that the engine reports to calls.
const longPause = 3 * time.Second

// suspend pauses a node's process.
func (w *World) suspend(i int, d time.Duration) {
	n := w.nodes[i]
	if !n.up || n.suspended {
		return
	}
	w.log("%s is suspended for %v", n.name(), d)
	w.faults++
	w.history.noteTrouble(n, d, false)
	n.suspended = true
	w.checkMembersSoon(3*time.Second, 3*time.Second)
	for _, p := range w.phones {
		if p.node != n {
			continue
		}
		p.watchSilence()
		if w.IntN(2) == 0 { // it may also change networks
			w.after(w.ms(0, int(d/time.Millisecond)), func() {
				if p.node == n {
					p.disconnect(0, w.ms(20, 1000))
				}
			})
		}
	}
	w.after(d, func() {
		w.log("%s continues", n.name())
		n.suspended = false
		if d >= longPause {
			n.PausedAt = n.Now().Add(-d)
		}
		if d > home.MaxPause {
			n.quietUntil = n.Now().Add(home.QuietAfterPause)
			n.resumedAt = n.Now()
			n.membersChanged()
			n.viewChanged()
			w.later(home.QuietAfterPause, onNode{n, n.viewChanged})
		}
		waiting := n.waiting
		n.waiting = nil
		for _, a := range waiting {
			a.arrive(w)
		}
		w.checkMembersSoon(3*time.Second, 200*time.Millisecond)
	})
}

// cut cuts a node off from some others, in both directions or one.
func (w *World) cut(i int, d time.Duration) {
	n := w.nodes[i]
	w.faults++
	w.cuts++
	w.history.noteTrouble(n, d, true)
	oneWay := w.IntN(3) == 0
	var others []*node
	for _, o := range w.nodes {
		if o != n && w.IntN(3) > 0 {
			others = append(others, o)
			n.cutFrom[o.name()] = true
			if !oneWay {
				o.cutFrom[n.name()] = true
			}
			w.log("%s is cut off from %s, in one direction: %v", n.name(), o.name(), oneWay)
		}
	}
	w.checkMembersSoon(3*time.Second, 3*time.Second)
	w.after(d, func() {
		w.log("%s is no longer cut off", n.name())
		w.after(3*time.Second, func() { w.cuts-- })
		for _, o := range others {
			delete(n.cutFrom, o.name())
			delete(o.cutFrom, n.name())
		}
		w.checkMembersSoon(3*time.Second, 200*time.Millisecond)
	})
}
