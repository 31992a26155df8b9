// Package play hosts the machines that run in production for a script: homes, invitations and the directory, in one
// goroutine, with a clock that the script advances. The transcripts in the documents and the contract run on it;
// internal/verify/sim has worlds with delays and losses of every kind.
package play

import (
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/cluster/directory"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
	"github.com/ringfleet/ringfleet/invitation/home"
	"github.com/ringfleet/ringfleet/invitation/session"
)

// Host is a small cluster. Each user has a node, on which the homes of the user's devices and the invitations that they
// send live. One more node has the directory. Make it with [New].
type Host struct {
	Now invitation.Time

	config      session.Config
	carrier     Carrier
	nodes       map[invitation.User]*home.View // what each of them sees
	senders     map[invitation.User]*home.Senders
	atDirectory *home.View
	homes       []*deviceHome // in the order in which they began
	invitations []*sent       // likewise
	directory   *directory.Table
}

// Carrier delivers the messages between machines, and to devices.
type Carrier struct {
	// Inside delivers a message between two machines on one node, in order.
	Inside func(arrive func())
	// Between delivers a message to another node, or loses it.
	Between  func(m *facts.Message, arrive func())
	ToDevice func(conn uint64, down invitation.Down)
}

type deviceHome struct {
	*home.Home
	device facts.Device
}

type sent struct {
	*home.Invitation
	id     invitation.ID
	caller invitation.User
}

var directoryNode = facts.NewMember("/", 1)

// New returns a host without users. The cluster has been there for a while.
func New(now invitation.Time, config session.Config, carrier Carrier) *Host {
	h := &Host{
		Now: now, config: config, carrier: carrier, nodes: map[invitation.User]*home.View{},
		senders: map[invitation.User]*home.Senders{},
		directory: directory.New(now.Add(-time.Minute), directory.Config{
			Single: config.Policy == session.Single, MaxDevices: config.MaxDevices, MaxCallers: config.MaxIncoming,
			MaxPerCaller: config.MaxPerCaller,
		}),
	}
	h.membersChanged()
	return h
}

// Connect has a device connect to its user's node. wallClock is what the node takes for the time, in ms since 1970.
func (h *Host) Connect(d facts.Device, wallClock, conn uint64, login *invitation.Login) {
	if _, up := h.nodes[d.User]; !up {
		h.nodes[d.User] = &home.View{Self: facts.NewMember(string(d.User), uint64(h.Now))}
		h.senders[d.User] = home.NewSenders(new(sync.Mutex))
		h.membersChanged()
	}
	m := h.home(d)
	if m == nil {
		m = &deviceHome{home.New(d, &h.config, h.senders[d.User]), d}
		h.homes = append(h.homes, m)
	}
	h.Now++ // no two logins are at the same time
	h.atHome(m, func(s *home.Step) { m.Connect(s, wallClock, conn, 0, login) })
}

// Disconnect reports the end of a device's connection.
func (h *Host) Disconnect(d facts.Device, conn uint64) {
	if m := h.home(d); m != nil {
		h.atHome(m, func(s *home.Step) { m.Disconnect(s, conn) })
	}
}

// FromDevice handles a message from a device.
func (h *Host) FromDevice(d facts.Device, conn uint64, up *invitation.Up) {
	if m := h.home(d); m != nil {
		h.atHome(m, func(s *home.Step) { m.FromDevice(s, conn, up) })
	}
}

// Kill loses a user's node, and with it the connections. The next one that connects starts it again.
func (h *Host) Kill(u invitation.User) {
	delete(h.nodes, u)
	h.homes = slices.DeleteFunc(h.homes, func(m *deviceHome) bool { return m.device.User == u })
	h.invitations = slices.DeleteFunc(h.invitations, func(v *sent) bool { return v.caller == u })
	h.directory.MembersChanged(h.Now)
	h.membersChanged()
}

// Drop loses one invitation: its actor has panicked.
func (h *Host) Drop(id invitation.ID) {
	h.invitations = slices.DeleteFunc(h.invitations, func(v *sent) bool { return v.id == id })
}

// Invitations returns how many invitations there are.
func (h *Host) Invitations() int { return len(h.invitations) }

// Homes returns what each home knows.
func (h *Host) Homes() []home.Device {
	var list []home.Device
	for _, m := range h.homes {
		list = append(list, m.Inspect())
	}
	return list
}

// Deadline returns when Tick is due; 0: never.
func (h *Host) Deadline() (next invitation.Time) {
	for _, v := range h.invitations {
		next = invitation.Earliest(next, v.Deadline())
	}
	for _, m := range h.homes {
		next = invitation.Earliest(next, m.Deadline())
	}
	return next
}

// Tick lets each machine do what is due.
func (h *Host) Tick() { h.update(func(at invitation.Time) bool { return at != 0 && at <= h.Now }) }

// membersChanged updates the members on every node and in every machine.
func (h *Host) membersChanged() {
	members := facts.Members{directoryNode}
	for _, v := range h.nodes {
		members = append(members, v.Self)
	}
	slices.SortFunc(members, facts.Member.Compare)
	view := func(self facts.Member) *home.View {
		return &home.View{Self: self, Members: members, Owner: func(invitation.User) facts.Member { return directoryNode }}
	}
	for u, v := range h.nodes {
		h.nodes[u] = view(v.Self)
	}
	h.atDirectory = view(directoryNode)
	h.update(func(invitation.Time) bool { return true })
}

func (h *Host) update(due func(invitation.Time) bool) {
	for _, v := range slices.Clone(h.invitations) {
		if due(v.Deadline()) {
			h.atInvitation(v, v.Update)
		}
	}
	for _, m := range slices.Clone(h.homes) {
		if due(m.Deadline()) {
			h.atHome(m, m.Update)
		}
	}
}

// view returns a node's view of the members, nil if the node is gone.
func (h *Host) view(node facts.Member) *home.View {
	v := h.nodes[invitation.User(node.Name())]
	switch {
	case node == directoryNode:
		return h.atDirectory
	case v == nil || v.Self != node:
		return nil
	}
	return v
}

func (h *Host) home(d facts.Device) *deviceHome {
	for _, m := range h.homes {
		if m.device == d {
			return m
		}
	}
	return nil
}

func (h *Host) invitation(id invitation.ID) *sent {
	for _, v := range h.invitations {
		if v.id == id {
			return v
		}
	}
	return nil
}

func (h *Host) atHome(m *deviceHome, input func(*home.Step)) {
	h.step(h.nodes[m.device.User], input)
	if m.Done(h.Now) {
		h.homes = slices.DeleteFunc(h.homes, func(o *deviceHome) bool { return o == m })
	}
}

func (h *Host) atInvitation(v *sent, input func(*home.Step)) {
	h.step(h.nodes[v.caller], input)
	if v.Done() {
		h.invitations = slices.DeleteFunc(h.invitations, func(o *sent) bool { return o == v })
	}
}

// step gives a machine one input and carries out the effects.
func (h *Host) step(node *home.View, input func(*home.Step)) {
	s := &home.Step{Now: h.Now, View: node}
	input(s)
	for i := range s.Out {
		e := &s.Out[i]
		switch {
		case e.Message != nil:
			h.send(node, e.Message)
		case e.ToDevice != nil:
			h.carrier.ToDevice(e.Conn, *e.ToDevice)
		case e.ToInvitation != nil:
			h.inside(node, func() { h.toInvitation(node, e.ToInvitation) })
		case e.ToHome != nil:
			h.inside(node, func() {
				if m := h.home(e.ToHome.Device); m != nil {
					h.atHome(m, func(s *home.Step) { m.FromInvitation(s, e.ToHome) })
				}
			})
		}
	}
}

// inside runs do on a node, if it is still alive then.
func (h *Host) inside(node *home.View, do func()) {
	h.carrier.Inside(func() {
		if h.view(node.Self) != nil {
			do()
		}
	})
}

func (h *Host) toInvitation(node *home.View, m *home.ToInvitation) {
	v := h.invitation(m.ID)
	switch {
	case v == nil && m.Create:
		v = &sent{home.NewInvitation(h.Now, m.ID, &h.config), m.ID, m.Caller.Device.User}
		h.invitations = append(h.invitations, v)
	case v == nil:
		h.inside(node, func() {
			if c := h.home(m.Caller.Device); c != nil {
				h.atHome(c, func(s *home.Step) { c.Undelivered(s, m) })
			}
		})
		return
	}
	h.atInvitation(v, func(s *home.Step) { v.FromHome(s, m) })
}

func (h *Host) send(node *home.View, m *facts.Message) {
	node.Redirect(m)
	h.carrier.Between(m, func() {
		if h.view(m.To.Node) != nil {
			h.receive(m)
		}
	})
}

func (h *Host) receive(m *facts.Message) {
	target := home.TargetOf(m)
	if target == home.ForDirectory {
		// send may call it
		for _, out := range slices.Clone(h.directory.Receive(h.Now, h.atDirectory.Members, h.atDirectory.Owner, m)) {
			h.send(h.atDirectory, out)
		}
		return
	}
	if target == home.ForInvitation {
		if v := h.invitation(m.Sync.ID); v != nil {
			h.atInvitation(v, func(s *home.Step) { v.Receive(s, m) })
			return
		}
	}
	if c := h.home(m.To.Device); c != nil {
		h.atHome(c, func(s *home.Step) { c.Receive(s, m) })
		return
	}
	h.step(h.view(m.To.Node), func(s *home.Step) { home.ReceiveWithoutHome(s, m) })
}
