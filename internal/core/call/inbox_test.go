package call_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

func TestATextMovesNoDeadline(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	before := bob.node.Deadline()
	alice.send(bob, 1)
	if after := bob.node.Deadline(); after != before {
		t.Errorf("the deadline of bob's node has moved by %v", after.Sub(before))
	}
}

func TestAnsweredTextsLeaveNoState(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	alice.send(bob, 1)
	bob.say(protocol.Talk{Message: &protocol.CallMessage{ID: callID, PeerLegID: alice.leg.LegID, Ack: 1}})
	alice.hangUp()
	bob.acknowledge()
	c.wantNoState()
}

func TestUnansweredTextsExpireDuringACall(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	const burst = 200
	sendBurst := func() {
		for seq := range uint32(burst) {
			alice.send(bob, seq+1)
		}
	}
	sendBurst()
	first := bob.messages()
	if first == burst {
		t.Fatal("bob has got all texts, although he has answered none")
	}
	c.wait(16 * time.Second)
	sendBurst()
	if second := bob.messages() - first; second != first {
		t.Errorf("bob has got %d texts of the second burst, want %d", second, first)
	}
}
