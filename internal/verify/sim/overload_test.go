package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestWorkAfterLoss: a node with 60 callers, and possibly their callees, is lost. One side's phone reconnects at once,
// and the other side's phone after 20 s because the remaining nodes are busy. Little may be retransmitted meanwhile,
// because otherwise the load would keep growing. Afterwards each call can be accepted.
func TestWorkAfterLoss(t *testing.T) {
	for _, test := range []struct {
		what        string
		callersLate bool
		callees     int // their node
		most        float64
	}{
		{"the callees are late", false, 0, 4},
		{"the callers are late", true, 0, 12},
		{"the callers are late, and the callees were not away", true, 1, 5},
	} {
		messages := 0
		w := newWorld(7, 3, Mutant{Message: func(n *node, m *facts.Message) bool {
			if m.To.Node != n.View.Self {
				messages++
			}
			return true
		}}, nil)
		const calls = 60
		var callees []*handset
		var made []*call
		for i := range calls {
			a, b := w.phone(invitation.User(fmt.Sprint("a", i)), "a"), w.phone(invitation.User(fmt.Sprint("b", i)), "b")
			a.connectTo(w.nodes[0])
			b.connectTo(w.nodes[test.callees])
			w.run(time.Second)
			callees = append(callees, b)
			made = append(made, w.send(a, b.User, invitation.Timers{Expire: 5 * time.Minute}))
		}
		w.run(10 * time.Second)
		w.nodes[0].up = false
		w.checkMembersSoon(0, 0)
		for i, c := range made {
			late, soon := callees[i], c.from
			if test.callersLate {
				late, soon = soon, late
			}
			if test.callees == 0 {
				soon.disconnect(0, w.ms(20, 1000))
			}
			late.disconnect(0, 20*time.Second)
		}
		w.run(3 * time.Second)
		messages = 0
		w.run(16 * time.Second)
		if each := float64(messages) / calls; each > test.most {
			t.Errorf("%s: %.1f messages for each call within 16 s", test.what, each)
		}
		w.run(5 * time.Second)
		for i, c := range made {
			callees[i].answer(c, false)
		}
		w.run(5 * time.Second)
		for i, c := range made {
			if a, b := c.parts[c.from], c.parts[callees[i]]; a.End != device.Accepted || b.End != device.Accepted {
				t.Fatalf("call %d ended as %+v for the caller, %+v for the callee; %+v", i, a, b, w.failure)
			}
		}
	}
}

// TestResumedSendsDuringOverload: while a node rejects new sends, a new send that claims to be a repetition makes no
// phone ring either.
func TestResumedSendsDuringOverload(t *testing.T) {
	for _, state := range []invitation.LocalState{invitation.LocalIdle, invitation.LocalSentToRemote} {
		w, overloaded := quietWorld(), true
		w.nodes[0].Senders.Overloaded = func() bool { return overloaded }
		eve, bob := w.open(0, "eve", "e", invitation.Login{}), w.open(1, "bob", "b", invitation.Login{})
		eve.request(protocol.Call{
			Request: protocol.Send, Key: "k", Callee: "bob", Resumed: &protocol.Resumed{Local: state},
		})
		w.run(10 * time.Second)
		during := len(bob.notices)
		overloaded = false
		w.run(time.Second)
		if during != 0 || len(bob.notices) == 0 {
			t.Errorf("%v: bob got %d notices during the overload, and %d after it", state, during, len(bob.notices))
		}
	}
}
