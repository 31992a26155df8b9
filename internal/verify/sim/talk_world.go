package sim

import (
	"time"

	legs "github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/side"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/lease"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/invitation"
)

// The files talk_*.go add what follows the accept: legs, messages, media, joins, groups, hang-ups and busy
// (docs/contributors/adr/0018-calls.md). In this package the type call stands for an invitation, so what follows the
// accept is named a talk. A leg is named a part.

// talks is the additional state of a world with calls. A nil *talks records nothing.
type talks struct {
	world   *World
	plot    plot
	config  legs.Config
	session session.Config

	apps     []*talker
	parts    []*part
	callEnds []callEvent // for the back end, in the order of their arrival

	// The back end.
	hook     hookMood
	stranger invitation.User // the hook never permits this user's calls
	orders   map[invitation.User]timedOrder

	withoutLeases bool // the nodes that start are too old for leases
	losesLeases   bool // no message about a lease arrives

	// maxSkew bounds the callSkew of a node that starts.
	maxSkew time.Duration
	// lastPongs has the connections whose packets have stopped, with the time of the last pong of each.
	lastPongs map[uint64]Time
}

// A plot decides what the users of a world with calls do, and judges what their apps and the back end get. The plots
// are shortCalls, longCall and party.
type plot interface {
	// equip gives a new phone its talker, unless its app uses invitations only.
	equip(*handset)
	// legID returns the id for an app's new leg in a call.
	legID(*talker, invitation.ID) uint32
	// created is called for each new leg.
	created(*part)
	// entered is called when the app of a leg learns that its invitation was accepted.
	entered(*part)
	// distort may change a report before the app sends it.
	distort(*talker, *protocol.Leg)
	// receives is called before an app handles a frame.
	receives(*talker, *protocol.Talk)
	// observe is called for each event of an app.
	observe(*talker, *side.Event)
	// callEnded and memberEvent are called for each event for the back end.
	callEnded(*node, *legs.Ended)
	memberEvent(*legs.MemberEvent)
}

// hookMood is how the back end answers the question whether a call is permitted.
type hookMood uint8

const (
	hookAllows hookMood = iota
	hookForbids
	hookIsDown
)

// timedOrder is an order of the back end, with the time at which it was given.
type timedOrder struct {
	legs.Order

	at Time
}

// callEvent is an event call_ended.
type callEvent struct {
	legs.Ended

	at Time
}

// TalkMutant breaks a rule of calls. Each function may change its argument, and drops it by returning false.
type TalkMutant struct {
	Config   func(*legs.Config)
	Envelope func(*node, *legs.Envelope) bool   // called before an envelope is sent
	Up       func(*talker, *protocol.Talk) bool // called before a phone sends a frame
	Down     func(*talker, *protocol.Talk) bool // called before a phone handles a frame
	Lease    func(*lease.Message)               // called before a message about a lease is sent
	SameLeg  bool                               // an app that is started again has the same leg id
}

const (
	callGrace = invitation.DefaultCallGrace
	keepAlive = 27 * time.Second // the ping interval, and the time for the pong
	idleLimit = time.Minute      // after which a node closes a silent connection
)

// newTalks makes the nodes of a world use calls. If restricted is set, the nodes ask the hook about each call.
func newTalks(w *World, p plot, restricted bool) *talks {
	t := &talks{
		world: w, plot: p, session: config, orders: map[invitation.User]timedOrder{}, lastPongs: map[uint64]Time{},
	}
	t.config = legs.Config{
		Grace: callGrace, Linger: config.Timers.Linger, MaxLegs: 64, MaxPeers: config.MaxDevices,
		Restricted: restricted, MaxAbsence: invitation.MaxAbsence, Keys: &ticket.Keys{[]byte("key")},
	}
	if w.mutant.Talk.Config != nil {
		w.mutant.Talk.Config(&t.config)
	}
	w.talks = t
	for _, n := range w.nodes {
		t.equipNode(n)
	}
	return t
}

func (t *talks) equipNode(n *node) {
	if t == nil {
		return
	}
	n.Config = &t.session
	n.CallEnv, n.CallConfig = n, &t.config
	n.MemberEvent = func(e *legs.MemberEvent) { t.plot.memberEvent(e) }
	n.Ping = t.world.lastFrameAt
	if !t.withoutLeases {
		n.useLeases()
	}
	if t.maxSkew > 0 {
		n.callSkew = t.world.between(0, t.maxSkew)
	}
}

func (t *talks) equipPhone(p *handset) {
	if t != nil {
		t.plot.equip(p)
	}
}

// SendCall sends an envelope to another node, or to another machine of this one.
func (n *node) SendCall(e *legs.Envelope) {
	w := n.world
	if mutate := w.mutant.Talk.Envelope; mutate != nil {
		if e = new(*e); !mutate(n, e) {
			return
		}
	}
	if w.trace != nil {
		w.log("%s", describeEnvelope(e))
	}
	send := func() {
		n.carry(e.From, e.To, func(to *node) arrival { return onNode{to, func() { to.ReceiveCall(e) }} })
	}
	if e.To.Node == n.View.Self {
		send()
	} else {
		w.envelopes.pass(w, send)
	}
}

// CheckCall asks the hook about a call. In a world that loses messages, it sometimes gives no result.
func (n *node) CheckCall(d facts.Device, c *legs.Check) {
	w, t := n.world, n.world.talks
	if t.hook == hookIsDown || w.Float64() < w.loss {
		return
	}
	named := d.User == t.stranger || c.Caller == t.stranger || c.Callee == t.stranger
	withStranger := named && t.stranger != ""
	verdict := legs.Verdict{Permitted: t.hook == hookAllows && !withStranger}
	w.later(w.ms(1, 50), onNode{n, func() { n.Checked(d, c, verdict) }})
}

// CallEnded passes an event to the back end.
func (n *node) CallEnded(e *legs.Ended) {
	t := n.world.talks
	t.world.log("### %s emits call_ended for %s: %+v", n.name(), shortID(e.ID), e.End)
	t.plot.callEnded(n, e)
	t.callEnds = append(t.callEnds, callEvent{*e, t.world.now})
}

// epoch is added to the wall clock that calls see. It leaves room for clocks that are hours behind.
const epoch = 100 * time.Hour

// WallClock returns the wall clock that the node's calls see, in ms since 1970.
func (n *node) WallClock() uint64 { return n.wallClockAt(epoch + n.callSkew) }

// wallClockAt returns the node's wall clock with a further offset, in ms since 1970.
func (n *node) wallClockAt(skew time.Duration) uint64 {
	return uint64(n.world.now.Add(n.wallClock+skew) / Time(time.Millisecond))
}

// Silence returns the time since the last pong of a connection, or 0 if no pong is overdue.
func (n *node) Silence(conn uint64) time.Duration {
	lastPong, silent := n.world.talks.lastPongs[conn]
	if d := n.world.now.Sub(lastPong); silent && d > keepAlive {
		return d
	}
	return 0
}

// Orders returns what the back end has ordered for the calls of a user.
func (n *node) Orders(user invitation.User) []legs.Order {
	o, given := n.world.talks.orders[user]
	o.Age = n.world.now.Sub(o.at)
	if !given || o.Age > legs.OrderTime {
		return nil
	}
	return []legs.Order{o.Order}
}

// fromDevice passes a message of a device to its home, and reports whether the home has got it. It prepares an add as
// package gateway does. It drops an add that has to wait, and the app repeats that add.
func (n *node) fromDevice(d facts.Device, conn uint64, up *protocol.Up) bool {
	if up.Call == nil || up.Call.Adds == nil {
		return n.FromDevice(d, conn, up)
	}
	send, why := *up.Call, invitation.NoSuchCall
	n.AtCalls(d, func(h *legs.Home, s *legs.Step) { send.Adds, why = h.PrepareAdd(s, up.Call) })
	if why == "" {
		return n.FromDevice(d, conn, &protocol.Up{Call: &send})
	}
	n.world.log("%v cannot add %s: %s", d, send.Callee, why)
	if why != invitation.NodeRecovering {
		answer := &protocol.Answer{Request: protocol.Send, RequestID: send.RequestID, Error: why.CallError()}
		n.SendToDevice(conn, &protocol.Down{Answer: answer})
	}
	return false
}
