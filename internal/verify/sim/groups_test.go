package sim

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/invitation"
)

// twoAnswerAtOnce: alice calls bob, carol and dave, of whom the first two accept at the same moment. Any node may be
// lost just then.
func twoAnswerAtOnce(w *World) {
	alice := w.phone("alice", "a")
	alice.connect()
	users := []invitation.User{"bob", "carol", "dave"}
	for _, u := range users {
		w.phone(u, "p").connect()
	}
	w.run(time.Second)
	calls := w.sendGroup(alice, users, invitation.Timers{})
	w.run(time.Second)
	if i := w.IntN(2 * len(w.nodes)); i < len(w.nodes) {
		w.after(w.ms(0, 60), func() { w.kill(i, time.Second) })
	}
	for i, c := range calls[:2] {
		w.after(w.ms(0, 2), func() { w.phones[1+i].answer(c, false) })
	}
}

// TestTwoAnswerAtOnce: one callee learns that its accept has won, and all others learn that somebody else has
// answered.
func TestTwoAnswerAtOnce(t *testing.T) {
	for seed := range uint64(500) {
		w := newWorld(seed, 4, Mutant{}, nil)
		twoAnswerAtOnce(w)
		w.run(2 * time.Minute)
		w.judgeAll()
		won := 0
		for _, c := range w.calls {
			for p, part := range c.parts {
				switch {
				case part.End == device.Accepted && p != c.from:
					won++
				case part.End == device.Accepted || part.Reason == invitation.AnsweredElsewhere:
				case part.Reason != invitation.CallerGone || w.faults == 0: // what only the lost node knew
					t.Errorf("seed %d: %s was told %+v", seed, p.User, part)
				}
			}
		}
		if w.failure.Kind != "" || won != 1 {
			t.Fatalf("seed %d: %d have accepted; %+v", seed, won, w.failure)
		}
	}
}

// TestGroupAfterRefusal: one user refuses, one is offline, and the third accepts after the caller's node was lost.
func TestGroupAfterRefusal(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed, 3, Mutant{}, nil)
		alice, bob, carol := w.phone("alice", "a"), w.phone("bob", "b"), w.phone("carol", "c")
		for _, p := range w.phones {
			p.connect()
		}
		w.run(time.Second)
		calls := w.sendGroup(alice, []invitation.User{"bob", "carol", "dave"}, invitation.Timers{})
		w.run(time.Second)
		bob.answer(calls[0], true)
		w.run(time.Second)
		w.killNode(alice)
		w.run(5 * time.Second)
		carol.answer(calls[1], false)
		w.run(time.Minute)
		w.judgeAll()
		b, c, d := calls[0].parts[alice], calls[1].parts[alice], calls[2].parts[alice]
		if w.failure.Kind != "" || b.End != device.Refused || c.End != device.Accepted ||
			d.Reason != invitation.AnsweredElsewhere {
			t.Fatalf("seed %d: alice was told %+v, %+v and %+v; %+v", seed, b, c, d, w.failure)
		}
	}
}
