package call_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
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

// poseAsNew repeats the Send of the device's call, and reports its leg as if it still rang.
func (d *device) poseAsNew() {
	send := &protocol.Call{Request: protocol.Send, Key: "key", Callee: "bob"}
	d.node.do(func() { d.node.FromDevice(d.Device, d.conn, &protocol.Up{Call: send}) })
	ringing := d.leg
	ringing.Answered, ringing.Busy, ringing.Talk = false, false, 0
	d.say(protocol.Talk{Leg: &ringing})
	d.report()
}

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
	alice.poseAsNew()
	c.wait(time.Second)
	if end := bob.view().End; end == nil || end.Reason != hungUp {
		t.Errorf("bob has the end %+v, want the order's", end)
	}
}

// The directory lacks replicas, so it says "none" only to a home to which it will send the later orders.
func TestACallThatPosesAsNewDoesNotEvadeALateOrder(t *testing.T) {
	madeUp := &protocol.Leg{
		ID: invitation.NewID("alice", "phone", "other"), LegID: 9, Side: invitation.Caller, Peer: "carol", Answered: true,
	}
	for name, legs := range map[string][]*protocol.Leg{"alone": nil, "beside a returned call": {madeUp}} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			alice, bob := c.lasting()
			c.wait(time.Minute)
			c.loseHome = func(m *facts.Message) bool {
				if m.Registered != nil && len(c.nodes[3].Directory.HomesThatWantOrders(m.To.Device.User)) == 0 {
					m.Registered.NoOrders = false
				}
				return false
			}
			c.kill(0)
			alice.connect(2, legs...)
			alice.poseAsNew()
			c.wait(100 * time.Millisecond)
			alice.leg.Hold = true // causes a further Sync
			alice.report()
			c.wait(5 * time.Second)
			c.orders = func(u invitation.User) []call.Order {
				return map[invitation.User][]call.Order{"alice": {{ID: callID, Reason: hungUp}}}[u]
			}
			c.nodes[3].do(func() { c.nodes[3].SendOrders("alice") })
			c.wait(time.Minute)
			bob.wantEnd(hungUp, 0)
		})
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

func TestOnlyAnOrderForTheCallCausesAnInquiry(t *testing.T) {
	for name, test := range map[string]struct {
		orders    []call.Order
		want      invitation.CallEndReason
		inquiries int
	}{
		"for the call":        {[]call.Order{{ID: callID, Reason: hungUp}}, hungUp, 1},
		"for all calls":       {[]call.Order{{Age: time.Second, Reason: hungUp}}, hungUp, 1},
		"for another call":    {forAnotherCall(), 0, 0},
		"for another device":  {[]call.Order{{Device: "tablet", Age: time.Second, Reason: hungUp}}, 0, 0},
		"for an earlier call": {[]call.Order{{Age: time.Hour, Reason: hungUp}}, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			_, bob := c.returnWithOrders(&test.orders)
			bob.wantEnd(test.want, 0)
			if c.wait(5 * time.Minute); c.inquiries() != test.inquiries {
				t.Errorf("the homes have asked %d times, want %d", c.inquiries(), test.inquiries)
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
	c.lose = func(e *call.Envelope) bool { // loses the answer to his search for alice
		if e.Order != nil {
			c.lose = nil
		}
		return e.Order != nil
	}
	bob.report()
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

// The back end ends all calls of alice, and she begins another call. The orders then wait in a queue, so their ages are
// too low when they arrive.
func TestADelayedOrderDoesNotEndALaterCall(t *testing.T) {
	c := newCluster(t)
	orderedAt := c.now
	c.orders = func(u invitation.User) []call.Order {
		return map[invitation.User][]call.Order{"alice": {{Age: c.now.Sub(orderedAt), Reason: hungUp}}}[u]
	}
	c.wait(3 * time.Second)
	alice, bob := c.lasting()
	var delayed *call.Envelope
	c.lose = func(e *call.Envelope) bool {
		if e.Standing != nil {
			delayed = e
		}
		return e.Standing != nil
	}
	alice.connect(2, new(alice.leg))
	c.wait(4 * time.Second)
	c.lose = nil
	alice.node.do(func() { alice.node.ReceiveCall(delayed) })
	c.wait(5 * time.Minute)
	bob.wantNoEnd()
}
