package engine

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestHold(t *testing.T) {
	const few = 2 * tasksPerWorker
	for name, test := range map[string]struct {
		then func(sys *System, send func(actors int))
		want int64 // handled messages
	}{
		"a release runs the actors":  {func(sys *System, _ func(int)) { sys.Release() }, few},
		"so does one of two holds":   {func(sys *System, _ func(int)) { sys.Hold(); sys.Release() }, few},
		"later messages do not wait": {func(sys *System, send func(int)) { sys.Release(); send(1) }, few + 1},
		"many actors do not wait":    {func(_ *System, send func(int)) { send(heldTasks + 1 - few) }, heldTasks + 1},
		"none waits for ever":        {func(*System, func(int)) { time.Sleep(watchdogDelay) }, few},
	} {
		t.Run(name, func(t *testing.T) {
			var handled atomic.Int64
			var unflushed atomic.Bool
			bubble(t, Options{Flush: func() { unflushed.Store(false) }}, func(t *testing.T, sys *System) {
				dir := NewDirectory(sys, DirectoryOptions[int]{Activate: always(func(*Context, int, any) {
					handled.Add(1)
					unflushed.Store(true)
				})})
				key := 0
				send := func(actors int) {
					for range actors {
						key++
						sys.DeliverAndRun(func() { tell(t, dir, key, "hello") })
					}
				}
				sys.Hold()
				send(few)
				if synctest.Wait(); handled.Load() != 0 || !sys.WillFlush() {
					t.Fatalf("%d messages were handled during the hold; WillFlush is %t", handled.Load(), sys.WillFlush())
				}
				test.then(sys, send)
				if synctest.Wait(); handled.Load() != test.want || unflushed.Load() {
					t.Errorf("%d messages were handled, want %d; a flush is missing: %t", handled.Load(), test.want, unflushed.Load())
				}
			})
		})
	}
}
