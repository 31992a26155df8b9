package seats_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/internal/verify/sim/host"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
	"github.com/ringfleet/ringfleet/invitation/home"
	"github.com/ringfleet/ringfleet/invitation/session"
)

const (
	grace     = invitation.DefaultCallGrace
	longest   = invitation.MaxAbsence
	keepAlive = 27 * time.Second // the ping interval, and the time for the pong
	idle      = time.Minute      // after which a node closes a silent connection
)

var callID = invitation.NewID("alice", "phone", "key")

type hookMood uint8

const (
	allows hookMood = iota
	forbids
	isDown
)

type world struct {
	*rand.Rand

	t       testing.TB
	now     call.Time
	queue   []timed // the latest first
	serial  uint64
	session session.Config
	config  call.Config
	story   []string

	nodes        []*node
	lossy        bool
	lostAt       call.Time // when the last envelope was lost
	skew         time.Duration
	balancerDown bool
	partitioned  bool // no envelope passes between nodes
	hook         hookMood
	orders       map[invitation.User]timedOrder

	kinds      map[invitation.User]kind
	aliceLies  bool
	guesses    bool // a seat's clock has come from a ticket
	apps       []*app
	answeredAt call.Time
	events     []call.Ended
	party      *party                              // nil: the call has two users
	carry      func(*call.Envelope) *call.Envelope // gets each envelope between two nodes; may be nil
}

type timed struct {
	at call.Time
	do func()
}

type timedOrder struct {
	call.Order

	at call.Time
}

func (w *world) between(least, most time.Duration) time.Duration {
	return least + time.Duration(w.Int64N(int64(most-least)))
}

func (w *world) chance(in int) bool { return w.IntN(in) == 0 }

func (w *world) next() uint64 {
	w.serial++
	return w.serial
}

func (w *world) log(format string, args ...any) {
	if *trace {
		w.t.Logf("%v %s", w.now.Sub(w.answeredAt).Round(time.Millisecond), fmt.Sprintf(format, args...))
	}
}

func (w *world) require(ok bool, format string, args ...any) {
	if w.t.Helper(); !ok {
		w.t.Fatalf("violation after %q: %s", w.story, fmt.Sprintf(format, args...))
	}
}

func (w *world) after(d time.Duration, do func()) {
	at := w.now.Add(d)
	i, _ := slices.BinarySearchFunc(w.queue, at, func(e timed, at call.Time) int { return cmp.Compare(at, e.at) })
	w.queue = slices.Insert(w.queue, i, timed{at, do})
}

func (w *world) wait(d time.Duration) {
	end := w.now.Add(d)
	for len(w.queue) > 0 && w.queue[len(w.queue)-1].at <= end {
		e := w.queue[len(w.queue)-1]
		w.queue, w.now = w.queue[:len(w.queue)-1], max(w.now, e.at)
		e.do()
	}
	w.now = end
}

// arm calls tick at a deadline, unless the timer is set to an earlier one.
func (w *world) arm(timer *call.Time, at call.Time, tick func()) {
	if at != 0 && (*timer == 0 || at < *timer) {
		*timer = at
		w.after(at.Sub(w.now), func() {
			if *timer == at {
				*timer = 0
				tick()
			}
		})
	}
}

type node struct {
	host.Node

	w       *world
	down    bool
	paused  bool
	waiting []func() // the inputs during the pause
	skew    time.Duration
	timer   call.Time
}

// startNodes replaces the nodes that are down with new processes.
func (w *world) startNodes() {
	for i, n := range w.nodes {
		if n == nil || n.down {
			n = &node{w: w, skew: w.between(0, w.skew)}
			n.Node = host.Node{
				Env: n, Config: &w.session, View: &home.View{Self: facts.NewMember(fmt.Sprint("n", i), w.next())},
				Directory: host.NewDirectory(w.now, &w.session, false), CallEnv: n, CallConfig: &w.config,
				MemberEvent: func(e *call.MemberEvent) { w.party.memberEvent(e) },
			}
			w.nodes[i] = n
		}
	}
	w.updateViews()
}

func (w *world) updateViews() {
	var members facts.Members
	for _, n := range w.nodes {
		if !n.down && !n.paused {
			members = append(members, n.View.Self)
		}
	}
	owner := func(u invitation.User) facts.Member { return members[int(u[0])%len(members)] }
	for _, n := range w.nodes {
		if !n.paused {
			n.View = &home.View{Self: n.View.Self, Members: members, Owner: owner, ResumedAt: n.View.ResumedAt}
			n.do(n.Update)
		}
	}
}

func (n *node) kill() {
	w := n.w
	w.log("%v is killed", n.View.Self)
	n.down = true
	for _, a := range w.apps {
		if a.node == n {
			a.disconnect(0)
		}
	}
	w.after(w.between(time.Second, 4*time.Second), w.updateViews)
}

// pause suspends the node's process. Its devices go to other nodes.
func (n *node) pause(d time.Duration) {
	w, since := n.w, n.w.now
	w.log("%v is paused", n.View.Self)
	n.paused = true
	for _, a := range w.apps {
		if a.node == n {
			a.disconnect(0)
		}
	}
	w.after(3*time.Second, w.updateViews)
	w.after(d, func() {
		view := *n.View
		view.ResumedAt = w.now
		n.paused, n.PausedAt, n.View = false, since, &view
		for _, input := range n.waiting {
			n.do(input)
		}
		n.waiting = nil
		w.updateViews()
	})
}

func (n *node) do(input func()) {
	if n.paused {
		n.waiting = append(n.waiting, input)
	} else if !n.down {
		input()
		n.w.arm(&n.timer, n.Deadline(), func() { n.do(n.Tick) })
	}
}

func (w *world) post(to facts.Member, input func(*node)) {
	for _, n := range w.nodes {
		if n.View.Self == to {
			w.after(w.between(0, 20*time.Millisecond), func() { n.do(func() { input(n) }) })
		}
	}
}

// atHomes gives an input to each home of a user that is in the call.
func (w *world) atHomes(user invitation.User, input func(*call.Home, *call.Step)) {
	for _, n := range w.nodes {
		for _, h := range slices.Clone(n.Homes) {
			if h.Key.User == user && h.Calls != nil && !n.paused {
				n.do(func() { n.AtCalls(h.Key, input) })
			}
		}
	}
}

func (w *world) busy(user invitation.User) bool {
	return slices.ContainsFunc(w.nodes, func(n *node) bool {
		return !n.down && n.View.Owner(user) == n.View.Self && len(n.Directory.BusyDevices(w.now, n.View.Members, user)) > 0
	})
}

func (n *node) Now() call.Time    { return n.w.now }
func (n *node) WallClock() uint64 { return uint64(n.w.now.Add(n.skew)) / 1e6 }

func (n *node) SendToInvitation(m *home.ToInvitation) { n.soon(func() { n.ToInvitation(m) }) }
func (n *node) SendToHome(m *home.ToHome)             { n.soon(func() { n.ToHome(m) }) }
func (n *node) SendBack(m *home.ToInvitation)         { n.soon(func() { n.Undelivered(m) }) }

func (n *node) soon(input func()) { n.w.after(0, func() { n.do(input) }) }

func (n *node) SendToNode(m *facts.Message) { n.w.post(m.To.Node, func(to *node) { to.Receive(m) }) }

func (n *node) SendToDevice(conn uint64, down *invitation.Down) {
	for _, a := range n.w.apps {
		if a.conn == conn {
			n.w.after(a.delay, func() { a.receive(conn, down) })
		}
	}
}

// SendCall loses one envelope a second at most, so that a loss alone is no excuse.
func (n *node) SendCall(e *call.Envelope) {
	w := n.w
	lost := e.To.Node != n.View.Self && (w.partitioned || w.lossy && w.now.Sub(w.lostAt) > time.Second && w.chance(4))
	if w.party != nil && w.lossy && e.To.Node != n.View.Self && !lost { // a group has many more envelopes
		if lost = w.chance(10); w.chance(10) {
			w.after(w.between(0, time.Second), func() { w.post(e.To.Node, func(to *node) { to.ReceiveCall(e) }) })
		}
	}
	if *trace && e.Sync != nil && e.From.Device.User != "mallory" {
		w.log("%v -> %v %d lost=%v %v %v %v", e.From, e.To, e.Route, lost, *e.Sync, e.Sync.End, e.Sync.Group)
	}
	if lost {
		w.lostAt = w.now
		return
	}
	if w.carry != nil && e.To.Node != n.View.Self {
		e = w.carry(e)
	}
	w.post(e.To.Node, func(to *node) { to.ReceiveCall(e) })
}

func (n *node) CheckCall(d facts.Device, c *call.Check) {
	if w := n.w; w.hook != isDown {
		w.post(n.View.Self, func(*node) { n.Checked(d, c, call.Verdict{Permitted: w.hook == allows && d.User != "mallory"}) })
	}
}

func (n *node) CallEnded(e *call.Ended) {
	n.w.log("event %+v", *e)
	n.w.require(e.Caller.User == "alice" && (e.Callee.User == "bob" || e.Group), "an event names a stranger: %+v", *e)
	n.w.events = append(n.w.events, *e)
}

func (n *node) Silence(conn uint64) time.Duration {
	for _, a := range n.w.apps {
		if d := n.w.now.Sub(a.lastPong); a.silentConn == conn && d > keepAlive {
			return d
		}
	}
	return 0
}

func (n *node) Orders(user invitation.User) []call.Order {
	o, ok := n.w.orders[user]
	if o.Age = n.w.now.Sub(o.at); !ok || o.Age > call.OrderTime {
		return nil
	}
	return []call.Order{o.Order}
}
