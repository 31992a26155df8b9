package sim

import (
	"cmp"
	"slices"
	"time"

	legs "github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file has the steps from which the scripts of long calls and parties are made.

// longest is how long a call survives without a node.
const longest = invitation.MaxAbsence

// start starts an app on a device.
func (w *longCall) start(user invitation.User, device invitation.Device) *talker {
	p := w.phone(user, device)
	p.connect()
	return p.talker
}

func (w *longCall) newDevice() invitation.Device { return invitation.Device(w.newName("d")) }

// stop closes the page, which logs out, or kills the app.
func (a *talker) stop(logsOut bool) {
	if logsOut {
		a.phone.send(&protocol.Up{Logout: true})
	}
	a.phone.kill(0)
}

// drop breaks the connection, which the node notices after a time.
func (a *talker) drop(noticed time.Duration) {
	a.phone.disconnect(noticed, a.phone.world.between(0, time.Second))
}

// block keeps the app from all nodes. Its media goes on.
func (a *talker) block() {
	a.phone.blocked = true
	a.drop(0)
}

// enterTunnel stops all packets of the app, and returns when its node has got the last pong.
func (a *talker) enterTunnel() (lastPong Time) {
	w := a.phone.world
	sincePong := w.between(0, keepAlive-2*time.Second)
	lastPong = w.now.Add(-sincePong)
	a.talks.fallSilent(a.phone, lastPong)
	a.phone.blocked, a.tunnel = true, true
	a.drop(idleLimit - sincePong)
	return lastPong
}

func (a *talker) leaveTunnel() { a.phone.blocked, a.tunnel = false, false }

// reload reloads a page, which is a new device unless the app names its devices.
func (w *longCall) reload(a *talker) {
	w.reloadAs(a, [...]invitation.Device{a.phone.Device, w.newDevice()}[w.IntN(2)])
}

func (w *longCall) reloadAs(a *talker, name invitation.Device) {
	saved := a.saved()
	a.stop(true)
	w.after(a.phone.latency+w.between(0, 300*time.Millisecond), func() { w.start(a.phone.User, name).join(saved) })
}

// move makes another device of the app's user take the call, and returns that device's app.
func (w *longCall) move(a *talker) *talker {
	next := w.start(a.phone.User, w.newDevice())
	next.join(a.saved())
	return next
}

func (w *longCall) loseBalancer() {
	w.balancerDown = true
	for _, a := range w.apps {
		a.drop(0)
	}
}

// killFor kills a node, and starts it again after a time.
func (w *longCall) killFor(n *node, down time.Duration) { w.kill(slices.Index(w.nodes, n), down) }

// killAll kills all nodes, and starts them again after a time.
func (w *longCall) killAll(down time.Duration) {
	for i := range w.nodes {
		w.kill(i, down)
	}
}

// restartAll is killAll, and returns when the nodes have started.
func (w *longCall) restartAll(down time.Duration) {
	w.killAll(down)
	w.wait(down)
}

// setClocks sets how far the wall clocks of all nodes are ahead.
func (w *longCall) setClocks(ahead time.Duration) {
	for _, n := range w.nodes {
		n.callSkew = ahead
	}
}

// atHomes gives an input to each home of a user that has calls.
func (w *longCall) atHomes(user invitation.User, input func(*legs.Home, *legs.Step)) {
	for _, n := range w.nodes {
		if !n.up || n.suspended {
			continue
		}
		for _, h := range slices.Clone(n.Homes) {
			if h.Key.User == user && h.Calls != nil {
				n.AtCalls(h.Key, input)
			}
		}
	}
}

// owns reports whether the node runs and believes that it has a user's part of the directory.
func (n *node) owns(user invitation.User) bool { return n.up && n.View.Owner(user) == n.View.Self }

func (w *longCall) busy(user invitation.User) bool {
	return slices.ContainsFunc(w.nodes, func(n *node) bool {
		return n.owns(user) && len(n.Directory.BusyDevices(n.Now(), n.View.Members, user)) > 0
	})
}

// listed returns the call that a user can join, or nil.
func (w *longCall) listed(user invitation.User) (found *invitation.OngoingCall) {
	for _, n := range w.nodes {
		if calls := n.Listings.Of(n.Now(), user); len(calls) > 0 && n.owns(user) {
			found = &calls[0]
		}
	}
	w.atHomes(user, func(h *legs.Home, s *legs.Step) {
		for _, c := range h.Calls(s) {
			found = cmp.Or(c.Ongoing, found)
		}
	})
	return found
}

// requireOver waits until everything is over, and checks that no app and no node keeps the call.
func (w *longCall) requireOver() {
	w.wait(longest + 10*time.Minute)
	w.require(len(w.talkers()) == 0, "an app is still in the call")
	for _, user := range append(slices.Clone(everybody), w.stranger) {
		w.require(!w.busy(user), "%s is still busy", user)
		w.require(w.listed(user) == nil, "%s can still join", user)
		w.atHomes(user, func(*legs.Home, *legs.Step) { w.require(false, "a home of %s keeps the call", user) })
	}
}
