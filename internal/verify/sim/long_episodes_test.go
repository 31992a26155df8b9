package sim

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
)

// An act is something that happens to a call. It needs both apps to be at least of a kind.
type act struct {
	name  string
	needs appKind
	play  func(w *longCall, a, b *talker)
}

// episodes must not end the call. a is either user's app, and b is the other one.
var episodes = []act{
	{"a short tunnel", olderApp, func(w *longCall, a, _ *talker) {
		a.enterTunnel()
		w.wait(w.between(0, callGrace-10*time.Second))
		a.leaveTunnel()
	}},
	{"a node is killed", olderApp, func(w *longCall, a, _ *talker) {
		down := w.between(time.Second, callGrace)
		w.killFor(a.phone.node, down)
		w.wait(down)
	}},
	{"all nodes restart", olderApp, func(w *longCall, _, _ *talker) { w.restartAll(w.between(0, callGrace)) }},
	{"all nodes restart with a new key while the hook is down", olderApp, func(w *longCall, _, _ *talker) {
		before := w.hook
		w.hook, w.talks.config.Keys = hookIsDown, &ticket.Keys{[]byte(w.newName("key"))}
		w.restartAll(time.Second)
		w.wait(3 * callGrace)
		w.hook = hookAllows
		w.wait(20 * time.Second)
		w.hook = before
	}},
	{"all nodes restart with a second key", plainApp, func(w *longCall, _, _ *talker) {
		w.talks.config.Keys = &ticket.Keys{[]byte(w.newName("key")), (*w.talks.config.Keys)[0]}
		w.restartAll(time.Second)
	}},
	{"a quiet hour", plainApp, func(w *longCall, _, _ *talker) { w.wait(time.Hour) }},
	{"all nodes are down", modernApp, func(w *longCall, _, _ *talker) { w.restartAll(w.outage()) }},
	{"the balancer is down", modernApp, func(w *longCall, _, _ *talker) {
		w.loseBalancer()
		w.wait(w.outage())
	}},
	{"the token server of one side is down", modernApp, func(w *longCall, a, _ *talker) {
		a.block()
		w.wait(w.outage())
		a.phone.blocked = false
	}},
	{"the nodes are separated", modernApp, func(w *longCall, _, _ *talker) {
		w.envelopes.separated = true
		w.wait(w.outage())
		w.envelopes.separated = false
	}},
	{"a reload", modernApp, func(w *longCall, a, _ *talker) { w.reload(a) }},
	{"both reload", modernApp, func(w *longCall, a, b *talker) {
		w.reload(a)
		w.reload(b)
	}},
	{"a restart of the app", modernApp, func(w *longCall, a, _ *talker) {
		a.stop(false)
		w.wait(w.between(0, 40*time.Second))
		next := w.start(a.phone.User, a.phone.Device)
		w.wait(5 * time.Second)
		listed := w.listed(a.phone.User)
		w.require(listed != nil && listed.LegID == a.current.legID, "the call is not listed")
		next.join(listed)
	}},
	{"a move", modernApp, func(w *longCall, a, _ *talker) { w.awaitMove(a, w.move(a)) }},
	{"a move from a lost node", modernApp, func(w *longCall, a, b *talker) {
		// If both homes are lost, the new leg's clock comes from a ticket, and is only as good as the wall clocks.
		n := a.phone.node
		a.block()
		if n != b.phone.node || w.maxSkew < time.Second {
			w.guesses = w.guesses || n == b.phone.node
			w.killFor(n, 90*time.Second)
		}
		w.wait(10 * time.Second)
		next := w.move(a)
		w.wait(20 * time.Second)
		a.phone.blocked = false
		w.awaitMove(a, next)
	}},
	{"both move", modernApp, func(w *longCall, a, b *talker) {
		w.move(b)
		w.awaitMove(a, w.move(a))
	}},
	{"two devices join at once", modernApp, func(w *longCall, a, _ *talker) {
		w.move(a)
		w.move(a)
	}},
	{"a reload against a move", modernApp, func(w *longCall, a, _ *talker) {
		next := w.move(a)
		w.reloadAs(a, a.phone.Device)
		w.wait(callGrace)
		w.require(next.inCall() || !next.current.Answered(), "the page has taken the call back")
	}},
	{"a page reloads after its call has moved", modernApp, func(w *longCall, a, _ *talker) {
		next := w.move(a)
		w.awaitMove(a, next)
		w.reload(a)
		w.wait(callGrace)
		w.require(next.inCall(), "the page has taken the call back")
	}},
}

func (w *longCall) outage() time.Duration {
	return w.between(callGrace, [...]time.Duration{5 * time.Minute, longest - 30*time.Second}[w.IntN(2)])
}

func (w *longCall) awaitMove(from, to *talker) {
	w.wait(callGrace)
	end := from.current.End()
	w.require(to.inCall() && end != nil && end.Moved, "the new leg talks: %v; the earlier one has %+v", to.inCall(), end)
}
