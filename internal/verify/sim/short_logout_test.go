package sim

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestCallThatIsAcceptedAfterTheLoginsHaveEndedHasItsEvent: bob accepts and loses his connection. Alice logs in on
// another device. Bob returns over a slow link, and he also logs in on another device while "accepted" is on its way.
func TestCallThatIsAcceptedAfterTheLoginsHaveEndedHasItsEvent(t *testing.T) {
	for name, test := range map[string]struct {
		returnsTo      int
		invitationOnly invitation.User
	}{
		"to his home":                 {returnsTo: 1},
		"to another node":             {returnsTo: 2},
		"alice uses invitations only": {returnsTo: 2, invitationOnly: "alice"},
		"bob uses invitations only":   {returnsTo: 2, invitationOnly: "bob"},
	} {
		t.Run(name, func(t *testing.T) {
			w := emptyWorld(1, Mutant{}, nil)
			w.single = true
			w.backEnd = newBackEnd(w)
			w.history = &history{world: w}
			w.startNodes(3)
			alice, bob := w.phone("alice", "a"), w.phone("bob", "b")
			plot := idleUsers{&shortCalls{}}
			plot.talks = newTalks(w, plot, true)
			for i, p := range w.phones {
				if p.User != test.invitationOnly {
					p.talker = newTalker(plot.talks, p, plainApp)
				}
				p.connectTo(w.nodes[i])
			}
			w.run(time.Second)
			c := w.send(alice, "bob", invitation.Timers{})
			w.run(time.Second)
			bob.answer(c, false)
			bob.disconnect(time.Second, time.Hour)
			w.run(2 * time.Second)
			w.phone("alice", "other").connect()
			w.run(3 * time.Second)
			bob.latency = 500 * time.Millisecond
			bob.connectTo(w.nodes[test.returnsTo])
			w.run(800 * time.Millisecond)
			w.phone("bob", "other").connect()
			w.run(10 * time.Minute)

			if c.parts[alice].End != device.Accepted {
				t.Fatalf("alice has %+v", c.parts[alice])
			}
			if got := plot.callEnds; len(got) != 1 || got[0].End.Reason != invitation.CallLoggedOut || got[0].End.Talk != 0 {
				t.Errorf("the back end got %+v, want one event with LOGGED_OUT and no talk time", got)
			}
			for _, f := range w.history.findings {
				t.Errorf("%s: %s", f.Kind, f.What)
			}
		})
	}
}

// idleUsers has the judge of short calls, and users who do only what a script says.
type idleUsers struct{ *shortCalls }

func (idleUsers) created(*part) {}
