package homes

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// world is a cluster of hosts in one process.
type world struct {
	t      *testing.T
	config session.Config
	mu     sync.Mutex // guards nodes while messages are sent
	nodes  []*node
	sent   atomic.Int64 // messages between nodes
	// loss is the share of messages that are lost at random. Messages for a node that is gone are always lost. Do not
	// change it while messages are being sent.
	loss  float64
	delay time.Duration                             // the travel time of messages between nodes
	calls *CallOptions                              // may be nil
	seen  *seen                                     // observes all nodes; may be nil
	lost  atomic.Pointer[func(*facts.Message) bool] // whether a message between nodes is lost; may be nil

	workers int // of each node; 0: the default
}

// loses makes the world drop the messages between nodes for which the function returns true.
func (w *world) loses(which func(*facts.Message) bool) { w.lost.Store(&which) }

// node is a host with the connections of its devices. It implements Network and client.Carrier.
type node struct {
	world *world
	self  facts.Member
	host  *Host

	system *engine.System
	mu     sync.Mutex
	last   uint64
	conns  map[uint64]*conn
	gone   bool
	next   *node                     // where its devices connect now
	fails  func(*protocol.Down) bool // whether to panic on a message to a device; may be nil
}

type conn struct {
	node     *node
	number   uint64
	device   facts.Device
	receiver wire.Receiver
}

// sleep lets time pass and waits until all resulting work is done, so the caller may read what other goroutines have
// written.
func sleep(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// newWorld starts nodes in a bubble of package synctest.
func newWorld(t *testing.T, nodes int, config session.Config) *world {
	w := &world{t: t, config: config}
	w.begin(nodes)
	return w
}

// newWorldWithCalls starts one node that carries calls.
func newWorldWithCalls(t *testing.T) *world {
	w := &world{t: t, workers: 2, calls: &CallOptions{
		Config: call.Config{Grace: time.Minute, MaxAbsence: time.Hour, Linger: time.Minute, MaxLegs: 4, MaxPeers: 4},
		Check:  func(_, _ invitation.User, done func(bool)) { go done(true) }, Ended: func(*call.Ended) {},
	}}
	w.begin(1)
	return w
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// block makes the home of a device leave its messages in the mailbox, until resume is called.
func (n *node) block(d facts.Device) (resume func()) {
	blocked := make(chan struct{})
	go n.host.Move(context.Background(), d, func(uint64) bool {
		<-blocked
		return false
	})
	synctest.Wait()
	return func() { close(blocked) }
}

// begin starts the first nodes.
func (w *world) begin(nodes int) {
	for range nodes {
		w.start()
	}
	w.updateMembers()
	sleep(6 * time.Second) // until the directories trust that all devices have registered
}

// start starts a node, which the others do not see yet.
func (w *world) start() *node {
	n := &node{world: w, self: facts.NewMember(fmt.Sprint("n", len(w.nodes)), 1), conns: map[uint64]*conn{}}
	n.system = engine.New(engine.Options{Workers: w.workers})
	options := Options{Self: n.self, Network: n, Session: w.config, System: n.system}
	options.Pool = facts.NewPool(func() facts.Store { return new(sync.Pool) })
	if w.seen != nil {
		options.Observer = w.seen
	}
	options.Calls = w.calls
	n.host = New(options)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes = append(w.nodes, n)
	return n
}

func (w *world) end() {
	for _, n := range w.nodes { // first stop all nodes from sending
		n.mu.Lock()
		n.gone = true
		n.mu.Unlock()
	}
	for _, n := range w.nodes {
		n.host.Close()
		if err := n.system.Stop(context.Background()); err != nil {
			w.t.Error(err)
		}
	}
}

// updateMembers sends all nodes the current members.
func (w *world) updateMembers() {
	for _, n := range w.nodes {
		n.sees(w.nodes...)
	}
}

// sees gives a node a view with these members, except for the members that are gone.
func (n *node) sees(nodes ...*node) {
	var members facts.Members
	for _, o := range nodes {
		if !o.isGone() {
			members = append(members, o.self)
		}
	}
	slices.SortFunc(members, facts.Member.Compare)
	owner := func(u invitation.User) facts.Member {
		sum := 0
		for _, b := range []byte(u) {
			sum += int(b)
		}
		return members[sum%len(members)]
	}
	if !n.isGone() {
		n.host.SetView(home.View{Self: n.self, Members: members, Owner: owner})
	}
}

func (n *node) isGone() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.gone
}

// kill removes the node together with its state. The other nodes learn of the loss after a while.
func (n *node) kill() {
	n.mu.Lock()
	n.gone = true
	conns := n.conns
	n.conns = map[uint64]*conn{}
	n.mu.Unlock()
	for _, c := range conns {
		c.receiver.Lost(errGone)
	}
	time.AfterFunc(time.Second, n.world.updateMembers)
}

// roam makes the devices of a node connect to another node, as if they had changed networks.
func (n *node) roam(to *node) {
	n.mu.Lock()
	conns := n.conns
	n.conns, n.next = map[uint64]*conn{}, to
	n.mu.Unlock()
	for number, c := range conns {
		c.receiver.Lost(errGone)
		n.host.Disconnect(c.device, number)
	}
}

func (n *node) follow() *node {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.next
}

var errGone = fmt.Errorf("the node is gone")

// Send implements Network.
func (n *node) Send(m *facts.Message) {
	n.world.mu.Lock()
	nodes := n.world.nodes
	n.world.mu.Unlock()
	for _, o := range nodes {
		if o.self == m.To.Node && !o.isGone() && !n.isGone() {
			n.world.sent.Add(1)
			if lost := n.world.lost.Load(); rand.Float64() < n.world.loss || lost != nil && (*lost)(m) {
				return
			}
			arrived := n.world.travels(n, o, m)
			arrive := func() {
				if err := o.host.Receive(arrived); err != nil && !o.isGone() {
					n.world.t.Error(err)
				}
			}
			if n.world.delay > 0 {
				time.AfterFunc(n.world.delay, arrive)
			} else {
				arrive()
			}
		}
	}
}

// travels encodes a message with the sender's clock and decodes it with the receiver's clock, because the clocks of
// nodes differ.
func (w *world) travels(from, to *node, m *facts.Message) *facts.Message {
	data, err := peerwire.Codec{Now: from.host.Now}.Append(nil, peerwire.KindHome, m)
	if err != nil {
		w.t.Error(err)
	}
	arrived, err := peerwire.Codec{Now: to.host.Now, Pool: to.host.Pool()}.Decode(peerwire.KindHome, data)
	if err != nil {
		w.t.Errorf("%+v does not arrive: %v", m, err)
	}
	return arrived.(*facts.Message)
}

// Device implements Network.
func (n *node) Device(number uint64, down *protocol.Down) {
	if n.fails != nil && n.fails(down) {
		panic("a fault of the test")
	}
	n.mu.Lock()
	c := n.conns[number]
	if down.Ending != nil {
		delete(n.conns, number)
	}
	n.mu.Unlock()
	if c == nil {
		return
	}
	c.receiver.Receive(*down)
	if down.Ending != nil {
		c.receiver.Lost(down.Ending.End)
		n.host.Disconnect(c.device, number)
	}
}

// Dial implements client.Carrier: a device whose node is gone connects to another one.
func (n *node) Dial(_ context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	for _, o := range n.world.nodes {
		if n.isGone() {
			n = o
		}
	}
	for next := n.follow(); next != nil; next = n.follow() {
		n = next
	}
	n.mu.Lock()
	n.last++
	c := &conn{n, n.last, facts.Device{User: login.User, Name: login.Device}, wire.ReceiverOf(receiver)}
	n.conns[c.number] = c
	n.mu.Unlock()
	return c, n.host.Connect(c.number, 0, &login)
}

// Say implements wire.Link.
func (c *conn) Say(up protocol.Up) error { return c.node.host.FromDevice(c.device, c.number, up) }

// Request implements wire.Link.
func (*conn) Request(context.Context, wire.RequestBody) (wire.ReplyBody, error) {
	return nil, errors.ErrUnsupported
}

// Close implements wire.Link.
func (c *conn) Close() error {
	c.node.mu.Lock()
	_, open := c.node.conns[c.number]
	delete(c.node.conns, c.number)
	c.node.mu.Unlock()
	if open {
		c.node.host.Disconnect(c.device, c.number)
	}
	return nil
}

// phone is a client that receives calls.
type phone struct {
	*client.Client
	rings chan *client.RemoteInvitation
}

func (n *node) phone(user invitation.User, device invitation.Device) *phone {
	n.world.t.Helper()
	p := &phone{rings: make(chan *client.RemoteInvitation, 10)}
	c, err := client.Dial(context.Background(), n, client.Options{
		User: user, Device: device, OnRemoteInvitation: func(r *client.RemoteInvitation) { p.rings <- r },
	})
	if err != nil {
		n.world.t.Fatal(err)
	}
	p.Client = c
	return p
}

// call sends an invitation, and returns both sides of it.
func (p *phone) call(t *testing.T, callee *phone) (*client.LocalInvitation, *client.RemoteInvitation) {
	t.Helper()
	l := p.NewLocalInvitation(callee.User())
	if err := l.Send(t.Context()); err != nil {
		t.Fatal(err)
	}
	return l, <-callee.rings
}

// in runs a test in a bubble, on some nodes.
func in(t *testing.T, nodes int, config session.Config, do func(t *testing.T, w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, nodes, config)
		defer w.end()
		do(t, w)
	})
}
