package sim

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestCausesArePublished: a cause excuses a failure only if the manual lists it.
func TestCausesArePublished(t *testing.T) {
	page, err := os.ReadFile("../../../docs/contributors/causes.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range causes {
		if !strings.Contains(string(page), "| "+string(c.cause)+" |") {
			t.Errorf("docs/contributors/causes.md does not have the cause %q", c.cause)
		}
	}
}

// The directory cannot reach the home of bob's earlier program, and its message to alice's invitation is lost.
func TestRestartedAppRingsWhileItsEarlierHomeExists(t *testing.T) {
	var w *World
	restarted := false
	w = newWorld(1, 4, Mutant{Message: func(_ *node, m *facts.Message) bool {
		toEarlierHome := m.Registered != nil && m.To.Node == w.nodes[1].View.Self
		toCaller := m.Sync != nil && m.From.Device.Name == "" && !m.Sync.WantReply
		return !restarted || !toEarlierHome && !toCaller
	}}, nil)
	alice, carol, first := w.phone("alice", "a"), w.phone("carol", "c"), w.phone("bob", "b")
	alice.connectTo(w.nodes[0])
	carol.connectTo(w.nodes[0])
	first.connectTo(w.nodes[1])
	w.run(10 * time.Second)
	w.send(first, "carol", invitation.Timers{}) // keeps the home
	w.run(time.Second)
	first.kill(0)
	w.run(time.Second)
	c := w.send(alice, "bob", invitation.Timers{})
	w.run(time.Second)
	restarted = true
	bob := w.phone("bob", "b")
	bob.connectTo(w.nodes[2])
	if w.run(2 * time.Second); c.shownAt[bob] == 0 {
		t.Error("bob's phone does not ring")
	}
}

// Bob refuses while alice is away, and restarts his app. Alice returns to another node.
func TestEndedCallDoesNotRingAgainWhenItsCallerReturns(t *testing.T) {
	w := newWorld(1, 4, Mutant{}, nil)
	alice, first := w.phone("alice", "a"), w.phone("bob", "b")
	alice.connectTo(w.nodes[0])
	first.connectTo(w.nodes[1])
	w.run(10 * time.Second)
	c := w.send(alice, "bob", invitation.Timers{})
	w.run(time.Second)
	alice.disconnect(0, time.Hour)
	first.answer(c, true)
	w.run(time.Second)
	first.kill(0)
	w.kill(0, time.Hour)
	w.run(10 * time.Second)
	bob := w.phone("bob", "b")
	bob.connectTo(w.nodes[2])
	w.run(time.Second)
	alice.connectTo(w.nodes[3])
	w.run(2 * time.Second)
	if c.shownAt[bob] != 0 || c.parts[alice].End != device.Refused {
		t.Errorf("bob's phone rang again: %t; alice has %+v", c.shownAt[bob] != 0, c.parts[alice])
	}
}

// Both nodes are lost after bob has seen the cancel. His phone reports "canceled" without the reason.
func TestRepeatedCancelKeepsItsReason(t *testing.T) {
	w := newWorld(1, 4, Mutant{}, nil)
	alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
	alice.connectTo(w.nodes[0])
	bob.connectTo(w.nodes[1])
	w.run(10 * time.Second)
	c := w.send(alice, "bob", invitation.Timers{})
	w.run(time.Second)
	c.cancel()
	alice.disconnect(time.Hour, 10*time.Second)
	w.run(time.Second)
	w.kill(0, time.Hour)
	w.kill(1, time.Hour)
	if w.run(time.Minute); c.parts[alice].Reason != invitation.CallerCanceled {
		t.Errorf("alice has %+v", c.parts[alice])
	}
}

func TestWorldsThatShowedBugs(t *testing.T) {
	for symptom, r := range map[string]Result{
		"a restarted app never rings":                           Run(1000473234, Mutant{}, nil),
		"a caller is asked to confirm after its failure":        Run(343, Mutant{}, nil),
		"a waking node ends an answered call as expired":        Run(1239, Mutant{}, nil),
		"a phone that has missed two raises logs the other out": RunWithSleep(4806, Mutant{}, nil),
	} {
		if r.Failure.Kind != "" {
			t.Errorf("%s: %+v", symptom, r.Failure)
		}
	}
	for _, f := range RunWithSleep(156, Mutant{}, nil).Findings {
		if f.Cause != Separated { // a second phone of the callee sleeps through the call, and wakes with EXPIRED
			t.Errorf("the caller learns the outcome a grace after it: %+v", f.Failure)
		}
	}
	for _, f := range Run(12484, Mutant{}, nil).Findings {
		if f.Kind == TwoEndings { // two homes of the caller end the call differently
			t.Errorf("the caller is sent the outcome of its previous home, too: %+v", f.Failure)
		}
	}
}

// Alice's confirm reaches her node just after the accept window has closed, so bob's home gets the failure and then the
// confirm. Bob's phone keeps the failure, and must not be sent "accepted" while its report is on the way.
func TestLateConfirmDoesNotRevokeAFailure(t *testing.T) {
	crossed := false
	watch := Mutant{Message: func(_ *node, m *facts.Message) bool {
		if s := m.Sync; s != nil && s.Facts.Confirmed != "" && s.Facts.Decision.Outcome == invitation.Unconfirmed {
			crossed = true
		}
		return true
	}}
	for seed := range uint64(200) {
		w := newWorld(seed, 3, watch, nil)
		confirmAtTheLast(w)
		if w.run(time.Second); w.failure.Kind != "" {
			t.Errorf("seed %d: %+v", seed, w.failure)
		}
	}
	if !crossed {
		t.Error("in no world did the confirm cross the failure")
	}
}

// A busy node handles a repeated request after the deadline, but before the timer. The phone already has the answer and
// ignores a second one, so it needs a notice with the outcome.
func TestRepeatedRequestDoesNotSwallowTheOutcome(t *testing.T) {
	check := func(t *testing.T, w *World, p *handset, c *call, repeat func()) {
		t.Helper()
		if len(p.Repeat()) != 0 || c.endedAt[p] != 0 {
			t.Fatal("the request is unanswered, or the invitation has ended too early")
		}
		w.now = w.now.Add(2 * time.Minute) // no timer fires
		repeat()
		if w.run(time.Second); c.endedAt[p] == 0 {
			t.Error("the phone is not told the outcome")
		}
	}
	t.Run("send", func(t *testing.T) {
		var send home.ToInvitation
		w := newWorld(1, 3, Mutant{ToInvitation: func(_ *node, m *home.ToInvitation) {
			if up := m.FromDevice; up != nil && up.Call != nil {
				send = *m
			}
		}}, nil)
		alice, _, c := w.ringing(invitation.Timers{})
		check(t, w, alice, c, func() { alice.node.ToInvitation(&send) })
	})
	t.Run("accept", func(t *testing.T) {
		w := newWorld(1, 3, Mutant{}, nil)
		alice, bob, c := w.ringing(invitation.Timers{})
		alice.disconnect(0, time.Hour)
		bob.answer(c, false)
		accept := bob.Repeat()[0]
		w.run(time.Second)
		w.kill(0, time.Hour) // so that bob's home ends the invitation by itself
		check(t, w, bob, c, func() { bob.node.FromDevice(bob.device(), bob.Conn, &accept) })
	})
}

// Bob misses the answer to his refusal. Alice's next home does not know the invitation, but bob's home knows its end.
func TestARefusalOutlastsTheCallersNode(t *testing.T) {
	w := newWorld(1, 3, Mutant{}, nil)
	alice, bob, c := w.ringing(invitation.Timers{})
	bob.answer(c, true)
	bob.disconnect(time.Minute, time.Hour)
	w.run(time.Second)
	w.kill(0, time.Hour)
	alice.kill(0)
	w.phone("alice", "a").connectTo(w.nodes[2])
	w.run(20 * time.Second)
	bob.connectTo(w.nodes[1])
	w.run(time.Second)
	if c.endedAt[bob] == 0 || c.parts[bob].Reason != invitation.NoReason {
		t.Errorf("bob's invitation has not ended with his refusal, but has the reason %v", c.parts[bob].Reason)
	}
}

// Alice's new home asks for her send in vain, and gives up before she is back.
func TestACallerWhoLeavesRightAfterHerLoginBringsHerInvitationAgain(t *testing.T) {
	w := newWorld(1, 3, Mutant{}, nil)
	alice := w.phone("alice", "a")
	alice.connectTo(w.nodes[0])
	w.run(10 * time.Second)
	c := w.send(alice, "bob", invitation.Timers{})
	w.run(time.Second)
	alice.disconnect(0, time.Hour)
	alice.connectTo(w.nodes[1])
	alice.disconnect(time.Minute, time.Hour)
	w.run(45 * time.Second)
	alice.connectTo(w.nodes[1])
	w.run(time.Minute)
	if c.endedAt[alice] == 0 || c.parts[alice].Reason == invitation.OutcomeForgotten {
		t.Errorf("alice has the outcome %v", c.parts[alice].Reason)
	}
}

// Alice's connection stalls. Her repeated send crosses the notice with which her new home gives up.
func TestASendThatCrossesTheForgottenNoticeDoesNotRing(t *testing.T) {
	w := newWorld(1, 3, Mutant{}, nil)
	alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
	alice.connectTo(w.nodes[0])
	w.run(10 * time.Second)
	c := w.send(alice, "bob", invitation.Timers{NoResponse: time.Minute})
	w.run(time.Second)
	alice.disconnect(0, time.Hour)
	alice.connectTo(w.nodes[1])
	alice.latency = 17 * time.Second
	w.run(36 * time.Second)
	bob.connectTo(w.nodes[2])
	w.run(5 * time.Second)
	if c.shownAt[bob] != 0 {
		t.Error("bob's phone rings for an invitation that alice's home has ended")
	}
}
