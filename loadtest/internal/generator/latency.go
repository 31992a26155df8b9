package generator

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/figures"
	"github.com/ringfleet/ringfleet/internal/load/stats"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
)

// timings are the latencies of each step, by its name. All steps have an entry from the start.
type timings map[string]*stats.Histogram

func newTimings() timings {
	t := timings{}
	for _, step := range figures.Steps {
		t[step] = &stats.Histogram{}
	}
	return t
}

func (r *Run) took(step string, d time.Duration) { r.steps[step].Record(d) }

// lag is the longest delay of the generator itself. When the generator itself is delayed, for example because it shares
// the machine with a node, late events are not the node's fault.
type lag struct{ max atomic.Int64 }

const lagInterval = 20 * time.Millisecond

// watch measures until ctx is done.
func (l *lag) watch(ctx context.Context) {
	for {
		before := time.Now()
		if !sleep.For(ctx, lagInterval) {
			return
		}
		if late := time.Since(before) - lagInterval; int64(late) > l.max.Load() {
			l.max.Store(int64(late))
		}
	}
}

// worst returns the largest lag seen.
func (l *lag) worst() time.Duration { return time.Duration(l.max.Load()) }
