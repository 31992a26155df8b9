package call_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Package sim tests most rules of docs/contributors/adr/0020-seats.md. These tests need exact times or faulty
// devices.

func TestEarlyAnswerIsUnconfirmed(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.ringing()
	alice.answer()
	c.wait(30 * time.Second)
	bob.answer()
	c.wait(10 * time.Second)
	alice.hangUp()
	bob.acknowledge()
	c.wantEvent(protocol.CallEnd{Reason: hungUp, By: caller, Talk: 10 * time.Second})
	if e := c.events[0]; !e.Estimated || e.Unconfirmed != 30*time.Second {
		t.Errorf("the event is %+v", e)
	}
}

func TestSilenceIsNotTalk(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	bob.silentAt = c.now
	c.wait(50 * time.Second)
	alice.hangUp()
	c.wait(time.Second)
	c.wantEvent(protocol.CallEnd{Reason: hungUp, By: caller, Talk: 10 * time.Second})
}

func TestEventSaysWhetherMediaHasConnected(t *testing.T) {
	for reports, want := range map[[2]protocol.Media]protocol.MediaResult{
		{}:                         protocol.MediaResultUnknown,
		{protocol.MediaConnecting}: protocol.MediaResultNever,
		{protocol.MediaConnecting, protocol.MediaConnected}: protocol.MediaResultOneSided,
		{protocol.MediaStopped, protocol.MediaConnected}:    protocol.MediaResultConnected,
	} {
		c := newCluster(t)
		alice, bob := c.talking()
		alice.leg.Media, bob.leg.Media = reports[0], reports[1]
		alice.hangUp()
		if bob.acknowledge(); c.events[0].Media != want {
			t.Errorf("the reports %v give %v, want %v", reports, c.events[0].Media, want)
		}
	}
}

func TestHoldCannotFloodTheOtherDevice(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	alice.got = nil
	for range 1000 {
		bob.leg.Hold = !bob.leg.Hold
		bob.report()
	}
	if c.wait(time.Second); len(alice.got) != 2 || alice.view().Peers[0].Hold {
		t.Errorf("alice got %d views, and the last one is %+v", len(alice.got), alice.view())
	}
}

func TestLimitOfTheHookEndsTheCallOfOlderDevices(t *testing.T) {
	c := newCluster(t)
	c.config.Restricted, c.mayInvite, c.maxTalk = true, true, time.Minute
	alice, bob := c.talking()
	c.wait(50*time.Second - moment)
	alice.wantNoEnd()
	c.wait(moment)
	alice.acknowledge()
	bob.acknowledge()
	c.wantEvent(protocol.CallEnd{Reason: hungUp, Talk: time.Minute, TimeLimit: true})
}

func TestTextOfAnEndNeedsThePermission(t *testing.T) {
	c := newCluster(t)
	c.config.Restricted, c.hookDown = true, true
	alice, bob := c.talking()
	alice.leg.End = &protocol.CallEnd{Reason: hungUp, By: caller, Text: "secret"}
	alice.report()
	if bob.wantEnd(hungUp, caller); bob.view().End.Text != "" {
		t.Errorf("bob got %+v", bob.view().End)
	}
}

func TestJoinNeedsBothApps(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	bob.leg.Joinable = true
	bob.report()
	tablet := c.online("bob", "tablet", 2)
	tablet.leg.Joinable, tablet.leg.Replaces = true, bob.leg.LegID
	if tablet.report(); tablet.view().JoinError != invitation.NotJoinable || !alice.sees(bob) {
		t.Errorf("the tablet has %+v, alice %+v", tablet.view(), alice.view())
	}
}

// lasting is like talking, for apps that are joinable and have media.
func (c *cluster) lasting() (alice, bob *device) {
	alice, bob = c.talking()
	for _, d := range []*device{alice, bob} {
		d.leg.Joinable, d.leg.Media = true, protocol.MediaConnected
		d.report()
	}
	return alice, bob
}

func (d *device) join(replaces uint32) {
	d.leg.Joinable, d.leg.Replaces = true, replaces
	d.report()
}

func TestJoinDoesNotEvadeAnOrder(t *testing.T) {
	for _, ordered := range []invitation.User{"alice", "bob"} {
		c := newCluster(t)
		alice, bob := c.lasting()
		c.wait(time.Minute)
		c.kill(1)
		c.orders = func(user invitation.User) []call.Order {
			return map[invitation.User][]call.Order{ordered: {{ID: callID, Reason: hungUp}}}[user]
		}
		c.online("bob", "tablet", 2).join(bob.leg.LegID)
		alice.wantEnd(hungUp, 0)
	}
}

func TestSecondDeviceCannotForgeARecord(t *testing.T) {
	for name, enter := range map[string]func(phone, tablet *device){
		"it joins with the id of the seat's leg": func(phone, tablet *device) {
			tablet.leg.LegID = phone.leg.LegID
			tablet.join(phone.leg.LegID)
		},
		"it overhears the search for the first device": func(phone, tablet *device) {
			tablet.answer()
			phone.disconnect()
		},
	} {
		c := newCluster(t)
		alice, bob := c.lasting()
		tablet := c.online("bob", "tablet", 2)
		enter(bob, tablet)
		tablet.hangUp()
		c.wait(5 * time.Second)
		if alice.wantNoEnd(); len(c.events) > 0 && !c.events[0].OneSided {
			t.Errorf("%s: the call goes on, but the back end got %+v", name, c.events)
		}
	}
}

func TestBackdatedHangUpIsAnEstimate(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.lasting()
	alice.disconnect()
	c.wait(20 * time.Minute)
	alice.connect(0)
	alice.leg.Talk = 10 * time.Second
	alice.hangUp()
	bob.acknowledge()
	if e := c.events[0]; !e.Estimated || e.Unconfirmed != 20*time.Minute {
		t.Errorf("the event is %+v", e)
	}
}

func TestJoinAfterAPauseDoesNotReviveACall(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.lasting()
	paused := c.nodes[1]
	paused.down, paused.PausedAt = true, c.now
	alice.hangUp()
	c.wait(30 * time.Second)
	c.lose = func(e *call.Envelope) bool { return e.From.Device == alice.Device }
	paused.down = false
	restarted := c.online("bob", "phone", 1)
	restarted.join(bob.leg.LegID)
	if c.wait(2 * grace); restarted.view().JoinError != invitation.NoSuchCall || len(c.events) != 1 {
		t.Errorf("the device has %+v, and the back end %+v", restarted.view(), c.events)
	}
}
