package call_test

import (
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/internal/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// resumeClaimed connects two users, whose tickets say that they are in a call that alice has left.
func (c *cluster) resumeClaimed(charter ticket.Charter, users ...invitation.User) (devices []*device) {
	var members []ticket.Member
	for i, user := range users {
		d := c.online(user, "phone", i)
		devices = append(devices, d)
		members = append(members, ticket.Member{
			User: user, Device: d.Name, LegID: d.leg.LegID, Stay: charter.Started + 1, Status: ticket.Seated,
		})
	}
	for _, d := range devices {
		alice := ticket.Member{User: "alice", LegID: 99, Status: ticket.Left, Reported: true}
		group := &ticket.Group{Charter: charter, Members: append(slices.Clone(members), alice)}
		holder := ticket.Holder{ID: callID, User: d.User, Device: d.Name, Side: d.leg.Side, LegID: d.leg.LegID}
		d.leg.Ticket = c.config.Keys.Seal(holder, &ticket.Ticket{IssuedAt: d.node.WallClock(), Group: group, Arrived: true})
		d.leg.Group, d.leg.Joinable = &invitation.LegGroup{ID: callID}, true
		d.answer()
		slices.Reverse(members) // a ticket has its holder first
	}
	return devices
}

func TestOneOfTwoCallsWithOneCharterEnds(t *testing.T) {
	for _, test := range []struct {
		name        string
		callee      invitation.User
		secondStart uint64 // the first call has the start 2000
		firstStays  bool
	}{
		{"a later open call", "", 3000, true},
		{"an earlier open call that comes back", "", 1000, false},
		{"a later group", "bob", 3000, true},
		{"a group whose devices have backdated it", "bob", 1000, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newCluster(t)
			charter := ticket.Charter{ID: callID, Caller: "alice", Callee: test.callee, Started: 2000}
			stays := c.resumeClaimed(charter, "carol", "dave")
			c.wait(5 * time.Minute)
			charter.Started = test.secondStart
			ends := c.resumeClaimed(charter, "eve", "frank")
			if !test.firstStays {
				stays, ends = ends, stays
			}
			c.wait(time.Minute)
			for _, d := range ends {
				d.wantEnd(invitation.CallHungUp, 0)
			}
			c.wait(5 * time.Minute)
			for _, d := range stays {
				d.wantNoEnd()
			}
			if len(c.events) > 0 {
				t.Errorf("the back end got %+v", c.events)
			}
		})
	}
}

func TestLateClaimDoesNotBringTheFounderBack(t *testing.T) {
	var table call.Claims
	charter := ticket.Charter{ID: callID, Caller: "alice", Started: 1000}
	for _, founder := range []ticket.Status{ticket.Left, ticket.Seated} {
		group := &ticket.Group{Charter: charter, Members: []ticket.Member{
			{User: "bob", LegID: 2, Stay: 1000, Status: ticket.Seated},
			{User: "alice", LegID: 1, Status: founder},
		}}
		table.Receive(
			1,
			&call.Envelope{To: facts.Address{Device: facts.Device{User: "alice"}}, Claim: &call.Claim{Group: group}},
		)
	}
	claim, _ := table.Find(2, &charter)
	if _, why := claim.PrepareAdd("eve"); why != invitation.NoSuchCall {
		t.Errorf("the founder's send has the cause %q", why)
	}
}

func TestNewOwnerWaitsForClaims(t *testing.T) {
	var table call.Claims
	charter, now := &ticket.Charter{ID: callID, Caller: "alice"}, call.Time(time.Hour)
	table.MembersChanged(now)
	for after, want := range map[time.Duration]bool{time.Second: false, 2 * time.Second: true} {
		if _, sure := table.Find(now.Add(after), charter); sure != want {
			t.Errorf("after %v the table is sure: %t, want %t", after, sure, want)
		}
	}
}

func TestCallOfTwoSendsNoClaim(t *testing.T) {
	c := newCluster(t)
	alice, _ := c.talking()
	c.wait(time.Minute)
	alice.hangUp()
	if slices.ContainsFunc(c.envelopes, func(e *call.Envelope) bool { return e.Claim != nil }) {
		t.Error("a home has sent a claim")
	}
}
