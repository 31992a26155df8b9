package crowd

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// group owns goroutines that repeat some work until the context `running` is done.
type group struct {
	sync.WaitGroup
	running context.Context
	cancel  context.CancelFunc
}

func newGroup(ctx context.Context) *group {
	g := new(group)
	g.running, g.cancel = context.WithCancel(ctx)
	return g
}

// stop waits until each goroutine has completed its current work.
func (g *group) stop() {
	g.cancel()
	g.Wait()
}

// inParallel calls the function `do` for 0 to n-1 on several goroutines, and waits. It begins no call after ctx is
// done.
func inParallel(ctx context.Context, goroutines, n int, do func(i int)) {
	var next atomic.Int64
	var all sync.WaitGroup
	for range min(goroutines, n) {
		all.Go(func() {
			for ctx.Err() == nil {
				i := int(next.Add(1)) - 1
				if i >= n {
					return
				}
				do(i)
			}
		})
	}
	all.Wait()
}

// sleepUntil waits until the given time. It returns false if ctx is done.
func sleepUntil(ctx context.Context, at time.Time) bool {
	timer := time.NewTimer(time.Until(at))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// maxCatchUp is how much lost time a pacer makes up for. Calls that begin in a burst would also expire in a burst.
const maxCatchUp = 200 * time.Millisecond

// pacer spreads work over time. It is safe for concurrent use.
type pacer struct {
	rate int // turns in a second; 0: no limit

	mu   sync.Mutex
	last time.Time // when the last turn is due
}

// wait waits for the caller's turn, or until ctx is done.
func (p *pacer) wait(ctx context.Context) {
	if p.rate == 0 {
		return
	}
	p.mu.Lock()
	now := time.Now()
	behind := min(now.Sub(p.last), maxCatchUp)
	due := now.Add(time.Second/time.Duration(p.rate) - behind)
	p.last = due
	p.mu.Unlock()
	sleepUntil(ctx, due)
}
