package call_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

func TestAQuestionForASeatPermitsNoCall(t *testing.T) {
	c := newCluster(t)
	c.config.Restricted = true
	alice, bob := c.online("alice", "phone", 0), c.online("bob", "phone", 1)
	alice.report()
	plain := bob.leg
	bob.leg.Joinable, bob.leg.Replaces = true, 7
	bob.leg.Group = &invitation.LegGroup{ID: callID, Users: []invitation.User{"alice"}}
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
