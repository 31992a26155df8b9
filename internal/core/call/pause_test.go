package call_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// talkingOnOneNode is like talking, with both devices on node 0.
func (c *cluster) talkingOnOneNode() (alice, bob *device) {
	alice, bob = c.online("alice", "phone", 0), c.online("bob", "phone", 0)
	alice.report()
	bob.report()
	bob.answer()
	alice.answer()
	c.wait(10 * time.Second)
	return alice, bob
}

// pause stops node 0, and returns the function that lets it continue.
func (c *cluster) pause() (wake func()) {
	n, since := c.nodes[0], c.now
	n.down = true
	return func() { n.down, n.PausedAt = false, since }
}

// hangUpElsewhere moves both devices to node 1, where alice hangs up after 26 s of talk.
func (c *cluster) hangUpElsewhere(alice, bob *device) protocol.CallEnd {
	for _, d := range []*device{alice, bob} {
		d.leg.Talk = 10 * time.Second
		d.connect(1)
		d.report()
	}
	c.wait(16 * time.Second)
	alice.leg.Talk = 26 * time.Second
	alice.hangUp()
	bob.acknowledge()
	c.wait(44 * time.Second)
	return protocol.CallEnd{Reason: hungUp, By: caller, Talk: 26 * time.Second}
}

func TestNodeThatWasAwayDoesNotGuess(t *testing.T) {
	for name, leave := range map[string]func(*cluster) (back func()){
		"paused": (*cluster).pause,
		"cut off": func(c *cluster) func() {
			n := c.nodes[0]
			n.changeView(func(v *home.View) { v.CutOff = true })
			for _, d := range c.devices {
				d.disconnect()
			}
			n.down = true
			return func() {
				n.down = false
				n.changeView(func(v *home.View) { v.CutOff = false })
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			alice, bob := c.talkingOnOneNode()
			earlier := []device{*alice, *bob}
			back := leave(c)
			want := c.hangUpElsewhere(alice, bob)
			c.online("alice", "phone", 2)
			c.online("bob", "phone", 2)
			back()
			for i := range earlier {
				earlier[i].disconnect()
			}
			c.wait(time.Hour)
			c.wantEvent(want)
			c.wantNoState()
		})
	}
}

func TestHangUpThatWaitedInAPauseKeepsItsDuration(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talkingOnOneNode()
	wake := c.pause()
	c.wait(2 * time.Minute)
	wake()
	alice.leg.Talk = 12 * time.Second
	alice.hangUp()
	bob.acknowledge()
	c.wantEvent(protocol.CallEnd{Reason: hungUp, By: caller, Talk: 12 * time.Second})
}

func TestDevicesThatStayAfterAPauseCanBeLost(t *testing.T) {
	for name, lose := range map[string]func(c *cluster, alice, bob *device){
		"both, later": func(c *cluster, alice, bob *device) {
			c.wait(20 * time.Second)
			alice.disconnect()
			c.wait(time.Second)
			bob.disconnect()
		},
		"one, at once": func(c *cluster, alice, _ *device) {
			c.online("bob", "phone", 0)
			alice.acknowledge()
			alice.disconnect()
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			alice, bob := c.talkingOnOneNode()
			wake := c.pause()
			c.wait(4 * time.Second)
			wake()
			c.nodes[0].do(c.nodes[0].Update)
			lose(c, alice, bob)
			c.wait(time.Hour)
			if len(c.events) != 1 || c.events[0].End.Reason != lost {
				t.Errorf("the back end got %+v, want one event with LOST", c.events)
			}
		})
	}
}

func TestLogoutAfterAPauseIsNoGuess(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talkingOnOneNode()
	wake := c.pause()
	c.wait(4 * time.Second)
	wake()
	bob.disconnect()
	alice.node.do(func() { alice.node.FromDevice(alice.Device, alice.conn, &protocol.Up{Logout: true}) })
	c.wait(time.Hour)
	c.wantEvent(protocol.CallEnd{Reason: invitation.CallLoggedOut, By: caller, Talk: 10 * time.Second})
}
