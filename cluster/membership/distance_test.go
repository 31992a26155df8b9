package membership_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/membership"
)

// moveAway gives each of the first n machines the given round-trip time to every other machine.
func (w *world) moveAway(n int, roundTrip time.Duration) {
	w.network.Delay(func(from, to string) time.Duration {
		for i := range n {
			if from == address(i) || to == address(i) {
				return roundTrip / 2
			}
		}
		return 0
	})
}

// resetLinks reports broken connections between all nodes for 1.5 s, as their links do when TCP is reset.
func resetLinks(all []*member) {
	for range 5 {
		for _, m := range all {
			for _, name := range namesOf(all) {
				m.Evidence(name, 0, errBroken)
			}
		}
		time.Sleep(300 * time.Millisecond)
	}
}

// eachDistance runs a test with three nodes that have joined, of which one or all are far away.
func eachDistance(t *testing.T, test func(t *testing.T, w *world, all []*member)) {
	for _, roundTrip := range []time.Duration{220 * time.Millisecond, 400 * time.Millisecond} {
		for _, far := range []int{1, 3} {
			t.Run(fmt.Sprintf("%d at %v", far, roundTrip), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := newWorld(t)
					w.moveAway(far, roundTrip)
					all := w.startAll(3)
					w.await("joined", 10*time.Second, see(all, namesOf(all)...))
					test(t, w, all)
				})
			})
		}
	}
}

// TestResetAtADistance: a distant member is not removed when its connections break, and the distance causes no warnings
// once it has been measured.
func TestResetAtADistance(t *testing.T) {
	eachDistance(t, func(t *testing.T, w *world, all []*member) {
		resetLinks(all) // nothing has been measured yet
		time.Sleep(10 * time.Second)
		earlier := map[*member]int{}
		for _, m := range all {
			earlier[m] = len(m.logged())
		}
		resetLinks(all)
		time.Sleep(2 * time.Minute)
		for _, m := range all {
			if s := m.Stats(); s.Verdicts != 0 || strings.Contains(m.logged()[earlier[m]:], "level=WARN") {
				t.Errorf("%s: %+v%s\n%s", m.Self().Name, s, w.views(), m.logged())
			}
		}
	})
}

// TestWrongVerdictIsCleared: a member that is far away and was wrongly declared dead during an outage returns to all
// views.
func TestWrongVerdictIsCleared(t *testing.T) {
	eachDistance(t, func(t *testing.T, w *world, all []*member) {
		time.Sleep(10 * time.Second)
		w.cutAll(all[:1], all[1:], true)
		resetLinks(all)
		w.await("out", 5*time.Second, see(all[1:2], "node-1", "node-2"))
		w.cutAll(all[:1], all[1:], false)
		t.Logf("whole after %v", w.await("whole", 8*time.Second, see(all, namesOf(all)...)))
		time.Sleep(time.Minute)
		w.await("still whole", 0, see(all, namesOf(all)...))
	})
}

// TestCrashAtADistance: the longer timeouts still find a crash within seconds.
func TestCrashAtADistance(t *testing.T) {
	eachDistance(t, func(t *testing.T, w *world, all []*member) {
		time.Sleep(10 * time.Second)
		w.crash(all[0])
		for _, m := range all[1:] {
			m.Evidence("node-0", 0, errBroken)
		}
		t.Logf("found after %v", w.await("found", 8*time.Second, see(all[1:], "node-1", "node-2")))
	})
}

// TestRouteGetsLonger: the round trip grows from nothing to 400 ms at the moment when the connections break.
func TestRouteGetsLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		all := w.startAll(3)
		time.Sleep(time.Minute)
		w.moveAway(1, 400*time.Millisecond)
		resetLinks(all)
		time.Sleep(10 * time.Second)
		for _, m := range all {
			if s := m.Stats(); s.Verdicts != 0 {
				t.Errorf("%s: %+v%s", m.Self().Name, s, w.views())
			}
		}
	})
}

// TestMissedNewsAtADistance: a node that is far from all others catches up without the periodic comparison of lists.
func TestMissedNewsAtADistance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.moveAway(1, 300*time.Millisecond)
		var all []*member
		for i := range 3 {
			all = append(all, w.start(fmt.Sprint("node-", i), i, func(c *membership.Config) {
				// memberlist would suspect a node that loses packets. A long Probe interval prevents that in this test.
				c.Features, c.Timing.Sync, c.Timing.Probe = cluster.SupportedFeatures(), 1000*time.Hour, 2*time.Second
			}))
		}
		time.Sleep(time.Minute)
		knows := func() bool {
			m, _ := all[0].View().Member("node-2")
			return m.Lifecycle == cluster.Draining
		}
		w.network.Lose(func(_, to string) bool { return to == address(0) })
		time.Sleep(time.Second) // for the packets that are under way
		_ = all[2].SetLifecycle(cluster.Draining)
		time.Sleep(3 * time.Second)
		if knows() {
			t.Fatal("the node has not missed the drain")
		}
		w.network.Lose(nil)
		w.await("caught up", 4*time.Second, knows)
	})
}

// TestMemberWithoutPings: a member of an earlier build answers only memberlist's pings, and is not found dead.
func TestMemberWithoutPings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		all := append(w.startAll(1), w.start("old", 1, nil))
		w.await("joined", 10*time.Second, see(all, namesOf(all)...))
		resetLinks(all)
		time.Sleep(10 * time.Second)
		if s := all[0].Stats(); s.Verdicts != 0 || s.Probes == 0 {
			t.Errorf("%+v", s)
		}
	})
}
