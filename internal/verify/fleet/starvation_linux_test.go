package fleet_test

import (
	"context"
	"errors"
	"flag"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

var starvedShare = flag.Float64("fleet.starved", 0.2, "the share of the CPU time that they need, for starved nodes")

// TestStarvation limits nodes to a fifth of the CPU time that they need. Calls may fail meanwhile. But no member may be
// removed, and calls must work again soon afterwards.
func TestStarvation(t *testing.T) {
	if *size != "overload" {
		t.Skip("make overload runs this")
	}
	t.Run("all nodes", func(t *testing.T) { testStarvation(t, 3) })
	t.Run("one node", func(t *testing.T) { testStarvation(t, 1) })
}

func testStarvation(t *testing.T, starved int) {
	const users, measuring, starving, recovering = 3_000, 5 * time.Second, 50 * time.Second, 15 * time.Second
	b := startCluster(t, fleet.Config{}, numbered("node-", 3)...)
	load := startLoad(t, b.Nodes(), "--users", strconv.Itoa(users), "--rate", "10", "--duration", "10m")
	load.AwaitCalls()
	views, cpu := total(t, b.Fleet, "ringfleet_membership_views_total"), b.cpu()
	load.Lasts(measuring)
	needed := (b.cpu() - cpu).Seconds() / measuring.Seconds() / 3
	t.Logf("each node needs %.3f cores", needed)

	load.Phase("starved")
	ctx, cancel := context.WithTimeout(t.Context(), starving)
	defer cancel()
	var limits sync.WaitGroup
	for _, n := range b.Nodes()[:starved] {
		limits.Go(func() {
			if err := limitCPU(ctx, n, needed**starvedShare); err != nil {
				t.Error(err)
			}
		})
	}
	limits.Wait()
	load.Phase("recovering")
	load.Lasts(recovering)
	if online := total(t, b.Fleet, "ringfleet_gateway_connections"); online < users*0.95 {
		t.Errorf("%.0f users are online", online)
	}
	load.Phase("recovered")
	load.Lasts(10 * time.Second)
	report := load.Finish()
	t.Log(report)
	t.Logf("members were spared %.0f times", total(t, b.Fleet, "ringfleet_membership_spared_total"))
	if changes := total(t, b.Fleet, "ringfleet_membership_views_total") - views; changes != 0 {
		t.Errorf("the nodes have changed their members %.0f times", changes)
	}
	if report.Reconnects != report.Losses["broken"] { // a device gives up a connection whose pong is very late
		t.Errorf("the nodes have ended connections: %v", report.Losses)
	}
	if last := report.Phases[len(report.Phases)-1]; last.Begun == 0 || last.Failed+last.Errors > 0 {
		t.Errorf("after the recovery: %+v", last)
	}
	b.quiet()
}

// limitCPU lets a node run for a share of the time, until ctx is done. No pause is longer than 350 ms.
func limitCPU(ctx context.Context, n *fleet.Node, share float64) error {
	for ctx.Err() == nil {
		pause := 250*time.Millisecond + rand.N(100*time.Millisecond)
		err := n.Pause()
		<-time.After(pause)
		if err := errors.Join(err, n.Continue()); err != nil {
			return err
		}
		<-time.After(time.Duration(float64(pause) * share))
	}
	return nil
}
