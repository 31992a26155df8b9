package homes

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
	"github.com/ringfleet/ringfleet/invitation/home"
)

// crowded is a node with one worker and many idle homes, on which ann calls ben.
type crowded struct {
	*node

	cancelCall func(context.Context) error
	stepsMu    sync.Mutex
	steps      []invitation.User // the users whose owner a machine has looked up, which a home does in each step
}

const idleHomes = 5_000

func onCrowdedNode(t *testing.T, do func(t *testing.T, c *crowded)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, workers: 1}
		w.begin(1)
		defer w.end()
		c := &crowded{node: w.nodes[0]}
		connectIdle(t, c.host, idleHomes)
		ann, ben := c.phone("ann", "d"), c.phone("ben", "d")
		defer ann.Close()
		defer ben.Close()
		local, _ := ann.call(t, ben)
		c.cancelCall = local.Cancel
		c.changeView()
		sleep(time.Second)
		c.takeSteps()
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

func (c *crowded) changeView() {
	c.host.SetView(home.View{Self: c.self, Members: facts.Members{c.self}, Owner: func(u invitation.User) facts.Member {
		c.note(u)
		return c.self
	}})
}

func (c *crowded) note(u invitation.User) {
	c.stepsMu.Lock()
	defer c.stepsMu.Unlock()
	c.steps = append(c.steps, u)
}

func (c *crowded) takeSteps() []invitation.User {
	synctest.Wait()
	c.stepsMu.Lock()
	defer c.stepsMu.Unlock()
	steps := c.steps
	c.steps = nil
	return steps
}

// whileBusy calls do while the only worker is blocked.
func (c *crowded) whileBusy(do func()) {
	done := make(chan struct{})
	defer close(done)
	c.system.Enqueue(func() { <-done })
	synctest.Wait()
	do()
	synctest.Wait()
}

func countIdle(steps []invitation.User) (count int) {
	for _, u := range steps {
		if strings.HasPrefix(string(u), "idle") {
			count++
		}
	}
	return count
}

func TestCallsDoNotWaitForIdleHomesAfterAChange(t *testing.T) {
	onCrowdedNode(t, func(t *testing.T, c *crowded) {
		c.whileBusy(func() {
			c.changeView()
			synctest.Wait()
			c.system.Enqueue(func() { c.note("new work") })
		})
		steps := c.takeSteps()
		for who, most := range map[invitation.User]int{"ann": 0, "ben": 0, "new work": minIdleBatch} {
			if before := countIdle(steps[:slices.Index(steps, who)]); before > most {
				t.Errorf("%s has waited for %d idle homes, want %d at most", who, before, most)
			}
		}
		if updated := countIdle(steps); updated != idleHomes {
			t.Errorf("%d idle homes were updated before any time had passed, want %d", updated, idleHomes)
		}
	})
}

func TestRepeatedChangesDoNotPileUp(t *testing.T) {
	onCrowdedNode(t, func(t *testing.T, c *crowded) {
		stepsAfter := func(changes int) []invitation.User {
			c.whileBusy(func() {
				for range changes {
					c.changeView()
					synctest.Wait()
				}
			})
			return c.takeSteps()
		}
		two, twenty := stepsAfter(2), stepsAfter(20)
		if len(twenty) != len(two) {
			t.Errorf("2 changes take %d steps, and 20 changes take %d", len(two), len(twenty))
		}
		if updated := countIdle(two); updated != 2*idleHomes {
			t.Errorf("a change during a pass must cause one more pass, but idle homes took %d steps", updated)
		}
	})
}

func TestIdleHomesGetHalfOfTheTurnsOnABusyNode(t *testing.T) {
	onCrowdedNode(t, func(t *testing.T, c *crowded) {
		const busyActors = 1_000
		turns := 0
		var work func()
		work = func() {
			if c.host.updates.idle.running() {
				turns++
				c.system.Enqueue(work)
			}
		}
		c.whileBusy(func() {
			for range busyActors {
				c.system.Enqueue(work)
			}
			c.changeView()
		})
		if updated := countIdle(c.takeSteps()); turns != updated {
			t.Errorf("other actors had %d turns while %d idle homes were updated", turns, updated)
		}
	})
}

func TestAPauseDoesNotWakeIdleHomes(t *testing.T) {
	onCrowdedNode(t, func(t *testing.T, c *crowded) {
		c.host.Suspended()
		sleep(time.Second)
		if steps := c.takeSteps(); countIdle(steps) > 0 || !slices.Contains(steps, "ann") {
			t.Errorf("idle homes took %d of %d steps", countIdle(steps), len(steps))
		}
		if err := c.cancelCall(t.Context()); err != nil {
			t.Fatal(err)
		}
		sleep(7 * time.Minute) // longer than the linger
		c.takeSteps()
		c.host.Suspended()
		if steps := c.takeSteps(); len(steps) > 0 {
			t.Errorf("after the call, a pause causes %d steps", len(steps))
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
		for busy := true; busy; busy = system.Stats().Queued > 0 || h.updates.idle.running() {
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
