package call_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
)

// leaveRingBehind lets alice leave a call with bob and carol, while dave rings for her. Only her home knows that ring.
func leaveRingBehind(t *testing.T) (alice, bob, carol *device) {
	c := newCluster(t)
	c.groups = true
	alice, bob, carol = c.online("alice", "phone", 0), c.online("bob", "phone", 1), c.online("carol", "phone", 2)
	alice.resumeGroup("alice", 0, bob, carol)
	bob.resumeGroup("alice", 0, alice, carol)
	carol.resumeGroup("alice", 0, alice, bob)
	c.wait(10 * time.Second)

	known := &ticket.Group{
		Charter: ticket.Charter{ID: callID, Caller: "alice", Callee: "bob"},
		Members: []ticket.Member{{User: "alice", Device: "phone", LegID: alice.leg.LegID, Status: ticket.Seated}},
	}
	add := known.Addition("dave")
	add.For.Transfer = true
	alice.node.do(func() {
		alice.node.AtCalls(alice.Device, func(h *call.Home, s *call.Step) {
			h.Expect(s, transferID, "dave", add, 5*time.Minute)
		})
	})
	alice.hangUp()
	c.wait(20 * time.Second)
	return alice, bob, carol
}

func TestARingStopsAlthoughTheLastHangUpsAreLostForAWhile(t *testing.T) {
	alice, bob, carol := leaveRingBehind(t)
	c, canceled := alice.cluster, false
	alice.node.CancelRing = func(id invitation.ID) { canceled = id == transferID }
	c.lose = func(e *call.Envelope) bool { return e.To.Device.User == "alice" }
	bob.hangUp()
	carol.hangUp()
	c.wait(2 * time.Second)
	if canceled {
		t.Fatal("the ring has stopped without a message")
	}

	c.lose = nil
	c.wait(2 * time.Second)
	if !canceled {
		t.Error("dave still rings for a call that is over")
	}
}

func TestTheLastMembersWaitOnlyBrieflyForTheHomeOfARing(t *testing.T) {
	for name, want := range map[string]time.Duration{"it answers": 0, "it is unreachable": 5 * time.Second} {
		t.Run(name, func(t *testing.T) {
			alice, bob, carol := leaveRingBehind(t)
			c := alice.cluster
			c.lose = func(e *call.Envelope) bool { return want > 0 && e.To.Device.User == "alice" }
			bob.hangUp()
			carol.hangUp()
			c.wait(want)
			if !bob.view().Settled || !carol.view().Settled {
				t.Errorf("after %v bob has %+v, and carol has %+v", want, bob.view(), carol.view())
			}
		})
	}
}
