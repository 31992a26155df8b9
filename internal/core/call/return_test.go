package call_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestALegInTheLoginNeedsOneRegistration(t *testing.T) {
	for name, to := range map[string]int{"to another node": 2, "to the same node": 0} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			alice, bob := c.lasting()
			c.wait(time.Minute)
			alice.disconnect()
			c.wait(time.Second)
			if bob.sees(alice) {
				t.Fatal("bob has not noticed that alice is away")
			}
			registrations := 0
			c.loseHome = func(m *facts.Message) bool {
				if m.Register != nil && m.From.Node == c.nodes[to].View.Self && m.From.Device == alice.Device {
					registrations++
				}
				return false
			}
			alice.connect(to, new(alice.leg))
			if !alice.frames[0].Welcome.TookLegs || !bob.sees(alice) || !alice.sees(bob) || !c.busy("alice") {
				t.Errorf("alice is not back in her call: she has %+v, and bob has %+v", alice.view(), bob.view())
			}
			c.wait(5 * time.Second)
			if registrations != 1 || c.inquiries() != 0 {
				t.Errorf("the return took %d registrations and %d inquiries, want 1 and 0", registrations, c.inquiries())
			}
		})
	}
}

func TestAWelcomeWithoutLegsTookNone(t *testing.T) {
	c := newCluster(t)
	alice, _ := c.lasting()
	alice.connect(0)
	if alice.frames[0].Welcome.TookLegs {
		t.Error("the Welcome says that the node has taken legs")
	}
}

// Alice loses her network while her login waits, so she cannot withdraw its leg when she hangs up.
func TestTheWaitInTheQueueIsNotBilledAfterAHangUp(t *testing.T) {
	const wait = 24 * time.Second
	c := newCluster(t)
	alice, bob := c.talking()
	c.wait(50 * time.Second)
	alice.disconnect()
	c.wait(wait)
	stale := alice.leg
	stale.Talk, stale.Waited = time.Minute+wait, wait
	alice.connect(0, &stale)
	c.wait(time.Second)
	alice.connect(0)
	alice.leg.Talk = 61 * time.Second
	alice.hangUp()
	bob.acknowledge()
	c.wait(10 * time.Second)
	if len(c.events) != 1 || c.events[0].End.Talk != alice.leg.Talk {
		t.Errorf("the back end got %+v, want a call of %v", c.events, alice.leg.Talk)
	}
}

// Bob's app dies with its node. Alice's app reports no media, and changes its node while it waits for him.
func TestAMoveDoesNotClaimTheWaitForALostUser(t *testing.T) {
	for _, kind := range []string{"a call of two", "a group"} {
		t.Run(kind, func(t *testing.T) {
			c := newCluster(t)
			c.groups = kind == "a group"
			alice, bob := c.online("alice", "phone", 0), c.online("bob", "phone", 1)
			alice.leg.KeepsTicket = true
			if c.groups {
				alice.resumeGroup("alice", 0, bob)
				bob.resumeGroup("alice", 0, alice)
			} else {
				bob.answer()
				alice.answer()
			}
			c.wait(30 * time.Second)
			c.kill(1)
			c.wait(50 * time.Second)

			alice.leg.Talk, alice.leg.Ticket = 80*time.Second, alice.view().Ticket
			alice.connect(2, new(alice.leg))
			c.wait(grace + time.Second)
			alice.wantEnd(invitation.CallLost, invitation.Callee)
			alice.acknowledge()
			c.wait(5 * time.Second)
			if len(c.events) != 1 || c.events[0].End.Talk != 30*time.Second || c.events[0].Unconfirmed != 0 {
				t.Errorf("the back end got %+v, want 30 s and no unconfirmed time", c.events)
			}
		})
	}
}
