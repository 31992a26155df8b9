package timingwheel

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/mono"
)

const million = 1_000_000

func newTimers(n int) []owned {
	timers := make([]owned, n)
	for i := range timers {
		timers[i].fired = func() {}
		timers[i].Owner = &timers[i]
	}
	return timers
}

// BenchmarkWheel arms, moves and cancels among a million armed timers.
func BenchmarkWheel(b *testing.B) {
	now := newClock()
	w := newWheel(now, usualTick, never)
	defer w.Stop()
	timers := newTimers(million)
	far := func(i int) mono.Time {
		return now().Add(time.Hour + time.Duration(i%60_000)*time.Millisecond)
	}
	for i := range timers {
		w.Arm(&timers[i].Timer, far(i))
	}
	b.Run("move", func(b *testing.B) {
		b.ReportAllocs()
		for i := range b.N {
			w.Arm(&timers[i%million].Timer, far(i*7919))
		}
	})
	b.Run("same", func(b *testing.B) {
		deadline := far(0)
		for range b.N {
			w.Arm(&timers[0].Timer, deadline)
		}
	})
	b.Run("cancel+arm", func(b *testing.B) {
		for i := range b.N {
			w.Disarm(&timers[i%million].Timer)
			w.Arm(&timers[i%million].Timer, far(i*7919))
		}
	})
	b.Run("parallel", func(b *testing.B) {
		var workers atomic.Int64
		b.RunParallel(func(pb *testing.PB) {
			i := int(workers.Add(1)) * 100_003
			for pb.Next() {
				i++
				w.Arm(&timers[i%million].Timer, far(i*7919))
			}
		})
	})
}
