package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// story is a call from alice to bob on three nodes, played 50 times with different locations and delays.
type story struct {
	what   string
	do     func(w *World, alice, bob *handset, c *call)
	end    device.Event      // the final event on both sides
	reason invitation.Reason // the reason on both sides
	at     time.Duration     // from the send; 0: when bob has accepted
	late   time.Duration     // by how much it may be later
}

// killNode kills the node that a phone is connected to.
func (w *World) killNode(p *handset) {
	for i, n := range w.nodes {
		if n == p.node {
			w.kill(i, time.Second)
			return
		}
	}
}

var stories = []story{
	{
		"nobody answers", func(*World, *handset, *handset, *call) {}, device.Failed, invitation.Expired, time.Minute,
		time.Second,
	},
	{"the caller's node is lost while it rings", func(w *World, alice, bob *handset, c *call) {
		w.killNode(alice)
		w.run(5 * time.Second)
		bob.answer(c, false)
	}, device.Accepted, 0, 0, 0},
	{"the callee's node is lost while it rings", func(w *World, _, bob *handset, c *call) {
		w.killNode(bob)
		w.run(5 * time.Second)
		bob.answer(c, false)
	}, device.Accepted, 0, 0, 0},
	{"the callee's node is lost, and bob refuses", func(w *World, _, bob *handset, c *call) {
		w.killNode(bob)
		w.run(5 * time.Second)
		bob.answer(c, true)
	}, device.Refused, 0, 0, 0},
	{"the caller's node is lost, and alice cancels", func(w *World, alice, _ *handset, c *call) {
		w.killNode(alice)
		w.run(5 * time.Second)
		c.cancel()
	}, device.Canceled, invitation.CallerCanceled, 0, 0},
	{"all nodes are lost while it rings", func(w *World, _, bob *handset, c *call) {
		for i := range w.nodes {
			w.kill(i, time.Second)
		}
		w.run(10 * time.Second)
		bob.answer(c, false)
	}, device.Accepted, 0, 0, 0},
	{"all nodes are lost, and nobody answers", func(w *World, _, _ *handset, _ *call) {
		for i := range w.nodes {
			w.kill(i, time.Second)
		}
	}, device.Failed, invitation.Expired, time.Minute, time.Second},
	{"the caller's node is lost as bob accepts", func(w *World, alice, bob *handset, c *call) {
		bob.answer(c, false)
		w.killNode(alice)
	}, device.Accepted, 0, 0, 0},
	{"the callee's node is lost as bob accepts", func(w *World, _, bob *handset, c *call) {
		bob.answer(c, false)
		w.killNode(bob)
	}, device.Accepted, 0, 0, 0},
	{"each node drains while it rings", func(w *World, _, bob *handset, c *call) {
		for i := range w.nodes {
			w.drain(i)
			w.run(12 * time.Second)
		}
		bob.answer(c, false)
	}, device.Accepted, 0, 0, 0},
	{"alice changes networks as bob accepts, who has a second device", func(w *World, alice, bob *handset, c *call) {
		w.phone("bob", "other").connect()
		w.run(time.Second)
		bob.answer(c, false)
		w.run(w.ms(0, 60))
		alice.disconnect(time.Second, w.ms(0, 50))
	}, device.Accepted, 0, 0, 0},
	{"alice cancels and bob refuses while both are away", func(w *World, alice, bob *handset, c *call) {
		bob.disconnect(0, 8*time.Second)
		alice.disconnect(0, 2*time.Second)
		w.run(time.Second)
		c.cancel()
		bob.answer(c, true)
	}, device.Canceled, invitation.CallerCanceled, 0, 0},
	{"all nodes are lost, and alice is back after bob was told the end", func(w *World, alice, _ *handset, _ *call) {
		w.run(45 * time.Second)
		alice.disconnect(0, 25*time.Second)
		for i := range w.nodes {
			w.kill(i, time.Second)
		}
	}, device.Failed, invitation.Expired, time.Minute, 15 * time.Second},
	{"all nodes are lost, and bob is back after the end", func(w *World, _, bob *handset, _ *call) {
		bob.disconnect(0, 65*time.Second)
		for i := range w.nodes {
			w.kill(i, time.Second)
		}
	}, device.Failed, invitation.Expired, time.Minute, 10 * time.Second},
	{"the caller's node is lost, and the phone does not come back", func(w *World, alice, _ *handset, _ *call) {
		w.killNode(alice)
		alice.Over = true
		w.run(40 * time.Second)
		alice.Over = false
		alice.connect()
	}, device.Canceled, invitation.CallerGone, 30 * time.Second, 15 * time.Second},
	{
		"the caller's node is lost, then the callee accepts, and the caller's phone does not come back",
		func(w *World, alice, bob *handset, c *call) {
			for bob.node == alice.node {
				bob.disconnect(0, 0)
				w.run(time.Second)
			}
			w.killNode(alice)
			alice.Over = true
			w.run(5 * time.Second)
			bob.answer(c, false)
			w.run(35 * time.Second)
			alice.Over = false
			alice.connect()
		}, device.Failed, invitation.CallerOffline, 20 * time.Second, 40 * time.Second,
	},
}

// aliceAndBob returns two phones that are connected.
func (w *World) aliceAndBob() (alice, bob *handset) {
	alice, bob = w.phone("alice", "a"), w.phone("bob", "b")
	alice.connect()
	bob.connect()
	w.run(time.Second)
	return alice, bob
}

func TestStories(t *testing.T) {
	for _, s := range stories {
		t.Run(s.what, func(t *testing.T) {
			for seed := range uint64(50) {
				w := newWorld(seed, 3, Mutant{}, nil)
				alice, bob := w.aliceAndBob()
				c := w.send(alice, "bob", invitation.Timers{})
				w.run(time.Second)
				s.do(w, alice, bob, c)
				w.run(2 * time.Minute)
				w.judgeAll()
				for _, p := range []*handset{alice, bob} {
					part, took := c.parts[p], c.endedAt[p].Sub(c.sentAt)
					if w.failure.Kind != "" || part == nil || part.End != s.end || part.Reason != s.reason ||
						s.at != 0 && (took < s.at || took > s.at+s.late) {
						t.Fatalf("seed %d: %s was told %+v after %v; %+v", seed, p.User, part, took, w.failure)
					}
				}
			}
		})
	}
}

// TestSuspendedUntilAfterTheEnd: the node of the caller's phone is paused, the phone connects elsewhere, and bob
// accepts. When the node continues, the time to answer is over, and the node produces no second outcome.
func TestSuspendedUntilAfterTheEnd(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 3, Mutant{}, nil)
		alice, bob := w.aliceAndBob()
		for bob.node == alice.node {
			bob.disconnect(0, 0)
			w.run(time.Second)
		}
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(time.Second)
		node := alice.node
		w.suspend(slices.Index(w.nodes, node), 70*time.Second)
		if alice.node == node {
			alice.disconnect(0, time.Second)
		}
		w.run(20 * time.Second)
		bob.answer(c, false)
		for range 1_000 {
			w.run(100 * time.Millisecond)
			for _, v := range node.Invitations {
				if s := v.Machine.State(); s.Stage == protocol.Ended && s.Outcome != invitation.Accepted {
					t.Fatalf("seed %d: the earlier node has it end as %v, %v; alice was told %+v", seed, s.Outcome, s.Reason,
						c.parts[alice])
				}
			}
		}
	}
}

// TestRestart: the caller's app is started again while the call rings, and has forgotten the call. It connects to the
// same node or to another. The callee's phone stops ringing as soon as the caller's app has logged in.
func TestRestart(t *testing.T) {
	for seed := range uint64(100) {
		w := newWorld(seed, 3, Mutant{}, nil)
		alice, bob := w.aliceAndBob()
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(time.Second)
		alice.restart()
		w.run(4 * time.Second)
		if part := c.parts[bob]; part == nil || part.End != device.Canceled || part.Reason != invitation.CallerLoggedOut {
			t.Fatalf("seed %d: bob was told %+v", seed, part)
		}
	}
}

// TestOtherDeviceWhileAway: a user may be logged in on one device. Alice calls from her first device, which then goes
// away while she logs in on a second device. When the first device comes back, on another node, its login is over.
// Bob's phone stops ringing, and the first device gets the same outcome as bob.
func TestOtherDeviceWhileAway(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 3, Mutant{}, nil)
		w.single = true
		for _, n := range w.nodes {
			n.newDirectory()
		}
		first, second, bob := w.phone("alice", "first"), w.phone("alice", "second"), w.phone("bob", "b")
		first.connectTo(w.nodes[0])
		bob.connect()
		w.run(time.Second)
		c := w.send(first, "bob", invitation.Timers{})
		w.run(time.Second)
		first.disconnect(0, time.Hour)
		w.run(time.Second)
		second.connectTo(w.nodes[0])
		w.run(time.Second)
		first.connectTo(w.nodes[1])
		w.run(2 * time.Second)
		if a, b := c.parts[first], c.parts[bob]; !first.Over || a.Reason != invitation.CallerLoggedOut ||
			b.Reason != invitation.CallerLoggedOut {
			t.Fatalf("seed %d: alice was told %+v, bob %+v; %+v", seed, a, b, w.failure)
		}
	}
}

// TestBackAfterUnheardEnd: a user may be logged in on one device. Bob's first device is away while he logs in on a
// second one, and his part of the directory is lost. The first device has not heard that its login is over, comes back
// to its node and accepts. Both sides get the same outcome.
func TestBackAfterUnheardEnd(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 4, Mutant{}, nil)
		w.single = true
		lost, others := 0, []*node{}
		for i, n := range w.nodes {
			n.newDirectory()
			if n.View.Owner("bob") == n.View.Self {
				lost = i
			} else {
				others = append(others, n)
			}
		}
		alice, first, second := w.phone("alice", "a"), w.phone("bob", "first"), w.phone("bob", "second")
		alice.connectTo(others[0])
		first.connectTo(others[1])
		w.run(time.Second)
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(time.Second)
		first.disconnect(25*time.Second, time.Hour)
		second.connectTo(others[2])
		w.run(200 * time.Millisecond)
		w.kill(lost, time.Second)
		first.connectTo(others[1])
		w.run(50 * time.Millisecond)
		first.answer(c, false)
		w.run(2 * time.Minute)
		if a, b := c.parts[alice], c.parts[first]; a.End != device.Accepted || b.End != device.Accepted {
			t.Fatalf("seed %d: alice was told %+v, bob %+v; %+v", seed, a, b, w.failure)
		}
	}
}

// TestBackAfterTheEnd: a call has ended unanswered by the time the caller's phone reconnects. The callee's app was
// restarted, and was not shown the call. The caller gets the outcome at once.
func TestBackAfterTheEnd(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 3, Mutant{}, nil)
		alice, bob := w.aliceAndBob()
		c := w.send(alice, "bob", invitation.Timers{Expire: 5 * time.Second})
		w.run(time.Second)
		alice.disconnect(0, 10*time.Second)
		w.run(100 * time.Millisecond)
		bob.restart()
		w.run(12 * time.Second)
		if part := c.parts[alice]; part.Reason != invitation.Expired {
			t.Fatalf("seed %d: alice was told %+v", seed, part)
		}
	}
}

// TestBackBeforeDeadline: a node is lost. Alice calls a user who is offline, and changes networks shortly before the
// call expires. She still gets the outcome in time.
func TestBackBeforeDeadline(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 3, Mutant{}, nil)
		alice := w.phone("alice", "a")
		alice.connectTo(w.nodes[0])
		w.run(10 * time.Second)
		c := w.send(alice, "bob", invitation.Timers{NoResponse: 10 * time.Second})
		w.run(7 * time.Second)
		w.kill(1, time.Minute)
		w.run(2 * time.Second)
		alice.disconnect(0, 300*time.Millisecond)
		w.run(30 * time.Second)
		if part, took := c.parts[alice], c.endedAt[alice].Sub(c.sentAt); part.End != device.Failed || took > 11*time.Second {
			t.Fatalf("seed %d: alice was told %+v after %v", seed, part, took)
		}
	}
}

// TestColdStart: the only node is killed while a call rings, and is started again. Alice reconnects first, and has
// either canceled or already seen the call end. Bob gets the same outcome.
func TestColdStart(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 1, Mutant{}, nil)
		alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
		alice.connect()
		bob.connect()
		w.run(10 * time.Second)
		c := w.send(alice, "bob", invitation.Timers{Expire: 3 * time.Second})
		w.run(2 * time.Second)
		alice.disconnect(0, 2*time.Second)
		bob.disconnect(0, 4*time.Second)
		if seed%2 == 0 {
			c.cancel()
		}
		w.kill(0, 10*time.Millisecond)
		w.run(11 * time.Millisecond)
		w.nodes[0].Directory.ClusterStarted() // as it is alone
		w.run(15 * time.Second)
		if a, b := c.parts[alice], c.parts[bob]; w.failure.Kind != "" || !b.Ended() || a.End != b.End ||
			a.Reason != b.Reason {
			t.Fatalf("seed %d: alice was told %+v, bob %+v; %+v", seed, a, b, w.failure)
		}
	}
}

// TestCanceledAndLost: alice cancels just as bob accepts, and all nodes are lost before he learns of the cancel. Her
// phone has nothing more to report, so he learns that she is gone. That outcome is allowed.
func TestCanceledAndLost(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 3, Mutant{}, nil)
		alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
		alice.connectTo(w.nodes[0])
		bob.connectTo(w.nodes[1])
		w.run(10 * time.Second)
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(time.Second)
		bob.disconnect(0, 2*time.Second)
		c.cancel()
		bob.answer(c, false)
		w.run(time.Second)
		for i := range w.nodes {
			w.kill(i, 10*time.Millisecond)
		}
		w.run(time.Minute)
		if b := c.parts[bob]; w.failure.Kind != "" || b.End != device.Canceled || bob.answered != invitation.AlreadyEnd {
			t.Fatalf("seed %d: bob was told %+v and answered %v; %+v", seed, b, bob.answered, w.failure)
		}
	}
}

// TestEndedAndLost: a call expires while the phone of one side is away, and then all nodes are lost. When that phone is
// back nobody knows of the call, and both users are shown the same: that it has expired.
func TestEndedAndLost(t *testing.T) {
	for _, away := range []string{"alice", "bob"} {
		for seed := range uint64(50) {
			w := newWorld(seed, 3, Mutant{}, nil)
			alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
			alice.connectTo(w.nodes[0])
			bob.connectTo(w.nodes[1])
			w.run(10 * time.Second)
			c := w.send(alice, "bob", invitation.Timers{Expire: 3 * time.Second})
			w.run(time.Second)
			map[string]*handset{"alice": alice, "bob": bob}[away].disconnect(0, 6*time.Second)
			w.run(3 * time.Second)
			for i := range w.nodes {
				w.kill(i, 10*time.Millisecond)
			}
			w.run(10 * time.Second)
			if a, b := c.parts[alice], c.parts[bob]; w.failure.Kind != "" || a.Reason != invitation.Expired ||
				b.Reason != invitation.Expired {
				t.Fatalf("%s is away, seed %d: alice was told %+v, bob %+v; %+v", away, seed, a, b, w.failure)
			}
		}
	}
}

// TestEndsWhileBothMove: nobody answers a call. At about the time when alice gets the outcome, both phones leave a
// draining node. Bob gets the outcome as soon as he has reconnected.
func TestEndsWhileBothMove(t *testing.T) {
	for seed := range uint64(100) {
		w := newWorld(seed, 3, Mutant{}, nil)
		alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
		alice.connectTo(w.nodes[0])
		bob.connectTo(w.nodes[0])
		w.run(10 * time.Second)
		c := w.send(alice, "bob", invitation.Timers{Expire: 3 * time.Second})
		w.run(2900 * time.Millisecond)
		w.nodes[0].refuses = true
		bob.disconnect(0, 700*time.Millisecond)
		for c.endedAt[alice] == 0 {
			w.run(time.Millisecond)
		}
		w.run(w.ms(0, 20))
		alice.disconnect(0, 550*time.Millisecond)
		w.run(2 * time.Second)
		if a, b := c.parts[alice], c.parts[bob]; w.failure.Kind != "" || a.Reason != invitation.Expired ||
			b.Reason != invitation.Expired {
			t.Fatalf("seed %d: alice was told %+v, bob %+v; %+v", seed, a, b, w.failure)
		}
	}
}

// TestRefusedAndLost: bob has refused, and all nodes are lost before alice's send is answered, so that her phone sends
// again. He is not shown the call again, and she learns that he has refused.
func TestRefusedAndLost(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 3, Mutant{}, nil)
		alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
		alice.connectTo(w.nodes[0])
		bob.connectTo(w.nodes[1])
		w.run(10 * time.Second)
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(11 * time.Millisecond)
		alice.disconnect(time.Minute, 2*time.Second)
		w.run(500 * time.Millisecond)
		bob.answer(c, true)
		w.run(500 * time.Millisecond)
		for i := range w.nodes {
			w.kill(i, 10*time.Millisecond)
		}
		w.run(10 * time.Second)
		if a, b := c.parts[alice], c.parts[bob]; w.failure.Kind != "" || a.End != device.Refused || b.End != device.Refused {
			t.Fatalf("seed %d: alice was told %+v, bob %+v; %+v", seed, a, b, w.failure)
		}
	}
}

// TestCalleeGoneForGood: all nodes are lost while alice confirms bob's accept, and bob's phone is lost, too. His other
// device is connected, but knows nothing of the accept. Alice learns how it ended.
func TestCalleeGoneForGood(t *testing.T) {
	for seed := range uint64(100) {
		w := newWorld(seed, 3, Mutant{}, nil)
		alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
		alice.connect()
		bob.connect()
		w.phone("bob", "other").connect()
		w.run(time.Second)
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(time.Second)
		bob.answer(c, false)
		w.run(w.ms(10, 80))
		bob.Over = true
		for i := range w.nodes {
			w.kill(i, time.Second)
		}
		w.run(2 * time.Minute)
		if part := c.parts[alice]; !part.Ended() {
			t.Fatalf("seed %d: alice was told %+v", seed, part)
		}
	}
}

// TestBackAtEarlierHome: bob's app is started again as alice calls, so that the home of its first login has a copy of
// the call. The app receives the outcome "accepted" from another node. That node is lost together with the app's
// report, and the app connects to the first home again.
func TestBackAtEarlierHome(t *testing.T) {
	for seed := range uint64(100) {
		// The first home is not told that the call is over.
		w := newWorld(seed, 3, Mutant{Message: func(_ *node, m *facts.Message) bool {
			return m.Registered == nil || m.Registered.Place.Node == m.To.Node
		}}, nil)
		alice, first, bob := w.phone("alice", "a"), w.phone("bob", "b"), w.phone("bob", "b")
		alice.connectTo(w.nodes[2])
		first.connectTo(w.nodes[1])
		w.run(time.Second)
		first.disconnect(20*time.Second, time.Hour)
		first.Over = true
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(100 * time.Millisecond)
		bob.connectTo(w.nodes[0])
		w.run(time.Second)
		bob.answer(c, false)
		for c.endedAt[bob] == 0 && w.failure.Kind == "" {
			w.run(time.Millisecond)
		}
		w.kill(0, time.Minute)
		w.run(2 * time.Minute)
		if a, b := c.parts[alice], c.parts[bob]; w.failure.Kind != "" || a.End != device.Accepted ||
			b.End != device.Accepted {
			t.Fatalf("seed %d: alice was told %+v, bob %+v; %+v", seed, a, b, w.failure)
		}
	}
}

// TestBackAfterUnheardCancel: bob's phone changes networks while it rings, and its first node learns neither of the
// move nor of alice's cancel. When the phone returns to that node, the ended call is not shown again.
func TestBackAfterUnheardCancel(t *testing.T) {
	for seed := range uint64(50) {
		moved := false
		w := newWorld(seed, 3, Mutant{Message: func(n *node, m *facts.Message) bool {
			return !moved || m.To.Node != n.world.nodes[1].View.Self
		}}, nil)
		alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
		alice.connectTo(w.nodes[0])
		bob.connectTo(w.nodes[1])
		w.run(time.Second)
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(time.Second)
		moved = true
		bob.disconnect(25*time.Second, time.Hour)
		bob.connectTo(w.nodes[2])
		w.run(time.Second)
		c.cancel()
		w.run(time.Second)
		moved = false
		bob.disconnect(0, time.Hour)
		bob.connectTo(w.nodes[1])
		w.run(time.Minute)
		if c.parts[bob].Reason != invitation.CallerCanceled || w.failure.Kind != "" {
			t.Fatalf("seed %d: bob was told %+v; %+v", seed, c.parts[bob], w.failure)
		}
	}
}

// TestToldOneSide: the node of both phones is lost when bob has been told "accepted" and alice has not. Bob has another
// device elsewhere, or logs out at once.
func TestToldOneSide(t *testing.T) {
	for seed := range uint64(200) {
		w := newWorld(seed, 4, Mutant{}, nil)
		alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
		alice.connectTo(w.nodes[0])
		bob.connectTo(w.nodes[0])
		w.phone("bob", "other").connectTo(w.nodes[1])
		w.run(time.Second)
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(time.Second)
		bob.answer(c, false)
		for c.endedAt[bob] == 0 {
			w.run(time.Millisecond)
		}
		if seed%2 == 0 {
			bob.handle(bob.Logout())
		}
		w.kill(0, w.ms(1, 5000))
		w.run(3 * time.Minute)
		w.judgeAll()
		if a, b := c.parts[alice], c.parts[bob]; w.failure.Kind != "" || a.End != device.Accepted ||
			b.End != device.Accepted {
			t.Fatalf("seed %d: alice was told %+v, bob %+v; %+v", seed, a, b, w.failure)
		}
	}
}

// TestAcceptAfterTheEnd: bob accepts just as alice cancels, and loses his connection before the node has answered his
// accept. When he is back, the nodes have forgotten the call. He learns that he was late, not that the call does not
// exist.
func TestAcceptAfterTheEnd(t *testing.T) {
	for seed := range uint64(200) {
		w := newWorld(seed, 3, Mutant{}, nil)
		alice, bob := w.aliceAndBob()
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(time.Second)
		c.cancel()
		w.run(w.ms(0, 20))
		bob.answer(c, false)
		for !c.parts[bob].Ended() {
			w.run(time.Millisecond)
		}
		bob.disconnect(500*time.Millisecond, 10*time.Second)
		w.run(30 * time.Second)
		if w.failure.Kind != "" {
			t.Fatalf("seed %d: %+v", seed, w.failure)
		}
	}
}

// saysWhatPhoneSaid reports whether a message carries the news that a device shows the invitation, or that the caller's
// device has confirmed the accept.
func saysWhatPhoneSaid(sync *facts.Sync) bool {
	r := sync.Facts.Recipient("b0")
	if sync.Side == invitation.Caller {
		return r.Seen && r.Reply == protocol.NoRequest
	}
	return sync.Facts.State().Stage == protocol.Confirmed
}

// TestCost checks that an accepted call takes as many messages between nodes as docs/contributors/adr/0015-homes.md
// says.
func TestCost(t *testing.T) {
	for _, c := range []struct {
		nodes, devices int
		phones         time.Duration // how long phones take to acknowledge an offer, and to confirm an accept
		most           float64
	}{{1, 1, 0, 0}, {3, 1, 0, 5}, {5, 1, 0, 5.8}, {50, 1, 0, 7}, {5, 2, 0, 12}, {5, 1, 600 * time.Millisecond, 5.8}} {
		const calls = 300
		between := 0
		for seed := range uint64(calls) {
			late := map[*facts.Message]bool{}
			w := newWorld(seed, c.nodes, Mutant{Message: func(n *node, m *facts.Message) bool {
				if c.phones == 0 || late[m] || m.Sync == nil || !saysWhatPhoneSaid(m.Sync) {
					return true
				}
				late[m] = true
				n.world.later(c.phones, onNode{n, func() { n.Send(m) }})
				return false
			}}, nil)
			alice := w.phone("alice", "a")
			alice.connect()
			var bobs []*handset
			for i := range c.devices {
				bobs = append(bobs, w.phone("bob", invitation.Device(fmt.Sprint("b", i))))
				bobs[i].connect()
			}
			w.run(time.Second)
			before := w.peerMessages
			call := w.send(alice, "bob", invitation.Timers{})
			w.run(2 * time.Second)
			bobs[0].answer(call, false)
			w.run(time.Minute)
			w.judgeAll()
			if w.failure.Kind != "" || call.parts[alice].End != device.Accepted {
				t.Fatalf("seed %d: %+v; %+v", seed, call.parts[alice], w.failure)
			}
			between += w.peerMessages - before
		}
		if got := float64(between) / calls; got > c.most {
			t.Errorf("%d nodes, %d devices ring: %.1f messages between nodes for an accepted call, want %.1f at most", c.nodes,
				c.devices, got, c.most)
		} else {
			t.Logf("%d nodes, %d devices ring: %.1f messages between nodes for an accepted call", c.nodes, c.devices, got)
		}
	}
}
