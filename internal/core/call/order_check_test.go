package call_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

func (c *cluster) inquiries() (count int) {
	for _, e := range c.envelopes {
		if e.Sync != nil && e.Sync.Inquiry {
			count++
		}
	}
	return count
}

func TestAMoveWithoutOrdersNeedsNoInquiry(t *testing.T) {
	for name, to := range map[string]int{"to another node": 2, "to the same node": 0} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			alice, bob := c.lasting()
			c.wait(time.Minute)
			c.envelopes = nil
			alice.connect(to)
			alice.report()
			c.wait(5 * time.Minute)
			if got := c.inquiries(); got != 0 || bob.view().End != nil {
				t.Errorf("the homes have asked %d times, and bob has the end %+v", got, bob.view().End)
			}
		})
	}
}

// The app repeats its Send, and reports its leg as if it still rang.
func TestACallThatPosesAsNewDoesNotEvadeAnOrder(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.lasting()
	c.wait(time.Minute)
	c.kill(0)
	c.orders = func(u invitation.User) []call.Order {
		return map[invitation.User][]call.Order{"alice": {{ID: callID, Reason: hungUp}}}[u]
	}
	c.wait(2 * time.Second)
	alice.connect(2)
	send := &protocol.Call{Request: protocol.Send, Key: "key", Callee: "bob"}
	alice.node.do(func() { alice.node.FromDevice(alice.Device, alice.conn, &protocol.Up{Call: send}) })
	ringing := alice.leg
	ringing.Answered, ringing.Talk = false, 0
	alice.say(protocol.Talk{Leg: &ringing})
	alice.report()
	c.wait(time.Second)
	if end := bob.view().End; end == nil || end.Reason != hungUp {
		t.Errorf("bob has the end %+v, want the order's", end)
	}
}

// The order reaches the directory late. That happens if only a missing member had the order.
func TestAnOrderThatArrivesAfterTheFirstInquiryEndsTheCall(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.lasting()
	c.wait(time.Minute)
	orders := []call.Order{{ID: invitation.ID{1}, Reason: hungUp}} // for another call, so the directory is not sure
	c.orders = func(u invitation.User) []call.Order { return map[invitation.User][]call.Order{"alice": orders}[u] }
	c.kill(0)
	alice.connect(2)
	alice.report()
	c.wait(30 * time.Second)
	if end := bob.view().End; end != nil {
		t.Fatalf("the call has ended before its order: %+v", end)
	}
	orders = []call.Order{{ID: callID, Reason: hungUp}}
	c.wait(time.Minute)
	if end := bob.view().End; end == nil || end.Reason != hungUp {
		t.Errorf("bob has the end %+v, want the order's", end)
	}
}
