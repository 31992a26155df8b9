package testnode

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/cluster/membership"
	"github.com/ringfleet/ringfleet/internal/node/tuning"
)

const (
	readyTimeout = 5 * time.Minute  // of a node that starts
	stopTimeout  = 30 * time.Second // of a node that stops, including its drain
)

// Cluster runs named nodes whose links and gossip are in memory. It is also the load balancer in front of them: see
// [Cluster.Dial] and [Cluster.NetDial]. Nodes that still run at the end of the test are killed.
//
// The methods are safe for concurrent use, but only the test's goroutine may start nodes or change the fields.
type Cluster struct {
	// Config has the settings of the nodes that start from now on. The cluster sets Name and Cluster.
	Config ringfleet.Config
	// KeepDefaults leaves out the changes to the defaults that [Start] lists.
	KeepDefaults bool
	// Adjust, if set, changes the settings of each start. For example, it may wrap the link; see tuning.Cluster.
	Adjust func(*ringfleet.Config)
	// Handler, if set, returns what a node's process serves in place of the node's own handler.
	Handler func(*ringfleet.Node) http.Handler
	// Members, if set, are the fixed members. Otherwise the nodes find each other by gossip.
	Members []string

	// Links and Gossip are the networks, for faults that the methods do not offer.
	Links  *link.Network
	Gossip *membership.Network

	t testing.TB

	mu        sync.Mutex
	rand      *rand.Rand          // of the load balancer
	seeds     []string            // the gossip addresses of all starts
	addresses map[string]string   // the gossip address of each node's latest start
	latest    map[string]*Process // each node's latest start
	running   []*Process          // in the order of their starts; without those that are stopping
}

// NewCluster returns a cluster without nodes.
func NewCluster(t testing.TB, options link.NetworkOptions) *Cluster {
	c := &Cluster{
		Links: link.NewNetwork(options), Gossip: membership.NewNetwork(),
		t: t, rand: rand.New(rand.NewPCG(1, 2)), addresses: map[string]string{}, latest: map[string]*Process{},
	}
	t.Cleanup(func() {
		c.Kill(slices.Collect(maps.Keys(c.latest))...)
		if c.Members == nil && inBubble() {
			time.Sleep(2 * time.Minute) // a bubble cannot end before the last probe and lookup have timed out
		}
	})
	return c
}

// inBubble reports whether the clock is the fake clock of testing/synctest, which starts in the year 2000.
func inBubble() bool { return time.Now().Year() < 2020 }

// Join returns the cluster settings for the next start of a node. With gossip, each start has an address of its own,
// and joins the addresses of all earlier starts. A test calls Join only for a member that it runs by itself.
func (c *Cluster) Join(name string) *ringfleet.ClusterConfig {
	c.t.Helper()
	memory, err := c.Links.Join(name)
	if err != nil {
		c.t.Fatal(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	address := fmt.Sprintf("10.0.%d.%d:7946", len(c.seeds)/250, len(c.seeds)%250+1)
	c.addresses[name] = address
	config := new(ringfleet.ClusterConfig)
	tuned := tuning.Cluster(config)
	tuned.Link, tuned.Members = memory, c.Members
	if c.Members == nil {
		tuned.Network = c.Gossip
		config.GossipAddress, config.Join = address, slices.Clone(c.seeds)
		c.seeds = append(c.seeds, address)
	}
	return config
}

// Launch starts a node, for the first time or again, and does not wait until it is ready. The functions change the
// settings of this start, after Adjust.
func (c *Cluster) Launch(name string, adjust ...func(*ringfleet.Config)) *Process {
	c.t.Helper()
	config := c.Config
	config.Name, config.Cluster = name, c.Join(name)
	p := newProcess()
	c.mu.Lock()
	c.latest[name] = p
	c.mu.Unlock()
	if c.Adjust != nil {
		c.Adjust(&config)
	}
	for _, f := range adjust {
		f(&config)
	}
	if !c.KeepDefaults {
		config = forTests(config)
	}
	p.Node = startAsItIs(c.t, config)
	handler := p.Handler()
	if c.Handler != nil {
		handler = c.Handler(p.Node)
	}
	p.server = ServeHandler(c.t, handler)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running = append(c.running, p)
	return p
}

// Start starts a node, and waits until it is ready.
func (c *Cluster) Start(name string) *ringfleet.Node {
	c.t.Helper()
	node := c.Launch(name).Node
	c.WaitReady(node)
	return node
}

// WaitReady waits until the given nodes are ready.
func (c *Cluster) WaitReady(nodes ...*ringfleet.Node) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), readyTimeout)
	defer cancel()
	for _, node := range nodes {
		if err := node.WaitReady(ctx); err != nil {
			c.t.Fatalf("node %s is not ready: %v", node.Name(), err)
		}
	}
}

// Nodes returns the nodes that are neither stopping nor dead, in the order of their starts.
func (c *Cluster) Nodes() (nodes []*ringfleet.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.running {
		nodes = append(nodes, p.Node)
	}
	return nodes
}

// Process returns the latest start of a node, or nil. Called from Adjust, it returns the start that is being adjusted,
// whose Node is still nil.
func (c *Cluster) Process(name string) *Process {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.latest[name]
}

// Address returns the gossip address of a node's latest start.
func (c *Cluster) Address(name string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.addresses[name]
}

// Stop shuts nodes down at the same moment, and waits for them. Each shutdown must succeed, unless the node is killed
// meanwhile.
func (c *Cluster) Stop(names ...string) {
	c.t.Helper()
	var stopping sync.WaitGroup
	for _, p := range c.take(names) {
		stopping.Go(func() {
			if err := p.exit(stopTimeout); err != nil && !p.Killed() {
				c.t.Errorf("shutdown of node %s: %v", p.Name(), err)
			}
		})
	}
	stopping.Wait()
}

// BeginStop takes a node from the load balancer, and starts its shutdown with a deadline. The channel gets the result.
func (c *Cluster) BeginStop(name string, timeout time.Duration) <-chan error {
	p, result := c.take([]string{name})[0], make(chan error, 1)
	go func() { result <- p.exit(timeout) }()
	return result
}

// StopAll stops the nodes one after the other.
func (c *Cluster) StopAll() {
	c.t.Helper()
	for _, node := range c.Nodes() {
		c.Stop(node.Name())
	}
}

// Kill ends nodes at the same moment, like a power cut. The other nodes hear nothing more from them, and the
// connections of their devices break without a goodbye. A node may be killed while it stops. If it has stopped already,
// its gossip address becomes silent instead of refusing connections.
func (c *Cluster) Kill(names ...string) {
	processes := c.take(names)
	for _, name := range names {
		c.Cut(name)
	}
	for _, p := range processes {
		p.kill()
	}
	var stopping sync.WaitGroup
	for _, p := range processes {
		stopping.Go(func() { _ = p.exit(stopTimeout) }) // it fails, because it gets no time
	}
	stopping.Wait()
	for _, name := range names {
		c.eachWay([]string{name}, c.Links.Mend) // for the next start, which has another gossip address
	}
}

// KillAll kills all nodes that run.
func (c *Cluster) KillAll() {
	var names []string
	for _, node := range c.Nodes() {
		names = append(names, node.Name())
	}
	c.Kill(names...)
}

// take removes nodes from the load balancer, and returns their latest starts.
func (c *Cluster) take(names []string) (taken []*Process) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range names {
		if p := c.latest[name]; p.Node != nil { // nil: the start has failed
			taken = append(taken, p)
		}
	}
	c.running = slices.DeleteFunc(c.running, func(p *Process) bool { return slices.Contains(taken, p) })
	return taken
}

// Cut separates some nodes from all other nodes. They still reach each other, and their devices still reach them.
func (c *Cluster) Cut(names ...string) { c.eachWay(names, c.CutOneWay) }

// CutOneWay drops all that one node sends to another.
func (c *Cluster) CutOneWay(from, to string) {
	c.Links.Cut(from, to)
	c.Gossip.Cut(c.Address(from), c.Address(to))
}

// CutGossip drops the gossip from and to a node. Its links still work.
func (c *Cluster) CutGossip(name string) {
	c.eachWay([]string{name}, func(from, to string) { c.Gossip.Cut(c.Address(from), c.Address(to)) })
}

// Mend ends all cuts of the given nodes.
func (c *Cluster) Mend(names ...string) {
	for _, name := range names {
		c.eachWay([]string{name}, func(from, to string) {
			c.Links.Mend(from, to)
			c.Gossip.Mend(c.Address(from), c.Address(to))
		})
	}
}

// eachWay calls f for both directions between each node of a group and each node outside it.
func (c *Cluster) eachWay(group []string, f func(from, to string)) {
	c.mu.Lock()
	all := slices.Collect(maps.Keys(c.addresses))
	c.mu.Unlock()
	for _, outside := range all {
		if slices.Contains(group, outside) {
			continue
		}
		for _, inside := range group {
			f(inside, outside)
			f(outside, inside)
		}
	}
}
