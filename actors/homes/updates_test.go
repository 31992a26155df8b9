package homes

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/invitation"
)

// crowded is a node with one worker and many idle homes, on which ann calls ben.
type crowded struct{ *node }

const idleHomes = 5_000

func onCrowdedNode(t *testing.T, do func(t *testing.T, c crowded)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, workers: 1}
		w.begin(1)
		defer w.end()
		c := crowded{w.nodes[0]}
		connectIdle(t, c.host, idleHomes)
		ann, ben := c.phone("ann", "d"), c.phone("ben", "d")
		defer ann.Close()
		defer ben.Close()
		ann.call(t, ben)
		sleep(time.Second)
		do(t, c)
	})
}

func connectIdle(tb testing.TB, h *Host, devices int) {
	tb.Helper()
	for i := range devices {
		login := invitation.Login{User: invitation.User(fmt.Sprint("idle", i)), Device: "d"}
		if err := h.Connect(uint64(1_000+i), 0, &login); err != nil {
			tb.Fatal(err)
		}
	}
}

// callActors is the number of actors of ann's call.
const callActors = 3

var newcomer = facts.NewMember("newcomer", 1)

// giveAway sets a view in which another member owns the idle users whose number ends with a suffix.
func (c crowded) giveAway(suffix string) {
	owner := func(u invitation.User) facts.Member {
		if strings.HasPrefix(string(u), "idle") && strings.HasSuffix(string(u), suffix) {
			return newcomer
		}
		return c.self
	}
	c.host.SetView(home.View{Self: c.self, Members: facts.Members{c.self, newcomer}, Owner: owner})
	synctest.Wait()
}

// workOf calls do while the only worker is blocked. It returns how many tasks then wait for the worker, and how many
// homes wait for a turn.
func (c crowded) workOf(do func()) (queued, waiting int) {
	done := make(chan struct{})
	defer close(done)
	c.system.Enqueue(func() { <-done })
	synctest.Wait()
	do()
	sleep((idleHomes/scheduleBatch + 1) * schedulePause)
	synctest.Wait()
	stats := c.host.Stats()
	return stats.Engine.Queued, stats.Pace.Waiting
}

func TestCallsDoNotWaitForIdleHomesAfterAChange(t *testing.T) {
	onCrowdedNode(t, func(t *testing.T, c crowded) {
		if queued, waiting := c.workOf(func() { c.giveAway("") }); queued > 50 || queued+waiting < idleHomes {
			t.Errorf("%d tasks are in front of new work, and %d homes wait for a turn", queued, waiting)
		}
		synctest.Wait()
		if waiting := c.host.Stats().Pace.Waiting; waiting > 0 {
			t.Errorf("%d homes wait although the node has nothing to do", waiting)
		}
	})
}

func TestAChangeWakesOnlyTheHomesWithANewOwner(t *testing.T) {
	onCrowdedNode(t, func(t *testing.T, c crowded) {
		const moved, others = idleHomes / 10, callActors + 3 // two marks, and the end of the pass
		if queued, waiting := c.workOf(func() { c.giveAway("7") }); queued+waiting != moved+others {
			t.Errorf("%d users have moved, and the change causes %d tasks", moved, queued+waiting)
		}
	})
}

func TestRepeatedChangesDoNotPileUp(t *testing.T) {
	onCrowdedNode(t, func(t *testing.T, c crowded) {
		_, waiting := c.workOf(func() {
			for range 10 {
				c.giveAway("")
				c.giveAway("nobody")
			}
		})
		if waiting > 2*idleHomes { // each home may wait once for each of its two owners
			t.Errorf("%d homes wait for a turn", waiting)
		}
	})
}

func TestAPauseDoesNotWakeIdleHomes(t *testing.T) {
	onCrowdedNode(t, func(t *testing.T, c crowded) {
		const want = callActors + 1 // and the end of the pass
		if queued, waiting := c.workOf(c.host.Suspended); queued != want || waiting != 0 {
			t.Errorf("a pause causes %d tasks at once and %d later, want %d and 0", queued, waiting, want)
		}
	})
}

// BenchmarkChangeOfMembers makes 100,000 idle homes register again. It reports the longest wait of other work.
func BenchmarkChangeOfMembers(b *testing.B) {
	const devices = 100_000
	system := engine.New(engine.Options{})
	defer system.Stop(context.Background())
	self := facts.NewMember("n", 1)
	h := New(Options{Self: self, Network: new(node), System: system})
	defer h.Close()
	// settle returns the longest wait for a worker, when the node has no more work.
	settle := func() (longest time.Duration) {
		for busy := true; busy; busy = h.updates.owners.running() || system.Stats().Queued > 0 {
			began, done := time.Now(), make(chan struct{})
			system.Enqueue(func() { close(done) })
			<-done
			longest = max(longest, time.Since(began))
		}
		return longest
	}
	connectIdle(b, h, devices)
	settle()
	view := *h.view.Load()
	var waits time.Duration
	for b.Loop() {
		view.Reunions = map[facts.Member]uint32{self: view.Reunions[self] + 1}
		h.SetView(view)
		waits += settle()
	}
	b.ReportMetric(waits.Seconds()*1000/float64(b.N), "longest-wait-ms")
}

func (p *pass) running() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.started
}

func TestAPassLetsBusyActorsRunBetweenItsBatches(t *testing.T) {
	onCrowdedNode(t, func(t *testing.T, c crowded) {
		c.workOf(func() {
			c.giveAway("")
			if waiting := c.host.Stats().Pace.Waiting; waiting == 0 || waiting > scheduleBatch {
				t.Errorf("%d homes were scheduled before the first pause", waiting)
			}
		})
	})
}
