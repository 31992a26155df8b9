package seats_test

import (
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/internal/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
)

// An act is something that happens to a call. It needs both apps to be at least of a kind.
type act struct {
	name  string
	needs kind
	play  func(w *world, a, b *app)
}

// episodes must not end the call. a is either user's app, and b is the other one.
var episodes = []act{
	{"a short tunnel", older, func(w *world, a, _ *app) {
		a.enterTunnel()
		w.wait(w.between(0, grace-10*time.Second))
		a.blocked, a.tunnel = false, false
	}},
	{"a node is killed", older, func(w *world, a, _ *app) {
		a.node.kill()
		w.wait(w.between(time.Second, grace))
	}},
	{"all nodes restart", older, func(w *world, _, _ *app) { w.killAll(w.between(0, grace)) }},
	{"all nodes restart with a new key while the hook is down", older, func(w *world, _, _ *app) {
		before := w.hook
		w.hook, w.config.Keys = isDown, &ticket.Keys{fmt.Append(nil, w.next())}
		w.killAll(time.Second)
		w.wait(3 * grace)
		w.hook = allows
		w.wait(20 * time.Second)
		w.hook = before
	}},
	{"all nodes restart with a second key", plain, func(w *world, _, _ *app) {
		w.config.Keys = &ticket.Keys{fmt.Append(nil, w.next()), (*w.config.Keys)[0]}
		w.killAll(time.Second)
	}},
	{"a quiet hour", plain, func(w *world, _, _ *app) { w.wait(time.Hour) }},
	{"all nodes are down", modern, func(w *world, _, _ *app) { w.killAll(w.outage()) }},
	{"the balancer is down", modern, func(w *world, _, _ *app) {
		w.loseBalancer()
		w.wait(w.outage())
	}},
	{"the token server of one side is down", modern, func(w *world, a, _ *app) {
		a.block()
		w.wait(w.outage())
		a.blocked = false
	}},
	{"the nodes are separated", modern, func(w *world, _, _ *app) {
		w.partitioned = true
		w.wait(w.outage())
		w.partitioned = false
	}},
	{"a reload", modern, func(_ *world, a, _ *app) { a.reload() }},
	{"both reload", modern, func(_ *world, a, b *app) {
		a.reload()
		b.reload()
	}},
	{"a restart of the app", modern, func(w *world, a, _ *app) {
		a.stop(false)
		w.wait(w.between(0, 40*time.Second))
		next := w.start(a.User, a.Name)
		w.wait(5 * time.Second)
		w.require(w.listed(a.User) == a.legID, "the call is not listed")
		next.join(a.legID)
	}},
	{"a move", modern, func(w *world, a, _ *app) { w.awaitMove(a, a.move()) }},
	{"a move from a lost node", modern, func(w *world, a, b *app) {
		// If both homes are lost, the new leg's clock comes from a ticket, and is only as good as the wall clocks.
		n := a.node
		if a.block(); n != b.node || w.skew < time.Second {
			w.guesses = w.guesses || n == b.node
			n.kill()
		}
		w.wait(10 * time.Second)
		next := a.move()
		w.wait(20 * time.Second)
		a.blocked = false
		w.awaitMove(a, next)
	}},
	{"both move", modern, func(w *world, a, b *app) {
		b.move()
		w.awaitMove(a, a.move())
	}},
	{"two devices join at once", modern, func(_ *world, a, _ *app) {
		a.move()
		a.move()
	}},
	{"a reload against a move", modern, func(w *world, a, _ *app) {
		next := a.move()
		a.reloadAs(a.Name)
		w.wait(grace)
		w.require(next.talks() || !next.leg.Answered(), "the page has taken the call back")
	}},
	{"a page reloads after its call has moved", modern, func(w *world, a, _ *app) {
		next := a.move()
		w.awaitMove(a, next)
		a.reload()
		w.wait(grace)
		w.require(next.talks(), "the page has taken the call back")
	}},
}

func (w *world) outage() time.Duration {
	return w.between(grace, [...]time.Duration{5 * time.Minute, longest - 30*time.Second}[w.IntN(2)])
}

func (w *world) killAll(down time.Duration) {
	for _, n := range w.nodes {
		n.kill()
	}
	w.wait(down)
	w.startNodes()
}

func (w *world) loseBalancer() {
	w.balancerDown = true
	for _, a := range w.apps {
		a.disconnect(0)
	}
}

func (a *app) block() {
	a.blocked = true
	a.disconnect(0)
}

// reload reloads a page, which is a new device unless the app names its devices.
func (a *app) reload() { a.reloadAs([...]invitation.Device{a.Name, a.w.newName()}[a.w.IntN(2)]) }

func (w *world) newName() invitation.Device { return invitation.Device(fmt.Sprint("d", w.next())) }

func (a *app) reloadAs(name invitation.Device) {
	a.stop(true)
	a.w.after(a.delay+a.w.between(0, 300*time.Millisecond), func() { a.w.start(a.User, name).join(a.legID) })
}

func (a *app) move() *app {
	next := a.w.start(a.User, a.w.newName())
	next.join(a.legID)
	return next
}

func (w *world) awaitMove(from, to *app) {
	w.wait(grace)
	end := from.leg.End()
	w.require(to.talks() && end != nil && end.Moved, "the new leg talks: %v; the earlier one has %+v", to.talks(), end)
}
