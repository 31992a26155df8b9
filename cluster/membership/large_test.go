package membership_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/testmain"
)

// TestFifty: fifty nodes converge after their start, after ten are lost at once, and after a split into halves heals.
// It prints how long that takes and what it costs, in total and per node per second. The small case has 20 nodes, and
// loses the same shares of them.
func TestFifty(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("half a minute under the race detector")
	}
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		meter := meter{world: w, at: time.Now()}
		n := testmain.Pick(20, 50)
		tenth := n / 10
		first := 4 * tenth // of the nodes that are lost
		all := w.startAll(n)
		w.await("converged", time.Minute, see(all, namesOf(all)...))
		meter.report(fmt.Sprint(n, " nodes have found each other"), n)
		meter.rest(fmt.Sprint(n, " nodes at rest"), n)

		for _, m := range all[first : 6*tenth] {
			w.crash(m)
		}
		rest := append(all[:first:first], all[6*tenth:]...)
		w.await("converged without a fifth", time.Minute, see(rest, namesOf(rest)...))
		meter.report(fmt.Sprint(2*tenth, " lost at once, without evidence"), len(rest))
		meter.rest("the minute after that", len(rest))

		for _, m := range all[6*tenth : 7*tenth] {
			w.crash(m)
		}
		rest = append(all[:first:first], all[7*tenth:]...)
		for _, m := range rest {
			for i := 6 * tenth; i < 7*tenth; i++ {
				m.Evidence(all[i].Self().Name, 0, errBroken)
			}
		}
		w.await("converged without another tenth", 3*time.Second, see(rest, namesOf(rest)...))
		meter.report(fmt.Sprint(tenth, " lost at once, with evidence"), len(rest))

		for i := first; i < 7*tenth; i++ {
			all[i] = w.start(all[i].Self().Name, i, nil)
		}
		w.await("converged again", time.Minute, see(all, namesOf(all)...))
		meter.report(fmt.Sprint(3*tenth, " are back"), n)

		one, other := all[:n/2], all[n/2:]
		w.cutAll(one, other, true)
		w.await("split", 2*time.Minute, func() bool { return see(one, namesOf(one)...)() && see(other, namesOf(other)...)() })
		meter.report("split, both halves agree", n)
		meter.rest("a minute in halves", n)
		meter.rest("another minute in halves", n)
		w.cutAll(one, other, false)
		w.await("healed", 2*time.Minute, see(all, namesOf(all)...))
		meter.report("the split has healed", n)
		meter.rest("the minute after that", n)
		for _, m := range all[1:] {
			for i, member := range m.View().Members {
				if member != all[0].View().Members[i] {
					t.Fatalf("%s sees %+v", m.Self().Name, member)
				}
			}
		}
	})
}

// TestTraffic: an idle node sends no more in a large cluster than in a small one. The exception is the member list,
// which it compares with one other node every 15 s.
func TestTraffic(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("some seconds under the race detector")
	}
	synctest.Test(t, func(t *testing.T) {
		for _, n := range testmain.Pick([]int{3, 20}, []int{3, 10, 50}) {
			w := newWorld(t)
			all := w.startAll(n)
			w.await("converged", time.Minute, see(all, namesOf(all)...))
			time.Sleep(30 * time.Second)
			meter := meter{world: w, at: time.Now()}
			meter.settle()
			packets, bytes := meter.rest(fmt.Sprint(n, " nodes at rest"), n)
			if packets > 10 {
				t.Errorf("of %d nodes, each sends %.1f packets a second at rest", n, packets)
			}
			if most := 500 + 40*float64(n); bytes > most {
				t.Errorf("of %d nodes, each sends %.0f bytes a second at rest, more than %.0f", n, bytes, most)
			}
			for _, m := range all {
				w.crash(m)
			}
		}
	})
}

// meter prints what the nodes of a world have sent since it was asked last.
type meter struct {
	world                   *world
	at                      time.Time
	packets, streams, bytes uint64
}

// rest lets a minute pass and reports it.
func (m *meter) rest(what string, nodes int) (packets, bytes float64) {
	m.world.t.Helper()
	time.Sleep(time.Minute)
	return m.report(what, nodes)
}

// report returns how many packets and bytes each node has sent per second, including lost packets.
func (m *meter) report(what string, nodes int) (packets, bytes float64) {
	m.world.t.Helper()
	before := *m
	m.settle()
	took := m.at.Sub(before.at)
	p, s, b := m.packets-before.packets, m.streams-before.streams, m.bytes-before.bytes
	each := took.Seconds() * float64(nodes)
	packets, bytes = float64(p)/each, float64(b)/each
	m.world.t.Logf("%-36s %8v, %7d packets, %5d streams, %6d KiB; each node a second: %5.1f packets, %5.2f "+
		"streams, %7.0f B",
		what+":", took, p, s, b>>10, packets, float64(s)/each, bytes)
	return packets, bytes
}

// settle forgets what was sent so far.
func (m *meter) settle() {
	m.packets, m.streams, m.bytes = m.world.network.Counts()
	m.at = time.Now()
}
