package sim

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// A device of the callee may report a call when the invitation has been removed, or was lost. It still gets the
// outcome.

// TestDeviceThatWasNotAwaited: bob's tablet rings, and the invitation hears nothing of it until the call is over and
// removed.
func TestDeviceThatWasNotAwaited(t *testing.T) {
	for _, c := range []struct {
		what   string
		act    func(c *call, phone *handset)
		end    device.Event
		reason invitation.Reason
	}{
		{"canceled", func(c *call, _ *handset) { c.cancel() }, device.Canceled, invitation.CallerCanceled},
		{"accepted", func(c *call, phone *handset) { phone.answer(c, false) }, device.Canceled, invitation.AnsweredElsewhere},
		{"refused", func(c *call, phone *handset) { phone.answer(c, true) }, device.Canceled, invitation.RejectedElsewhere},
		{"expired", func(*call, *handset) {}, device.Failed, invitation.Expired},
	} {
		t.Run(c.what, func(t *testing.T) {
			hidden := true
			w := newWorld(1, 3, Mutant{Message: func(_ *node, m *facts.Message) bool {
				if hidden && m.Sync != nil && m.Sync.Side == invitation.Caller {
					sync := *m.Sync
					sync.Facts = sync.Facts.Without("tablet")
					m.Sync = &sync
					return m.From.Device.Name != "tablet"
				}
				return true
			}}, nil)
			tablet := w.phone("bob", "tablet")
			tablet.connectTo(w.nodes[2])
			_, phone, call := w.ringing(invitation.Timers{Expire: 3 * time.Second})
			c.act(call, phone)
			w.run(2500 * time.Millisecond)
			if len(w.nodes[0].Invitations) > 0 || !call.parts[tablet].Open() {
				t.Fatalf("%d invitations, and the tablet has %+v; want none, and that it rings", len(w.nodes[0].Invitations),
					call.parts[tablet])
			}
			hidden = false
			tablet.answer(call, false)
			w.run(200 * time.Millisecond)
			if got := call.parts[tablet]; got.End != c.end || got.Reason != c.reason || w.failure.Kind != "" {
				t.Errorf("the tablet got %v %v, want %v %v; %+v", got.End, got.Reason, c.end, c.reason, w.failure)
			}
		})
	}
}

// TestCallOfAnEarlierLogin: alice's node is lost with her call, and her app is restarted. Bob gets CANCELED, even if
// his phone has changed nodes, so that only the directory knows who called.
func TestCallOfAnEarlierLogin(t *testing.T) {
	for _, bobMoves := range []bool{false, true} {
		for seed := range uint64(20) {
			w := newWorld(seed, 4, Mutant{}, nil)
			alice, bob := w.phone(w.userOf(3), "a"), w.phone(w.userOf(2), "b")
			alice.connectTo(w.nodes[0])
			bob.connectTo(w.nodes[1])
			w.run(10 * time.Second)
			c := w.send(alice, bob.User, invitation.Timers{})
			w.run(time.Second)
			alice.restart()
			w.kill(0, time.Hour)
			if bobMoves {
				bob.disconnect(0, time.Hour)
				bob.connectTo(w.nodes[2])
			}
			w.run(20 * time.Second)
			if got := c.parts[bob]; got.End != device.Canceled || got.Reason != invitation.CallerGone {
				t.Errorf("seed %d, bob moves: %v: he got %v %v", seed, bobMoves, got.End, got.Reason)
			}
		}
	}
}

// TestOutcomeFromTheCallersReport: alice cancels while bob's phone is away, and her node is lost. When his phone
// reconnects, the only record of the cancel is her phone's report.
func TestOutcomeFromTheCallersReport(t *testing.T) {
	for seed := range uint64(20) {
		w := newWorld(seed, 4, Mutant{}, nil)
		alice, bob := w.phone(w.userOf(3), "a"), w.phone(w.userOf(2), "b")
		alice.connectTo(w.nodes[0])
		bob.connectTo(w.nodes[0])
		w.run(10 * time.Second)
		c := w.send(alice, bob.User, invitation.Timers{})
		w.run(time.Second)
		bob.disconnect(time.Hour, 20*time.Second)
		c.cancel()
		w.run(100 * time.Millisecond)
		w.kill(0, time.Hour)
		w.run(time.Minute)
		if got := c.parts[bob]; got.End != device.Canceled || w.failure.Kind != "" {
			t.Errorf("seed %d: bob got %v %v; %+v", seed, got.End, got.Reason, w.failure)
		}
	}
}

// canceledAsDrainBegins: the node with bob's part of the directory is drained, and alice calls him and cancels at once.
func canceledAsDrainBegins(w *World) {
	alice, bob := w.phone("alice", "a"), w.phone(w.userOf(2), "b")
	alice.connectTo(w.nodes[0])
	bob.connectTo(w.nodes[1])
	w.run(15 * time.Second)
	w.drain(2)
	w.run(w.ms(0, 300))
	c := w.send(alice, bob.User, invitation.Timers{})
	w.run(w.ms(20, 100))
	c.cancel()
}

// TestCanceledAsDrainBegins: no promise is broken, and a phone that has rung gets CANCELED.
func TestCanceledAsDrainBegins(t *testing.T) {
	for i := range uint64(500) {
		if found := runScene(4*i, canceledAsDrainBegins, Mutant{}); len(found) > 0 { // these seeds lose no messages
			t.Errorf("seed %d: %s: %s", 4*i, found[0].Kind, found[0].What)
		}
	}
}

// TestRareOutcomes: random worlds in which a phone depends on one rule to get the outcome.
func TestRareOutcomes(t *testing.T) {
	for what, seed := range map[string]uint64{
		"an earlier home of the caller is asked about a call that goes on":        1001037407,
		"a node without the callee's home answers the caller's next home":         1001973817,
		"the directory answers the caller's next home":                            1000056591,
		"the callee has refused, and only the failure that it reported is known":  1001222920,
		"an invitation that has left ends as the caller's phone comes back to it": 1004424084,
	} {
		if f := Run(seed, Mutant{}, nil).Failure; f.Kind != "" {
			t.Errorf("%s: %s: %s", what, f.Kind, f.What)
		}
	}
}
