package fleet_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/faultproxy"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

// steady starts a constant load, which continues until it is stopped, and waits a while.
func (b *testCluster) steady(full bool, calm time.Duration) *fleet.Load {
	b.Helper()
	const late = time.Second // docs/spec.md P2: events may be 1 s later while shards move
	l := startLoad(b.T, b.Nodes(), "--users", pick(full, "600", "150"), "--rate", pick(full, "200", "60"),
		"--duration", fleet.LongestLoad.String(), "--allow-reconnects", "--takeover", late.String())
	l.AwaitCalls()
	l.Phase("calm")
	l.Lasts(calm)
	return l
}

// TestMoves: under load, a node joins, one leaves, one returns at a new address, and all are replaced one after the
// other. No call fails.
func TestMoves(t *testing.T) {
	full := requireSize(t)
	calm := pick(full, 30*time.Second, 4*time.Second)
	between := pick(full, 5*time.Second, time.Second)
	b := startCluster(t, fleet.Config{}, numbered("node-", 3)...)
	l := b.steady(full, calm)
	l.Phase("join of a 4th")
	b.add("node-4")
	b.settled()
	l.Lasts(between)
	l.Phase("drain of one")
	b.drain(b.Node("node-2"))
	l.Lasts(between)
	l.Phase("back at a new address")
	b.start(b.Node("node-2"), fleet.StartOptions{NewAddress: true})
	l.Lasts(between)
	for _, name := range []string{"node-1", "node-3", "node-4"} {
		l.Phase("roll: " + name)
		b.drain(b.Node(name))
		b.start(b.Node(name), fleet.StartOptions{})
		l.Lasts(between)
	}
	l.Phase("calm after")
	l.Lasts(calm)
	flawless(t, l.Finish())
	b.quiet()
}

// TestViewsDisagree: membership updates reach one node seconds late, while another node joins and a third leaves. No
// call is lost or has two outcomes.
func TestViewsDisagree(t *testing.T) {
	full := requireSize(t)
	b := startCluster(t, fleet.Config{Proxied: true}, numbered("node-", 3)...)
	l := b.steady(full, 2*time.Second)
	late := b.Node("node-3")
	for round := range pick(full, 5, 1) {
		name := fmt.Sprintf("joiner-%d", round+1)
		l.Phase(fmt.Sprintf("late news %d: join", round+1))
		watch := b.watch()
		b.delayNews(late)
		if round%2 == 1 {
			l.Lasts(time.Second) // the others suspect it by now, and do not tell it who joins
		}
		b.add(name)
		l.Lasts(4 * time.Second)
		b.Heal()
		b.settled()
		b.Logf("while %s joined, views disagreed for %v", name, watch())
		l.Phase(fmt.Sprintf("late news %d: leave", round+1))
		watch = b.watch()
		b.delayNews(late)
		exit, err := b.Node(name).Term(within(t, time.Minute))
		if err != nil || exit.Code != 0 {
			t.Fatalf("drain: %+v, %v\n%s", exit, err, b.Node(name).Log().Tail(20))
		}
		l.Lasts(time.Second)
		b.Heal()
		b.settled()
		b.Logf("while %s left, in %v, views disagreed for %v", name, exit.Took.Round(10*time.Millisecond), watch())
	}
	l.Phase("calm after")
	l.Lasts(2 * time.Second)
	flawless(t, l.Finish())
	b.quiet()
}

// newsDelay is the longest delay of the gossip at which the others do not declare the node dead: they suspect the node,
// and the node refutes the suspicion in time.
const newsDelay = 1200 * time.Millisecond

// delayNews delays the gossip to one node.
func (b *testCluster) delayNews(to *fleet.Node) {
	b.Proxy().Set(faultproxy.Any, to.Name(), faultproxy.Rule{
		Only: fleet.Gossip, Delay: newsDelay, Jitter: 300 * time.Millisecond,
	})
}

// watch compares the nodes' views until the returned function is called. That function returns how long the views
// differed.
func (b *testCluster) watch() func() time.Duration {
	ctx, cancel := context.WithCancel(b.Context())
	var disagreed time.Duration
	var group sync.WaitGroup
	group.Go(func() {
		last := time.Now()
		_ = fleet.Until(ctx, func(ctx context.Context) error { // runs until it is canceled
			same := b.sameViews(ctx)
			if now := time.Now(); ctx.Err() == nil {
				if !same {
					disagreed += now.Sub(last)
				}
				last = now
			}
			return errors.New("watching")
		})
	})
	return func() time.Duration {
		cancel()
		group.Wait()
		return disagreed.Round(10 * time.Millisecond)
	}
}

// sameViews reports whether all nodes that answer see the same members.
func (b *testCluster) sameViews(ctx context.Context) bool {
	first := ""
	for _, n := range b.Live() {
		s, err := n.Status(ctx)
		if err != nil || s.Cluster == nil {
			continue
		}
		var members []string
		for _, m := range s.Cluster.Members {
			members = append(members, m.Name+" "+m.Lifecycle)
		}
		switch view := strings.Join(members, ", "); {
		case first == "":
			first = view
		case first != view:
			return false
		}
	}
	return true
}
