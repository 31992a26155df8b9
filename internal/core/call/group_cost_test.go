package call_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

const crowdSize = 12

// crowd returns the members of a large group whose homes have all heard each other. They are on the first three nodes
// in turn.
func (c *cluster) crowd() (all []*device) {
	c.groups = true
	all = append(all, c.online("alice", "phone", 0), c.online("bob", "phone", 1))
	for i := len(all); i < crowdSize; i++ {
		d := c.online(invitation.User(fmt.Sprint("user", i)), "phone", i%3)
		d.stay = uint64(i)
		all = append(all, d)
	}
	for i, d := range all {
		d.resumeGroup("alice", 0, slices.Delete(slices.Clone(all), i, i+1)...)
	}
	c.wait(10 * time.Minute)
	c.envelopes = nil
	return all
}

// wantSyncs checks how many Syncs the homes have sent since the last check.
func (c *cluster) wantSyncs(what string, most int) {
	c.t.Helper()
	syncs := slices.DeleteFunc(c.envelopes, func(e *call.Envelope) bool { return e.Sync == nil })
	if len(syncs) > most {
		c.t.Errorf("%s costs %d Syncs, want at most %d", what, len(syncs), most)
	}
	c.envelopes = nil
}

// stateOf returns the state of a user in the device's last roster; 0: it lacks the user.
func (d *device) stateOf(user invitation.User) invitation.MemberState {
	for _, t := range slices.Backward(d.got) {
		if t.View == nil || t.View.Roster == nil {
			continue
		}
		for _, m := range t.View.Roster.Members {
			if m.User == user {
				return m.State
			}
		}
		break
	}
	return 0
}

func wantSeen(t *testing.T, by []*device, user invitation.User, want invitation.MemberState) {
	t.Helper()
	for _, d := range by {
		if got := d.stateOf(user); got != want {
			t.Errorf("%s sees %s as %v, want %v", d.User, user, got, want)
		}
	}
}

// ringZoe does what the agent does for an add of the back end. The wait 0 ends the ring.
func ringZoe(members []*device, wait time.Duration) {
	group := ticket.Group{
		Charter: ticket.Charter{ID: callID, Caller: "alice", Callee: "bob", Started: 1},
		Members: []ticket.Member{{User: "alice", Status: ticket.Seated}},
	}
	for _, d := range members {
		d.node.do(func() {
			d.node.AtCalls(d.Device, func(h *call.Home, s *call.Step) {
				h.HoldRing(s, invitation.ID{9}, "zoe", group.Addition("zoe"), wait, call.Ring{Record: "ring", For: 4 * wait})
			})
		})
	}
}

func (d *device) remove(user invitation.User) {
	d.node.do(func() {
		d.node.AtCalls(d.Device, func(h *call.Home, s *call.Step) { h.Remove(s, callID, user, "") })
	})
}

func TestOneMemberAnnouncesARing(t *testing.T) {
	const toEverybody = 2 * (crowdSize - 1) // with the acknowledgements
	c := newCluster(t)
	all := c.crowd()
	missed := all[crowdSize-1] // the agent does not reach this member

	ringZoe(all[:crowdSize-1], 15*time.Second)
	c.wantSyncs("a ring", toEverybody)
	wantSeen(t, all, "zoe", invitation.MemberRinging)
	ringZoe(all[:crowdSize-1], 15*time.Second)
	c.wantSyncs("a renewal in the same moment", 0)

	for range 20 { // the routine Syncs name the guest meanwhile
		c.wait(3 * time.Second)
		ringZoe(all[:crowdSize-1], 15*time.Second)
		wantSeen(t, []*device{missed}, "zoe", invitation.MemberRinging)
	}
	ringZoe(all[:crowdSize-1], 0)
	wantSeen(t, all, "zoe", 0)
}

func TestTheEndOfAShortRingConcernsFewHomes(t *testing.T) {
	c := newCluster(t)
	all := c.crowd()
	ringZoe(all, 15*time.Second)
	c.envelopes = nil
	ringZoe(all, 0)
	c.wantSyncs("the end of a ring", 5*(crowdSize-1))
	wantSeen(t, all, "zoe", 0)
}

func TestTwoHomesAnnounceARemoval(t *testing.T) {
	c := newCluster(t)
	all := c.crowd()
	removed := all[crowdSize-1].User
	all[0].remove(removed)
	c.wantSyncs("a removal", 8*(crowdSize-1))
	wantSeen(t, all[:crowdSize-1], removed, invitation.MemberLeft)
}

func TestARemovalOutlastsBothItsSources(t *testing.T) {
	c := newCluster(t)
	all := c.crowd()
	alice, bob, removed, other := all[0], all[1], all[3], all[2]
	c.lose = func(e *call.Envelope) bool { return e.From.Node == alice.node.View.Self && e.To.Device != bob.Device }
	alice.remove(removed.User)
	wantSeen(t, []*device{other}, removed.User, invitation.MemberConnected)
	c.kill(0)
	wantSeen(t, []*device{bob, other}, removed.User, invitation.MemberLeft)
}

func TestRoutineSyncsOmitTheConnectedMembers(t *testing.T) {
	c := newCluster(t)
	c.crowd()
	c.wait(time.Minute)
	for _, e := range c.envelopes {
		if e.Sync != nil && len(e.Sync.Group.Members) != 2 {
			t.Fatalf("a routine Sync has %d members, want only its sender and its receiver", len(e.Sync.Group.Members))
		}
	}
}

// The digest is outdated when the Sync arrives, and only the whole roster says that bob is still heard.
func TestAMemberWhomOnlyOthersHearKeepsItsSeat(t *testing.T) {
	c := newCluster(t)
	all := c.crowd()
	alice, bob := all[0], all[1]
	for _, d := range all[1:] {
		d.leg.Media, d.leg.Group.Hears = protocol.MediaConnected, []invitation.User{"bob"}
		d.report()
	}
	c.wait(time.Second)
	c.lose = func(e *call.Envelope) bool { return e.From.Device == bob.Device && e.To.Device.User == alice.User }
	for range 180 {
		c.wait(time.Second)
		if alice.stateOf("bob") == invitation.MemberLeft {
			t.Fatal("alice's home has given bob up, although the other members have media from him")
		}
	}
}

func TestAnOlderNodeGetsWholeRosters(t *testing.T) {
	c := newCluster(t)
	older := c.nodes[1].View.Self
	c.lose = func(e *call.Envelope) bool {
		if e.Sync == nil || e.Sync.Group == nil || e.Sync.Inquiry {
			return false
		}
		if e.From.Node == older {
			e.Sync.Group.Digest = 0
		}
		if e.To.Node == older && e.Sync.Group.Abridged {
			t.Fatal("a home that sends no digest gets an abridged roster")
		}
		return false
	}
	c.crowd()
}

// Two members have filled the last entry of the roster at the same time, and both newcomers are missing. So each home
// misses a member whom the other home cannot learn.
func TestAQuestionForTheWholeRosterIsNotRepeated(t *testing.T) {
	c := newCluster(t)
	c.groups = true
	alice, bob := c.online("alice", "phone", 0), c.online("bob", "phone", 1)
	absent := func(user string, stay int) *device {
		d := &device{stay: uint64(stay), leg: protocol.Leg{LegID: 50}}
		d.User, d.Name = invitation.User(user), "phone"
		return d
	}
	var earlier []*device
	for i := range invitation.MaxRoster - 3 {
		earlier = append(earlier, absent(fmt.Sprint("user", i), i+1))
		earlier[i].hasLeft = true
	}
	alice.resumeGroup("alice", 0, slices.Concat([]*device{bob, absent("carol", 99)}, earlier)...)
	bob.resumeGroup("alice", 0, slices.Concat([]*device{alice, absent("dave", 99)}, earlier)...)
	c.wait(6 * time.Second)

	c.envelopes = nil
	c.lose = func(*call.Envelope) bool { return len(c.envelopes) > 200 } // ends a loop
	for _, wait := range []time.Duration{15 * time.Second, 0} {
		ringZoe([]*device{alice}, wait)
		c.wait(time.Second)
	}
	c.wantSyncs("a ring in a full call", 40)
}

func TestTheFirstRepeatHasTheWholeRoster(t *testing.T) {
	c := newCluster(t)
	all := c.crowd()
	alice, bob := all[0], all[1]
	var abridged []bool
	c.lose = func(e *call.Envelope) bool {
		toBob := e.Sync != nil && e.From.Device == alice.Device && e.To.Device == bob.Device
		if toBob {
			abridged = append(abridged, e.Sync.Group.Abridged)
		}
		return toBob
	}
	ringZoe([]*device{alice}, 15*time.Second)
	c.wait(500 * time.Millisecond)
	if want := []bool{true, false}; !slices.Equal(abridged, want) {
		t.Errorf("the Sync and its repeat are abridged: %v, want %v", abridged, want)
	}
}

func TestANodeThatWasLostLongAgoDoesNotSpreadARemoval(t *testing.T) {
	c := newCluster(t)
	var rest []*device
	for _, d := range c.crowd() {
		if d.node == c.nodes[2] {
			d.hangUp()
		} else {
			rest = append(rest, d)
		}
	}
	c.wait(time.Minute)
	c.kill(2)
	c.wait(10 * time.Minute)
	c.envelopes = nil
	rest[0].remove(rest[len(rest)-1].User)
	c.wantSyncs("a removal", 8*(len(rest)-1))
}
