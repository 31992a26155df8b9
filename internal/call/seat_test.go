package call_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// Package sim/seats tests most rules of docs/adr/0020-seats.md. These tests need exact times or faulty devices.

func TestEarlyAnswerIsUnconfirmed(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.ringing()
	alice.answer()
	c.wait(30 * time.Second)
	bob.answer()
	c.wait(10 * time.Second)
	alice.hangUp()
	bob.acknowledge()
	c.wantEvent(invitation.CallEnd{Reason: hungUp, By: caller, Talk: 10 * time.Second})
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
	c.wantEvent(invitation.CallEnd{Reason: hungUp, By: caller, Talk: 10 * time.Second})
}

func TestEventSaysWhetherMediaHasConnected(t *testing.T) {
	for reports, want := range map[[2]invitation.Media]invitation.MediaResult{
		{}:                           invitation.MediaResultUnknown,
		{invitation.MediaConnecting}: invitation.MediaResultNever,
		{invitation.MediaConnecting, invitation.MediaConnected}: invitation.MediaResultOneSided,
		{invitation.MediaStopped, invitation.MediaConnected}:    invitation.MediaResultConnected,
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
	c.wantEvent(invitation.CallEnd{Reason: hungUp, Talk: time.Minute, TimeLimit: true})
}

func TestTextOfAnEndNeedsThePermission(t *testing.T) {
	c := newCluster(t)
	c.config.Restricted, c.hookDown = true, true
	alice, bob := c.talking()
	alice.leg.End = &invitation.CallEnd{Reason: hungUp, By: caller, Text: "secret"}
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
