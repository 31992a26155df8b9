package call_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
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

// talkingWithTickets plays a test for a call of two and for a group. Alice and bob have talked for 30 s, and their apps
// report no media.
func talkingWithTickets(t *testing.T, test func(c *cluster, alice, bob *device)) {
	t.Helper()
	for _, kind := range []string{"a call of two", "a group"} {
		t.Run(kind, func(t *testing.T) {
			c := newCluster(t)
			c.groups = kind == "a group"
			alice, bob := c.online("alice", "phone", 0), c.online("bob", "phone", 1)
			alice.leg.KeepsTicket, bob.leg.KeepsTicket = true, true
			if c.groups {
				alice.resumeGroup("alice", 0, bob)
				bob.resumeGroup("alice", 0, alice)
			} else {
				bob.answer()
				alice.answer()
			}
			c.wait(30 * time.Second)
			test(c, alice, bob)
		})
	}
}

// returnTo logs in on a node with the leg, its last ticket and its talk time.
func (d *device) returnTo(node int, talk time.Duration) {
	d.leg.Talk, d.leg.Ticket = talk, d.view().Ticket
	d.connect(node, new(d.leg))
}

// giveUpOther waits until the device's home has given up the other device.
func (d *device) giveUpOther() {
	d.cluster.wait(grace + time.Second)
	d.wantEnd(lost, callee)
	d.acknowledge()
	d.cluster.wait(5 * time.Second)
}

func TestAMoveDoesNotClaimTheWaitForALostUser(t *testing.T) {
	talkingWithTickets(t, func(c *cluster, alice, _ *device) {
		c.kill(1)
		c.wait(50 * time.Second)
		alice.returnTo(2, 80*time.Second)
		alice.giveUpOther()
		if len(c.events) != 1 || c.events[0].End.Talk != 30*time.Second || c.events[0].Unconfirmed != 0 {
			c.t.Errorf("the back end got %+v, want 30 s and no unconfirmed time", c.events)
		}
	})
}

// Alice's last ticket is from a short absence of bob, because she loses her node just before he is back.
func TestAUserWhoWasMissingInATicketCanProveALongerTalk(t *testing.T) {
	talkingWithTickets(t, func(c *cluster, alice, bob *device) {
		bob.disconnect()
		c.wait(2 * time.Second)
		c.kill(0)
		c.wait(time.Second)
		bob.returnTo(1, 33*time.Second)
		c.wait(45 * time.Second)
		c.kill(1)
		c.wait(2 * time.Second)
		alice.returnTo(2, 80*time.Second)
		alice.giveUpOther()

		bob.leg.End = &protocol.CallEnd{Reason: hungUp, By: callee}
		bob.returnTo(2, 78*time.Second)
		c.wait(time.Minute)
		if last := c.events[len(c.events)-1]; last.End.Talk != 78*time.Second {
			c.t.Errorf("the back end got %+v, want 78 s in the end", c.events)
		}
	})
}
