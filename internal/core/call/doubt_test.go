package call_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

func (d *device) atHome(do func(*call.Home, *call.Step)) {
	d.node.do(func() { d.node.AtCalls(d.Device, do) })
}

// wantInCall checks the list of calls, the count of seats and the busy state of the device.
func (d *device) wantInCall(want bool) {
	t := d.cluster.t
	t.Helper()
	var listed, counted bool
	d.atHome(func(h *call.Home, s *call.Step) {
		listed = len(h.Calls(s)) > 0
		counted = h.Counts().Seats() > 0
	})
	if busy := d.cluster.busy(d.User); listed != want || counted != want || busy != want {
		t.Errorf("%s: listed %v, counted %v, busy %v; want %v", d.User, listed, counted, busy, want)
	}
}

// joinableCall returns alice on node 0 and bob on the given node, in a call that a new leg can join.
func (c *cluster) joinableCall(bobsNode int) (alice, bob *device) {
	alice, bob = c.online("alice", "phone", 0), c.online("bob", "phone", bobsNode)
	for _, d := range []*device{alice, bob} {
		d.leg.Joinable = true
		d.report()
	}
	bob.answer()
	alice.answer()
	c.wait(10 * time.Second)
	return alice, bob
}

// endDuringPause ends a call on node 1 while node 0 is paused. When node 0 wakes up, the directory does not know
// that the devices have moved. The results are the devices as node 0 knows them.
func (c *cluster) endDuringPause() (alice, bob *device) {
	movedAlice, movedBob := c.joinableCall(0)
	alice, bob = new(*movedAlice), new(*movedBob)
	wake := c.pause()
	c.updateViews()
	c.hangUpElsewhere(movedAlice, movedBob)
	movedAlice.disconnect()
	movedBob.disconnect()
	c.loseDirectory()
	wake()
	c.updateViews()
	alice.disconnect()
	bob.disconnect()
	c.wait(2 * time.Second)
	return alice, bob
}

func TestCallThatEndedDuringAPauseIsNeitherListedNorBusy(t *testing.T) {
	alice, bob := newCluster(t).endDuringPause()
	alice.wantInCall(false)
	bob.wantInCall(false)
}

func TestCallThatEndedDuringAPauseCannotBeEndedAgain(t *testing.T) {
	for name, end := range map[string]func(*cluster, *device){
		"at its home": func(_ *cluster, d *device) {
			d.atHome(func(h *call.Home, s *call.Step) { h.End(s, &call.Order{ID: callID}) })
		},
		"by the directory": func(c *cluster, _ *device) {
			c.orders = func(invitation.User) []call.Order { return []call.Order{{}} }
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			alice, _ := c.endDuringPause()
			end(c, alice)
			c.wait(time.Hour)
			c.wantEvent(protocol.CallEnd{Reason: hungUp, By: caller, Talk: 26 * time.Second})
			c.wantNoState()
		})
	}
}

func TestCallThatEndedDuringAPauseCannotBeJoined(t *testing.T) {
	c := newCluster(t)
	_, bob := c.endDuringPause()
	tablet := c.online("bob", "tablet", 2)
	tablet.leg.Joinable, tablet.leg.Replaces = true, bob.leg.LegID
	tablet.report()
	c.wait(15 * time.Second)
	if v := tablet.view(); v.JoinError != invitation.NoSuchCall {
		t.Errorf("the tablet has the view %+v", v)
	}
}

func TestCallThatEndedDuringAPauseDoesNotFollowTheNextLogin(t *testing.T) {
	c := newCluster(t)
	c.endDuringPause()
	bob := c.online("bob", "phone", 2)
	for range 30 {
		c.wait(time.Second)
		bob.wantInCall(false)
	}
	c.wait(time.Hour)
	c.wantEvent(protocol.CallEnd{Reason: hungUp, By: caller, Talk: 26 * time.Second})
}

func TestGroupThatEndedDuringAPauseIsNeitherListedNorClaimed(t *testing.T) {
	c := newCluster(t)
	members := c.resumeClaimed(ticket.Charter{ID: callID, Caller: "alice", Started: 2000}, "carol", "dave")
	c.wait(10 * time.Second)
	wake := c.pause()
	members[1].hangUp()
	c.wait(10 * time.Minute)
	c.envelopes = nil
	wake()
	c.wait(time.Millisecond) // the timers fire before the node reads its sockets
	members[0].disconnect()
	c.wait(time.Minute)
	for _, e := range c.envelopes {
		if e.Listing != nil || e.Claim != nil {
			t.Errorf("the directory got %+v", e)
		}
	}
}

func TestCallThatOutlastsAPauseKeepsItsEffects(t *testing.T) {
	c := newCluster(t)
	alice, _ := c.joinableCall(1)
	wake := c.pause()
	c.wait(4 * time.Second)
	wake()
	alice.wantInCall(true)
	alice.disconnect()
	alice.wantInCall(true) // bob's home has confirmed the call
}

// Bob has changed networks, so the paused node never sees that his connection is closed.
func TestOpenConnectionDoesNotKeepACallThatEndedDuringAPause(t *testing.T) {
	c := newCluster(t)
	movedAlice, movedBob := c.joinableCall(0)
	alice, bob := new(*movedAlice), new(*movedBob)
	wake := c.pause()
	c.updateViews()
	want := c.hangUpElsewhere(movedAlice, movedBob)
	movedAlice.disconnect()
	movedBob.disconnect()
	c.loseDirectory()
	wake()
	wokeAt := c.now
	c.nodes[0].Ping = func(uint64) call.Time { return wokeAt } // an old frame has waited
	c.updateViews()
	alice.disconnect()
	alice.wantInCall(false)
	c.wait(3 * time.Second)
	bob.wantInCall(false)
	for _, d := range []*device{alice, bob} {
		tablet := c.online(d.User, "tablet", 2)
		tablet.leg.Joinable, tablet.leg.Replaces = true, d.leg.LegID
		tablet.report()
		c.wait(15 * time.Second)
		if v := tablet.view(); v.JoinError != invitation.NoSuchCall {
			t.Errorf("the tablet of %s has the view %+v", d.User, v)
		}
	}
	bob.disconnect()
	c.wait(time.Hour)
	c.wantEvent(want)
}

func TestCallCanBeJoinedOnceItsDevicesHaveAnsweredAfterAPause(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.joinableCall(0)
	wake := c.pause()
	c.wait(4 * time.Second)
	wake()
	c.nodes[0].do(c.nodes[0].Update)
	c.wait(6 * time.Second)
	alice.disconnect()
	bob.disconnect()
	c.wait(time.Second)
	reloaded := c.online("bob", "phone", 0)
	reloaded.leg.Joinable, reloaded.leg.Replaces = true, bob.leg.LegID
	reloaded.leg.LegID = bob.leg.LegID + 77
	reloaded.report()
	c.wait(15 * time.Second)
	if v := reloaded.view(); v.JoinError != "" {
		t.Errorf("the join fails with %v", v.JoinError)
	}
}
