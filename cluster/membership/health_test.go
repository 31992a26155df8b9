package membership

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
)

// loss is the reaction of the other nodes to the death of one node, without evidence from connections.
type loss struct {
	health int           // the worst health score of a node that lives
	seen   time.Duration // until the last node has removed the dead node from its view
}

// lose stops one of n nodes, and watches the others for 20 s.
func lose(t *testing.T, n int, timing Timing) loss {
	t.Helper()
	var l loss
	synctest.Test(t, func(t *testing.T) {
		network := NewNetwork()
		var nodes []*Membership
		for i := range n {
			m, err := Start(Config{
				Name: fmt.Sprint("node-", i), Bind: fmt.Sprintf("10.0.0.%d:7946", i+1), Seeds: []string{"10.0.0.1"},
				Network: network, Lifecycle: cluster.Serving, Timing: timing,
			})
			if err != nil {
				t.Fatal(err)
			}
			nodes = append(nodes, m)
		}
		time.Sleep(30 * time.Second)
		rest := nodes[:n-1]
		for _, m := range rest {
			if len(m.View().Members) != n || m.list.GetHealthScore() != 0 {
				t.Fatalf("%s sees %d members, and its health is %d", m.config.Name, len(m.View().Members), m.list.GetHealthScore())
			}
			network.Cut(nodes[n-1].config.Bind, m.config.Bind)
			network.Cut(m.config.Bind, nodes[n-1].config.Bind)
		}
		began := time.Now()
		for time.Since(began) < 20*time.Second {
			time.Sleep(10 * time.Millisecond)
			for _, m := range rest {
				l.health = max(l.health, m.list.GetHealthScore())
			}
			if l.seen == 0 && !slices.ContainsFunc(rest, func(m *Membership) bool { return len(m.View().Members) != n-1 }) {
				l.seen = time.Since(began)
			}
		}
		for _, m := range nodes {
			m.Stop()
		}
		time.Sleep(10 * time.Second)
	})
	return l
}

// TestTheDeadDoNotMakeTheLivingIll: a node that does not answer does not worsen the health score of the other nodes.
func TestTheDeadDoNotMakeTheLivingIll(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		n      int
		timing Timing
	}{
		{3, Timing{}},
		{5, Timing{}},
		{5, Timing{Probe: 500 * time.Millisecond, ProbeTimeout: 300 * time.Millisecond}},
		{5, Timing{Probe: time.Second}},
	} {
		n := tt.n
		var times []time.Duration
		for range testmain.Pick(3, 20) {
			l := lose(t, n, tt.timing)
			if l.health > 0 {
				t.Errorf("of %d nodes one dies, and the health score of another rises to %d", n, l.health)
			}
			times = append(times, l.seen)
		}
		slices.Sort(times)
		t.Logf("one of %d, %+v: out of all views after %v to %v, half the times %v", n, tt.timing, times[0],
			times[len(times)-1], times[len(times)/2])
	}
}
