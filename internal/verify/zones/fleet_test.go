package zones

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/cluster/membership"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/store"
)

// fleet has the nodes, their load balancer and the receiver of their events. Node i is in the zone i % 3.
type fleet struct {
	t       *testing.T
	network *testnode.Network
	store   *store.Store // may be nil
	hangs   atomic.Bool  // the receiver does not answer, so the events are only in the nodes' memory

	mu     sync.Mutex
	nodes  []*node // only the test's goroutine changes it
	events map[string]events.Data
}

type node struct {
	*ringfleet.Node

	fleet  *fleet
	server *testnode.Server
	dead   atomic.Bool
	conns  []net.Conn // guarded by fleet.mu
}

func pass(d time.Duration) { <-time.After(d) }

func newFleet(t *testing.T, withStore bool) *fleet {
	delay := func(string, string, []byte) link.Fate { return link.Fate{Delay: time.Millisecond} }
	f := &fleet{t: t, events: map[string]events.Data{}}
	f.network = testnode.NewNetwork(link.NetworkOptions{Fault: delay}, membership.NewNetwork())
	if withStore {
		f.store = testdb.SQLite(t)
	}
	t.Cleanup(func() {
		f.kill(f.nodes...)
		pass(2 * time.Minute) // until the last probe and lookup have timed out
	})
	return f
}

// start starts node i, for the first time or again.
func (f *fleet) start(i int) {
	n, name := &node{fleet: f}, fmt.Sprint("ringfleet-", i)
	config := ringfleet.Config{
		Name: name, API: new(ringfleet.APIConfig), Cluster: f.network.Join(f.t, name),
		TicketKeys: [][]byte{bytes.Repeat([]byte{1}, 32)},
		Events: events.Config{Sinks: []events.SinkConfig{{
			Name: "bills", Sink: n, Kinds: []invitation.EventKind{invitation.EventEnded, invitation.EventCallEnded},
		}}},
	}
	if f.store != nil {
		config.Store, config.HistoryRetention = f.store, 24*time.Hour
	}
	config.Gateway.DrainTime = 3 * time.Second
	c := config.Cluster
	if !*withoutZones {
		c.Zone = fmt.Sprint("zone-", i%3)
	}
	c.Link = testnode.WithPongs(c.Link, func() time.Duration { return 0 })
	c.Join = nil
	for _, other := range f.nodes { // like a headless Service
		if !other.dead.Load() {
			c.Join = append(c.Join, f.network.Addresses[other.Name()])
		}
	}
	n.Node = testnode.StartWithoutCleanup(f.t, config)
	n.server = testnode.Serve(f.t, n.Node)
	f.mu.Lock()
	defer f.mu.Unlock()
	if i == len(f.nodes) {
		f.nodes = append(f.nodes, nil)
	}
	f.nodes[i] = n
}

// fill starts the nodes that are missing up to a size, and waits until all are ready.
func (f *fleet) fill(size int) {
	for i := range size {
		if i == len(f.nodes) || f.nodes[i].dead.Load() {
			f.start(i)
			pass(100 * time.Millisecond)
		}
	}
	ctx, cancel := context.WithTimeout(f.t.Context(), 2*time.Minute)
	defer cancel()
	for _, n := range f.nodes {
		if err := n.WaitReady(ctx); err != nil {
			f.t.Fatalf("%s is not ready: %v", n.Name(), n.Ready())
		}
	}
}

// roll restarts all nodes, a tenth of them at a time, but at least two.
func (f *fleet) roll() {
	for wave := range slices.Chunk(slices.Clone(f.nodes), max(len(f.nodes)/10, 2)) {
		var stopping sync.WaitGroup
		for _, n := range wave {
			stopping.Go(func() {
				ctx, cancel := context.WithTimeout(f.t.Context(), 25*time.Second)
				defer cancel()
				if err := n.Shutdown(ctx); err != nil {
					f.t.Errorf("shutdown of %s: %v", n.Name(), err)
				}
			})
		}
		stopping.Wait()
		f.kill(wave...)
		f.fill(len(f.nodes))
		pass(5 * time.Second)
	}
}

func (f *fleet) zone(z int) (nodes []*node) {
	for i := z; i < len(f.nodes); i += 3 {
		nodes = append(nodes, f.nodes[i])
	}
	return nodes
}

// kill stops nodes at the same moment. To the other nodes they fall silent.
func (f *fleet) kill(nodes ...*node) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return n.dead.Swap(true) })
	for _, n := range nodes {
		f.network.Cut(n.Name(), true, true)
		n.server.Close()
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	var stopping sync.WaitGroup
	for _, n := range nodes {
		f.mu.Lock()
		for _, c := range n.conns {
			_ = c.Close()
		}
		f.mu.Unlock()
		stopping.Go(func() { _ = n.Shutdown(ctx) }) // it fails, because it gets no time
	}
	stopping.Wait()
	for _, n := range nodes {
		f.network.MendLinks(n.Name())
	}
}

// cut separates a zone from the other nodes. Its nodes still reach each other, their devices and the back end.
func (f *fleet) cut(z int) {
	w := f.network
	for _, in := range f.zone(z) {
		for _, out := range slices.Concat(f.zone((z+1)%3), f.zone((z+2)%3)) {
			for _, way := range [][2]string{{in.Name(), out.Name()}, {out.Name(), in.Name()}} {
				w.Links.Cut(way[0], way[1])
				w.Gossip.Cut(w.Addresses[way[0]], w.Addresses[way[1]])
			}
		}
	}
}

// restore ends all cuts, and starts the nodes that were killed.
func (f *fleet) restore() {
	for _, n := range f.nodes {
		f.network.Mend(n.Name())
	}
	f.fill(len(f.nodes))
}

// pick returns a random node that is ready, or any node if none is.
func (f *fleet) pick() *node {
	f.mu.Lock()
	nodes := slices.Clone(f.nodes)
	f.mu.Unlock()
	for _, i := range rand.Perm(len(nodes)) {
		if n := nodes[i]; !n.dead.Load() && n.Ready() == nil {
			return n
		}
	}
	return nodes[0]
}

func (f *fleet) dial(context.Context, string, string) (net.Conn, error) {
	n := f.pick()
	c, err := n.server.Dial()
	if err == nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		n.conns = append(n.conns, c)
	}
	return c, err
}

// Deliver implements events.Sink. It keeps the event with the highest rank.
func (n *node) Deliver(ctx context.Context, batch []events.Encoded) error {
	f := n.fleet
	for f.hangs.Load() && ctx.Err() == nil {
		pass(100 * time.Millisecond)
	}
	if n.dead.Load() || ctx.Err() != nil {
		return errors.New("no answer")
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, e := range batch {
		var m events.Message
		if err := json.Unmarshal(e.Body, &m); err != nil {
			return err
		}
		if m.Data.Rank > f.events[m.ID].Rank {
			f.events[m.ID] = m.Data
		}
	}
	return nil
}

func (f *fleet) event(kind invitation.EventKind, id invitation.ID) events.Data {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.events[events.ID(kind, id)]
}
