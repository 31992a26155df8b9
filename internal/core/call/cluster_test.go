package call_test

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/lease"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/verify/sim/host"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	grace     = invitation.DefaultCallGrace
	keepAlive = 27 * time.Second
)

// cluster is four nodes, of which the last one has the whole directory. Messages take no time and arrive in order.
// Devices report their legs without an invitation, as they do after the loss of their nodes.
type cluster struct {
	groups bool // its devices know group calls

	t       *testing.T
	now     call.Time
	config  call.Config
	nodes   []*node
	devices []*device
	conns   uint64
	queue   []func()

	mayInvite bool
	hookDown  bool
	maxTalk   time.Duration // in the answers of the hook
	maxStay   time.Duration
	apart     [2]invitation.User // the hook keeps them apart
	orders    func(invitation.User) []call.Order
	checks    int
	envelopes []*call.Envelope // that homes have sent
	events    []call.Ended

	lose      func(*call.Envelope) bool // nil: none is lost
	loseHome  func(*facts.Message) bool // the same for the messages of package home
	loseLease func(to facts.Member, m *lease.Message) bool
}

type node struct {
	host.Node
	*cluster

	down bool
	skew time.Duration // of its wall clock

	leaseTickAt call.Time // 0: the timer of its leases is not set
	leaseTick   func()
}

// newCluster starts the nodes. The nodes with the indexes in `older` do not know leases.
func newCluster(t *testing.T, older ...int) *cluster {
	c := &cluster{t: t, now: call.Time(time.Hour)}
	config := session.Config{}.WithDefaults()
	c.config = call.Config{
		Grace: grace, MaxAbsence: invitation.MaxAbsence, Linger: config.Timers.Linger, MaxLegs: 3, MaxPeers: 2,
		Keys: &ticket.Keys{[]byte("key")},
	}
	for i := range 4 {
		n := &node{cluster: c}
		n.Node = host.Node{
			Env: n, Config: &config, View: &home.View{Self: facts.NewMember(fmt.Sprint("n", i), 1)},
			CallEnv: n, CallConfig: &c.config,
		}
		n.StartDirectory(c.now.Add(-time.Minute), false)
		if !slices.Contains(older, i) {
			n.useLeases()
		}
		n.MemberEvent = func(*call.MemberEvent) {}
		c.nodes = append(c.nodes, n)
	}
	c.updateViews()
	return c
}

func (n *node) useLeases() {
	n.UseLeases(lease.Config{
		Behind:  func(facts.Member) (from, until mono.Time) { return 0, 0 },
		Enqueue: func(f func()) { n.post(n.View.Self, func(*node) { f() }) },
		After:   func(d time.Duration, f func()) { n.leaseTickAt, n.leaseTick = n.now.Add(d), f },
		Send: func(to facts.Member, m *lease.Message) {
			if n.loseLease == nil || !n.loseLease(to, m) {
				n.post(to, func(there *node) { there.Leases.Receive(m) })
			}
		},
	})
}

func (n *node) tick() {
	if n.leaseTickAt != 0 && n.leaseTickAt <= n.now {
		n.leaseTickAt = 0
		n.leaseTick()
	}
	n.Tick()
}

func (c *cluster) updateViews() {
	var members, withLeases facts.Members
	for _, n := range c.nodes {
		if !n.down {
			members = append(members, n.View.Self)
		}
		if !n.down && n.Leases != nil {
			withLeases = append(withLeases, n.View.Self)
		}
	}
	for _, n := range c.nodes {
		if n.Leases != nil {
			n.Leases.SetMembers(withLeases)
		}
		n.changeView(func(v *home.View) {
			v.Members, v.Owner = members, func(invitation.User) facts.Member { return c.nodes[3].View.Self }
		})
	}
}

func (n *node) changeView(change func(*home.View)) {
	v := *n.View
	change(&v)
	n.View = &v
	n.do(n.Update)
}

func (c *cluster) kill(i int) {
	c.nodes[i].down = true
	c.updateViews()
}

// post queues an input of a node.
func (c *cluster) post(to facts.Member, input func(*node)) {
	c.queue = append(c.queue, func() {
		if n := c.nodes[slices.IndexFunc(c.nodes, func(n *node) bool { return n.View.Self == to })]; !n.down {
			input(n)
		}
	})
}

// do runs an input of the node, and everything that follows from it at once.
func (n *node) do(input func()) {
	n.post(n.View.Self, func(*node) { input() })
	n.deliver()
}

func (c *cluster) deliver() {
	for len(c.queue) > 0 {
		next := c.queue[0]
		c.queue = c.queue[1:]
		next()
	}
}

// wait lets time pass.
func (c *cluster) wait(d time.Duration) {
	for end := c.now.Add(d); c.now < end; {
		next := end
		for _, n := range c.nodes {
			if !n.down {
				next = mono.Earliest(next, n.Deadline())
				next = mono.Earliest(next, n.leaseTickAt)
			}
		}
		c.now = max(c.now, next)
		for _, n := range c.nodes {
			n.do(n.tick)
		}
	}
}

func (n *node) Now() call.Time { return n.now }

func (n *node) SendToNode(m *facts.Message) {
	if n.loseHome == nil || !n.loseHome(m) {
		n.post(m.To.Node, func(to *node) { to.Receive(m) })
	}
}

func (n *node) SendToDevice(conn uint64, down *protocol.Down) {
	for _, d := range n.devices {
		if d.conn != conn {
			continue
		}
		d.frames = append(d.frames, down)
		switch {
		case down.Welcome != nil:
			d.stamp = down.Welcome.Stamp
		case down.Talk != nil:
			d.got = append(d.got, down.Talk)
		}
	}
}

// SendToInvitation drops the message, because these tests run no invitations.
func (n *node) SendToInvitation(*home.ToInvitation) {}

func (n *node) SendToHome(*home.ToHome)     { panic("these tests have no invitations") }
func (n *node) SendBack(*home.ToInvitation) { panic("these tests have no invitations") }

func (n *node) SendCall(e *call.Envelope) {
	if e.Route != facts.Forwarded {
		n.envelopes = append(n.envelopes, e)
	}
	if n.lose == nil || !n.lose(e) {
		n.post(e.To.Node, func(to *node) { to.ReceiveCall(e) })
	}
}

func (n *node) CheckCall(d facts.Device, check *call.Check) {
	n.checks++
	if !n.hookDown {
		v := call.Verdict{Permitted: n.mayInvite, MaxTalk: n.maxTalk, MaxStay: n.maxStay}
		if i := slices.Index(n.apart[:], check.Callee); i >= 0 && check.Call != nil {
			isOther := func(m invitation.Member) bool { return m.User == n.apart[1-i] }
			v.Permitted = v.Permitted && !slices.ContainsFunc(check.Call.Members, isOther)
		}
		n.post(n.View.Self, func(*node) { n.Checked(d, check, v) })
	}
}

func (n *node) WallClock() uint64 { return uint64(n.now.Add(n.skew)) / 1e6 }

func (n *node) Silence(conn uint64) time.Duration {
	for _, d := range n.devices {
		if silence := n.now.Sub(d.silentAt); d.conn == conn && d.silentAt != 0 && silence > keepAlive {
			return silence
		}
	}
	return 0
}

func (n *node) Orders(user invitation.User) []call.Order {
	if n.orders == nil {
		return nil
	}
	return n.orders(user)
}

func (n *node) CallEnded(e *call.Ended) { n.events = append(n.events, *e) }

func (c *cluster) busy(user invitation.User) bool {
	n := c.nodes[3]
	return len(n.Directory.BusyDevices(c.now, n.View.Members, user)) > 0
}

// wantEvent fails unless the back end received exactly one event for the end of the call.
func (c *cluster) wantEvent(want protocol.CallEnd) {
	c.t.Helper()
	if len(c.events) != 1 || c.events[0].End != want || c.events[0].OneSided {
		c.t.Errorf("the back end got %+v, want one event with %+v", c.events, want)
	}
}

// wantNoState fails if any home still has state of a call.
func (c *cluster) wantNoState() {
	c.t.Helper()
	for _, n := range c.nodes {
		for _, h := range n.Homes {
			if h.Calls != nil && !n.down {
				c.t.Errorf("%v keeps calls of %v", n.View.Self, h.Key)
			}
		}
	}
}

// device is a scripted device with one leg.
type device struct {
	facts.Device

	cluster     *cluster
	node        *node
	conn, stamp uint64
	leg         protocol.Leg
	silentAt    call.Time // 0: it answers pings
	got         []*protocol.Talk
	frames      []*protocol.Down  // of its present connection
	words       []invitation.Word // for its logins
	stay        uint64            // in the tickets of resumeGroup
	hasLeft     bool              // in the tickets of resumeGroup
}

var callID = invitation.NewID("alice", "phone", "key")

// online connects a device. Alice's leg is the caller's side of a call to bob. Any other user's leg is the callee's
// side of that call.
func (c *cluster) online(user invitation.User, name invitation.Device, node int) *device {
	d := &device{Device: facts.Device{User: user, Name: name}, cluster: c}
	c.devices = append(c.devices, d)
	d.leg = protocol.Leg{ID: callID, LegID: uint32(len(c.devices)), Side: invitation.Callee, Peer: "alice"}
	if user == "alice" {
		d.leg.Side, d.leg.Peer = invitation.Caller, "bob"
	}
	d.connect(node)
	return d
}

// ringing returns alice on node 0 and bob on node 1, which have reported their legs.
func (c *cluster) ringing() (alice, bob *device) {
	alice, bob = c.online("alice", "phone", 0), c.online("bob", "phone", 1)
	alice.report()
	bob.report()
	return alice, bob
}

// talking is like ringing, but for a call that was answered 10 s ago.
func (c *cluster) talking() (alice, bob *device) {
	alice, bob = c.ringing()
	bob.answer()
	alice.answer()
	c.wait(10 * time.Second)
	return alice, bob
}

// connect resumes the login on a node. The earlier node does not notice the end of its connection.
func (d *device) connect(node int, legs ...*protocol.Leg) {
	c := d.cluster
	c.conns++
	d.node, d.conn, d.frames = c.nodes[node], c.conns, nil
	login := &invitation.Login{
		User: d.User, Device: d.Name, Resume: d.stamp != 0, Stamp: d.stamp, Groups: c.groups, Words: d.words,
	}
	d.node.do(func() { d.node.Connect(d.Device, d.node.WallClock(), d.conn, 0, login, legs...) })
}

func (d *device) disconnect() { d.node.do(func() { d.node.Disconnect(d.Device, d.conn) }) }

// queue sends a frame, which the node handles together with the next input of the cluster.
func (d *device) queue(t protocol.Talk) {
	d.cluster.post(d.node.View.Self, func(n *node) { n.FromDevice(d.Device, d.conn, &protocol.Up{Talk: &t}) })
}

func (d *device) say(t protocol.Talk) {
	d.queue(t)
	d.cluster.deliver()
}

func (d *device) report() { d.say(protocol.Talk{Leg: new(d.leg)}) }

func (d *device) answer() {
	d.leg.Answered, d.leg.Busy, d.leg.PeerDevice, d.leg.PeerSeen = true, true, "phone", true
	d.report()
}

func (d *device) hangUp() {
	d.leg.End = &protocol.CallEnd{Reason: invitation.CallHungUp, By: d.leg.Side}
	d.report()
}

// acknowledge reports the end of the last view.
func (d *device) acknowledge() {
	d.leg.End = d.view().End
	d.report()
}

func (d *device) send(to *device, seq uint32) {
	d.say(protocol.Talk{Message: &protocol.CallMessage{ID: callID, PeerLegID: to.leg.LegID, Seq: seq, Text: "text"}})
}

// view returns the last view; the zero value if there is none.
func (d *device) view() protocol.LegView {
	last := &protocol.LegView{}
	for _, t := range d.got {
		last = cmp.Or(t.View, last)
	}
	return *last
}

// sees reports whether the last view lists the other device as connected.
func (d *device) sees(other *device) bool {
	want := protocol.PeerLeg{LegID: other.leg.LegID, Device: other.Name, Connected: true}
	return slices.Contains(d.view().Peers, want)
}

func (d *device) messages() (n int) {
	for _, t := range d.got {
		if t.Message != nil {
			n++
		}
	}
	return n
}

// wantEnd fails unless the last view has this reason and side. The reason 0 stands for no end.
func (d *device) wantEnd(reason invitation.CallEndReason, by invitation.Side) {
	d.cluster.t.Helper()
	if got := cmp.Or(d.view().End, &protocol.CallEnd{}); got.Reason != reason || got.By != by {
		d.cluster.t.Fatalf("%s has the end %+v, want %v by %v", d.User, *got, reason, by)
	}
}

func (d *device) wantNoEnd() {
	d.cluster.t.Helper()
	d.wantEnd(0, 0)
}

// loseDirectory makes the directory forget all locations.
func (c *cluster) loseDirectory() {
	n := c.nodes[3]
	n.StartDirectory(c.now.Add(-time.Minute), false)
}
