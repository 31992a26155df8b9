package visibility

import (
	"context"
	"fmt"
	"hash/crc32"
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

// forRandomBackEnds runs a test for several seeds of each shape. The back end has no workers yet.
func forRandomBackEnds(t *testing.T, test func(t *testing.T, r *rand.Rand, b *backEnd, mean *atomic.Int64)) {
	t.Helper()
	for name, shape := range shapes {
		for seed := range uint64(3) {
			t.Run(fmt.Sprint(name, ",seed=", seed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := rand.New(rand.NewPCG(seed, uint64(crc32.ChecksumIEEE([]byte(name)))))
					var mean atomic.Int64
					mean.Store(int64(between(r, 20, 300)) * int64(time.Millisecond))
					costs := rand.New(rand.NewPCG(r.Uint64(), 0))
					cost := func() time.Duration { return time.Duration(shape(costs) * float64(mean.Load())) }
					test(t, r, &backEnd{cost: cost}, &mean)
				})
			})
		}
	}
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
// changes its speed for good.
func TestSpareCapacityAnswersNearlyEverything(t *testing.T) {
	forRandomBackEnds(t, func(t *testing.T, r *rand.Rand, b *backEnd, mean *atomic.Int64) {
		b.freeAt = make([]time.Time, between(r, 64, 128))
		c := newChecker(t, b.ask)
		expect := func(settle time.Duration) {
			poll(t.Context(), c, settle)
			var share float64
			known := poll(t.Context(), c, time.Minute)
			for _, ofApp := range known {
				share += ofApp / float64(len(known))
			}
			t.Logf("mean latency %v: %.2f of the answers", time.Duration(mean.Load()), share)
			if share < 0.9 {
				t.Errorf("want 0.9 of the answers after %v", settle)
			}
		}
		expect(15 * time.Second)
		mean.Store(int64(between(r, 250, 330)) * int64(time.Millisecond))
		expect(3 * time.Minute)
	})
}

// TestSaturationKeepsTheQueueShort: the users of a few nodes ask far more than the back end can answer. The test
// measures how long a call's question would wait for a worker.
func TestSaturationKeepsTheQueueShort(t *testing.T) {
	forRandomBackEnds(t, func(t *testing.T, r *rand.Rand, b *backEnd, mean *atomic.Int64) {
		const duration = 2 * time.Minute
		nodes, workers := between(r, 1, 5), between(r, 6, 16)
		b.freeAt = make([]time.Time, workers)
		ctx, cancel := context.WithTimeout(t.Context(), duration)
		defer cancel()
		for range nodes {
			c := newChecker(t, b.ask)
			for _, user := range contacts(4) {
				go func() {
					for list := contacts(50); ctx.Err() == nil; {
						check(ctx, c, user, list)
					}
				}()
			}
			time.Sleep(1003 * time.Millisecond)
		}
		var waits []time.Duration
		for sleep(ctx, 100*time.Millisecond) == nil {
			b.mu.Lock()
			waits = append(waits, max(time.Until(slices.MinFunc(b.freeAt, time.Time.Compare)), 0))
			b.mu.Unlock()
		}
		slices.Sort(waits)
		median, high := waits[len(waits)/2], waits[len(waits)*9/10]
		b.mu.Lock()
		defer b.mu.Unlock()
		used := float64(b.busy) / float64(duration) / float64(workers)
		t.Logf("%d nodes, %d workers of %v: median wait %v, 90th percentile %v, workers used %.2f",
			nodes, workers, time.Duration(mean.Load()), median, high, used)
		if median > 450*time.Millisecond || high > 900*time.Millisecond || used < 0.5 {
			t.Error("want waits of at most 450 ms and 900 ms, and a use of 0.5")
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
