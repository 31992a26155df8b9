package fleet_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

// TestLossOfAZone: six nodes in three zones lose both nodes of a zone under load, and get them back.
func TestLossOfAZone(t *testing.T) {
	full := requireSize(t)
	b := startCluster(t, fleet.Config{Args: []string{"--zone", "zone-0"}}, "node-0", "node-1")
	lost := b.Nodes()
	for i := 2; i < 6; i++ {
		b.add(fmt.Sprint("node-", i), "--zone", fmt.Sprint("zone-", i/2))
	}
	b.settled()
	l := startLoad(t, b.Nodes(), "--users", pick(full, "1000", "200"), "--rate", pick(full, "100", "30"),
		"--duration", fleet.LongestLoad.String(), "--allow-reconnects", "--takeover", "5s",
		"--mix", "accept=40,refuse=10,cancel=10,talk=20"+pick(full, ",long-accept=20,long-talk=20", ""))
	calm := pick(full, 20*time.Second, 3*time.Second)
	l.AwaitCalls()
	l.Phase("calm")
	l.Lasts(calm)
	l.Phase("a zone is killed")
	for _, n := range lost {
		if err := n.Kill(); err != nil {
			t.Fatal(err)
		}
	}
	b.settled()
	l.Lasts(calm)
	l.Phase("the zone returns")
	for _, n := range lost {
		b.start(n, fleet.StartOptions{NewAddress: true})
	}
	l.Lasts(calm)
	flawless(t, l.Finish())
}
