package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestBusy: alice calls bob, who has two phones and has said on one of them that he wants no calls.
func TestBusy(t *testing.T) {
	for _, c := range []struct {
		what    string
		do      func(w *World, bob, other *handset)
		refused bool
	}{
		{"busy", func(*World, *handset, *handset) {}, true},
		{"the time is over", func(w *World, _, _ *handset) { w.run(time.Hour) }, false},
		{"no longer busy", func(w *World, bob, _ *handset) {
			bob.setBusy(0)
			w.run(100 * time.Millisecond)
		}, false},
		{"logged out", func(w *World, bob, _ *handset) {
			bob.handle(bob.Logout())
			w.run(100 * time.Millisecond)
		}, false},
		{"the app was started again", func(w *World, bob, _ *handset) {
			bob.restart()
			w.run(5 * time.Second)
		}, false},
		{"away for a moment", func(_ *World, bob, _ *handset) { bob.disconnect(0, 10*time.Second) }, true},
		{"both away", func(_ *World, bob, other *handset) {
			bob.disconnect(0, 10*time.Second)
			other.disconnect(0, 20*time.Second)
		}, true},
		{"the phone's node is lost, and it is the only phone", func(w *World, bob, other *handset) {
			other.handle(other.Logout())
			w.run(time.Second)
			w.killNode(bob)
			w.run(w.ms(0, 5000))
		}, true},
		{"all nodes were lost", func(w *World, _, _ *handset) {
			for i := range w.nodes {
				w.kill(i, time.Second)
			}
			w.run(10 * time.Second)
		}, true},
		{"each node was drained", func(w *World, _, _ *handset) {
			for i := range w.nodes {
				w.drain(i)
				w.run(12 * time.Second)
			}
		}, true},
	} {
		t.Run(c.what, func(t *testing.T) {
			for seed := range uint64(100) {
				w := newWorld(seed, 3, Mutant{}, nil)
				alice, bob, other := w.phone("alice", "a"), w.phone("bob", "b"), w.phone("bob", "other")
				for _, p := range w.phones {
					p.connect()
				}
				w.run(time.Second)
				bob.setBusy(time.Hour)
				w.run(2 * time.Second)
				c.do(w, bob, other)
				call, connected := w.send(alice, "bob", invitation.Timers{}), bob.node != nil
				w.run(30 * time.Second)
				part, rang := call.parts[alice], call.parts[bob] != nil || call.parts[other] != nil
				refused := part.End == device.Refused && part.Reason == invitation.CalleeBusy
				told := slices.Equal(bob.missed, []invitation.ID{call.id})
				if refused != c.refused || rang == refused || connected && told != refused {
					t.Fatalf("seed %d: alice was told %+v; bob's phones have rung: %v; bob was told: %v; %+v", seed, part, rang,
						bob.missed, w.failure)
				}
				if took := call.endedAt[alice].Sub(call.sentAt); w.faults == 0 && c.refused && took > 200*time.Millisecond {
					t.Errorf("seed %d: refused after %v", seed, took)
				}
				w.run(10 * time.Minute)
				if w.judgeAll(); w.failure.Kind != "" {
					t.Fatalf("seed %d: %+v", seed, w.failure)
				}
			}
		})
	}
}

// TestBusyAtOnce: bob says on one phone that he wants no calls while an invitation is on its way. Both of his phones
// ring, or neither does for long.
func TestBusyAtOnce(t *testing.T) {
	refused := 0
	for seed := range uint64(500) {
		w := newWorld(seed, 3, Mutant{}, nil)
		alice, bob, other := w.phone("alice", "a"), w.phone("bob", "b"), w.phone("bob", "other")
		for _, p := range w.phones {
			p.connect()
		}
		w.run(time.Second)
		call := w.send(alice, "bob", invitation.Timers{})
		w.run(w.ms(0, 40))
		bob.setBusy(time.Hour)
		w.run(time.Second)
		switch part := call.parts[alice]; {
		case part.End == device.Refused:
			refused++
			if p := call.parts[other]; p != nil && !p.Ended() || call.parts[bob] != nil && !call.parts[bob].Ended() {
				t.Fatalf("seed %d: refused, and a phone rings", seed)
			}
		case part.Received:
			if call.parts[other] == nil || call.parts[bob] == nil {
				t.Fatalf("seed %d: it rings on one phone only", seed)
			}
		default:
			t.Fatalf("seed %d: neither refused nor shown after a second", seed)
		}
		w.run(10 * time.Minute)
		if w.judgeAll(); w.failure.Kind != "" {
			t.Fatalf("seed %d: %+v", seed, w.failure)
		}
	}
	if refused < 50 || refused > 450 {
		t.Errorf("refused in %d of 500 worlds: they hardly race", refused)
	}
}

// TestImportant: an invitation that the back end has sent as important rings although the callee is busy.
func TestImportant(t *testing.T) {
	for seed := range uint64(20) {
		w := newWorld(seed, 3, Mutant{}, nil)
		alice, bob := w.aliceAndBob()
		bob.setBusy(time.Hour)
		w.run(time.Second)
		out, _ := alice.Send(protocol.Call{Request: protocol.Send, Key: "k", Callee: "bob", Important: true})
		alice.handle(out)
		w.run(time.Second)
		if bob.Line(invitation.NewID("alice", "a", "k"), invitation.Callee) == nil {
			t.Fatalf("seed %d: it does not ring", seed)
		}
	}
}
