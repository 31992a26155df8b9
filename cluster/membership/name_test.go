package membership_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/membership"
)

// TestNameTimeout: a joining node takes over a name if the node that has the name stops in time. Otherwise it reports
// the conflict.
func TestNameTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		all := w.startAll(3)
		w.await("joined", 10*time.Second, see(all, namesOf(all)...))
		patient := func(c *membership.Config) { c.Lifecycle, c.NameTimeout = cluster.Joining, 10*time.Second }
		successor, duplicate := w.start("node-1", 7, patient), w.start("node-2", 8, patient)
		time.Sleep(5 * time.Second)
		for _, m := range []*member{successor, duplicate} {
			if len(m.conflict()) > 0 || len(m.names()) > 0 {
				t.Errorf("while it waits, %s reports %v and sees %v", m.Self().Name, m.conflict(), m.names())
			}
		}
		w.crash(all[1])
		w.await("replaced", 3*time.Second, func() bool {
			got, _ := all[0].View().Member("node-1")
			return got == successor.Self() && len(successor.names()) == 3
		})
		time.Sleep(time.Minute)
		if len(successor.conflict()) != 0 || len(duplicate.conflict()) != 1 {
			t.Errorf("the successor reports %v, the duplicate %v", successor.conflict(), duplicate.conflict())
		}
	})
}

// startGeneration starts node-0 to node-2 on three machines, beginning with the machine first. Their seeds are that
// machine and the machine seed.
func (w *world) startGeneration(first, seed int) (all []*member) {
	w.t.Helper()
	for i, name := range []string{"node-0", "node-1", "node-2"} {
		all = append(all, w.start(name, first+i, func(c *membership.Config) {
			c.Seeds, c.NameTimeout = []string{address(first), address(seed)}, 30*time.Second
		}))
	}
	return all
}

func (w *world) drain(nodes ...*member) {
	w.t.Helper()
	for _, m := range nodes {
		if err := m.SetLifecycle(cluster.Draining); err != nil {
			w.t.Fatal(err)
		}
	}
}

// checkCluster checks that the view of each node has exactly these nodes, and that no node has reported a conflict.
func (w *world) checkCluster(nodes []*member) {
	w.t.Helper()
	isNode := func(got cluster.Member, want *member) bool { return got == want.Self() }
	for _, m := range nodes {
		if got := m.View().Members; !slices.EqualFunc(got, nodes, isNode) || len(m.conflict()) > 0 {
			w.t.Errorf("the node at %s sees %+v, and reports %v", m.address, got, m.conflict())
		}
	}
}

// TestDrainingNodesDoNotJoin: all nodes are replaced under their names, and the seeds of the old nodes lead to the new
// nodes. Both clusters stay as they are.
func TestDrainingNodesDoNotJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		old := w.startGeneration(0, 10)
		w.await("joined", 10*time.Second, see(old, namesOf(old)...))
		w.drain(old...)
		time.Sleep(5 * time.Second) // attempts to join that have begun time out
		successors := w.startGeneration(10, 10)
		time.Sleep(time.Minute)
		w.checkCluster(successors)
		w.checkCluster(old)
	})
}

// TestDrainingNodesLoseTheirNames: the old nodes meet their serving successors just before they drain.
func TestDrainingNodesLoseTheirNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		old := w.startGeneration(0, 10)
		w.await("joined", 10*time.Second, see(old, namesOf(old)...))
		successors := w.startGeneration(10, 10)
		w.await("met", 20*time.Second, func() bool { return successors[0].Knows("node-1", old[1].Self().Boot) })
		time.Sleep(5 * time.Second)
		w.checkCluster(old)
		if !see(successors)() {
			t.Errorf("nodes without a name have members:%s", w.views())
		}
		w.drain(old...)
		time.Sleep(time.Minute)
		w.checkCluster(successors)
		if !see(old)() || successors[0].Knows("node-1", old[1].Self().Boot) {
			t.Errorf("the old nodes may replace the connections of their successors:%s", w.views())
		}
	})
}

// TestSuccessorWaitsForDrain: a draining node needs its connections to hand its state over. Its successor waits for
// that, even beyond NameTimeout.
func TestSuccessorWaitsForDrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		all := w.startAll(3)
		w.await("joined", 10*time.Second, see(all, namesOf(all)...))
		w.drain(all[1])
		successor := w.start("node-1", 7, func(c *membership.Config) { c.Lifecycle = cluster.Joining })
		time.Sleep(time.Minute)
		w.checkCluster(all)
		w.crash(all[1])
		all[1] = successor
		time.Sleep(5 * time.Second)
		w.checkCluster(all)
	})
}
