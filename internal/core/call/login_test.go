package call_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestRestartOnANodeWhoseClockIsBehindEndsTheCall(t *testing.T) {
	c := newCluster(t)
	c.nodes[2].skew = -time.Minute
	c.loseHome = func(*facts.Message) bool { return true } // so the directory never learns when bob has logged in
	bob := c.online("bob", "phone", 0)
	c.kill(0)
	c.loseHome = nil
	bob.connect(1)
	bob.leg.Answered = true // alice uses invitations only, so no other home can report the call
	bob.report()
	c.wait(20 * time.Second)
	c.online("bob", "phone", 2)
	c.wait(5 * time.Second)
	if len(c.events) != 1 || c.events[0].End.Reason != lost {
		t.Errorf("the back end got %+v, want one event with LOST", c.events)
	}
}

func TestGoodbyeOfAnOvertakenLoginLeavesTheNextLoginAlone(t *testing.T) {
	c := newCluster(t)
	c.nodes[1].skew = -time.Minute
	earlier := c.online("bob", "phone", 2)
	c.wait(time.Second)
	alice, bob := c.talking()
	const conn = 100
	n := bob.node
	n.do(func() {
		login := &invitation.Login{User: bob.User, Device: bob.Name, Resume: true, Stamp: earlier.stamp, Leaving: true}
		n.Connect(bob.Device, n.WallClock(), conn, 0, login)
		n.FromDevice(bob.Device, conn, &protocol.Up{Logout: true})
	})
	c.wait(2 * grace)
	alice.wantNoEnd()
}
