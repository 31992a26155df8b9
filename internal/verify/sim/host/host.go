// Package host runs the pure machines of one node for tests: homes with their calls, invitations and a part of the
// directory. It does the work that the packages home and call require of their host, which is the same in every test:
// it creates machines, routes inputs to them, carries out their effects, and drops them. Package actors/homes does the
// same in production.
//
// A [Node] has no clock, no network and no goroutine. Its [Environment] decides what time it is and when a message
// arrives: package sim draws that from a seed or tries every order, and package play follows a script.
package host

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/cluster/directory"
	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/lease"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// Environment is the clock of a node, and carries the node's messages. It must queue each message, because a node
// handles one input at a time. Messages between two machines of the node must arrive exactly once and in order.
type Environment interface {
	Now() mono.Time
	// SendToNode passes m to [Node.Receive] of the node m.To.Node, which may be this node, or loses it.
	SendToNode(m *facts.Message)
	// SendToDevice passes down to the device that has the connection, if it is still open.
	SendToDevice(conn uint64, down *protocol.Down)
	// SendToInvitation passes m to [Node.ToInvitation] of this node.
	SendToInvitation(m *home.ToInvitation)
	// SendToHome passes m to [Node.ToHome] of this node.
	SendToHome(m *home.ToHome)
	// SendBack passes m to [Node.Undelivered] of this node.
	SendBack(m *home.ToInvitation)
}

// Observer watches the machines of a node.
type Observer interface {
	// AfterHome and AfterInvitation are called after each input of a machine, also after its last input.
	AfterHome(*Home)
	AfterInvitation(*Invitation)
	// DirectoryAnswers is called before the directory sends the message out in response to the message in.
	DirectoryAnswers(in, out *facts.Message)
	// Expired is called for each [home.Effect] with Expired.
	Expired(*protocol.View)
	// AskStored is called for each [home.Question]. The answer goes to [Node.ReceiveStored].
	AskStored(home.Question)
}

// Machine is what homes and invitations have in common.
type Machine interface {
	Update(*home.Step)
	Deadline() mono.Time
}

// Actor is a machine on a node.
type Actor[M Machine, K comparable] struct {
	Machine M
	Key     K
	Calls   *call.Home // the calls of a home's device; nil: it has none
	Dropped bool       // the machine is done, and the node has removed it
	// Timer is reserved for an environment that sets a timer for each machine instead of calling [Node.Tick].
	Timer mono.Time
}

// Deadline returns when the actor needs an update, or 0 for never.
func (a *Actor[M, K]) Deadline() mono.Time {
	if a.Calls == nil {
		return a.Machine.Deadline()
	}
	return mono.Earliest(a.Machine.Deadline(), a.Calls.Deadline())
}

// Home is the actor of a home.
type Home = Actor[*home.Home, facts.Device]

// Invitation is the actor of an invitation.
type Invitation = Actor[*home.Invitation, invitation.ID]

// Node holds the state machines of one process. Set the fields up to Directory before use. The explorer copies and
// compares nodes by reflection, so a node holds only data.
type Node struct {
	Env       Environment
	Observer  Observer // may be nil
	Config    *session.Config
	Senders   *home.Senders // nil: the limits per user are not checked
	View      *home.View    // call Update after replacing it
	Directory *directory.Table
	Pace      home.Pace                           // nil: no node is ever behind
	Lag       func(...facts.Member) time.Duration // see [home.Step]
	HasTurn   bool                                // with Pace: the current input may do upkeep

	// Set both of these if devices use calls.
	CallEnv     CallEnvironment
	CallConfig  *call.Config
	MemberEvent func(*call.MemberEvent) // needed only for group calls
	CancelRing  func(invitation.ID)     // may be nil
	Listings    call.Listings
	Claims      call.Claims
	PausedAt    call.Time                   // see [call.Step]
	Ping        func(conn uint64) call.Time // see [call.Step]
	Leases      *lease.Table                // nil: the node is too old for leases; see [Node.UseLeases]

	Homes       []*Home       // in the order of their creation
	Invitations []*Invitation // in the order of their creation

	scratch home.Step
}

// NewDirectory returns an empty part of the directory that has started at the given time.
func NewDirectory(start mono.Time, config *session.Config, single bool) *directory.Table {
	return directory.New(start, directoryConfig(config, single))
}

func directoryConfig(config *session.Config, single bool) directory.Config {
	return directory.Config{
		Single:       single,
		MaxDevices:   config.MaxDevices,
		MaxCallers:   config.MaxIncoming,
		MaxPerCaller: config.MaxPerCaller,
	}
}

// Home returns the home of a device, or nil.
func (n *Node) Home(d facts.Device) *Home { return find(n.Homes, d) }

// Invitation returns the invitation with an id, or nil.
func (n *Node) Invitation(id invitation.ID) *Invitation { return find(n.Invitations, id) }

func find[M Machine, K comparable](actors []*Actor[M, K], key K) *Actor[M, K] {
	for _, a := range actors {
		if a.Key == key {
			return a
		}
	}
	return nil
}

func drop[M Machine, K comparable](actors []*Actor[M, K], a *Actor[M, K]) []*Actor[M, K] {
	a.Dropped = true
	return slices.DeleteFunc(actors, func(other *Actor[M, K]) bool { return other == a })
}

// Connect passes a login to the device's home, and creates the home if there is none. [home.Home.Connect] describes
// the arguments. legs have come with the login.
func (n *Node) Connect(
	d facts.Device, wallClock, conn uint64, age time.Duration, login *invitation.Login, legs ...*protocol.Leg,
) {
	h := n.Home(d)
	if h == nil {
		h = &Home{Machine: home.New(d, n.Config, n.Senders), Key: d}
		n.Homes = append(n.Homes, h)
	}
	if len(legs) == 0 {
		n.AtHome(h, func(s *home.Step) { h.Machine.Connect(s, wallClock, conn, age, login) })
		return
	}
	n.AtCalls(d, func(c *call.Home, s *call.Step) {
		h.Machine.Connect(s.Step, wallClock, conn, age, login)
		c.Connected(s, conn, legs)
	})
}

// Disconnect tells the device's home that a connection has ended.
func (n *Node) Disconnect(d facts.Device, conn uint64) {
	if h := n.Home(d); h != nil {
		n.AtHome(h, func(s *home.Step) { h.Machine.Disconnect(s, conn) })
	}
}

// FromDevice passes a message of a device to its home, and reports whether the device has a home here.
func (n *Node) FromDevice(d facts.Device, conn uint64, up *protocol.Up) bool {
	if up.Talk != nil {
		return n.AtCalls(d, func(c *call.Home, s *call.Step) { c.FromDevice(s, conn, up.Talk) })
	}
	h := n.Home(d)
	if h != nil && (h.Calls != nil || up.Call != nil && up.Call.Adds != nil) {
		n.AtCalls(d, func(c *call.Home, s *call.Step) {
			h.Machine.FromDevice(s.Step, conn, up)
			c.Overhear(s, up)
		})
	} else if h != nil {
		n.AtHome(h, func(s *home.Step) { h.Machine.FromDevice(s, conn, up) })
	}
	return h != nil
}

// ToInvitation passes a message of a home to its invitation. If the invitation does not exist, the message either
// creates it or is sent back.
func (n *Node) ToInvitation(m *home.ToInvitation) {
	v := n.Invitation(m.ID)
	if v == nil && !m.Create {
		n.Env.SendBack(m)
		return
	}
	if v == nil {
		v = &Invitation{Machine: home.NewInvitation(n.Env.Now(), m.ID, n.Config), Key: m.ID}
		n.Invitations = append(n.Invitations, v)
	}
	n.AtInvitation(v, func(s *home.Step) { v.Machine.FromHome(s, m) })
}

// Undelivered returns a message that has found no invitation to the home that sent it.
func (n *Node) Undelivered(m *home.ToInvitation) {
	if h := n.Home(m.Caller.Device); h != nil {
		n.AtHome(h, func(s *home.Step) { h.Machine.Undelivered(s, m) })
	}
}

// ToHome passes a message of an invitation to its caller's home.
func (n *Node) ToHome(m *home.ToHome) {
	if h := n.Home(m.Device); h != nil {
		n.AtHome(h, func(s *home.Step) { h.Machine.FromInvitation(s, m) })
	}
}

// Receive passes a message from another node, or from this node, to the machine that it is for.
func (n *Node) Receive(m *facts.Message) {
	target := home.TargetOf(m)
	if target == home.ForDirectory {
		for _, out := range n.Directory.Receive(n.Env.Now(), n.View.Members, n.View.Owner, m) {
			if n.Observer != nil {
				n.Observer.DirectoryAnswers(m, out)
			}
			n.Send(out)
		}
		if m.Register != nil && m.Register.WantsOrders {
			n.sendOrdersTo(m.From)
		}
		return
	}
	if target == home.ForInvitation {
		if v := n.Invitation(m.Sync.ID); v != nil {
			n.AtInvitation(v, func(s *home.Step) { v.Machine.Receive(s, m) })
			return
		}
	}
	if h := n.Home(m.To.Device); h != nil {
		n.AtHome(h, func(s *home.Step) { h.Machine.Receive(s, m) })
		return
	}
	n.step(func(s *home.Step) { home.ReceiveWithoutHome(s, m) })
}

// ReceiveStored passes an answer to the machine that has asked, if that machine still exists.
func (n *Node) ReceiveStored(a *home.Stored) {
	if a.Home == (facts.Device{}) {
		if v := n.Invitation(a.ID); v != nil {
			n.AtInvitation(v, func(s *home.Step) { v.Machine.ReceiveStored(s, a) })
		}
	} else if h := n.Home(a.Home); h != nil {
		n.AtHome(h, func(s *home.Step) { h.Machine.ReceiveStored(s, a) })
	}
}

// DropInvitation removes an unfinished invitation, as if its state were lost.
func (n *Node) DropInvitation(id invitation.ID) {
	if v := n.Invitation(id); v != nil {
		n.Invitations = drop(n.Invitations, v)
		v.Machine.Revoke(n.Leases)
	}
}

// Deadline returns the earliest deadline of the machines, or 0 if they have none.
func (n *Node) Deadline() (next mono.Time) {
	for _, h := range n.Homes {
		next = mono.Earliest(next, h.Deadline())
	}
	for _, v := range n.Invitations {
		next = mono.Earliest(next, v.Deadline())
	}
	return next
}

// Tick updates the machines whose deadline is due.
func (n *Node) Tick() {
	n.update(func(deadline mono.Time) bool { return deadline != 0 && deadline <= n.Env.Now() })
}

// Update updates all machines. Call it when View has changed.
func (n *Node) Update() { n.update(func(mono.Time) bool { return true }) }

func (n *Node) update(selected func(deadline mono.Time) bool) {
	for _, h := range slices.Clone(n.Homes) {
		if selected(h.Deadline()) {
			n.AtHome(h, h.Machine.Update)
		}
	}
	for _, v := range slices.Clone(n.Invitations) {
		if selected(v.Deadline()) {
			n.AtInvitation(v, v.Machine.Update)
		}
	}
}

// AtHome gives a home one input, and then drops the home if the home is done.
func (n *Node) AtHome(h *Home, input func(*home.Step)) {
	if h.Calls == nil {
		n.step(input)
	} else {
		n.stepWithCalls(h, func(s *call.Step) {
			input(s.Step)
			h.Calls.Update(s)
		})
	}
	n.afterHome(h)
}

func (n *Node) afterHome(h *Home) {
	if h.Machine.Done(n.Env.Now()) {
		n.DropHome(h)
	}
	if n.Observer != nil {
		n.Observer.AfterHome(h)
	}
}

// AtInvitation gives an invitation one input, and then drops the invitation if the invitation is done.
func (n *Node) AtInvitation(v *Invitation, input func(*home.Step)) {
	n.step(input)
	if v.Machine.Done() {
		n.Invitations = drop(n.Invitations, v)
		v.Machine.Revoke(n.Leases)
	}
	if n.Observer != nil {
		n.Observer.AfterInvitation(v)
	}
}

// step runs one input and carries out its effects in order.
func (n *Node) step(input func(*home.Step)) {
	s := &n.scratch // the environment queues all messages, so steps are never nested
	*s = home.Step{Now: n.Env.Now(), View: n.View, Pace: n.Pace, Lag: n.Lag, Out: s.Out[:0]}
	if n.Leases != nil {
		s.Leases = n.Leases
	}
	input(s)
	for i := range s.Out {
		switch e := &s.Out[i]; {
		case e.Message != nil:
			n.Send(e.Message)
		case e.ToDevice != nil:
			if w := e.ToDevice.Welcome; w != nil && n.CallConfig != nil {
				w.CallGrace, w.MaxAbsence = n.CallConfig.Grace, n.CallConfig.MaxAbsence
			}
			n.Env.SendToDevice(e.Conn, e.ToDevice)
		case e.ToInvitation != nil:
			n.Env.SendToInvitation(e.ToInvitation)
		case e.ToHome != nil:
			n.Env.SendToHome(e.ToHome)
		case e.Ask != nil:
			n.Observer.AskStored(*e.Ask)
		case e.Expired != nil && n.Observer != nil:
			n.Observer.Expired(e.Expired)
		}
	}
}

// Send sends a message of a machine or of the directory.
func (n *Node) Send(m *facts.Message) {
	n.View.Redirect(m)
	n.Env.SendToNode(m)
}
