package sim

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/device"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// TestCausesArePublished: a cause excuses a failure only if users can read of it.
func TestCausesArePublished(t *testing.T) {
	page, err := os.ReadFile("../../../docs/guarantees.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range causes {
		if !strings.Contains(string(page), "| "+string(c.cause)+" |") {
			t.Errorf("docs/guarantees.md does not have the cause %q", c.cause)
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
		"a waking node ends an answered call as expired":        Run(1239, Mutant{}, nil),
		"the caller learns the outcome a grace after it":        RunWithSleep(156, Mutant{}, nil),
		"a phone that has missed two raises logs the other out": RunWithSleep(4806, Mutant{}, nil),
	} {
		if r.Failure.Kind != "" {
			t.Errorf("%s: %+v", symptom, r.Failure)
		}
	}
}
