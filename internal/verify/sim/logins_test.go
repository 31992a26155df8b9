package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// loseOnce returns a world's mutant that loses the first message that matches the predicate.
func loseOnce(is func(*facts.Message) bool) Mutant {
	lost := false
	return Mutant{Message: func(_ *node, m *facts.Message) bool {
		if lost || !is(m) {
			return true
		}
		lost = true
		return false
	}}
}

// TestNewsOfLoginIsLost: bob connects while alice calls him, and the message that tells her invitation about it is
// lost. His phone still rings.
func TestNewsOfLoginIsLost(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 3, loseOnce(func(m *facts.Message) bool {
			return m.From.Device == facts.Device{User: "bob"} && m.Sync != nil && !m.Sync.CalleeOffline
		}), nil)
		alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
		alice.connect()
		w.run(10 * time.Second)
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(time.Second)
		bob.connect()
		w.run(time.Second)
		if c.parts[bob] == nil {
			t.Fatalf("seed %d: bob was not rung within a second", seed)
		}
	}
}

// TestAcceptedIsLost: bob's phone disconnects while it rings, so alice's invitation learns that he is offline. He
// reconnects to the same node and accepts, but the messages about both are lost. Alice still learns of the accept soon.
func TestAcceptedIsLost(t *testing.T) {
	for seed := range uint64(50) {
		back, accepted := false, false
		w := newWorld(seed, 3, Mutant{Message: func(_ *node, m *facts.Message) bool {
			if m.Sync == nil || !back {
				return true
			}
			first := m.Sync.Facts.Recipient("b").End == invitation.RemoteAccepted && !accepted
			accepted = accepted || first
			return !first && m.From.Device != facts.Device{User: "bob"}
		}}, nil)
		alice, bob := w.aliceAndBob()
		c, n := w.send(alice, "bob", invitation.Timers{}), bob.node
		w.run(time.Second)
		bob.disconnect(0, time.Hour)
		w.run(6 * time.Second)
		back = true
		bob.connectTo(n)
		w.run(time.Second)
		bob.answer(c, false)
		w.run(2 * time.Second)
		if part := c.parts[alice]; part.End != device.Accepted {
			t.Fatalf("seed %d: after two seconds alice was told %+v", seed, part)
		}
	}
}

// TestAnswerOfAwayHomeIsLost: a call has expired while alice's phone was away. Her phone reconnects to another node,
// and she cancels at that moment. Only the home of bob's phone knows the outcome, and his phone is away by then. That
// home's first answer is lost. Alice gets the same outcome as bob.
func TestAnswerOfAwayHomeIsLost(t *testing.T) {
	for seed := range uint64(50) {
		back := false
		lose := loseOnce(func(m *facts.Message) bool {
			return back && m.From.Device.User == "bob" && m.From.Device.Name != "" && m.Sync != nil
		})
		w := newWorld(seed, 3, lose, nil)
		alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
		alice.connectTo(w.nodes[0])
		bob.connectTo(w.nodes[1])
		w.run(time.Second)
		c := w.send(alice, "bob", invitation.Timers{Expire: 5 * time.Second})
		w.run(time.Second)
		alice.disconnect(0, time.Hour)
		w.run(6 * time.Second)
		bob.disconnect(0, time.Hour)
		w.run(time.Second)
		back = true
		c.cancel()
		alice.connectTo(w.nodes[2])
		w.run(10 * time.Second)
		if a, b := c.parts[alice], c.parts[bob]; a.Reason != invitation.Expired || b.Reason != invitation.Expired {
			t.Fatalf("seed %d: alice was told %+v, bob %+v; %+v", seed, a, b, w.failure)
		}
	}
}

// TestNewsOfMoveIsLost: alice changes networks. Her first node does not notice the disconnect, and the message that
// tells it about her new connection is lost. Her home on that node still stops.
func TestNewsOfMoveIsLost(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 3, loseOnce(func(m *facts.Message) bool {
			return m.Registered != nil && m.Registered.Place.Node != m.To.Node
		}), nil)
		alice := w.phone("alice", "a")
		alice.connectTo(w.nodes[0])
		w.run(time.Second)
		w.send(alice, "bob", invitation.Timers{})
		w.run(time.Second)
		alice.disconnect(25*time.Second, time.Hour)
		alice.connectTo(w.nodes[1])
		w.run(time.Second)
		if w.nodes[0].Home(alice.device()) != nil {
			t.Fatalf("seed %d: both nodes have a home of alice's phone", seed)
		}
	}
}

// oneDevice returns a world of three nodes in which a user may be logged in on one device. The wall clock of the first
// node is ahead.
func oneDevice(seed uint64, ahead time.Duration) *World {
	w := newWorld(seed, 3, Mutant{}, nil)
	w.single = true
	for _, n := range w.nodes {
		n.wallClock = 0
		n.newDirectory()
	}
	w.nodes[0].wallClock = ahead
	return w
}

// TestClockAhead: a user may be logged in on one device, the wall clock of one node is ahead, and the user logs in on a
// second device. The later login stays.
func TestClockAhead(t *testing.T) {
	for _, ahead := range []time.Duration{0, 500 * time.Millisecond, time.Minute, time.Hour} {
		for seed := range uint64(50) {
			w := oneDevice(seed, ahead)
			first, second := w.phone("bob", "first"), w.phone("bob", "second")
			first.connectTo(w.nodes[0])
			w.run(3 * time.Second)
			if seed%2 == 0 {
				first.handle(first.Logout())
				w.run(30 * time.Second)
			}
			second.connectTo(w.nodes[1])
			w.run(20 * time.Second)
			if second.Over || !first.Over || w.failure.Kind != "" {
				t.Fatalf("clock ahead by %v, seed %d: first ended: %v, second ended: %v; %+v", ahead, seed, first.Over, second.Over,
					w.failure)
			}
		}
	}
}

// TestRaisedNumberIsLost: bob logs in on a second device. The clock of the first device's node is ahead, so the epoch
// of his new login must be increased. He changes networks before he has received the new epoch, and comes back to the
// same node. He stays logged in.
func TestRaisedNumberIsLost(t *testing.T) {
	for seed := range uint64(50) {
		w := oneDevice(seed, time.Minute)
		first, second := w.phone("bob", "first"), w.phone("bob", "second")
		first.connectTo(w.nodes[0])
		w.run(3 * time.Second)
		second.connectTo(w.nodes[1])
		w.run(20 * time.Millisecond)
		before := second.Stamp
		w.run(5 * time.Second)
		second.Stamp = before
		second.disconnect(25*time.Second, time.Hour)
		second.connectTo(w.nodes[1])
		w.run(5 * time.Second)
		if second.Conn == 0 || w.failure.Kind != "" {
			t.Fatalf("seed %d: the second device is not connected: %+v", seed, w.failure)
		}
	}
}

// TestOlderNumber: bob starts his app again, and it connects to a node whose wall clock is behind. The app loses that
// connection before it has received an epoch above the epoch of its first login. It comes back to the first node, which
// has not noticed that the first connection is gone. The login succeeds.
func TestOlderNumber(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 3, Mutant{}, nil)
		w.nodes[0].wallClock, w.nodes[1].wallClock = time.Hour, 0
		alice, first, bob := w.phone("alice", "a"), w.phone("bob", "b"), w.phone("bob", "b")
		alice.connectTo(w.nodes[2])
		first.connectTo(w.nodes[0])
		w.run(3 * time.Second)
		first.disconnect(25*time.Second, time.Hour)
		cut := w.nodes[1].cutFrom
		cut["n0"], cut["n2"] = true, true
		bob.connectTo(w.nodes[1])
		w.run(50 * time.Millisecond)
		clear(cut)
		bob.disconnect(0, time.Hour)
		bob.connectTo(w.nodes[0])
		w.run(time.Second)
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(5 * time.Second)
		if bob.Conn == 0 || c.parts[bob] == nil || w.failure.Kind != "" {
			t.Fatalf("seed %d: bob is connected: %v, and rings: %v; %+v", seed, bob.Conn != 0, c.parts[bob] != nil, w.failure)
		}
	}
}

// TestLoginAfterLoss: a user may be logged in on one device. The first device's login got its epoch from a clock that
// was ahead. All nodes were lost since then, so nobody knows the time of that login. Then the user logs in on a second
// device, while the first device is either connected or away. The second device stays logged in.
func TestLoginAfterLoss(t *testing.T) {
	for seed := range uint64(50) {
		w := oneDevice(seed, time.Hour)
		first, second := w.phone("bob", "first"), w.phone("bob", "second")
		first.connectTo(w.nodes[0])
		w.run(3 * time.Second)
		for i := range w.nodes {
			w.kill(i, time.Second)
		}
		w.run(15 * time.Second)
		if seed%2 == 0 {
			first.disconnect(0, time.Hour)
			w.run(time.Second)
		}
		second.connect()
		w.run(5 * time.Second)
		if second.Conn == 0 || w.failure.Kind != "" {
			t.Fatalf("seed %d: the second device is connected: %v; %+v", seed, second.Conn != 0, w.failure)
		}
	}
}

// TestBothMoveAtAccept: bob accepts on one of two devices. When his other device has learned of the accept, alice's
// phone and the accepting phone change networks at the same moment, so for a moment only the other device knows of the
// call. The call is still accepted.
func TestBothMoveAtAccept(t *testing.T) {
	for seed := range uint64(200) {
		w := newWorld(seed, 4, Mutant{}, nil)
		alice, bob, other := w.phone("alice", "a"), w.phone("bob", "b"), w.phone("bob", "other")
		alice.connectTo(w.nodes[0])
		bob.connectTo(w.nodes[1])
		other.connectTo(w.nodes[2])
		w.run(time.Second)
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(time.Second)
		bob.answer(c, false)
		w.run(w.ms(5, 15))
		alice.disconnect(25*time.Second, time.Hour)
		for c.endedAt[other] == 0 && w.now < begin.Add(3*time.Second) {
			w.run(time.Millisecond)
		}
		bob.disconnect(25*time.Second, 20*time.Millisecond)
		alice.connectTo(w.nodes[1])
		w.run(2 * time.Second)
		if a, b := c.parts[alice], c.parts[bob]; a.End != device.Accepted || b.End != device.Accepted {
			t.Fatalf("seed %d: alice was told %+v, bob %+v; %+v", seed, a, b, w.failure)
		}
	}
}

// TestWelcomeIsLost: while the call rings, alice's phone changes networks, to the node that has her part of the
// directory. That node is lost before the phone has received the epoch of its connection, so the next connection gets
// the same epoch. Bob accepts, and both sides learn that.
func TestWelcomeIsLost(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 4, Mutant{}, nil)
		alice, bob := w.phone(invitation.User(fmt.Sprint("alice", seed)), "a"), w.phone("bob", "b")
		owner := slices.IndexFunc(w.nodes, func(n *node) bool { return n.View.Owner(alice.User) == n.View.Self })
		alice.connectTo(w.nodes[(owner+1)%4])
		bob.connectTo(w.nodes[(owner+2)%4])
		w.run(time.Second)
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(time.Second)
		before := alice.Stamp
		alice.disconnect(25*time.Second, time.Hour)
		alice.connectTo(w.nodes[owner])
		w.run(100 * time.Millisecond)
		alice.Stamp = before
		w.kill(owner, time.Second)
		w.run(5 * time.Second)
		bob.answer(c, false)
		w.run(5 * time.Second)
		if a, b := c.parts[alice], c.parts[bob]; a.End != device.Accepted || b.End != device.Accepted {
			t.Fatalf("seed %d: alice was told %+v, bob %+v; %+v", seed, a, b, w.failure)
		}
	}
}

// TestLateAnswer: while alice calls bob, his part of the directory is lost. An answer from the lost owner arrives late,
// when the new owner does not know yet who is calling. Bob's phone connects elsewhere, and he can accept.
func TestLateAnswer(t *testing.T) {
	for seed := range uint64(50) {
		apart := false
		w := newWorld(seed, 4, Mutant{Message: func(_ *node, m *facts.Message) bool {
			return !apart || m.To.Device != facts.Device{User: "bob"} || m.Sync == nil
		}}, nil)
		var others []int // without bob's part of the directory
		lost := 0
		for i, n := range w.nodes {
			if n.View.Owner("bob") == n.View.Self {
				lost = i
			} else {
				others = append(others, i)
			}
		}
		alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
		alice.connectTo(w.nodes[others[0]])
		bob.connectTo(w.nodes[others[1]])
		w.run(time.Second)
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(time.Second)
		apart = true
		late := facts.Message{
			From: facts.Address{Node: w.nodes[lost].View.Self, Device: facts.Device{User: "bob"}},
			To:   facts.Address{Node: alice.node.View.Self, Device: alice.device()},
			Sync: &facts.Sync{ID: c.id, Side: invitation.Caller},
		}
		w.kill(lost, time.Hour)
		w.run(4 * time.Second)
		alice.node.receive(&late)
		apart = false
		w.run(3 * time.Second)
		bob.disconnect(25*time.Second, time.Hour)
		bob.connectTo(w.nodes[others[2]])
		w.run(time.Second)
		bob.answer(c, false)
		w.run(2 * time.Second)
		if part := c.parts[bob]; part.End != device.Accepted || w.failure.Kind != "" {
			t.Fatalf("seed %d: bob was told %+v; %+v", seed, part, w.failure)
		}
	}
}

// TestSameNumber: a phone loses its connection before it has received the connection's epoch, so it sends an earlier
// epoch when it reconnects. It reconnects to the same node, or to a restarted node with the same name. The phone still
// rings.
func TestSameNumber(t *testing.T) {
	for seed := range uint64(100) {
		w := newWorld(seed, 3, Mutant{}, nil)
		user := invitation.User(fmt.Sprint("bob", seed))
		alice, bob := w.phone("alice", "a"), w.phone(user, "b")
		alice.connectTo(w.nodes[1])
		bob.connectTo(w.nodes[0])
		w.run(time.Second)
		bob.disconnect(0, time.Hour)
		w.run(time.Second)
		before := bob.Stamp
		bob.connectTo(w.nodes[0])
		w.run(200 * time.Millisecond)
		bob.Stamp = before
		bob.disconnect(0, time.Hour)
		if seed%2 == 0 {
			w.nodes[0].up = false
			w.nodes[0] = w.start("n0", 2)
			w.checkMembersSoon(0, 0)
		}
		w.run(3 * time.Second)
		bob.connectTo(w.nodes[0])
		w.run(10 * time.Second)
		c := w.send(alice, user, invitation.Timers{})
		w.run(40 * time.Second)
		if c.parts[bob] == nil {
			t.Fatalf("seed %d: %s is online and was not rung", seed, user)
		}
	}
}

// TestNodeDiesBeforeItsWelcome: a phone connects to a node while a call rings. The node dies after the other side has
// learned of that connection, but before the phone has received its Welcome. The phone's next connection gets the same
// epoch. The call goes on, and is accepted.
func TestNodeDiesBeforeItsWelcome(t *testing.T) {
	for _, side := range []invitation.Side{invitation.Caller, invitation.Callee} {
		for seed := range uint64(20) {
			w := newWorld(seed, 5, Mutant{}, nil)
			alice, bob, c := w.ringing(invitation.Timers{})
			p := alice
			if side == invitation.Callee {
				p = bob
			}
			stamp := p.Stamp
			p.disconnect(0, time.Hour)
			p.connectTo(w.nodes[4])
			w.run(time.Second)
			p.Stamp = stamp
			p.disconnect(0, time.Hour)
			w.kill(4, time.Hour)
			w.run(3 * time.Second)
			for _, n := range w.nodes {
				n.newDirectory() // the node had the user's part of it, too
			}
			p.connectTo(w.nodes[2])
			w.run(40 * time.Second)
			bob.answer(c, false)
			w.run(time.Second)
			if !accepted(c.parts[alice]) || !accepted(c.parts[bob]) || w.failure.Kind != "" {
				t.Fatalf("%v, seed %d: alice was told %+v, bob %+v; %+v", side, seed, c.parts[alice], c.parts[bob], w.failure)
			}
		}
	}
}

// TestLoginWhileTheCallersNodeIsSuspended: bob connects while alice's node is suspended, and the directory cannot tell
// her node about him. His phone rings soon after the node continues.
func TestLoginWhileTheCallersNodeIsSuspended(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 3, Mutant{}, nil)
		alice, bob := w.phone("alice", "a"), w.phone(w.userOf(1), "b")
		alice.connectTo(w.nodes[0])
		w.run(10 * time.Second)
		c := w.send(alice, bob.User, invitation.Timers{})
		w.run(time.Second)
		w.suspend(0, 12*time.Second)
		w.run(8 * time.Second)
		bob.connectTo(w.nodes[2])
		w.run(7 * time.Second)
		if c.parts[bob] == nil {
			t.Fatalf("seed %d: bob's phone does not ring 3 s after the node has continued; %+v", seed, w.failure)
		}
	}
}
