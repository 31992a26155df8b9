package sim

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// lateOffer: bob changes networks while alice calls him. While an offer is on its way to his new home, she cancels, and
// every machine that knew of the call forgets it.
func lateOffer(seed uint64, delay time.Duration) (w *World, bob *handset, c *call) {
	var late *facts.Message
	moved := false
	w = newWorld(seed, 3, Mutant{Message: func(n *node, m *facts.Message) bool {
		switch {
		case m.Sync == nil || m == late:
			return true
		case !moved: // no offer arrives
			return m.To.Device.User != "bob" || m.To.Device.Name == ""
		case m.Route == facts.Forwarded && late == nil:
			late = m
			w.after(0, c.cancel)
			w.later(delay, onNode{n, func() { n.Send(m) }})
		}
		return m.Route != facts.Forwarded && m.From.Device != facts.Device{User: "bob"}
	}}, nil)
	alice := w.phone("alice", "a")
	bob = w.phone("bob", "b")
	alice.connectTo(w.nodes[0])
	bob.connectTo(w.nodes[1])
	w.run(10 * time.Second)
	c = w.send(alice, "bob", invitation.Timers{})
	w.run(500 * time.Millisecond)
	moved = true
	bob.disconnect(0, time.Hour)
	bob.connectTo(w.nodes[2])
	w.run(5 * time.Second)
	return w, bob, c
}

// TestLateOffer: after an offer that is a little late the phone rings for a moment only. After a much later offer it
// does not ring.
func TestLateOffer(t *testing.T) {
	for seed := range uint64(50) {
		w, bob, c := lateOffer(seed, 400*time.Millisecond)
		if part := c.parts[bob]; part == nil || !part.Ended() || c.endedAt[bob].Sub(c.shownAt[bob]) > time.Second {
			t.Fatalf("seed %d: after the call bob was told %+v; %+v", seed, part, w.failure)
		}
		w, bob, c = lateOffer(seed, 2500*time.Millisecond)
		w.run(10 * time.Minute)
		w.judgeAll()
		if part := c.parts[bob]; part != nil || w.failure.Kind != "" {
			t.Fatalf("seed %d: long after the call bob was told %+v; %+v", seed, part, w.failure)
		}
	}
}

// TestSlowOffers: every offer takes two seconds to reach bob's home. His phone rings all the same.
func TestSlowOffers(t *testing.T) {
	w := quietWorld()
	delayed := map[*facts.Message]bool{}
	w.mutant.Message = func(n *node, m *facts.Message) bool {
		if m.Sync == nil || !m.Sync.Ring || m.To.Device.Name == "" || delayed[m] {
			return true
		}
		delayed[m] = true
		w.later(2*time.Second, onNode{n, func() { n.Send(m) }})
		return false
	}
	_, bob, c := w.ringing(invitation.Timers{})
	w.run(4 * time.Second)
	if c.parts[bob] == nil {
		t.Errorf("bob was not rung; %+v", w.failure)
	}
}

// userOf returns a user whose directory entry is on the given node.
func (w *World) userOf(node int) invitation.User {
	for v := w.nodes[node].View; ; {
		if u := w.anyUser(); v.Owner(u) == v.Self {
			return u
		}
	}
}

// TestSendThatWaitedInASuspendedNode: alice's send reaches a node that is suspended. She repeats it on another node,
// and cancels. When the first node continues, it makes no phone ring.
func TestSendThatWaitedInASuspendedNode(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 3, Mutant{}, nil)
		alice, bob := w.phone(w.userOf(1), "a"), w.phone(w.userOf(0), "b")
		alice.connectTo(w.nodes[0])
		w.run(10 * time.Second)
		// The message that she has left must not be among the messages that wait in the first node.
		w.mutant.Message = func(_ *node, m *facts.Message) bool {
			return m.To.Node != w.nodes[0].View.Self || !w.nodes[0].suspended
		}
		w.suspend(0, 12*time.Second)
		c := w.send(alice, bob.User, invitation.Timers{})
		w.run(100 * time.Millisecond)
		alice.disconnect(time.Minute, time.Hour)
		alice.connectTo(w.nodes[1])
		w.run(time.Second)
		c.cancel()
		w.run(14 * time.Second)
		bob.connectTo(w.nodes[1])
		w.run(time.Minute)
		if c.parts[bob] != nil || w.failure.Kind != "" {
			t.Fatalf("seed %d: bob was told %+v; %+v", seed, c.parts[bob], w.failure)
		}
	}
}

// TestCancelWhileOneDeviceIsGone: the first answer to alice's offer is that one of bob's phones is gone. She cancels
// before the answer from his other phone arrives. That phone stops ringing, and learns why.
func TestCancelWhileOneDeviceIsGone(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 3, Mutant{}, nil)
		alice, gone, bob := w.phone("alice", "a"), w.phone("bob", "gone"), w.phone("bob", "b")
		alice.connectTo(w.nodes[0])
		gone.connectTo(w.nodes[1])
		bob.connectTo(w.nodes[2])
		w.run(10 * time.Second)
		w.mutant.Message = func(_ *node, m *facts.Message) bool { return m.Register == nil && m.From.Device != bob.device() }
		gone.disconnect(0, time.Hour)
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(150 * time.Millisecond)
		c.cancel()
		w.run(100 * time.Millisecond)
		w.mutant.Message = nil
		w.run(2 * time.Second)
		if part := c.parts[bob]; part == nil || part.Reason != invitation.CallerCanceled {
			t.Fatalf("seed %d: bob was told %+v; %+v", seed, part, w.failure)
		}
	}
}
