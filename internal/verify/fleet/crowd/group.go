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
