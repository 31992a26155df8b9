package membership_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/membership"
)

// TestMissedNews: a node loses all packets with the news of a drain, and later all packets with the news of a join.
// Each time it learns the news from its next probes. Nodes that have the same members compare no lists.
func TestMissedNews(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		start := func(name string, i int) *member {
			// no periodic comparison
			return w.start(name, i, func(c *membership.Config) { c.Timing.Sync = 100 * 365 * 24 * time.Hour })
		}
		drained, other, late := start("drained", 0), start("other", 1), start("late", 2)
		w.await("joined", 10*time.Second, see([]*member{drained, other, late}, "drained", "other", "late"))
		time.Sleep(5 * time.Second)
		learns := func(what string, change func(), knows func() bool) {
			w.network.Lose(func(_, to string) bool { return to == late.address })
			change()
			time.Sleep(3 * time.Second)
			if knows() {
				t.Fatalf("the node has not missed %s", what)
			}
			w.network.Lose(nil)
			w.await("known: "+what, 2*time.Second, knows)
			time.Sleep(5 * time.Second)
		}
		learns("the drain", func() { _ = drained.SetLifecycle(cluster.Draining) }, func() bool {
			m, _ := late.View().Member("drained")
			return m.Lifecycle == cluster.Draining
		})
		learns("the new member", func() { start("new", 3) }, see([]*member{late}, "drained", "other", "late", "new"))

		_, before, _ := w.network.Counts()
		time.Sleep(time.Minute)
		if _, after, _ := w.network.Counts(); after > before {
			t.Errorf("nodes with the same members opened %d connections in a minute", after-before)
		}
	})
}
