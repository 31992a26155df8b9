// Package play is a small cluster for a script: nodes of package host in one goroutine, with a clock that the script
// advances. The transcripts in the documents and the tests of the contract run on it. Package sim has worlds with
// delays and losses of every kind.
package play

import (
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/verify/sim/host"
	"github.com/ringfleet/ringfleet/invitation"
)

// Cluster has one node for each user, with the homes of the user's devices and the invitations that they send. One more
// node has the whole directory. Create it with [New].
type Cluster struct {
	Now mono.Time

	config  session.Config
	carrier Carrier
	nodes   []*node // the directory's node, and then the users' nodes in the order of their start
}

// Carrier delivers the messages between machines, and to devices. It must queue them.
type Carrier struct {
	// Inside delivers a message between two machines on one node, in order.
	Inside func(arrive func())
	// Between delivers a message to another node, or loses it.
	Between  func(m *facts.Message, arrive func())
	ToDevice func(conn uint64, down protocol.Down)
}

var directoryNode = facts.NewMember("/", 1)

// New returns a cluster without users, which has been running for a minute.
func New(now mono.Time, config session.Config, carrier Carrier) *Cluster {
	c := &Cluster{Now: now, config: config, carrier: carrier}
	c.start(directoryNode).Directory = host.NewDirectory(now.Add(-time.Minute), &config, config.Policy == session.Single)
	return c
}

// Connect connects a device to its user's node. wallClock is the node's wall clock, in ms since 1970.
func (c *Cluster) Connect(d facts.Device, wallClock, conn uint64, login *invitation.Login) {
	n := c.nodeOf(d.User)
	if n == nil {
		n = c.start(facts.NewMember(string(d.User), uint64(c.Now)))
	}
	c.Now++ // no two logins are at the same time
	n.Connect(d, wallClock, conn, 0, login)
}

// Disconnect reports the end of a device's connection.
func (c *Cluster) Disconnect(d facts.Device, conn uint64) {
	if n := c.nodeOf(d.User); n != nil {
		n.Disconnect(d, conn)
	}
}

// FromDevice handles a message from a device.
func (c *Cluster) FromDevice(d facts.Device, conn uint64, up *protocol.Up) {
	if n := c.nodeOf(d.User); n != nil {
		n.FromDevice(d, conn, up)
	}
}

// Kill simulates the loss of a user's node and its connections. The next device of the user that connects starts the
// node again.
func (c *Cluster) Kill(u invitation.User) {
	killed := c.nodeOf(u)
	c.nodes = slices.DeleteFunc(c.nodes, func(n *node) bool { return n == killed })
	c.nodes[0].Directory.MembersChanged(c.Now)
	c.membersChanged()
}

// Drop discards the state of one invitation, as if it were lost.
func (c *Cluster) Drop(id invitation.ID) {
	for _, n := range c.nodes {
		n.DropInvitation(id)
	}
}

// Invitations returns how many invitations there are.
func (c *Cluster) Invitations() (count int) {
	for _, n := range c.nodes {
		count += len(n.Invitations)
	}
	return count
}

// Homes returns what each home knows.
func (c *Cluster) Homes() (all []home.Device) {
	for _, n := range c.nodes {
		for _, h := range n.Homes {
			all = append(all, h.Machine.Inspect())
		}
	}
	return all
}

// Deadline returns when Tick is due, or 0 for never.
func (c *Cluster) Deadline() (next mono.Time) {
	for _, n := range c.nodes {
		next = mono.Earliest(next, n.Deadline())
	}
	return next
}

// Tick lets each machine do what is due.
func (c *Cluster) Tick() {
	for _, n := range c.nodes {
		n.Tick()
	}
}

func (c *Cluster) start(self facts.Member) *node {
	n := &node{cluster: c}
	n.Node = host.Node{Env: n, Config: &c.config, Senders: home.NewSenders(new(sync.Mutex)), View: &home.View{Self: self}}
	c.nodes = append(c.nodes, n)
	c.membersChanged()
	return n
}

// nodeOf returns a user's node, or nil.
func (c *Cluster) nodeOf(u invitation.User) *node {
	for _, n := range c.nodes {
		if n.View.Self.Name() == string(u) {
			return n
		}
	}
	return nil
}

// member returns the node of a member, or nil if that process is gone.
func (c *Cluster) member(m facts.Member) *node {
	if n := c.nodeOf(invitation.User(m.Name())); n != nil && n.View.Self == m {
		return n
	}
	return nil
}

// membersChanged gives every node the current members.
func (c *Cluster) membersChanged() {
	var members facts.Members
	for _, n := range c.nodes {
		members = append(members, n.View.Self)
	}
	slices.SortFunc(members, facts.Member.Compare)
	owner := func(invitation.User) facts.Member { return directoryNode }
	for _, n := range c.nodes {
		n.View = &home.View{Self: n.View.Self, Members: members, Owner: owner}
		n.Update()
	}
}

// node is a member of the cluster, and the [host.Environment] of its machines.
type node struct {
	host.Node
	cluster *Cluster
}

func (n *node) Now() mono.Time { return n.cluster.Now }

func (n *node) SendToNode(m *facts.Message) {
	n.cluster.carrier.Between(m, func() {
		if to := n.cluster.member(m.To.Node); to != nil {
			to.Receive(m)
		}
	})
}

func (n *node) SendToDevice(conn uint64, down *protocol.Down) {
	n.cluster.carrier.ToDevice(conn, *down)
}

func (n *node) SendToInvitation(m *home.ToInvitation) { n.inside(func() { n.ToInvitation(m) }) }

func (n *node) SendToHome(m *home.ToHome) { n.inside(func() { n.ToHome(m) }) }

func (n *node) SendBack(m *home.ToInvitation) { n.inside(func() { n.Undelivered(m) }) }

// inside queues a message within the node. It is lost if the node is killed first.
func (n *node) inside(arrive func()) {
	n.cluster.carrier.Inside(func() {
		if slices.Contains(n.cluster.nodes, n) {
			arrive()
		}
	})
}
