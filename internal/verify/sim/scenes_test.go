package sim

import (
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/invitation"
)

// Scenes in which one rule matters more often than in random worlds. Times and places are random.

// anyUser returns a user whose directory entry may be on any node.
func (w *World) anyUser() invitation.User { return invitation.User(fmt.Sprint("u", w.IntN(1000))) }

// callOffline has alice call bob, who is offline, from the first node.
func (w *World) callOffline() (alice, bob *handset, c *call) {
	alice, bob = w.phone("alice"+w.anyUser(), "a"), w.phone(w.anyUser(), "b")
	alice.connectTo(w.nodes[0])
	w.run(w.ms(1000, 7000))
	c = w.send(alice, bob.User, invitation.Timers{})
	w.run(w.ms(100, 2000))
	return alice, bob, c
}

// loginWhileCalled: bob connects while alice calls him.
func loginWhileCalled(w *World) {
	_, bob, _ := w.callOffline()
	bob.connect()
}

// callerMovesWhileItRings: alice changes networks, and her first node notices that late. Bob answers after a long time.
func callerMovesWhileItRings(w *World) {
	alice, bob := w.phone("alice"+w.anyUser(), "a"), w.phone(w.anyUser(), "b")
	alice.connectTo(w.nodes[0])
	bob.connect()
	w.run(time.Second)
	c := w.send(alice, bob.User, invitation.Timers{})
	w.run(w.ms(1000, 2000))
	alice.disconnect(w.ms(0, 20000), time.Hour)
	alice.connectTo(w.nodes[1])
	w.run(55 * time.Second)
	bob.answer(c, false)
}

// callerMovesFromSuspended: alice changes networks while her node is suspended, and cancels. Bob's part of the
// directory is lost together with the record of the cancel, and then bob connects.
func callerMovesFromSuspended(w *World) {
	alice, bob, c := w.callOffline()
	w.suspend(0, w.ms(4000, 6000))
	if alice.node != nil {
		alice.disconnect(25*time.Second, time.Hour)
	}
	alice.connectTo(w.nodes[1])
	w.run(w.ms(10, 500))
	c.cancel()
	w.run(time.Second)
	w.kill(2, 0)
	w.kill(3, 0)
	w.run(w.ms(1000, 2000))
	bob.connectTo(w.nodes[1])
}

// callerLostAtRefuse: bob refuses on one of two devices, and alice's node is lost at that moment.
func callerLostAtRefuse(w *World) {
	alice, bob := w.phone("alice", "a"), w.anyUser()
	alice.connectTo(w.nodes[0])
	first := w.phone(bob, "first")
	first.connectTo(w.nodes[1])
	w.run(time.Second)
	c := w.send(alice, bob, invitation.Timers{})
	w.run(time.Second)
	first.answer(c, true)
	w.run(w.ms(10, 80))
	w.kill(0, time.Second)
	w.phone(bob, "second").connectTo(w.nodes[2])
}

// callerMovesFromCutOff: alice's node is cut off from all others. She connects elsewhere and cancels, and her first
// node does not notice. Bob connects to that first node, which sends him to another node a second later.
func callerMovesFromCutOff(w *World) {
	alice, bob, c := w.callOffline()
	w.faults++
	for _, n := range w.nodes[1:] {
		w.nodes[0].cutFrom[n.name()], n.cutFrom["n0"] = true, true
	}
	w.checkMembersSoon(0, 0)
	alice.disconnect(25*time.Second, time.Hour)
	alice.connectTo(w.nodes[1])
	w.run(w.ms(3000, 4000))
	c.cancel()
	w.run(7 * time.Second)
	bob.connectTo(w.nodes[0])
	w.run(time.Second)
	bob.disconnect(0, w.ms(20, 1000))
	w.run(10 * time.Second)
	for _, n := range w.nodes {
		clear(n.cutFrom)
	}
	w.checkMembersSoon(0, 0)
}

// loginWaits: bob comes to a node that is suspended, gives up and connects to another one.
func loginWaits(w *World) {
	alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
	alice.connectTo(w.nodes[1])
	bob.connectTo(w.nodes[1])
	w.run(time.Second)
	w.suspend(0, w.ms(2000, 5000))
	bob.disconnect(0, time.Hour)
	bob.connectTo(w.nodes[0])
	w.run(w.ms(500, 1500))
	bob.disconnect(w.ms(0, 20000), time.Hour)
	bob.connectTo(w.nodes[1])
	w.run(20 * time.Second)
	w.send(alice, "bob", invitation.Timers{})
}

// callerLostAtConfirm: alice's node is lost while she confirms bob's accept, and bob's node may be lost, too.
func callerLostAtConfirm(w *World) {
	alice, bob := w.phone("alice", "a"), w.phone(w.anyUser(), "b")
	alice.connectTo(w.nodes[0])
	bob.connectTo(w.nodes[1])
	w.run(time.Second)
	c := w.send(alice, bob.User, invitation.Timers{})
	w.run(time.Second)
	bob.answer(c, false)
	w.run(w.ms(10, 80))
	w.kill(0, time.Second)
	if w.IntN(2) == 0 {
		w.kill(1, time.Second)
	}
}

// directoryLost: the node that has bob's part of the directory is lost, and alice calls him.
func directoryLost(w *World) {
	alice, bob := w.phone("alice", "a"), w.phone(w.anyUser(), "b")
	alice.connectTo(w.nodes[0])
	bob.connectTo(w.nodes[1])
	w.run(15 * time.Second)
	for i, n := range w.nodes[2:] {
		if n.View.Self == n.View.Owner(bob.User) {
			w.kill(2+i, time.Minute)
		}
	}
	w.run(w.ms(600, 3500))
	w.send(alice, bob.User, invitation.Timers{})
}

// bothAccept: bob accepts on two devices at once.
func bothAccept(w *World) { w.bothAnswer(false) }

// acceptAndRefuse: bob accepts on one device and refuses on the other.
func acceptAndRefuse(w *World) { w.bothAnswer(true) }

func (w *World) bothAnswer(refuse bool) {
	alice, first, second := w.phone("alice", "a"), w.phone("bob", "first"), w.phone("bob", "second")
	alice.connectTo(w.nodes[0])
	first.connectTo(w.nodes[1])
	second.connectTo(w.nodes[2])
	w.run(time.Second)
	c := w.send(alice, "bob", invitation.Timers{})
	w.run(time.Second)
	first.answer(c, false)
	w.run(w.ms(0, 30))
	second.answer(c, refuse)
}

// confirmAtTheLast: alice reconnects and confirms just as the accept window closes.
func confirmAtTheLast(w *World) {
	alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
	alice.connectTo(w.nodes[0])
	bob.connectTo(w.nodes[1])
	w.run(time.Second)
	c := w.send(alice, "bob", invitation.Timers{AcceptWindow: time.Second})
	w.run(time.Second)
	alice.disconnect(0, time.Hour)
	bob.answer(c, false)
	w.run(w.ms(980, 1020))
	alice.connectTo(w.nodes[0])
}

// callerBackAtTheLast: alice changes networks when bob's phone has been ringing for almost the whole ringing time.
func callerBackAtTheLast(w *World) {
	alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
	alice.connectTo(w.nodes[0])
	bob.connectTo(w.nodes[1])
	w.run(time.Second)
	w.send(alice, bob.User, invitation.Timers{
		NoResponse: time.Second, Expire: 10 * time.Second, AcceptWindow: time.Second,
	})
	w.run(w.ms(8000, 9500))
	alice.disconnect(0, time.Hour)
	alice.connectTo(w.nodes[2])
}

// callerStaysAway: alice's phone is away for longer than the grace, after which bob's phone has to stop ringing.
func callerStaysAway(w *World) {
	alice, bob, c := w.ringing(invitation.Timers{})
	alice.disconnect(0, 50*time.Second)
	w.run(config.Timers.Grace + 10*time.Second)
	if part := c.parts[bob]; part != nil && !part.Ended() {
		w.fail(Late, "bob's phone rings after the caller's grace")
	}
}

// loginAfterRefuse: bob refuses while alice's phone is silent, so that the invitation lingers. Then he logs in on
// another device.
func loginAfterRefuse(w *World) {
	alice, bob, c := w.ringing(invitation.Timers{})
	alice.Lose()
	bob.answer(c, true)
	w.run(2 * time.Second)
	w.phone("bob", "late").connect()
	w.run(2 * time.Second)
	alice.disconnect(0, time.Second)
}

// longConnected: alice and bob have been connected for half an hour when she calls him.
func longConnected(w *World) {
	alice, bob := w.phone("alice", "a"), w.phone(w.anyUser(), "b")
	alice.connect()
	bob.connect()
	w.run(30 * time.Minute)
	w.send(alice, bob.User, invitation.Timers{})
}

// secondLogin: a user may be logged in on one device, and bob logs in on a second device. The clock of the first
// device's node is ahead.
func secondLogin(w *World) {
	w.single = true
	for _, n := range w.nodes {
		n.newDirectory()
	}
	bob := w.anyUser()
	w.nodes[0].wallClock = w.ms(0, 3600_000)
	w.phone(bob, "first").connectTo(w.nodes[0])
	w.run(w.ms(2000, 5000))
	w.phone(bob, "second").connect()
	w.run(30 * time.Second)
	w.judgeAll()
}

// acceptAndLogout: bob logs out as soon as he receives the outcome "accepted", and the node that both users are
// connected to is lost.
func acceptAndLogout(w *World) {
	alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
	alice.connectTo(w.nodes[0])
	bob.connectTo(w.nodes[0])
	w.run(time.Second)
	c := w.send(alice, "bob", invitation.Timers{})
	w.run(time.Second)
	bob.answer(c, false)
	for c.endedAt[bob] == 0 && w.now < begin.Add(time.Minute) {
		w.run(time.Millisecond)
	}
	if part := c.parts[bob]; part != nil && part.End == device.Accepted {
		bob.handle(bob.Logout())
	}
	w.run(w.ms(0, 30))
	w.kill(0, time.Second)
}

// offerDelayed: the node with bob's part of the directory is suspended while alice calls him and cancels.
func offerDelayed(w *World) {
	alice, bob := w.phone(w.userOf(0), "a"), w.phone(w.userOf(2), "b")
	alice.connectTo(w.nodes[0])
	bob.connectTo(w.nodes[1])
	w.run(10 * time.Second)
	w.suspend(2, w.ms(1500, 2500))
	c := w.send(alice, bob.User, invitation.Timers{})
	w.run(w.ms(400, 600))
	c.cancel()
}

// callerMovesDuringLongPause: alice's node is suspended for longer than her call may ring. She connects elsewhere, and
// bob accepts.
func callerMovesDuringLongPause(w *World) {
	alice, bob, c := w.ringing(invitation.Timers{})
	w.suspend(0, w.ms(65_000, 80_000))
	alice.disconnect(0, time.Hour)
	alice.connectTo(w.nodes[2])
	w.run(10 * time.Second)
	bob.answer(c, false)
}

// callerLostAtConfirmOfLargeUser is callerLostAtConfirm with phones whose Logins hold too few reports.
func callerLostAtConfirmOfLargeUser(w *World) {
	callerLostAtConfirm(w)
	for _, p := range w.phones {
		p.smallLogin = true
	}
}

// raisedWelcomeIsMissed: alice's app is restarted on a node whose clock is behind, so that her login gets a higher
// epoch in a second Welcome. She has called bob by then, misses that Welcome, and connects to another node.
func raisedWelcomeIsMissed(w *World) {
	w.nodes[0].wallClock = time.Hour
	first, bob := w.phone(w.anyUser(), "a"), w.phone("bob", "b")
	first.connectTo(w.nodes[0])
	bob.connect()
	w.run(5 * time.Second)
	first.disconnect(0, time.Hour)
	first.Over = true
	w.run(5 * time.Second)
	alice := w.phone(first.User, "a")
	alice.connectTo(w.nodes[1])
	for alice.Stamp == 0 {
		w.run(time.Millisecond)
	}
	alice.welcomesToMiss = 1
	c := w.send(alice, "bob", invitation.Timers{})
	w.run(10 * time.Second)
	if part := c.parts[bob]; part != nil && part.Ended() {
		w.fail(Abandoned, "bob was told %v", part.Reason)
	}
}
