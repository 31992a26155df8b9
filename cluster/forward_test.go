package cluster_test

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/invitation"
)

// shardOf returns a shard that one node owns in one view of the members, and another node owns in another view.
func shardOf(t *testing.T, owner string, members []string, other string, others []string) invitation.Shard {
	t.Helper()
	one, err := cluster.NewView(1, serving(members...)...).Placement()
	if err != nil {
		t.Fatal(err)
	}
	two, err := cluster.NewView(1, serving(others...)...).Placement()
	if err != nil {
		t.Fatal(err)
	}
	for shard := range invitation.Shard(invitation.Shards) {
		a, _ := one.Owner(shard)
		b, _ := two.Owner(shard)
		if a == owner && b == other {
			return shard
		}
	}
	t.Fatalf("no shard is of %s and of %s", owner, other)
	return 0
}

// TestForwarding: if two nodes have different views, the receiver forwards a message to the owner in its own view.
func TestForwarding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, link.NewNetwork(link.NetworkOptions{}), 3)
		old := []string{"node-0", "node-1"}
		w.setView(w.nodes["node-0"], old...) // has not heard of node-2
		shard := shardOf(t, "node-1", old, "node-2", w.names)
		if err := w.nodes["node-0"].router.Send(shard, kind, "hello"); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		got := w.nodes["node-2"].take()
		if len(got) != 1 || got[0] != (cluster.Envelope{Kind: kind, Shard: shard, Hops: 1, Payload: "hello"}) {
			t.Errorf("node-2 has got %+v", got)
		}
		if s := w.nodes["node-1"].router.Stats(); s.Forwarded != 1 || s.Received != 0 {
			t.Errorf("node-1 counts %+v", s)
		}
	})
}

// TestForwardingAges: the age of a forwarded message includes all delays.
func TestForwardingAges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, link.NewNetwork(link.NetworkOptions{Fault: func(from, _ string, _ []byte) link.Fate {
			return link.Fate{Delay: map[string]time.Duration{"node-0": 2 * time.Second, "node-1": time.Second}[from]}
		}}), 3)
		old := []string{"node-0", "node-1"}
		w.setView(w.nodes["node-0"], old...)
		shard := shardOf(t, "node-1", old, "node-2", w.names)
		if err := w.nodes["node-0"].router.Send(shard, kind, "hello"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(4 * time.Second)
		synctest.Wait()
		if got := w.nodes["node-2"].take(); len(got) != 1 || got[0].Payload != "hello after 3s" {
			t.Errorf("node-2 has got %+v", got)
		}
		if s := w.nodes["node-2"].router.Stats(); s.Aged != 1 || s.Received != 1 {
			t.Errorf("node-2 counts %+v", s)
		}
	})
}

// TestHopLimit: two nodes that consider each other the owner drop the message.
func TestHopLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, link.NewNetwork(link.NetworkOptions{}), 2)
		zero, one := w.nodes["node-0"], w.nodes["node-1"]
		w.setView(zero, "node-1")
		w.setView(one, "node-0")
		if err := zero.router.Send(7, kind, "hello"); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if got := w.where("hello"); got != nil {
			t.Errorf("delivered to %v", got)
		}
		s0, s1 := zero.router.Stats(), one.router.Stats()
		if s0.Forwarded+s1.Forwarded != cluster.DefaultMaxHops || s0.HopLimit+s1.HopLimit != 1 {
			t.Errorf("counted %+v and %+v", s0, s1)
		}
	})
}

// TestRelay: a node that cannot reach the owner sends through the other members, and then gives up.
func TestRelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := link.NewNetwork(link.NetworkOptions{})
		w := newWorld(t, network, 4)
		gone := w.nodes["node-3"]
		gone.link.Close()
		shard := shardOf(t, "node-3", w.names, "node-3", w.names)
		zero := w.nodes["node-0"].router
		if err := zero.Send(shard, kind, "hello"); err != nil {
			t.Fatal(err) // two members relay it, and cannot reach the owner either
		}
		synctest.Wait()
		relayed, unreachable := uint64(0), uint64(0)
		for _, n := range w.nodes {
			relayed += n.router.Stats().Relayed
			unreachable += n.router.Stats().Unreachable
		}
		if relayed != 3 || unreachable != 1 {
			t.Errorf("relayed %d times, given up %d times", relayed, unreachable)
		}
		// The others are gone, too.
		w.nodes["node-1"].link.Close()
		w.nodes["node-2"].link.Close()
		if err := zero.Send(shard, kind, "hello"); !errors.Is(err, cluster.ErrUnreachable) {
			t.Errorf("nobody is there: %v", err)
		}
	})
}

// TestRelayArrives: only the connection between two nodes is missing. Messages to shards and to nodes are relayed
// around it.
func TestRelayArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := link.NewNetwork(link.NetworkOptions{})
		w := newWorld(t, network, 3)
		own, err := network.Join("node-9")
		if err != nil {
			t.Fatal(err)
		}
		defer own.Close()
		r, err := cluster.NewRouter(cluster.Config{
			Self: "node-9", Codec: texts{}, Deliver: func(cluster.Envelope) error { return nil },
			Link: blocking{own, []string{"node-1"}},
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := r.SetView(w.nodes["node-0"].router.View()); err != nil {
			t.Fatal(err)
		}
		shard := shardOf(t, "node-1", w.names, "node-1", w.names)
		if err := errors.Join(r.Send(shard, kind, "one"), r.SendNode("node-1", kind, "two")); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if got := w.nodes["node-1"].take(); len(got) != 2 || got[0].Hops != 1 || got[1].Hops != 1 {
			t.Errorf("node-1 has got %+v", got)
		}
	})
}

// blocking is a link that cannot reach some peers.
type blocking struct {
	cluster.Link
	blocked []string
}

func (l blocking) Send(to cluster.Member, envelope []byte) error {
	if slices.Contains(l.blocked, to.Name) {
		return cluster.ErrUnreachable
	}
	return l.Link.Send(to, envelope)
}

// TestAnyWorkingRelayIsUsed: e sends to a. Whichever member has both connections, the message finds it.
func TestAnyWorkingRelayIsUsed(t *testing.T) {
	for name, blocked := range map[string]map[string][]string{
		"the sender reaches only d": {"e": {"a", "b", "c"}},
		"the sender reaches only c": {"e": {"a", "b", "d"}},
		"only d reaches a":          {"e": {"a"}, "b": {"a"}, "c": {"a"}},
		"only c reaches a":          {"e": {"a"}, "b": {"a"}, "d": {"a"}},
		"b reaches only the sender": {"e": {"a"}, "b": {"a", "c", "d"}},
		"the sender drains":         {"e": {"a"}, "b": {"a"}, "c": {"a"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			network := link.NewNetwork(link.NetworkOptions{})
			var members []cluster.Member
			for _, node := range []string{"a", "b", "c", "d", "e"} {
				members = append(members, cluster.Member{Name: node, Lifecycle: cluster.Serving})
			}
			if name == "the sender drains" {
				members[4].Lifecycle = cluster.Draining
			}
			routers := map[string]*cluster.Router{}
			var arrived atomic.Int32
			for _, m := range members {
				l, err := network.Join(m.Name)
				if err != nil {
					t.Fatal(err)
				}
				defer l.Close()
				r, err := cluster.NewRouter(cluster.Config{
					Self: m.Name, Codec: texts{}, Link: blocking{l, blocked[m.Name]},
					Deliver: func(cluster.Envelope) error { arrived.Add(1); return nil },
				})
				if err != nil {
					t.Fatal(err)
				}
				if err := errors.Join(l.Start(r.Receive), r.SetView(cluster.NewView(1, members...))); err != nil {
					t.Fatal(err)
				}
				routers[m.Name] = r
			}
			err := routers["e"].SendNode("a", kind, "hello")
			if synctest.Wait(); err != nil || arrived.Load() != 1 {
				t.Errorf("%s: %d messages have arrived, and the error is %v", name, arrived.Load(), err)
			}
		})
	}
}
