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

// returnWithOrders lets alice's node die, and alice return to another node. The directory has *orders for her.
func (c *cluster) returnWithOrders(orders *[]call.Order) (alice, bob *device) {
	alice, bob = c.lasting()
	c.wait(time.Minute)
	c.orders = func(u invitation.User) []call.Order { return map[invitation.User][]call.Order{"alice": *orders}[u] }
	c.kill(0)
	c.envelopes = nil
	alice.connect(2, new(alice.leg))
	return alice, bob
}

func forAnotherCall() []call.Order { return []call.Order{{ID: invitation.ID{1}, Reason: hungUp}} }

func TestTheDirectorySendsItsOrdersWithoutAnInquiry(t *testing.T) {
	for name, test := range map[string]struct {
		orders []call.Order
		want   invitation.CallEndReason
	}{
		"for the call":        {[]call.Order{{ID: callID, Reason: hungUp}}, hungUp},
		"for all calls":       {[]call.Order{{Age: time.Second, Reason: hungUp}}, hungUp},
		"for another call":    {forAnotherCall(), 0},
		"for another device":  {[]call.Order{{Device: "tablet", Age: time.Second, Reason: hungUp}}, 0},
		"for an earlier call": {[]call.Order{{Age: time.Hour, Reason: hungUp}}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			_, bob := c.returnWithOrders(&test.orders)
			bob.wantEnd(test.want, 0)
			if c.wait(5 * time.Minute); c.inquiries() != 0 {
				t.Errorf("the homes have asked %d times", c.inquiries())
			}
		})
	}
}

// The order reaches the directory late. That happens if only a missing member had the order.
func TestALateOrderEndsAReturnedCall(t *testing.T) {
	for name, orders := range map[string][]call.Order{"the first order": nil, "a further order": forAnotherCall()} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			_, bob := c.returnWithOrders(&orders)
			c.wait(30 * time.Second)
			bob.wantNoEnd()
			orders = []call.Order{{ID: callID, Reason: hungUp}}
			c.nodes[3].do(func() { c.nodes[3].SendOrders("alice") })
			bob.wantEnd(hungUp, 0)
		})
	}
}

// Bob's home cannot get the order, so his next home must not be told that there are none.
func TestALateOrderWaitsForTheOtherSidesNextHome(t *testing.T) {
	var orders []call.Order
	c := newCluster(t)
	_, bob := c.returnWithOrders(&orders)
	c.wait(30 * time.Second)
	c.kill(1)
	orders = []call.Order{{ID: callID, Reason: hungUp}}
	c.nodes[3].do(func() { c.nodes[3].SendOrders("alice") })
	bob.connect(3)
	c.lose = func(e *call.Envelope) bool { return e.Order != nil } // the answer to his search for alice
	bob.report()
	c.lose = nil
	c.wait(time.Second)
	bob.wantEnd(hungUp, 0)
}

func TestTheOtherSideAsksIfTheOrdersAreLost(t *testing.T) {
	orders := forAnotherCall()
	c := newCluster(t)
	c.lose = func(e *call.Envelope) bool { return e.Standing != nil }
	_, bob := c.returnWithOrders(&orders)
	c.wait(30 * time.Second)
	bob.wantNoEnd()
	orders = []call.Order{{ID: callID, Reason: hungUp}}
	c.wait(time.Minute)
	bob.wantEnd(hungUp, 0)
}
