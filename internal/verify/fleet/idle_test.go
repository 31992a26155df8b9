package fleet_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/fleet"
)

// TestIdle prints the CPU time of three nodes without clients: gossip, timers, and two readings of the metrics.
func TestIdle(t *testing.T) {
	if *size != "cost" {
		t.Skip("scripts/measure runs this")
	}
	const watched = time.Minute
	b := startCluster(t, fleet.Config{}, numbered("node-", 3)...)
	defer b.Close()
	<-time.After(5 * time.Second) // wait until the nodes have started
	before := b.cpu()
	<-time.After(watched)
	used := b.cpu() - before
	t.Logf("idle: %.2f %% of a processor for each node", 100*used.Seconds()/3/watched.Seconds())
}
