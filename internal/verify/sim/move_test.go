package sim

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestMove: a phone that is sent to another node rings for a call that comes while it is moving. A phone that knows of
// a call is not moved.
func TestMove(t *testing.T) {
	for seed := range uint64(100) {
		w := newWorld(seed, 3, Mutant{}, nil)
		alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
		alice.connectTo(w.nodes[1])
		bob.connectTo(w.nodes[0])
		move := func() (moves bool) {
			if h := bob.node.Home(bob.device()); h != nil {
				bob.node.AtHome(h, func(s *home.Step) { moves = h.Machine.Move(s) })
			}
			return moves
		}
		w.run(25 * time.Second)
		early := move()
		w.run(10 * time.Second)
		moved := move()
		w.run(w.ms(0, 1000))
		c := w.send(alice, "bob", invitation.Timers{})
		w.run(15 * time.Second)
		if rings := c.parts[bob] != nil; early || !moved || !rings || w.failure.Kind != "" {
			t.Fatalf("seed %d: sent away early: %v, at all: %v; rings: %v; %+v", seed, early, moved, rings, w.failure)
		}
		w.run(10 * time.Minute)
		w.send(alice, "bob", invitation.Timers{})
		w.run(time.Second)
		if move() {
			t.Fatalf("seed %d: sent away while it rings", seed)
		}
	}
}
