package sim

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/invitation"
)

// split cuts the first two of four nodes off from the others, until heal is called. Both halves keep serving.
func (w *World) split() {
	w.faults++
	w.cuts++
	for _, a := range w.nodes[:2] {
		for _, b := range w.nodes[2:] {
			a.cutFrom[b.name()], b.cutFrom[a.name()] = true, true
		}
	}
	w.checkMembersSoon(0, 0)
	w.run(3 * time.Second)
}

func (w *World) heal() {
	for _, n := range w.nodes {
		clear(n.cutFrom)
	}
	w.checkMembersSoon(0, 0)
	w.after(3*time.Second, func() { w.cuts-- })
}

// TestLoginsInAPartition: bob is logged in on one half of the nodes, and logs in on the other one. Each half has a
// directory. When they reach each other again the result is the same as without the partition.
func TestLoginsInAPartition(t *testing.T) {
	for _, single := range []bool{false, true} { // whether a user may be logged in on one device
		for seed := range uint64(50) {
			w := newWorld(seed, 4, Mutant{}, nil)
			w.single = single
			for _, n := range w.nodes {
				n.newDirectory()
			}
			first, second := w.phone("bob", "phone"), w.phone("bob", "tablet")
			first.connectTo(w.nodes[0])
			w.run(5 * time.Second)
			w.split()
			second.connectTo(w.nodes[2])
			w.run(5 * time.Second)
			if first.Conn == 0 || second.Conn == 0 {
				t.Fatalf("single: %v, seed %d: the halves know of each other", single, seed)
			}
			w.heal()
			w.run(5 * time.Second)
			if (first.Conn == 0) != single || second.Conn == 0 || w.failure.Kind != "" {
				t.Fatalf("single: %v, seed %d: the first login is connected: %v, the second: %v; %+v", single, seed,
					first.Conn != 0, second.Conn != 0, w.failure)
			}
		}
	}
}

// TestMoveInAPartition: bob's phone changes networks, and connects to the other half of the nodes. Its first node does
// not notice the disconnect. His home on that node ends when the halves reach each other again, and he stays connected.
func TestMoveInAPartition(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 4, Mutant{}, nil)
		bob := w.phone("bob", "b")
		bob.connectTo(w.nodes[0])
		w.run(5 * time.Second)
		w.split()
		bob.disconnect(time.Hour, time.Hour)
		bob.connectTo(w.nodes[2])
		w.run(5 * time.Second)
		before := w.nodes[0].Home(bob.device())
		w.heal()
		w.run(5 * time.Second)
		if after := w.nodes[0].Home(bob.device()); before == nil || after != nil || bob.Conn == 0 || w.failure.Kind != "" {
			t.Fatalf("seed %d: bob had a home on the first node: %v, and has: %v; %+v", seed, before != nil, after != nil,
				w.failure)
		}
	}
}

// TestAnsweredInAPartition: two devices of bob ring, one on each half of the nodes, and he answers on the half that
// reaches alice. The other device learns it when the halves reach each other again. A third device, which was away, is
// shown nothing.
func TestAnsweredInAPartition(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 4, Mutant{}, nil)
		alice, here, there, away := w.phone("alice", "a"), w.phone("bob", "here"), w.phone("bob", "there"), w.phone("bob",
			"away")
		alice.connectTo(w.nodes[0])
		here.connectTo(w.nodes[1])
		there.connectTo(w.nodes[2])
		w.run(5 * time.Second)
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(time.Second)
		w.split()
		here.answer(c, false)
		w.run(5 * time.Second)
		if c.parts[here].End != device.Accepted || c.parts[alice].End != device.Accepted || c.parts[there].Ended() {
			t.Fatalf("seed %d: alice was told %+v, bob %+v and %+v", seed, c.parts[alice], c.parts[here], c.parts[there])
		}
		away.connectTo(w.nodes[3])
		w.heal()
		w.run(5 * time.Second)
		if p := c.parts[there]; p.End != device.Canceled || p.Reason != invitation.AnsweredElsewhere ||
			c.parts[away] != nil || w.failure.Kind != "" {
			t.Fatalf("seed %d: bob's devices were told %+v and %+v; %+v", seed, p, c.parts[away], w.failure)
		}
	}
}
