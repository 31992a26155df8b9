package membership_test

import (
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
