package timingwheel

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/ringfleet/ringfleet/internal/sys/mono"
)

// owned is an owner of a timer.
type owned struct {
	Timer[owned]
	fired func()
}

func newOwned(fired func()) *owned {
	o := &owned{fired: fired}
	o.Owner = o
	return o
}

func never() bool { return false }

const usualTick = 50 * time.Millisecond

// newClock returns a clock that shows a minute now.
func newClock() func() mono.Time {
	start := time.Now().Add(-time.Minute)
	return func() mono.Time { return mono.Time(time.Since(start)) }
}

func newWheel(now func() mono.Time, tick time.Duration, between func() bool) *Wheel[owned] {
	return New(Config[owned]{Now: now, Tick: tick, Between: between, Expire: func(o *owned) { o.fired() }})
}

// still returns a wheel that the test turns.
func still(between func() bool) *Wheel[owned] {
	w := newWheel(func() mono.Time { return 0 }, 1, between)
	w.turning = true
	return w
}

// This test compares the wheel with a simple rule: whatever was armed, moved and canceled before, a timer fires once,
// at the first tick at or after its last deadline.
func TestWheelFiresAtTheFirstTickAtOrAfterTheDeadline(t *testing.T) {
	for _, tick := range []time.Duration{50 * time.Millisecond, 7 * time.Millisecond, time.Second} {
		t.Run(tick.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { checkAgainstFormula(t, tick) })
		})
	}
}

func checkAgainstFormula(t *testing.T, tick time.Duration) {
	const timers, changes = 300, 3_000
	horizon := 8 * slots * tick // 8 rounds
	random := rand.New(rand.NewPCG(1, uint64(tick)))
	clock := newClock()
	w := newWheel(clock, tick, never)
	want := make([]mono.Time, timers) // when each should fire; 0 means never
	all := make([]*owned, timers)
	fired := 0
	for i := range all {
		all[i] = newOwned(func() {
			fired++
			if now := clock(); now != want[i] {
				t.Errorf("timer %d fired at %v, want %v", i, now, want[i])
			}
			want[i] = 0
		})
	}
	for range changes {
		time.Sleep(time.Duration(random.Int64N(int64(10 * tick))))
		synctest.Wait()
		i := random.IntN(timers)
		if random.IntN(4) == 0 {
			w.Disarm(&all[i].Timer)
			want[i] = 0
			continue
		}
		// Most deadlines are near, and some have passed already.
		ahead := time.Duration(random.Int64N(int64(horizon)>>random.IntN(24)+1)) - tick
		deadline := max(clock().Add(ahead), 1)
		later := max(deadline, clock()+1) // a tick that has passed is over
		want[i] = (later + mono.Time(tick) - 1) / mono.Time(tick) * mono.Time(tick)
		w.Arm(&all[i].Timer, deadline)
	}
	time.Sleep(horizon + 2*tick)
	synctest.Wait()
	for i := range want {
		if want[i] != 0 {
			t.Errorf("timer %d, due at %v, has not fired", i, want[i])
		}
	}
	if fired < timers {
		t.Errorf("only %d timers fired: the test does not test", fired)
	}
	w.Stop()
}

func TestWheelSleepsWhileItIsEmpty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock := newClock()
		var reads atomic.Int64
		w := newWheel(func() mono.Time { reads.Add(1); return clock() }, usualTick, never)
		defer w.Stop()
		ticks := func(what string, want int64) {
			t.Helper()
			before := reads.Load()
			time.Sleep(time.Hour)
			synctest.Wait()
			if n := reads.Load() - before; n > want {
				t.Errorf("%s: the clock was read %d times in an hour, want at most %d", what, n, want)
			}
		}
		ticks("never armed", 0)
		o := newOwned(func() {})
		w.Arm(&o.Timer, clock().Add(time.Second))
		ticks("armed for a second", 2*21)
		w.Arm(&o.Timer, clock().Add(time.Minute))
		w.Disarm(&o.Timer)
		ticks("canceled", 2)
	})
}

// A process that was paused must catch up on many rounds at once.
func TestWheelCatchesUpAfterAStall(t *testing.T) {
	fired := map[int64]int{}
	w := still(never)
	const rounds, stall = 5, 3
	for tick := int64(1); tick <= rounds*slots; tick += 97 {
		o := newOwned(func() { fired[tick]++ })
		w.Arm(&o.Timer, mono.Time(tick))
	}
	w.advance(10)
	w.advance(stall*slots + 5)
	for tick := int64(1); tick <= rounds*slots; tick += 97 {
		want := 0
		if tick <= stall*slots+5 {
			want = 1
		}
		if fired[tick] != want {
			t.Errorf("tick %d fired %d times, want %d", tick, fired[tick], want)
		}
	}
	w.advance(rounds * slots)
	if w.Armed() != 0 {
		t.Errorf("%d timers are left", w.Armed())
	}
}

// A timer can be moved or canceled while other timers of the same tick fire.
func TestWheelChangesBetweenBatches(t *testing.T) {
	const timers = 10 * batch
	w := still(nil)
	fired := make([]int, timers)
	all := make([]*owned, timers)
	for i := range all {
		all[i] = newOwned(func() { fired[i]++ })
		w.Arm(&all[i].Timer, 5)
	}
	calls := 0
	w.config.Between = func() bool { // asked without the lock after each batch
		if calls++; calls == 1 {
			w.Disarm(&all[timers-1].Timer)
			w.Arm(&all[timers-2].Timer, 8)
			w.Arm(&all[timers-3].Timer, 5) // passed: due at the next tick
		}
		return false
	}
	w.advance(5)
	if fired[timers-1] != 0 || fired[timers-2] != 0 || fired[timers-3] != 0 || fired[timers-4] != 1 || w.Armed() != 2 {
		t.Fatalf("after tick 5: %v, %d armed", fired[timers-4:], w.Armed())
	}
	w.advance(7)
	if fired[timers-2] != 0 || fired[timers-3] != 1 {
		t.Errorf("after tick 7: %v", fired[timers-4:])
	}
	w.advance(8)
	if fired[timers-1] != 0 || fired[timers-2] != 1 || w.Armed() != 0 {
		t.Errorf("after tick 8: %v, %d armed", fired[timers-4:], w.Armed())
	}
}

// The wheel pauses so that the owners of timers can catch up. That costs time, but loses no timer.
func TestWheelWaitsForOwnersThatAreBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var behind atomic.Bool
		clock := newClock()
		w := newWheel(clock, usualTick, behind.Load)
		defer w.Stop()
		behind.Store(true)
		var fired atomic.Int64
		deadline := clock().Add(time.Second)
		for range 2 * batch {
			w.Arm(&newOwned(func() { fired.Add(1) }).Timer, deadline)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if n := fired.Load(); n != batch {
			t.Errorf("%d timers fired while the owners were behind, want %d", n, batch)
		}
		behind.Store(false)
		time.Sleep(time.Millisecond)
		synctest.Wait()
		if n := fired.Load(); n != 2*batch {
			t.Errorf("%d timers fired, want %d", n, 2*batch)
		}
	})
}

// Many owners use the wheel at once, while it goes to sleep and wakes up. No timer is lost (the bubble would deadlock),
// and no timer fires after it was canceled.
func TestWheelIsSafeForConcurrentUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock := newClock()
		w := newWheel(clock, time.Millisecond, never)
		var owners sync.WaitGroup
		for i := range 8 {
			owners.Go(func() {
				random := rand.New(rand.NewPCG(2, uint64(i)))
				rang := make(chan struct{}, 1)
				var canceled atomic.Bool
				o := newOwned(func() {
					if canceled.Load() {
						t.Error("fired after it was canceled")
					}
					rang <- struct{}{}
				})
				for range 2_000 {
					w.Arm(&o.Timer, clock().Add(time.Duration(random.IntN(3_000_000))))
					if random.IntN(2) == 0 {
						<-rang
						continue
					}
					time.Sleep(time.Duration(random.IntN(2_000_000)))
					w.Disarm(&o.Timer)
					canceled.Store(true)
					select {
					case <-rang:
					default:
					}
					canceled.Store(false)
				}
			})
		}
		owners.Wait()
		w.Stop()
	})
}

// A timer that is armed just as the empty wheel goes to sleep must still fire, or the bubble would deadlock. The test
// varies the wheel's delay on its way to sleep in order to hit that moment.
func TestWheelWakesUp(t *testing.T) {
	synctest.Test(t, func(*testing.T) {
		clock := newClock()
		fired := make(chan struct{}, 1)
		var round, spins atomic.Int64
		w := newWheel(clock, time.Millisecond, func() bool {
			fired <- struct{}{}
			for range round.Add(1) * 37 % 2_000 {
				spins.Add(1)
			}
			return false
		})
		o := newOwned(func() {})
		for range 20_000 {
			w.Arm(&o.Timer, clock())
			<-fired
		}
		w.Stop()
	})
}

func TestTimersAreSmallAndAllocateNothing(t *testing.T) {
	if n := unsafe.Sizeof(Timer[owned]{}); n > 32 {
		t.Errorf("a timer takes %d bytes, want at most 32", n)
	}
	w := still(never)
	fired := 0
	o := newOwned(func() { fired++ })
	n := testing.AllocsPerRun(1_000, func() {
		w.Arm(&o.Timer, mono.Time(w.cursor+2))
		w.Arm(&o.Timer, mono.Time(w.cursor+1))
		w.advance(w.cursor + 1)
	})
	if n != 0 || fired < 1_000 {
		t.Errorf("arming and firing took %v allocations, want 0; %d fired", n, fired)
	}
}

// TestArmIdle: ArmIdle does not change a timer that is armed.
func TestArmIdle(t *testing.T) {
	w := still(never)
	fired := 0
	o := newOwned(func() { fired++ })
	w.ArmIdle(&o.Timer, 5)
	w.ArmIdle(&o.Timer, 2)
	if w.advance(4); fired != 0 {
		t.Error("it fired at the later one's deadline")
	}
	if w.advance(5); fired != 1 {
		t.Errorf("it fired %d times", fired)
	}
}

// While no timer is near, the wheel wakes at every fourth tick. A timer that is armed meanwhile fires in time.
func TestWheelSkipsEmptySlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock := newClock()
		var reads atomic.Int64
		w := newWheel(func() mono.Time { reads.Add(1); return clock() }, usualTick, never)
		defer w.Stop()
		w.Arm(&newOwned(func() {}).Timer, clock().Add(time.Hour))
		time.Sleep(400 * usualTick)
		if n := reads.Load(); n > 2*(400/maxSleep+2) { // twice for each turn
			t.Errorf("the clock was read %d times in 400 ticks", n)
		}
		fired := make(chan mono.Time, 1)
		o := newOwned(func() { fired <- clock() })
		for i := range 40 {
			time.Sleep(time.Duration(i) * usualTick / 7)
			due := clock().Add(time.Duration(i%5) * usualTick / 2)
			w.Arm(&o.Timer, due)
			if late := (<-fired).Sub(due); late < 0 || late > usualTick {
				t.Errorf("timer %d fired %v late", i, late)
			}
		}
	})
}
