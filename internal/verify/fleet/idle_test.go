package fleet_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

// BenchmarkIdleCluster measures the CPU time of three nodes without clients: gossip, timers, and two readings of the
// metrics. An operation is one second, so -benchtime says for how long the nodes are watched.
func BenchmarkIdleCluster(b *testing.B) {
	const nodes = 3
	f := newFleet(b, fleet.Config{Binary: built(b).Path("node"), Seed: *seed})
	for _, name := range numbered("node-", nodes) {
		add(b, f, name)
	}
	if err := f.Settled(within(b, time.Minute)); err != nil {
		b.Fatal(err)
	}
	time.Sleep(5 * time.Second) // the work of the start is not measured
	before := cpuOf(b, f)
	for b.Loop() {
		time.Sleep(time.Second)
	}
	used := cpuOf(b, f) - before
	b.ReportMetric(100*used.Seconds()/nodes/b.Elapsed().Seconds(), "%cpu/node")
}
