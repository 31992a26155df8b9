package node

import (
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/directory"
	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/lease"
	"github.com/ringfleet/ringfleet/internal/core/pace"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/ask"
	"github.com/ringfleet/ringfleet/invitation"
)

// newHomes returns the host of the homes of this node's devices; see docs/contributors/adr/0015-homes.md.
func (n *Node) newHomes() *homes.Host {
	options := homes.Options{
		Self: n.self(), Network: network{n}, Session: n.config.Session, System: n.system, WallClock: n.config.WallClock,
		Observer: observer{n.metrics.invitations, n}, Expired: n.expired, Awaited: n.markMoving,
		MoveDone: func(returned bool) { n.balancer.onMoved(returned) },
		SendAway: func(conn uint64) { n.gateway.End(conn) },
		Query: func(d facts.Device, conn uint64, a *protocol.Answer) {
			n.gateway.LookUp(conn, d.User, a, func() *protocol.Answer {
				answer := n.users.Answer(d, a)
				n.tracer.ToDevice(conn, &protocol.Down{Answer: answer})
				return answer
			})
		},
		Rejected:   n.attempts.Rejected,
		Overloaded: func() bool { return n.gateway.Overloaded() },
		Busy:       func(u invitation.User) facts.Busy { return n.doNotDisturb.Busy(u) },
		Logout:     func(d facts.Device) directory.Logout { return n.orders.LogoutOf(d) },
		Pool:       facts.NewPool(func() facts.Store { return new(sync.Pool) }),
		Calls:      n.callOptions(),
		Marks:      n.markOptions(),
		Logins:     n.gateway,
		Leases:     n.leaseOptions(),
		MaxHomes:   n.config.MaxHomes, MaxInvitations: n.config.MaxInvitations,
	}
	options.Events, options.DelaySent = n.eventConsumers(), n.events != nil && n.events.WakesOnSent()
	if n.config.MaxOutcomes >= 0 && n.config.Cluster != nil {
		options.AskStored = newStoredOutcomes(n).ask
	}
	host := homes.New(options)
	if n.config.Cluster == nil || n.config.Cluster.Fixed() { // else the directory starts when the node joins
		host.ClusterStarted()
	}
	return host
}

func (n *Node) markOptions() *homes.MarkOptions {
	return &homes.MarkOptions{
		Send:      func(to facts.Member, m *pace.Mark) { _ = n.peers.Send(to.Name(), peerwire.KindMark, m) },
		Supported: func(m facts.Member) bool { return n.peers.Has(m.Name()) },
		Silence:   func(m facts.Member) (time.Duration, bool) { return n.peers.Silence(m) },
	}
}

func (n *Node) leaseOptions() *homes.LeaseOptions {
	return &homes.LeaseOptions{
		Send:      func(to facts.Member, m *lease.Message) { _ = n.peers.Send(to.Name(), peerwire.KindLease, m) },
		Supported: func(m facts.Member) bool { return n.peers.Has(m.Name()) },
	}
}

// self returns this node as a member. A restarted node is a new member, except in a cluster whose members never change.
func (n *Node) self() facts.Member {
	if n.config.Cluster != nil && n.config.Cluster.Fixed() {
		return facts.NewMember(n.config.Name, 0)
	}
	return facts.NewMember(n.config.Name, n.config.Boot)
}

// backend passes messages of devices to their homes. It implements gateway.Backend.
type backend struct{ node *Node }

// Ready is the optional method of gateway.Backend.
func (b backend) Ready() error { return b.node.Ready() }

// Delay is the optional method of gateway.Backend.
func (b backend) Delay(callee invitation.User) time.Duration { return b.node.homes.Delay(callee) }

// Lag implements gateway.Backend.
func (b backend) Lag() time.Duration { return b.node.homes.MeanLag() }

// Nodes is the optional method of gateway.Backend.
func (b backend) Nodes() int { return len(b.node.peers.View().Members) }

// Attach implements gateway.Backend.
func (b backend) Attach(conn uint64, login invitation.Login, legs ...*protocol.Leg) error {
	if !b.node.peers.Joined() {
		return invitation.EndShutdown // the device should connect to a node that has joined
	}
	return b.node.homes.Connect(conn, b.node.gateway.Age(conn), &login, legs...)
}

// Say implements gateway.Backend.
func (b backend) Say(conn uint64, user invitation.User, device invitation.Device, up protocol.Up) error {
	b.node.tracer.FromDevice(conn, user, device, &up)
	return b.node.homes.FromDevice(facts.Device{User: user, Name: device}, conn, up)
}

// Expel implements gateway.Backend.
func (b backend) Expel(conn uint64, user invitation.User, device invitation.Device) {
	b.node.homes.Expel(facts.Device{User: user, Name: device}, conn)
}

// Detach implements gateway.Backend.
func (b backend) Detach(conn uint64, user invitation.User, device invitation.Device) {
	b.node.homes.Disconnect(facts.Device{User: user, Name: device}, conn)
}

// Silent is the optional method of gateway.Backend.
func (b backend) Silent(user invitation.User, device invitation.Device) {
	b.node.homes.Silent(facts.Device{User: user, Name: device})
}

// scheduler runs the node's actors. It implements gateway.Scheduler and link.Scheduler.
type scheduler struct{ node *Node }

var _ gateway.Scheduler = scheduler{}

// DeliverAndRun implements gateway.Scheduler and link.Scheduler.
func (s scheduler) DeliverAndRun(deliver func()) { s.node.system.DeliverAndRun(deliver) }

// Enqueue implements gateway.Scheduler.
func (s scheduler) Enqueue(f func()) { s.node.system.Enqueue(f) }

// WillFlush implements gateway.Scheduler and link.Scheduler.
func (s scheduler) WillFlush() bool { return s.node.system.WillFlush() }

// openLink opens the link to the other nodes.
func (n *Node) openLink() error {
	err := n.peers.Start()
	n.linked.Store(n.peers)
	return err
}

// flush writes the queued messages to devices and to other nodes.
func (n *Node) flush() {
	n.gateway.Flush()
	if p := n.linked.Load(); p != nil {
		p.Flush()
	}
}

// network sends the homes' messages to other nodes and to devices. It implements homes.Network.
type network struct{ node *Node }

// Send implements homes.Network.
func (n network) Send(m *facts.Message) {
	send := n.node.peers.Send
	if m.Sync != nil && m.Sync.Settled {
		send = n.node.peers.SendBatched
	}
	_ = send(m.To.Node.Name(), peerwire.KindHome, m) // the homes retry
}

// Device implements homes.Network.
func (n network) Device(conn uint64, down *protocol.Down) {
	if w := down.Welcome; w != nil {
		w.Adds = w.MaxMembers > 0
	}
	n.node.tracer.ToDevice(conn, down)
	n.node.callLog.ToDevice(conn, down)
	n.node.gateway.Deliver(conn, *down) // if the connection is gone, Detach was or will be called
}

// receive handles a message from another node.
func (n *Node) receive(e cluster.Envelope) error {
	switch p := e.Payload.(type) {
	case *facts.Message:
		return n.homes.Receive(p)
	case *call.Envelope:
		n.homes.ReceiveCall(p)
	case *pace.Mark:
		n.homes.ReceiveMark(p)
	case *lease.Message:
		n.homes.ReceiveLease(p)
	case *peerwire.Replicas:
		n.replicas.Receive(p)
	case *ask.Request:
		n.remote.ReceiveRequest(e, p)
	case *ask.Response:
		n.remote.ReceiveResponse(p)
	}
	return nil
}
