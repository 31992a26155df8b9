package timingwheel

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/mono"
)

// jumpy is a clock that can be set forward, which simulates a paused process.
type jumpy struct {
	clock func() mono.Time
	ahead atomic.Int64
}

func (c *jumpy) Now() mono.Time { return c.clock().Add(time.Duration(c.ahead.Load())) }

// TestStall: after a pause the wheel calls Stall before it fires a deadline that passed during the pause. A short pause
// does not cause a call.
func TestStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock := &jumpy{clock: newClock()}
		fired := 0
		var stalls []time.Duration
		w := newWheel(clock.Now, usualTick, never)
		w.config.StallAfter, w.config.Stall = 5*time.Second, func(d time.Duration) {
			if fired != 0 {
				t.Error("a timer fired before the stall was reported")
			}
			stalls = append(stalls, d.Round(time.Second))
		}
		defer w.Stop()
		w.Arm(&newOwned(func() { fired++ }).Timer, clock.Now().Add(time.Minute))
		time.Sleep(time.Second)
		clock.ahead.Store(int64(2 * time.Second))
		time.Sleep(time.Second)
		synctest.Wait()
		if len(stalls) != 0 {
			t.Errorf("stalls %v", stalls)
		}
		clock.ahead.Add(int64(2 * time.Minute))
		time.Sleep(time.Second)
		synctest.Wait()
		if len(stalls) != 1 || stalls[0] != 2*time.Minute || fired != 1 {
			t.Errorf("stalls %v, %d timers fired", stalls, fired)
		}
	})
}

// A turn that is due is not postponed by arming a timer whose deadline has passed.
func TestOverdueTimerPostponesNoTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock := &jumpy{clock: newClock()}
		w := newWheel(clock.Now, usualTick, never)
		defer w.Stop()
		w.Arm(&newOwned(func() {}).Timer, clock.Now().Add(time.Hour))
		time.Sleep(5*usualTick - time.Millisecond) // the wheel sleeps from the first tick to the fifth
		clock.ahead.Store(int64(2 * time.Millisecond))
		var fired atomic.Bool
		w.Arm(&newOwned(func() { fired.Store(true) }).Timer, clock.Now().Add(-2*usualTick))
		time.Sleep(2 * time.Millisecond)
		if !fired.Load() {
			t.Error("the turn was postponed")
		}
	})
}

func TestLongPauseIsKnownBeforeTheNextTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock := &jumpy{clock: newClock()}
		w := newWheel(clock.Now, usualTick, never)
		w.config.LongPause = 3 * time.Second
		defer w.Stop()
		w.Arm(&newOwned(func() {}).Timer, clock.Now().Add(time.Hour))
		pause := func(d time.Duration) mono.Time {
			time.Sleep(10 * time.Second)
			synctest.Wait()
			clock.ahead.Add(int64(d))
			return w.PausedAt(clock.Now())
		}
		if at := pause(2 * time.Second); at != 0 {
			t.Errorf("a short pause is reported at %v", at)
		}
		at := pause(time.Minute)
		if ago := clock.Now().Sub(at).Round(time.Second); ago != time.Minute {
			t.Errorf("the pause began %v ago, want a minute", ago)
		}
		if later := pause(time.Second); later != at {
			t.Errorf("after further turns the pause began at %v, want %v", later, at)
		}
	})
}
