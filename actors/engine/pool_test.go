package engine

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// TestPoolHelps: tasks that are submitted during a call of the method help run on the calling goroutine, wake no
// worker, and are flushed.
func TestPoolHelps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var settled atomic.Int32
		p := newPool(2, 100, func() { settled.Add(1) })
		defer p.stop()
		ran, relied := 0, false
		p.help(func() {
			p.submit(funcTask(func() {
				ran++
				p.submit(funcTask(func() { ran++ })) // it would be a data race on another goroutine
			}))
			if ran != 0 {
				t.Error("a task ran before all was told")
			}
			relied = p.willFlush()
		})
		if ran != 2 || !relied || settled.Load() != 1 || p.resting.Load() != 2 {
			t.Errorf("%d tasks ran, relied on: %t, settled %d times, %d workers rest", ran, relied, settled.Load(),
				p.resting.Load())
		}
		if p.willFlush() {
			t.Error("somebody is to settle while all rest")
		}
	})
}

// TestPoolHelpEnds: a helper leaves excess tasks to the workers, and all tasks run.
func TestPoolHelpEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(3, 10_000, func() {})
		defer p.stop()
		var ran atomic.Int32
		p.help(func() {
			for range 5_000 {
				p.submit(funcTask(func() { ran.Add(1) }))
			}
		})
		synctest.Wait()
		if ran.Load() != 5_000 || p.resting.Load() != 3 || p.active.Load() != 0 {
			t.Errorf("%d tasks ran; %d workers rest, %d are active", ran.Load(), p.resting.Load(), p.active.Load())
		}
	})
}

// TestPoolGathers: a goroutine that calls the method help flushes once, after all tasks.
func TestPoolGathers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		settled := 0
		p := newPool(2, 100, func() { settled++ })
		defer p.stop()
		help := func() { p.help(func() {}) }
		help()
		if settled != 1 {
			t.Errorf("settled %d times by one helper", settled)
		}
		p.help(func() {
			for range tasksPerWorker {
				p.submit(funcTask(func() {
					if settled != 1 {
						t.Error("flushed before all tasks had run")
					}
				}))
			}
		})
		if settled != 2 || p.queue.len() != 0 {
			t.Errorf("flushed %d times for one batch of tasks; %d are left", settled-1, p.queue.len())
		}
	})
}

// TestPoolWatches: actors should never block, but an actor that does so delays other actors only for a moment.
func TestPoolWatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var settled atomic.Int32
		p := newPool(2, 100, func() { settled.Add(1) })
		defer p.stop()
		gate, start := make(chan struct{}), time.Now()
		p.submit(funcTask(func() { <-gate }))
		synctest.Wait()
		ran := make(chan time.Duration, 1)
		p.submit(funcTask(func() { ran <- time.Since(start) }))
		if took := <-ran; took > watchdogDelay {
			t.Errorf("held up for %v", took)
		}
		synctest.Wait()
		if settled.Load() == 0 {
			t.Error("not settled")
		}
		close(gate)
	})
}

// TestPoolManyAtOnce: no task is left behind while workers wake up and go idle.
func TestPoolManyAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(4, 64, func() {})
		defer p.stop()
		var ran atomic.Int32
		for i := range 8 {
			go func() {
				for range 2_000 {
					one := funcTask(func() { ran.Add(1) })
					if i%2 == 0 {
						p.submit(one)
					} else {
						p.help(func() { p.submit(one) })
					}
				}
			}()
		}
		start := time.Now()
		synctest.Wait()
		if ran.Load() != 16_000 || time.Since(start) != 0 {
			t.Errorf("%d tasks ran in %v", ran.Load(), time.Since(start))
		}
	})
}
