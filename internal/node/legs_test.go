package node_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// rawLeg is a device that reports one leg of an answered call.
type rawLeg struct {
	*rawDevice

	leg protocol.Leg
}

// rawCall logs two devices in, which report a call as they do after the loss of their nodes.
func rawCall(t *testing.T, n int, callerNode, calleeNode *ringfleet.Node) (caller, callee *rawLeg) {
	t.Helper()
	from, to := invitation.User(fmt.Sprint("caller", n)), invitation.User(fmt.Sprint("callee", n))
	leg := protocol.Leg{ID: invitation.NewID(from, "d", "key"), PeerDevice: "d", Answered: true}
	caller, callee = &rawLeg{openRaw(t, callerNode, from, "d"), leg}, &rawLeg{openRaw(t, calleeNode, to, "d"), leg}
	caller.leg.LegID, caller.leg.Side, caller.leg.Peer = 1, invitation.Caller, to
	callee.leg.LegID, callee.leg.Side, callee.leg.Peer = 2, invitation.Callee, from
	synctest.Wait()
	caller.report()
	callee.report()
	return caller, callee
}

func (d *rawLeg) report() { d.say(protocol.Up{Talk: &protocol.Talk{Leg: new(d.leg)}}) }

// talk returns the next frame about a call.
func (d *rawLeg) talk() *protocol.Talk {
	d.t.Helper()
	for {
		if down := d.next(); down.Talk != nil {
			return down.Talk
		}
	}
}

// wantCall checks that the devices see each other, that a message arrives, and that a hang-up arrives.
func wantCall(t *testing.T, caller, callee *rawLeg) {
	t.Helper()
	for _, d := range []*rawLeg{caller, callee} {
		if v := d.talk().View; len(v.Peers) != 1 || !v.Peers[0].Connected {
			t.Fatalf("the peer of %s has %+v", d.leg.Peer, v)
		}
	}
	caller.say(protocol.Up{Talk: &protocol.Talk{
		Message: &protocol.CallMessage{ID: caller.leg.ID, PeerLegID: callee.leg.LegID, Seq: 1, Text: "offer"},
	}})
	if got := callee.talk(); got.Message == nil || got.Message.Text != "offer" {
		t.Fatalf("the callee got %+v, want the message", got)
	}
	callee.leg.End = &protocol.CallEnd{Reason: invitation.CallHungUp, By: invitation.Callee}
	callee.report()
	if end := caller.talk().View.End; end == nil || end.Reason != invitation.CallHungUp {
		t.Errorf("the caller got the end %+v, want the hang-up", end)
	}
}

// TestLegsOnDifferentNodes has enough users for each node to have a part of their directory.
func TestLegsOnDifferentNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a := fleetOfThree(t)
		defer f.StopAll()
		for n := range 20 {
			caller, callee := rawCall(t, n, a, f.Nodes()[1])
			wantCall(t, caller, callee)
		}
	})
}
