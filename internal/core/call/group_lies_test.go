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

// trio is alice's call to bob with the guest carol. All three have talked for 10 s.
type trio struct {
	*cluster
	alice, bob, carol *device
	members           []call.MemberEvent
}

func newTrio(t *testing.T, carolsLimit time.Duration) *trio {
	c := &trio{cluster: newCluster(t)}
	c.config.Restricted, c.mayInvite = true, true
	for _, n := range c.nodes {
		n.MemberEvent = func(e *call.MemberEvent) { c.members = append(c.members, *e) }
	}
	c.alice, c.bob, c.carol = c.online("alice", "phone", 0), c.online("bob", "phone", 1), c.online("carol", "phone", 2)
	all := []*device{c.alice, c.bob, c.carol}
	for _, d := range all {
		g := &ticket.Group{Detailed: true, Charter: ticket.Charter{
			ID: callID, Caller: "alice", Callee: "bob", Started: d.node.WallClock(),
		}}
		d.leg.Group = &protocol.LegGroup{ID: callID}
		for i, m := range append([]*device{d}, all...) {
			if i > 0 && m == d {
				continue
			}
			seat := ticket.Member{User: m.User, Device: m.Name, LegID: m.leg.LegID, Status: ticket.Seated}
			if m == c.carol {
				seat.Stay, seat.MaxStay = g.Started, carolsLimit
			}
			if g.Members = append(g.Members, seat); m != d {
				d.leg.Group.Users = append(d.leg.Group.Users, m.User)
			}
		}
		g.Cover("carol", "alice")
		g.Cover("carol", "bob")
		d.leg.Group.Hears = d.leg.Group.Users
		holder := ticket.Holder{ID: callID, User: d.User, Device: d.Name, Side: d.leg.Side, LegID: d.leg.LegID}
		d.leg.Ticket = c.config.Keys.Seal(holder, &ticket.Ticket{IssuedAt: g.Started, Group: g, Arrived: true})
		d.leg.Joinable, d.leg.KeepsTicket, d.leg.Media = true, true, protocol.MediaConnected
		d.answer()
	}
	c.wait(10 * time.Second)
	return c
}

func (d *device) state(user invitation.User) invitation.MemberState {
	if r := d.view().Roster; r != nil {
		for _, m := range r.Members {
			if m.User == user {
				return m.State
			}
		}
	}
	return 0
}

func (d *device) hearsOnly(users ...invitation.User) {
	d.leg.Group = &protocol.LegGroup{ID: callID, Users: d.leg.Group.Users, Hears: users}
	d.report()
}

func (d *device) room() (room string) {
	d.node.do(func() {
		d.node.AtCalls(d.Device, func(h *call.Home, s *call.Step) {
			for _, c := range h.Calls(s) {
				room = c.Room
			}
		})
	})
	return room
}

// forge reports a group with a ticket that the device has written itself.
func (d *device) forge(c ticket.Charter, talk time.Duration, stay uint64, others ...invitation.User) {
	g := &ticket.Group{Charter: c, Members: []ticket.Member{{User: d.User, Stay: stay, Status: ticket.Seated}}}
	d.leg.Ticket = ticket.Keys{[]byte("made up")}.Seal(ticket.Holder{}, &ticket.Ticket{Group: g})
	d.leg.Group = &protocol.LegGroup{ID: c.ID, Users: others}
	d.leg.Joinable, d.leg.Talk, d.leg.End = true, talk, nil
	d.answer()
}

func (c *trio) lastLeft(user invitation.User) (e call.MemberEvent) {
	for _, m := range c.members {
		if m.Member.User == user && m.End != nil {
			e = m
		}
	}
	return e
}

func TestARemovedFounderDoesNotGetTheRoomBack(t *testing.T) {
	c := newTrio(t, 0)
	room := c.alice.room()
	n := c.alice.node
	n.do(func() {
		n.AtCalls(c.alice.Device, func(h *call.Home, s *call.Step) { h.Remove(s, callID, "bob", "") })
	})
	c.bob.acknowledge()
	c.wait(time.Minute)
	if c.bob.room() != "" || room == "" {
		t.Fatal("the set-up is wrong")
	}
	stranger, charter := c.online("mallory", "phone", 2), ticket.Charter{ID: callID, Caller: "alice", Callee: "bob"}
	c.bob.leg.LegID = 77
	c.bob.forge(charter, time.Second, 0, "mallory")
	stranger.forge(charter, time.Second, 0, "bob")
	c.wait(20 * time.Second)
	if c.bob.room() == room || stranger.room() == room {
		t.Errorf("in alice's room: bob %t, mallory %t; alice lists mallory: %t",
			c.bob.room() == room, stranger.room() == room, c.alice.lists("mallory"))
	}
	stranger.hangUp()
	c.bob.acknowledge()
	c.wait(20 * time.Second)
	if len(c.events) > 0 && c.alice.view().End == nil {
		t.Errorf("call_ended for the running call: %+v", c.events)
	}
}

func TestAForgedCharterGivesOnlyAOneSidedEstimate(t *testing.T) {
	for _, charter := range []ticket.Charter{
		{ID: callID, Caller: "alice", Callee: "mallory"},
		{ID: invitation.NewID("mallory", "phone", "k"), Caller: "mallory", Callee: "\xff\x00\n"},
	} {
		c := newCluster(t)
		c.config.Restricted, c.mayInvite = true, true
		for _, n := range c.nodes {
			n.MemberEvent = func(*call.MemberEvent) {}
		}
		mallory, trudy := c.online("mallory", "phone", 0), c.online("trudy", "phone", 1)
		mallory.forge(charter, 20*time.Hour, 0, "trudy")
		trudy.forge(charter, 20*time.Hour, 0, "mallory")
		c.wait(20 * time.Second)
		trudy.leg.Talk += 20 * time.Second
		mallory.leg.Talk += 20 * time.Second
		trudy.hangUp()
		mallory.acknowledge()
		c.wait(20 * time.Second)
		for _, e := range c.events {
			if !e.OneSided || !e.Estimated || !e.Callee.User.Valid() {
				t.Errorf("the back end gets %+v", e)
			}
		}
	}
}

func TestTheOthersEnforceTheLimitOfAStay(t *testing.T) {
	for _, hops := range []bool{false, true} {
		t.Run(fmt.Sprint("hops ", hops), func(t *testing.T) {
			c := newTrio(t, time.Minute)
			if hops {
				c.carol.connect(3) // and does not report its leg
			}
			for minute := range 40 {
				if c.wait(time.Minute); c.alice.state("carol") == invitation.MemberLeft {
					if minute > 0 {
						t.Errorf("with a limit of one minute, carol has a seat for %d minutes", minute)
					}
					return
				}
			}
			t.Error("carol stays")
		})
	}
}

// newKey replaces the ticket key and the homes. The devices report the given times to one new home.
func (c *trio) newKey(talk map[*device]time.Duration) {
	c.config.Keys = &ticket.Keys{[]byte("new")}
	for i := range 3 {
		c.nodes[i].down = true
	}
	c.updateViews()
	for _, d := range []*device{c.alice, c.bob, c.carol} {
		d.leg.Ticket, d.leg.Talk = d.view().Ticket, talk[d]
		d.connect(3)
		d.report()
	}
}

func TestTheLimitOfAStayOutlastsTheKey(t *testing.T) {
	c := newTrio(t, time.Minute)
	c.maxStay = time.Minute
	c.newKey(map[*device]time.Duration{c.alice: 10 * time.Second, c.bob: 10 * time.Second, c.carol: 10 * time.Second})
	c.wait(20 * time.Second)
	c.wait(10 * time.Minute)
	if c.carol.view().End == nil {
		t.Error("carol is still in the call after 10 minutes")
	}
}

func TestAFounderCannotBringInAMemberWithAForgedTicket(t *testing.T) {
	c := newTrio(t, 0)
	charter := ticket.Charter{ID: callID, Caller: "alice", Callee: "bob"}
	c.apart = [2]invitation.User{"carol", "mallory"}
	stranger := c.online("mallory", "phone", 2)
	stranger.forge(charter, 10*time.Second, 0, "bob")
	c.bob.connect(3)
	c.bob.forge(charter, 10*time.Second, 0, "mallory")
	c.wait(time.Minute)
	if c.alice.lists("mallory") || c.carol.view().End != nil {
		t.Errorf("without an invitation mallory is %v, and carol is %v", c.alice.state("mallory"), c.alice.state("carol"))
	}
}

func TestALostMemberCannotClaimItsAbsence(t *testing.T) {
	for _, how := range []string{"reports an end", "comes back"} {
		t.Run(how, func(t *testing.T) {
			c := newTrio(t, 0)
			c.carol.leg.Ticket = c.carol.view().Ticket
			c.carol.disconnect()
			c.alice.hearsOnly("bob")
			c.bob.hearsOnly("alice")
			c.wait(25 * time.Minute)
			c.carol.connect(2)
			c.carol.leg.Talk = 25*time.Minute + 10*time.Second
			if how == "comes back" {
				c.carol.report()
				c.wait(2 * time.Second)
				c.carol.leg.Talk += 2 * time.Second
			}
			c.carol.hangUp()
			c.wait(time.Minute)
			if e := c.lastLeft("carol"); (e.Together - 10*time.Second).Abs() > 3*time.Second {
				t.Errorf("nobody has heard carol after 10 s, but her talk time is %v", e.Together)
			}
		})
	}
}

// An older node writes Reported, but neither Estimate nor ReportedTalk.
func TestAStayThatAnOlderNodeHasReportedKeepsItsTime(t *testing.T) {
	for _, older := range []bool{false, true} {
		t.Run(fmt.Sprint("older ", older), func(t *testing.T) {
			c := newTrio(t, 0)
			c.lose = func(e *call.Envelope) bool {
				if older && e.Sync != nil && e.Sync.Group != nil && e.From.Device.User != "carol" {
					g := e.Sync.Group
					g.Detailed, g.Earlier = false, ticket.Tally{}
					for i := range g.Members {
						g.Members[i].Detail = ticket.Detail{}
					}
				}
				return false
			}
			for _, d := range []*device{c.alice, c.bob, c.carol} {
				d.leg.Media, d.leg.MediaUntil, d.leg.Talk = protocol.MediaStopped, 0, 10*time.Second
				d.hearsOnly()
			}
			c.carol.leg.Ticket = c.carol.view().Ticket
			c.carol.disconnect()
			c.wait(3 * time.Minute)
			c.carol.connect(2)
			c.carol.hangUp()
			c.wait(time.Minute)
			if end := c.carol.view().End; end == nil || end.Talk < 9*time.Second {
				t.Errorf("carol's app gets the end %+v after 10 s of talk", end)
			}
		})
	}
}

func TestAGuestCannotClaimAnEarlierStartAfterANewKey(t *testing.T) {
	c := newCluster(t)
	var left []call.MemberEvent
	for _, n := range c.nodes {
		n.MemberEvent = func(e *call.MemberEvent) { left = append(left, *e) }
	}
	charter := ticket.Charter{ID: callID, Caller: "alice", Callee: "bob"}
	alice, carol := c.online("alice", "phone", 0), c.online("carol", "phone", 1)
	alice.forge(charter, time.Hour, 0, "carol") // her true time, with a ticket whose key is gone
	carol.forge(charter, time.Hour, 5, "alice") // she has entered 10 s ago
	c.wait(10 * time.Second)
	carol.leg.Talk, alice.leg.Talk = time.Hour+10*time.Second, time.Hour+10*time.Second
	carol.hangUp()
	alice.acknowledge()
	c.wait(time.Minute)
	i := slices.IndexFunc(left, func(e call.MemberEvent) bool { return e.End != nil && e.Member.User == "carol" })
	if i < 0 || left[i].Together > 10*time.Second || !left[i].Quality.Estimated {
		t.Errorf("the events are %+v", left)
	}
}

// Alice is away, so bob's time depends on when carol has left.
func TestAMemberWhoHasLeftCannotChangeThatTime(t *testing.T) {
	for name, nodes := range map[string][]int{"on the same connection": nil, "on further connections": {3, 1, 2, 3}} {
		for _, lie := range []time.Duration{time.Second, 500 * time.Second} {
			for _, older := range []bool{false, true} {
				c := newTrio(t, 0)
				c.lose = func(e *call.Envelope) bool {
					if older && e.Sync != nil && e.Sync.Group != nil {
						e.Sync.Group.Observations = ""
					}
					return false
				}
				c.alice.disconnect()
				c.wait(290 * time.Second)
				c.carol.leg.Talk = 300 * time.Second
				c.carol.hangUp()
				c.wait(200 * time.Second)
				c.carol.leg.Talk = lie
				if nodes == nil {
					c.carol.report()
				}
				for _, node := range nodes {
					c.carol.connect(node)
					c.carol.report()
				}
				c.bob.leg.Talk = 500 * time.Second
				c.bob.hangUp()
				c.wait(time.Minute)
				if got := c.lastLeft("bob").Together; got != 300*time.Second {
					t.Errorf("carol reports %v %s (older nodes: %t), and bob has talked for %v", lie, name, older, got)
				}
			}
		}
	}
}

func TestALiarsClockStaysOutOfAnotherMembersRecord(t *testing.T) {
	c := newTrio(t, 0)
	c.carol.leg.Talk = time.Hour
	c.carol.connect(3)
	c.carol.report()
	c.wait(20 * time.Second)
	c.alice.leg.Talk = 30 * time.Second
	c.alice.hangUp()
	c.wait(time.Minute)
	if e := c.lastLeft("alice"); e.Together != 30*time.Second || e.Quality.Estimated || e.Quality.Unconfirmed != 0 {
		t.Errorf("alice has %v with %+v", e.Together, e.Quality)
	}
}
