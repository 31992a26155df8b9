package host

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file has the work that package call requires of its host.

// CallEnvironment carries out the effects of calls. Like an [Environment], it must queue what it passes to a node.
type CallEnvironment interface {
	// SendCall passes e to [Node.ReceiveCall] of the node e.To.Node, which may be this node, or loses it.
	SendCall(e *call.Envelope)
	// CheckCall passes its result to [Node.Checked], or loses it.
	CheckCall(d facts.Device, c *call.Check)
	// CallEnded tells the back end.
	CallEnded(e *call.Ended)
	// WallClock and Silence are for the fields of [call.Step].
	WallClock() uint64
	Silence(conn uint64) time.Duration
	// Orders returns what the back end has ordered for the calls of a user.
	Orders(user invitation.User) []call.Order
}

// ReceiveCall passes an envelope from another node, or from this node, to the directory or to its home.
func (n *Node) ReceiveCall(e *call.Envelope) {
	if n.Listings.Receive(n.Env.Now(), e) {
		return
	}
	if user := e.To.Device.User; e.Route == facts.Lookup {
		n.Claims.Linger = n.CallConfig.Linger
		forSender, forReceiver := n.Claims.Receive(n.Env.Now(), e)
		for _, next := range call.ClaimEnvelopes(n.View, n.Directory.Places(user), e, forSender, forReceiver) {
			n.CallEnv.SendCall(next)
		}
		presence := n.Directory.Presence(n.Env.Now(), n.View.Members, user)
		for _, next := range call.Forward(n.View, n.Directory.Places(user), presence, e) {
			n.CallEnv.SendCall(next)
		}
		if answer := call.Enforce(n.CallEnv.Orders(user), e); answer != nil {
			n.CallEnv.SendCall(answer)
		}
		return
	}
	if n.AtCalls(e.To.Device, func(c *call.Home, s *call.Step) { c.Receive(s, e) }) {
		return
	}
	if next := call.WithoutHome(n.View, e); next != nil {
		n.CallEnv.SendCall(next)
	}
}

// SendOrders sends the orders for a user to the homes that want them. Call it when the directory has got a new order.
func (n *Node) SendOrders(user invitation.User) {
	for _, to := range n.Directory.HomesThatWantOrders(user) {
		n.sendOrdersTo(to)
	}
}

func (n *Node) sendOrdersTo(to facts.Address) {
	if e := call.OrdersEnvelope(n.View.Self, to, n.CallEnv.Orders(to.Device.User), nil); e != nil {
		n.CallEnv.SendCall(e)
	}
}

// Checked passes the result of [CallEnvironment.CheckCall] to the device's calls.
func (n *Node) Checked(d facts.Device, check *call.Check, v call.Verdict) {
	n.AtCalls(d, func(c *call.Home, s *call.Step) { c.Checked(s, check, v) })
}

// AtCalls gives the calls of a device one input, and reports whether the device has a home here.
func (n *Node) AtCalls(d facts.Device, input func(*call.Home, *call.Step)) bool {
	h := n.Home(d)
	if h != nil {
		n.stepWithCalls(h, func(s *call.Step) {
			if h.Calls == nil {
				h.Calls = call.New(s)
			}
			input(h.Calls, s)
		})
		n.afterHome(h)
	}
	return h != nil
}

// stepWithCalls runs one input of a home, and carries out its effects. The home must have calls after that input.
func (n *Node) stepWithCalls(h *Home, input func(*call.Step)) {
	s := call.Step{
		Config: n.CallConfig, Home: h.Machine, PausedAt: n.PausedAt, Ping: n.Ping, WallClock: n.CallEnv.WallClock(),
		Silence: n.CallEnv.Silence, DefersUpkeep: n.Pace != nil && !n.HasTurn,
	}
	n.step(func(step *home.Step) {
		s.Step = step
		input(&s)
	})
	if h.Calls.Done() {
		h.Calls = nil
	}
	for _, e := range s.Effects {
		switch {
		case e.Envelope != nil:
			n.CallEnv.SendCall(e.Envelope)
		case e.Check != nil:
			n.CallEnv.CheckCall(h.Key, e.Check)
		case e.Ended != nil:
			n.CallEnv.CallEnded(e.Ended)
		case e.Member != nil:
			n.MemberEvent(e.Member)
		case !e.CancelRing.IsZero() && n.CancelRing != nil:
			n.CancelRing(e.CancelRing)
		}
	}
}
