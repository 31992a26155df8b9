package call_test

import (
	"cmp"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// awaitingPermission returns a call whose homes are both new, and have no answer from may-invite yet.
func (c *cluster) awaitingPermission() (alice, bob *device) {
	c.config.Restricted, c.hookDown = true, true
	alice, bob = c.online("alice", "phone", 0), c.online("bob", "phone", 1)
	alice.answer()
	bob.answer()
	return alice, bob
}

func TestHangUpKeepsItsTextAtAHomeThatAwaitsPermission(t *testing.T) {
	for name, test := range map[string]struct {
		answerAfter       time.Duration
		permitted         bool
		forApp, forEvents string
	}{
		"permitted":      {time.Second, true, "bye", "bye"},
		"permitted late": {10 * time.Second, true, "", "bye"},
		"denied":         {time.Second, false, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			alice, bob := c.awaitingPermission()
			alice.leg.End = &protocol.CallEnd{Reason: hungUp, By: caller, Text: "bye"}
			alice.report()
			c.wait(test.answerAfter)
			early := bob.view().End
			check := &call.Check{ID: callID, Caller: "alice", Callee: "bob"}
			bob.node.do(func() { bob.node.Checked(bob.Device, check, call.Verdict{Permitted: test.permitted}) })
			bob.wantEnd(hungUp, caller)
			if got := cmp.Or(early, bob.view().End).Text; got != test.forApp {
				t.Errorf("bob got the text %q, want %q", got, test.forApp)
			}
			bob.acknowledge()
			c.wait(time.Minute)
			if test.permitted {
				c.wantEvent(protocol.CallEnd{Reason: hungUp, By: caller, Text: test.forEvents})
			}
		})
	}
}

func TestTextOfTheBackEndNeedsNoPermission(t *testing.T) {
	alice, bob := newCluster(t).awaitingPermission()
	alice.atHome(func(h *call.Home, s *call.Step) { h.End(s, &call.Order{ID: callID, Text: "no credit"}) })
	bob.wantEnd(hungUp, 0)
	if got := bob.view().End.Text; got != "no credit" {
		t.Errorf("bob got the text %q", got)
	}
}

func TestHangUpKeepsItsTextIfOnlyItsSendersHomeIsNew(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.awaitingPermission()
	c.wait(20 * time.Second)
	c.hookDown, c.mayInvite = false, true
	alice.connect(2)
	alice.leg.End = &protocol.CallEnd{Reason: hungUp, By: caller, Text: "bye"}
	bob.got = nil
	alice.report()
	bob.wantEnd(hungUp, caller)
	for _, frame := range bob.got {
		if end := frame.View.End; end != nil && end.Text != "bye" {
			t.Errorf("bob got the end %+v", *end)
		}
	}
}

func TestReconnectsDoNotProlongTheWaitOfAHangUp(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.awaitingPermission()
	alice.leg.End = &protocol.CallEnd{Reason: hungUp, By: caller, Text: "bye"}
	alice.report()
	c.wait(6 * time.Second)
	alice.connect(0)
	alice.report()
	c.wait(3 * time.Second)
	bob.wantEnd(hungUp, caller)
}
