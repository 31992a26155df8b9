package call_test

import (
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

var transferID = invitation.NewID("alice", invitation.Agent, "transfer")

// waiting is bob, who has brought a ticket to node 1. It says that alice has transferred him to carol, who rings.
type waiting struct {
	*cluster
	bob   *device
	group *ticket.Group
}

func newWaiting(t *testing.T) *waiting {
	c := &waiting{cluster: newCluster(t)}
	c.groups = true
	bob := c.online("bob", "page", 1)
	c.bob, c.group = bob, &ticket.Group{
		Charter:  ticket.Charter{ID: callID, Caller: "alice", Callee: "bob", Started: bob.node.WallClock()},
		Detailed: true,
		Members: []ticket.Member{
			{User: "bob", Device: bob.Name, LegID: bob.leg.LegID, Status: ticket.Seated},
			{User: "alice", Device: "phone", LegID: 99, Status: ticket.Left, Reported: true},
			{User: "carol", Rings: true},
		},
	}
	holder := ticket.Holder{ID: callID, User: bob.User, Device: bob.Name, Side: bob.leg.Side, LegID: bob.leg.LegID}
	bob.leg.Ticket = c.config.Keys.Seal(holder, &ticket.Ticket{
		IssuedAt: bob.node.WallClock(), Group: c.group, Arrived: true,
		Rings: []ticket.Ring{{
			ID: transferID, Guest: "carol", Inviter: "alice", Transfer: true, For: time.Minute, Record: "record",
		}},
	})
	bob.leg.Group = &protocol.LegGroup{ID: callID}
	bob.leg.Joinable, bob.leg.KeepsTicket = true, true
	bob.answer()
	return c
}

// tellOfRing does what the agent does to renew carol's ring, or with 0 to end it.
func (c *waiting) tellOfRing(d time.Duration) {
	n := c.bob.node
	n.do(func() {
		n.AtCalls(c.bob.Device, func(h *call.Home, s *call.Step) {
			h.HoldRing(s, transferID, "carol", c.group.Addition("carol"), d, call.Ring{Record: "record", For: d})
		})
	})
}

func (c *waiting) wantAdd(send protocol.Call, want invitation.Cause) {
	c.t.Helper()
	send.Request, send.Adds = protocol.Send, &protocol.Addition{To: callID, For: send.Adds.Adder()}
	var why invitation.Cause
	c.bob.node.AtCalls(c.bob.Device, func(h *call.Home, s *call.Step) { _, why = h.PrepareAdd(s, &send) })
	if why != want {
		c.t.Errorf("the add of %s gets %q, want %q", send.Callee, why, want)
	}
}

func TestTheTicketOfAWaitRevivesNoCall(t *testing.T) {
	c := newWaiting(t)
	byAgent := &protocol.Addition{For: protocol.Adder{Device: invitation.Agent}}
	c.wantAdd(protocol.Call{Callee: "dave"}, invitation.NodeRecovering)
	c.wantAdd(protocol.Call{Callee: "alice"}, invitation.NodeRecovering)
	c.wantAdd(protocol.Call{Callee: "alice", Adds: byAgent}, "") // the return of the transfer

	c.tellOfRing(0)
	resumed := &protocol.Resumed{Local: invitation.LocalReceivedByRemote}
	c.wantAdd(protocol.Call{Callee: "dave"}, invitation.NoSuchCall)
	c.wantAdd(protocol.Call{Callee: "dave", Adds: byAgent}, invitation.NoSuchCall)
	c.wantAdd(protocol.Call{Callee: "carol", Resumed: resumed}, invitation.NoSuchCall)
}

func TestTheTicketOfAWaitRevivesNoCallOnAnotherDevice(t *testing.T) {
	c := newWaiting(t)
	c.bob = c.joinFrom("tablet", 2)
	if c.bob.view().Joined == nil {
		t.Fatalf("the tablet has %+v", c.bob.view())
	}
	c.wantAdd(protocol.Call{Callee: "dave"}, invitation.NodeRecovering)
	c.tellOfRing(0)
	c.wantAdd(protocol.Call{Callee: "dave"}, invitation.NoSuchCall)
}

func TestTheOneWhoWaitsAddsWhileTheRingGoesOn(t *testing.T) {
	c := newWaiting(t)
	c.tellOfRing(15 * time.Second)
	c.wantAdd(protocol.Call{Callee: "dave"}, "")
}

// joinFrom asks for bob's seat as a page does after a reload: with another device name, and without a list of calls.
func (c *waiting) joinFrom(name invitation.Device, node int) *device {
	d := c.online("bob", name, node)
	d.leg.Group = &protocol.LegGroup{ID: callID}
	d.join(c.bob.leg.LegID)
	return d
}

func TestAReloadedPageGoesOnWaiting(t *testing.T) {
	for name, knowsGroup := range map[string]bool{"during the ring": true, "as the transfer begins": false} {
		t.Run(name, func(t *testing.T) {
			c := newWaiting(t)
			c.bob.disconnect()
			page := c.online("bob", "next page", 2)
			if knowsGroup {
				page.leg.Group = &protocol.LegGroup{ID: callID}
			}
			page.join(c.bob.leg.LegID)
			c.wait(time.Second)
			if page.view().Joined == nil || page.state("carol") != invitation.MemberRinging {
				t.Errorf("the page has %+v", page.view())
			}
		})
	}
}

func TestTheEarlierLegOfAWaitGivesWayAfterALostSync(t *testing.T) {
	c := newWaiting(t)
	c.lose = func(e *call.Envelope) bool { return e.Sync != nil && e.Sync.Own.Rank > 0 }
	c.joinFrom("tablet", 2)
	c.wait(3 * time.Second)
	c.lose = nil
	c.wait(2 * time.Second)
	if end := c.bob.view().End; end == nil || !end.Moved || len(c.events) > 0 {
		t.Errorf("the earlier leg has the end %+v, and the back end %+v", end, c.events)
	}
}

func TestOnlyOneOfTwoNewLegsGoesOnWaiting(t *testing.T) {
	c := newWaiting(t)
	c.lose = func(e *call.Envelope) bool { return e.Sync != nil && e.Sync.Own.Rank > 0 && e.To.Device.Name == "page" }
	tablet, phone := c.joinFrom("tablet", 2), c.joinFrom("phone", 0)
	if tablet.view().Joined == nil || phone.view().JoinError != invitation.CallMoved {
		t.Errorf("the tablet has %+v, and the phone %+v", tablet.view(), phone.view())
	}
}

func TestAJoinDoesNotCountAsANewCall(t *testing.T) {
	c := newCluster(t)
	for _, n := range c.nodes {
		n.Config.SendRate, n.Config.SendBurst = 1.0/60, 2
		n.Senders = home.NewSenders(new(sync.Mutex))
	}
	_, bob := c.lasting()
	for _, name := range []invitation.Device{"second page", "third page"} {
		next := c.online("bob", name, 1)
		next.join(bob.leg.LegID)
		if next.view().Joined == nil {
			t.Fatalf("the %s has %+v", name, next.view())
		}
		bob = next
	}
	var limited bool
	for range 5 {
		next := c.online("bob", "flood", 1)
		next.join(1000)
		limited = limited || next.view().JoinError == invitation.SendRate
	}
	if !limited {
		t.Error("joins have no limit")
	}
}
