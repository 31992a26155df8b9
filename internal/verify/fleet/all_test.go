package fleet_test

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

// each calls do for all nodes at the same time.
func (b *testCluster) each(do func(*fleet.Node) error) {
	b.Helper()
	var mu sync.Mutex
	var errs []error
	var running sync.WaitGroup
	for _, n := range b.Nodes() {
		running.Go(func() {
			err := do(n)
			mu.Lock()
			defer mu.Unlock()
			errs = append(errs, err)
		})
	}
	running.Wait()
	if err := errors.Join(errs...); err != nil {
		b.Fatal(err)
	}
}

// TestAllAtOnce: all nodes are killed at once and start at new addresses, as after a power failure. Then all shut down
// at once, as when a cluster is scaled to 0.
func TestAllAtOnce(t *testing.T) {
	requireSize(t)
	b := startCluster(t, fleet.Config{}, numbered("node-", 3)...)
	b.each((*fleet.Node).Kill)
	began := time.Now()
	b.each(func(n *fleet.Node) error {
		return n.Start(within(t, time.Minute), fleet.StartOptions{NewAddress: true})
	})
	ready := time.Since(began)
	b.settled()
	t.Logf("killed at once and started at new addresses: ready after %v, one cluster after %v",
		ready.Round(time.Millisecond),
		time.Since(began).Round(time.Millisecond))
	b.each(func(n *fleet.Node) error {
		exit, err := n.Term(within(t, time.Minute))
		if err != nil || exit.Code != 0 {
			t.Errorf("%s ends with %+v, %v; its last lines:\n%s", n.Name(), exit, err, n.Log().Tail(10))
		}
		t.Logf("%s ended in %v", n.Name(), exit.Took.Round(time.Millisecond))
		return nil
	})
}
