package sim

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

// node is a process with its machines.
type node struct {
	world  *World
	view   *home.View
	seen   int // the largest number of members in its view so far
	owners int // how many members in its view have a part of the directory

	homes       []*actor[*home.Home, facts.Device]
	invitations []*actor[*home.Invitation, invitation.ID]
	directory   *directory.Table
	senders     *home.Senders // nil in the explorer, whose users have few calls

	up         bool
	refuses    bool      // it accepts no clients, as it starts or drains
	draining   bool      // it has given up its part of the directory
	cutOff     bool      // it reaches less than half of the members
	suspended  bool      // its process is paused
	waiting    []arrival // what arrived while it was suspended
	quietUntil Time
	resumedAt  Time
	clock      time.Duration // offset of its monotonic clock
	wallClock  time.Duration // offset of its wall clock
	cutFrom    map[string]bool
	scratch    home.Step
}

// actor is a machine with its timer.
type actor[M machine, K comparable] struct {
	machine M
	key     K
	timer   Time // 0: none
	done    bool
}

type machine interface {
	comparable
	Update(*home.Step)
	Deadline() Time
}

var config = session.Config{}.WithDefaults()

// maxClockError is how much wall clocks differ in worlds in which nodes may fail.
const maxClockError = time.Second

func (w *World) start(name string, start uint64) *node {
	n := &node{world: w, owners: 1, up: true, cutFrom: map[string]bool{}}
	if w.explorer == nil {
		n.senders = home.NewSenders(new(sync.Mutex))
		n.clock, n.wallClock = w.ms(0, 3600_000), w.ms(0, int(maxClockError/time.Millisecond))
	}
	self := facts.NewMember(name, start)
	n.setView(home.View{Self: self, Members: facts.Members{self}, Owner: func(invitation.User) facts.Member {
		return self
	}})
	n.newDirectory()
	if w.explorer == nil {
		w.after(expireEvery, n.expire)
	}
	return n
}

// expireEvery is how often directories remove old entries. It is less often than on a real node, to save time.
const expireEvery = 5 * time.Minute

func (n *node) expire() {
	n.do(func() { n.directory.Expire(n.now()) })
	if n.up {
		n.world.after(expireEvery, n.expire)
	}
}

func (n *node) newDirectory() {
	now := n.now()
	if n.world.mutant.TrustsAtOnce {
		now = now.Add(-time.Minute)
	}
	n.directory = directory.New(now, directory.Config{
		Single: n.world.single, MaxDevices: config.MaxDevices, MaxCallers: config.MaxIncoming,
		MaxPerCaller: config.MaxPerCaller,
	})
}

func (n *node) now() Time { return n.world.now.Add(n.clock) }

func (n *node) name() string { return n.view.Self.Name() }

// ready reports whether the node can process an arrival now. If it is suspended, it processes the arrival when it
// continues.
func (n *node) ready(a arrival) bool {
	if n.up && n.suspended {
		n.waiting = append(n.waiting, a)
	}
	return n.up && !n.suspended
}

// do calls f on the node: now, or when it continues, or never if it is down.
func (n *node) do(f func()) { onNode{n, f}.arrive(nil) }

// step passes an input to a machine, and carries out the effects.
func (n *node) step(from any, input func(*home.Step)) {
	s := &n.scratch // effects are queued, so steps are never nested
	*s = home.Step{Now: n.now(), View: n.view, Out: s.Out[:0]}
	input(s)
	for i := range s.Out {
		n.carryOut(from, &s.Out[i])
	}
}

func (n *node) carryOut(from any, e *home.Effect) {
	w := n.world
	switch {
	case e.Message != nil:
		n.send(e.Message)
	case e.ToDevice != nil:
		w.toDevice(e.Conn, e.ToDevice)
	case e.ToInvitation != nil:
		m := *e.ToInvitation
		if w.mutant.ToInvitation != nil {
			w.mutant.ToInvitation(n, &m)
		}
		w.inOrder(from, m.ID, n.delay(), toInvitationArrives{n, &m})
	case e.ToHome != nil:
		w.inOrder(from, e.ToHome.Device, n.delay(), toHomeArrives{n, e.ToHome})
	case e.Expired != nil:
		w.backEnd.ended(n, e.Expired, 0)
	}
}

// delay returns how long a message takes between two machines of a node.
func (n *node) delay() time.Duration {
	if n.world.IntN(20) == 0 {
		return n.world.ms(0, 50)
	}
	return time.Duration(n.world.IntN(1_000_000))
}

func (n *node) home(d facts.Device) *actor[*home.Home, facts.Device] { return find(n.homes, d) }

func find[M machine, K comparable](actors []*actor[M, K], key K) *actor[M, K] {
	for _, a := range actors {
		if a.key == key {
			return a
		}
	}
	return nil
}

// atHome passes an input to a home.
func (n *node) atHome(h *actor[*home.Home, facts.Device], input func(*home.Step)) {
	n.step(h.key, input)
	if h.machine.Done(n.now()) {
		n.homes = slices.DeleteFunc(n.homes, func(o *actor[*home.Home, facts.Device]) bool { return o == h })
		h.done = true
		return
	}
	setTimer(n, h, (*node).atHome)
}

// atInvitation passes an input to an invitation.
func (n *node) atInvitation(v *actor[*home.Invitation, invitation.ID], input func(*home.Step)) {
	n.step(v.key, input)
	n.world.backEnd.observe(n, v.machine)
	if v.machine.State().Stage == invitation.Ended {
		n.world.noteEnded(n, v.key)
	}
	if v.machine.Done() {
		n.invitations = slices.DeleteFunc(n.invitations, func(o *actor[*home.Invitation, invitation.ID]) bool {
			return o == v
		})
		v.done = true
		return
	}
	setTimer(n, v, (*node).atInvitation)
}

// setTimer calls the machine's Update when its deadline is due.
func setTimer[M machine, K comparable](n *node, a *actor[M, K], give func(*node, *actor[M, K], func(*home.Step))) {
	if n.world.explorer != nil { // the explorer checks all deadlines itself
		return
	}
	at := a.machine.Deadline()
	if at == 0 || a.timer != 0 && a.timer <= at && a.timer > n.now() {
		return
	}
	a.timer = at
	n.world.later(at.Sub(n.now()), onNode{n, func() {
		switch {
		case a.timer != at || a.done:
		case a.machine.Deadline() > n.now(): // the deadline was postponed
			a.timer = 0
			setTimer(n, a, give)
		default:
			a.timer = 0
			give(n, a, a.machine.Update)
		}
	}})
}

func (n *node) toInvitation(m *home.ToInvitation) {
	v := find(n.invitations, m.ID)
	switch {
	case v == nil && m.Create:
		v = &actor[*home.Invitation, invitation.ID]{machine: home.NewInvitation(n.now(), m.ID, &config), key: m.ID}
		n.invitations = append(n.invitations, v)
	case v == nil:
		n.world.inOrder(m.ID, m.Caller.Device, 0, undeliveredArrives{n, m})
		return
	}
	n.atInvitation(v, func(s *home.Step) { v.machine.FromHome(s, m) })
}

// receive processes a message from another node, or from this one.
func (n *node) receive(m *facts.Message) {
	n.world.history.noteReceived(n, m)
	target := home.TargetOf(m)
	if target == home.ForDirectory {
		for _, out := range n.directory.Receive(n.now(), n.view.Members, n.view.Owner, m) {
			if out.Sync != nil && out.Sync.CalleeOffline && out.Route == facts.Direct &&
				m.Sync.Facts.State().Stage < invitation.Ended {
				n.world.judgeNobody(n, out.From.Device.User)
			}
			n.send(out)
		}
		return
	}
	if target == home.ForInvitation {
		if v := find(n.invitations, m.Sync.ID); v != nil {
			n.atInvitation(v, func(s *home.Step) { v.machine.Receive(s, m) })
			return
		}
	}
	if h := n.home(m.To.Device); h != nil {
		n.atHome(h, func(s *home.Step) { h.machine.Receive(s, m) })
		return
	}
	n.step(m.To.Device, func(s *home.Step) { home.ReceiveWithoutHome(s, m) })
}

// membersChanged makes the directory wait until devices have registered again.
func (n *node) membersChanged() {
	if !n.world.mutant.TrustsAtOnce {
		n.directory.MembersChanged(n.now())
	}
}

// viewChanged updates the node's view, and passes it to every machine.
func (n *node) viewChanged() {
	n.setView(*n.view)
	n.updateAll()
}

// updateAll passes the view to every machine.
func (n *node) updateAll() {
	for _, h := range slices.Clone(n.homes) {
		n.atHome(h, h.machine.Update)
	}
	for _, v := range slices.Clone(n.invitations) {
		n.atInvitation(v, v.machine.Update)
	}
}
