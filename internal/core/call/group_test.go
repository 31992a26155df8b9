package call_test

import (
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestAQuestionForASeatPermitsNoCall(t *testing.T) {
	c := newCluster(t)
	c.config.Restricted = true
	alice, bob := c.online("alice", "phone", 0), c.online("bob", "phone", 1)
	alice.report()
	plain := bob.leg
	bob.leg.Joinable, bob.leg.Replaces = true, 7
	bob.leg.Group = &protocol.LegGroup{ID: callID, Users: []invitation.User{"alice"}}
	bob.report()
	bob.leg.Replaces = 0 // so that the next Sync looks like that of a call of two
	bob.report()
	c.wait(20 * time.Second)
	bob.leg = plain
	bob.answer()
	alice.answer()
	c.wait(5 * time.Second)
	if bob.send(alice, 1); alice.messages() != 0 {
		t.Error("a call that may-invite forbids carries messages")
	}
}

// Any two devices can make up a call with any id. Its ticket must not bring its members into the real call.
func TestExpiredTicketAddsMembersOnlyToItsOwnCall(t *testing.T) {
	const expired = invitation.MaxAbsence + 10*time.Minute // a ticket is valid for five minutes more than the absence
	for caller, wantCarol := range map[invitation.User]bool{"alice": true, "carol": false} {
		c := newCluster(t)
		alice, bob := c.online("alice", "phone", 0), c.online("bob", "phone", 1)
		carol := c.online("carol", "phone", 2)
		alice.resumeGroup("alice", 0, bob)
		bob.resumeGroup(caller, expired, alice, carol)
		c.wait(time.Second)

		if !bob.lists("alice") {
			t.Fatalf("with a ticket of %s's call, bob did not get his seat from alice", caller)
		}
		if got := bob.lists("carol"); got != wantCarol {
			t.Errorf("with a ticket of %s's call, bob lists carol: %v, want %v", caller, got, wantCarol)
		}
	}
}

// resumeGroup reports a group call that began with a call from caller to bob, and shows a ticket of the given age.
func (d *device) resumeGroup(caller invitation.User, age time.Duration, others ...*device) {
	group := &ticket.Group{Charter: ticket.Charter{ID: callID, Caller: caller, Callee: "bob"}}
	d.leg.Group = &protocol.LegGroup{ID: callID}
	for _, m := range append([]*device{d}, others...) {
		seat := ticket.Member{User: m.User, Device: m.Name, Stay: m.stay, LegID: m.leg.LegID, Status: ticket.Seated}
		if m.hasLeft {
			seat.Status = ticket.Left
		}
		group.Members = append(group.Members, seat)
		d.leg.Group.Users = append(d.leg.Group.Users, m.User)
	}
	holder := ticket.Holder{ID: callID, User: d.User, Device: d.Name, Side: d.leg.Side, LegID: d.leg.LegID}
	issuedAt := d.node.WallClock() - uint64(age.Milliseconds())
	d.leg.Ticket = d.cluster.config.Keys.Seal(holder, &ticket.Ticket{IssuedAt: issuedAt, Group: group, Arrived: true})
	d.leg.Joinable = true
	d.answer()
}

// lists reports whether any roster that the device has received names the user.
func (d *device) lists(user invitation.User) bool {
	return slices.ContainsFunc(d.got, func(t *protocol.Talk) bool {
		return t.View != nil && t.View.Roster != nil &&
			slices.ContainsFunc(t.View.Roster.Members, func(m invitation.Member) bool { return m.User == user })
	})
}

// The gateway handles an add apart from the device's reports, so the add can be faster than the answer before it.
func TestAnAddWaitsForTheReportOfTheAnswer(t *testing.T) {
	c := newCluster(t)
	c.groups = true
	alice, _ := c.ringing()
	send := &protocol.Call{Request: protocol.Send, Callee: "carol", Adds: &protocol.Addition{To: callID}}
	var why invitation.Cause
	alice.node.AtCalls(alice.Device, func(h *call.Home, s *call.Step) { _, why = h.PrepareAdd(s, send) })
	if why != invitation.NodeRecovering {
		t.Errorf("the add is rejected with %q, so the device does not repeat it", why)
	}
}
