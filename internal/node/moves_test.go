package node_test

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

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/cluster/membership"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/gateway"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// fleet has nodes of one process that find each other by gossip in memory. As a client.Carrier it is a load balancer in
// front of them.
type fleet struct {
	t       testing.TB
	network *testnode.Network
	links   *peers.Network
	gossip  *membership.Network

	mu      sync.Mutex
	rand    *rand.Rand
	nodes   []*ringfleet.Node
	starts  int
	cuts    bool          // nodes will be cut off
	drain   time.Duration // the time over which a stopping node disconnects its clients
	logins  int           // the limit of each node per second; 0: the default
	events  events.Config
	gossips map[string]string  // by node name, the gossip address of its latest start
	lines   map[string][]*line // the clients' connections to each node

	mayInvite func(ctx context.Context, caller, callee invitation.User) (bool, error) // nil: everybody may

	adjust func(*ringfleet.Config) // changes the settings of each node; may be nil
}

// line is a client's connection, which breaks when its node is killed.
type line struct {
	client.Link
	receiver client.Receiver
	mu       sync.Mutex
	dead     bool
}

func (l *line) isDead() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dead
}

// Receive implements client.Receiver.
func (l *line) Receive(down invitation.Down) {
	if !l.isDead() {
		l.receiver.Receive(down)
	}
}

// Lost implements client.Receiver.
func (l *line) Lost(err error) {
	if !l.isDead() {
		l.receiver.Lost(err)
	}
}

// Say implements client.Link.
func (l *line) Say(up invitation.Up) error {
	if l.isDead() {
		return errors.New("the node is dead")
	}
	return l.Link.Say(up)
}

func (l *line) die() {
	l.mu.Lock()
	l.dead = true
	l.mu.Unlock()
	l.receiver.Lost(errors.New("the node is dead"))
}

func newFleet(t testing.TB, options peers.NetworkOptions) *fleet {
	return fleetOn(t, testnode.NewNetwork(options, newGossip(t)))
}

func fleetOn(t testing.TB, network *testnode.Network) *fleet {
	return &fleet{
		t: t, network: network, links: network.Links, gossip: network.Gossip, gossips: network.Addresses,
		rand: rand.New(rand.NewPCG(1, 2)), lines: map[string][]*line{},
	}
}

// newGossip returns a network for gossip in a bubble. The bubble cannot end before the last probe has timed out.
func newGossip(t testing.TB) *membership.Network {
	t.Cleanup(func() { time.Sleep(10 * time.Second) }) // in the bubble
	return membership.NewNetwork()
}

// fleetOfThree starts nodes a, b and c, and waits until devices have registered on all of them. It returns node a.
func fleetOfThree(t *testing.T) (*fleet, *ringfleet.Node) {
	t.Helper()
	f := newFleet(t, peers.NetworkOptions{})
	a := f.start("a")
	f.start("b")
	f.start("c")
	time.Sleep(10 * time.Second)
	return f, a
}

// inBubble runs a test with a fleet in a bubble of package synctest.
func inBubble(t *testing.T, options func() peers.NetworkOptions, test func(*testing.T, *fleet)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, newFleet(t, options())) })
}

// start starts a node, at an address of its own, and waits until it serves.
func (f *fleet) start(name string) *ringfleet.Node {
	f.t.Helper()
	f.starts++
	config := ringfleet.Config{
		Name: name, API: &ringfleet.APIConfig{},
		Cluster: f.network.Join(f.t, name),
		Gateway: gateway.Config{DrainTime: f.drain, LoginRate: f.logins, MayInvite: f.mayInvite},
		Events:  f.events,
	}
	if f.adjust != nil {
		f.adjust(&config)
	}
	n := testnode.StartWithoutCleanup(f.t, config)
	for n.Ready() != nil {
		time.Sleep(10 * time.Millisecond) // in the bubble
	}
	f.mu.Lock()
	f.nodes = append(f.nodes, n)
	f.mu.Unlock()
	return n
}

// stop shuts a node down.
func (f *fleet) stop(name string) {
	f.t.Helper()
	node, _ := f.take(name)
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := node.Shutdown(ctx); err != nil {
		f.t.Errorf("%s: %v", name, err)
	}
}

// end stops all nodes.
func (f *fleet) end() {
	for len(f.nodes) > 0 {
		f.stop(f.nodes[0].Name())
	}
}

// Dial implements client.Carrier.
func (f *fleet) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	f.mu.Lock()
	n := f.nodes[f.rand.IntN(len(f.nodes))]
	l := &line{receiver: receiver}
	f.lines[n.Name()] = append(f.lines[n.Name()], l)
	f.mu.Unlock()
	link, err := n.Dial(ctx, login, l)
	l.Link = link
	return l, err
}

// take removes a node from the load balancer, and returns it.
func (f *fleet) take(name string) (node *ringfleet.Node, lines []*line) {
	f.mu.Lock()
	defer f.mu.Unlock()
	i := slices.IndexFunc(f.nodes, func(n *ringfleet.Node) bool { return n.Name() == name })
	node, lines = f.nodes[i], f.lines[name]
	f.nodes, f.lines[name] = slices.Delete(f.nodes, i, i+1), nil
	return node, lines
}

// kill drops all messages of a node, and breaks the connections of its clients.
func (f *fleet) kill(name string) {
	node, lines := f.take(name)
	f.network.Kill(node, func() {
		for _, l := range lines {
			l.die()
		}
	})
}

// cut drops the messages from a node to the others, or from the others to that node, or both.
func (f *fleet) cut(name string, from, to bool) { f.network.Cut(name, from, to) }

// mend ends the cuts of a node.
func (f *fleet) mend(name string) { f.network.Mend(name) }

// calls are clients that call each other until they are stopped. Each call must be accepted.
type calls struct {
	t       testing.TB
	clients []*client.Client
	done    atomic.Int64
	cuts    bool         // nodes are cut off for longer than the accept window
	late    atomic.Int64 // accepts that were not confirmed in time
	ids     sync.Map     // of the calls that were accepted
	stop    chan struct{}
	running sync.WaitGroup
}

func (f *fleet) calls(users int) *calls {
	f.t.Helper()
	users = testmain.Size(users)
	c := &calls{t: f.t, stop: make(chan struct{}), cuts: f.cuts}
	for i := range users {
		options := client.Options{
			User: invitation.User(fmt.Sprint("user", i)), Device: "d",
			OnRemoteInvitation: func(r *client.RemoteInvitation) {
				go func() { _ = r.Accept(context.Background(), r.Content()) }()
			},
		}
		cl, err := client.Dial(f.t.Context(), f, options)
		for err != nil {
			f.t.Log(err)
			cl, err = client.Dial(f.t.Context(), f, options)
		}
		c.clients = append(c.clients, cl)
	}
	for i := range c.clients {
		c.running.Go(func() { c.call(i, rand.New(rand.NewPCG(uint64(i), 3))) })
	}
	return c
}

// call lets one user call others, one after the other.
func (c *calls) call(i int, random *rand.Rand) {
	for n := 0; ; n++ {
		select {
		case <-c.stop:
			return
		case <-time.After(time.Duration(random.Int64N(int64(400 * time.Millisecond)))):
		}
		j := (i + 1 + random.IntN(len(c.clients)-1)) % len(c.clients)
		call := c.clients[i].NewLocalInvitation(c.clients[j].User())
		content := fmt.Sprintf("%d of %d", n, i)
		_ = call.SetContent(content)
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
		err := call.Send(ctx)
		if err == nil {
			err = call.Wait(ctx)
		}
		cancel()
		if unconfirmed := call.Reason() == invitation.AcceptNotConfirmed ||
			call.Reason() == invitation.CallerOffline; c.cuts && err == nil && unconfirmed {
			c.late.Add(1)
			continue
		}
		if err != nil || call.State() != invitation.LocalAcceptedByRemote || call.Response() != content {
			c.t.Errorf("call %s from %s to %s ended as %v %v %v, response %q: %v", content, c.clients[i].User(),
				c.clients[j].User(), call.State(), call.Code(), call.Reason(), call.Response(), err)
		}
		c.done.Add(1)
		c.ids.Store(call.ID().String(), nil)
	}
}

func (c *calls) end() {
	close(c.stop)
	c.running.Wait()
	for _, cl := range c.clients {
		_ = cl.Close()
	}
}

// TestMovesUnderLoad has a node join, drains one, and restarts all of them in turn, while users call each other. Every
// call is accepted.
func TestMovesUnderLoad(t *testing.T) {
	for name, options := range map[string]func() peers.NetworkOptions{
		"a good link": func() peers.NetworkOptions { return peers.NetworkOptions{} },
		"a bad link": func() peers.NetworkOptions {
			random := rand.New(rand.NewPCG(7, 7))
			return peers.NetworkOptions{Fault: func(string, string, []byte) peers.Fate {
				x := random.Float64()
				return peers.Fate{
					Lost: x < 0.02, Twice: x > 0.98, Delay: time.Duration(random.Int64N(int64(20 * time.Millisecond))),
				}
			}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, options, func(t *testing.T, f *fleet) {
				for _, name := range []string{"a", "b", "c"} {
					f.start(name)
				}
				c := f.calls(40)
				phase := func(what string, move func()) {
					before, start := c.done.Load(), time.Now()
					move()
					time.Sleep(5 * time.Second)
					t.Logf("%-10s %5d calls in %v", what, c.done.Load()-before, time.Since(start).Round(time.Millisecond))
				}
				phase("steady", func() {})
				phase("join d", func() { f.start("d") })
				phase("drain b", func() { f.stop("b") })
				phase("b is back", func() { f.start("b") })
				for _, name := range []string{"a", "b", "c", "d"} {
					phase("roll "+name, func() {
						f.stop(name)
						f.start(name)
					})
				}
				c.end()
				time.Sleep(10 * time.Minute) // until all state has expired
				for _, n := range f.nodes {
					s := n.Status()
					if s.Sessions != 0 || s.Invitations["RINGING"]+s.Invitations["ENDED"] != 0 {
						t.Errorf("%s is left with %+v", s.Node, s)
					}
				}
				f.end()
			})
		})
	}
}
