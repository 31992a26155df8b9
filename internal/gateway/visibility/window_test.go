package visibility

import (
	"context"
	"flag"
	"fmt"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// shapes are distributions of latencies. Each has the mean 1.
var shapes = map[string]func(*rand.Rand) float64{
	"steady":      func(*rand.Rand) float64 { return 1 },
	"uniform":     func(r *rand.Rand) float64 { return (1 + 4*r.Float64()) / 3 },
	"long tail":   func(r *rand.Rand) float64 { return 0.5 + min(r.ExpFloat64(), 4)/2 },
	"rare hits":   cached(0.02),
	"some hits":   cached(0.2),
	"half cached": cached(0.5),
}

// cached returns the shape of a back end that answers a share of the questions from a cache.
func cached(share float64) func(*rand.Rand) float64 {
	const hit = 0.01
	return func(r *rand.Rand) float64 {
		if r.Float64() < share {
			return hit
		}
		return (1 - share*hit) / (1 - share)
	}
}

// A model runs windows against one back end. It has no goroutines, so a seed always gives the same result.
type model struct {
	rand    *rand.Rand
	shape   func(*rand.Rand) float64
	mean    time.Duration // of the back end's work for one question
	freeAt  []time.Time   // of each worker
	busy    time.Duration // the sum of all work
	longest time.Duration // the longest wait for a worker
	now     time.Time
	nodes   []*modelNode
}

type modelNode struct {
	window
	waiting, answered int
	questions         []modelQuestion
}

type modelQuestion struct {
	*measurement
	end time.Time
}

var seeds = flag.Int("seeds", 10, "the number of random back ends of each shape")

// forRandomBackEnds runs a test for several seeds of each shape. The back end has no workers yet.
func forRandomBackEnds(t *testing.T, test func(*testing.T, *model)) {
	t.Helper()
	for name, shape := range shapes {
		for seed := range uint64(*seeds) {
			t.Run(fmt.Sprint(name, ",seed=", seed), func(t *testing.T) {
				r := rand.New(rand.NewPCG(seed, uint64(crc32.ChecksumIEEE([]byte(name)))))
				test(t, &model{rand: r, shape: shape, mean: millisBetween(r, 20, 300), now: time.Unix(1, 0)})
			})
		}
	}
}

func (m *model) addNode() *modelNode {
	m.nodes = append(m.nodes, &modelNode{window: window{patience: time.Second, size: initialWindow}})
	return m.nodes[len(m.nodes)-1]
}

// run lets time pass, in which the nodes ask their waiting questions.
func (m *model) run(d time.Duration) {
	for end := m.now.Add(d); m.now.Before(end); {
		next := end
		for _, n := range m.nodes {
			m.step(n)
			if n.resumeAt.After(m.now) && n.resumeAt.Before(next) {
				next = n.resumeAt
			}
			for _, q := range n.questions {
				if q.end.Before(next) {
					next = q.end
				}
			}
		}
		m.now = next
	}
}

// step does what Checker.ask and Checker.dispatch do with a window.
func (m *model) step(n *modelNode) {
	for {
		m.dispatch(n)
		i := slices.IndexFunc(n.questions, func(q modelQuestion) bool { return !q.end.After(m.now) })
		if i < 0 {
			return
		}
		q := n.questions[i]
		n.questions = slices.Delete(n.questions, i, i+1)
		n.finish(m.now, q.measurement, q.end.Sub(q.start), false)
		n.answered++
	}
}

func (m *model) dispatch(n *modelNode) {
	for ; n.waiting > 0 && !n.resumeAt.After(m.now) && n.admits(len(m.nodes)); n.waiting-- {
		work := time.Duration(m.shape(m.rand) * float64(m.mean))
		end := m.now.Add(m.queue() + work)
		m.freeAt[slices.Index(m.freeAt, slices.MinFunc(m.freeAt, time.Time.Compare))] = end
		m.busy += work
		m.longest = max(m.longest, end.Sub(m.now)-work)
		n.questions = append(n.questions, modelQuestion{n.begin(m.now), end})
	}
}

// queue returns how long a question would wait for a worker.
func (m *model) queue() time.Duration {
	return max(slices.MinFunc(m.freeAt, time.Time.Compare).Sub(m.now), 0)
}

func millisBetween(r *rand.Rand, low, high int) time.Duration {
	return time.Duration(between(r, low, high)) * time.Millisecond
}

func between(r *rand.Rand, low, high int) int { return low + r.IntN(high-low+1) }

// poll lets ten apps query 20 contacts every 5 s, and returns the share of the answers that each app has got.
func poll(ctx context.Context, c *Checker, duration time.Duration) (known [10]float64) {
	const interval = 5 * time.Second
	list := contacts(20)
	queries := int(duration / interval)
	var apps sync.WaitGroup
	for app := range known {
		apps.Go(func() {
			time.Sleep(interval * time.Duration(app) / time.Duration(len(known)))
			answers := 0
			for i := range queries {
				next := time.After(interval)
				answers += len(check(ctx, c, invitation.User(fmt.Sprint(app)), list))
				if i < queries-1 {
					<-next
				}
			}
			known[app] = float64(answers) / float64(queries*len(list))
		})
	}
	apps.Wait()
	return known
}

// TestSpareCapacityAnswersNearlyEverything: the latency varies, but no question waits for a worker. Later the back end
// becomes slower for good. The package's comment says that a few nodes need longer to accept that.
func TestSpareCapacityAnswersNearlyEverything(t *testing.T) {
	var all, throttled int
	forRandomBackEnds(t, func(t *testing.T, m *model) {
		m.freeAt = make([]time.Time, between(m.rand, 64, 128))
		n := m.addNode()
		// Ten apps ask about 20 contacts every 5 s. A question that has waited for that long is given up.
		poll := func(d time.Duration) (share float64) {
			n.answered = 0
			queries := int(d / (500 * time.Millisecond))
			for range queries {
				n.waiting = min(n.waiting+20, 200)
				m.run(500 * time.Millisecond)
			}
			return float64(n.answered) / float64(20*queries)
		}
		poll(15 * time.Second)
		if share := poll(time.Minute); share < 0.9 {
			t.Errorf("mean latency %v: %.2f of the answers, want 0.9", m.mean, share)
		}
		m.mean = millisBetween(m.rand, 250, 330)
		poll(3 * time.Minute)
		all++
		if poll(time.Minute) < 0.9 {
			throttled++
		}
	})
	t.Logf("%d of %d back ends stay throttled", throttled, all)
	if throttled*100 > all {
		t.Errorf("%d of %d back ends stay throttled, want 1 %% at most", throttled, all)
	}
}

// TestSharedBackEnd: nodes start one after the other, and their users ask far more than the back end can answer. For
// ten minutes its queue stays short, its workers are used, and each node gets a share.
func TestSharedBackEnd(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		nodes, workers int
		shape          string
		first, last    time.Duration // the mean work for a question
	}{
		"one node":       {1, 4, "steady", 50 * ms, 50 * ms},
		"three nodes":    {3, 4, "steady", 50 * ms, 50 * ms},
		"30 nodes":       {30, 4, "steady", 50 * ms, 50 * ms},
		"one worker":     {3, 1, "steady", 50 * ms, 50 * ms},
		"slow":           {3, 32, "steady", 400 * ms, 400 * ms},
		"uneven":         {3, 8, "uniform", 55 * ms, 55 * ms},
		"becomes slower": {3, 16, "steady", 100 * ms, 300 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			const seconds = 600
			m := &model{
				rand: rand.New(rand.NewPCG(1, 0)), shape: shapes[c.shape], freeAt: make([]time.Time, c.workers),
				now: time.Unix(1, 0),
			}
			for second := range seconds {
				if second < c.nodes {
					m.addNode().waiting = math.MaxInt
				}
				m.mean = min(c.first+time.Duration(second)*ms, c.last)
				m.run(time.Second)
			}
			total, least := 0, math.MaxInt
			for _, n := range m.nodes {
				total += n.answered
				least = min(least, n.answered)
			}
			used := m.busy.Seconds() / seconds / float64(c.workers)
			share := float64(least) / float64(total) * float64(c.nodes)
			t.Logf("longest wait %v, workers used %.2f, smallest share of a node %.2f", m.longest, used, share)
			if m.longest > 900*ms || used < 0.6 {
				t.Error("want a wait of at most 900 ms, and a use of 0.6")
			}
			// docs/operators/security.md publishes that the nodes share a slower back end unevenly.
			if c.last <= m.nodes[0].plausibleBase() && share < 0.1 {
				t.Error("want a tenth of an even share")
			}
		})
	}
}

// TestSurgeAfterQuietTime: each node has learned a large window while it had the back end to itself.
func TestSurgeAfterQuietTime(t *testing.T) {
	m := &model{
		rand: rand.New(rand.NewPCG(1, 0)), shape: shapes["steady"], mean: 50 * time.Millisecond,
		freeAt: make([]time.Time, 4), now: time.Unix(1, 0),
	}
	for range 10 {
		m.addNode()
	}
	for _, n := range m.nodes {
		for range 5 {
			n.waiting = 18
			m.run(time.Second)
		}
		if n.slots() < 10 {
			t.Fatalf("the window has only %d slots", n.slots())
		}
	}
	for _, n := range m.nodes {
		n.waiting = math.MaxInt
	}
	m.run(time.Minute)
	if m.longest > 900*time.Millisecond {
		t.Errorf("a question has waited for %v, want at most 900 ms", m.longest)
	}
}

func TestSaturationKeepsTheQueueShort(t *testing.T) {
	forRandomBackEnds(t, func(t *testing.T, m *model) {
		start := m.now
		m.freeAt = make([]time.Time, between(m.rand, 6, 16))
		for range between(m.rand, 1, 5) {
			m.addNode().waiting = math.MaxInt
			m.run(time.Second)
		}
		waits := make([]time.Duration, 1_200)
		for i := range waits {
			m.run(100 * time.Millisecond)
			waits[i] = m.queue()
		}
		slices.Sort(waits)
		median, high := waits[len(waits)/2], waits[len(waits)*9/10]
		used := float64(m.busy) / float64(m.now.Sub(start)) / float64(len(m.freeAt))
		if median > 450*time.Millisecond || high > 900*time.Millisecond || used < 0.5 {
			t.Errorf("%d nodes, %d workers of %v: median wait %v, 90th percentile %v, workers used %.2f; "+
				"want at most 450 ms and 900 ms, and 0.5", len(m.nodes), len(m.freeAt), m.mean, median, high, used)
		}
	})
}

// TestHangingUsersDoNotStopTheOthers: the questions of the first apps hang, and all other questions take 20 ms.
func TestHangingUsersDoNotStopTheOthers(t *testing.T) {
	for _, hanging := range []int{1, 2, 5} {
		synctest.Test(t, func(t *testing.T) {
			c := newChecker(t, func(
				ctx context.Context, u invitation.User, all []invitation.User,
			) (invitation.Visibility, error) {
				if string(u) < fmt.Sprint(hanging) {
					return invitation.Visibility{}, sleep(ctx, time.Hour)
				}
				return invitation.Visibility{Allowed: all}, sleep(ctx, 20*time.Millisecond)
			})
			if known := poll(t.Context(), c, 3*time.Minute); slices.Min(known[hanging:]) < 0.9 {
				t.Errorf("%d apps hang, and the others get %.2f of their answers", hanging, known[hanging:])
			}
		})
	}
}

// TestOvertakingIsBounded: if all questions hang, only a few users ask.
func TestOvertakingIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int32
		c := newChecker(t, func(ctx context.Context, _ invitation.User, _ []invitation.User) (invitation.Visibility, error) {
			asked.Add(1)
			return invitation.Visibility{}, sleep(ctx, time.Hour)
		})
		for _, user := range contacts(20) {
			check(t.Context(), c, user, contacts(1))
		}
		if asked.Load() != maxOverdue {
			t.Errorf("%d questions run, want %d", asked.Load(), maxOverdue)
		}
	})
}
