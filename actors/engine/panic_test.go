package engine

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/mono"
)

// A panic inside a shard fails that message alone: the lock is free, and the panic is counted. The test causes the
// panic with two keys that cannot be compared.
func TestPanicInAShard(t *testing.T) {
	bubble(t, Options{}, func(t *testing.T, sys *System) {
		var handled atomic.Int32
		dir := NewDirectory(sys, DirectoryOptions[any]{
			Activate: func(any, any) Behavior { return &funcs{receive: func(*Context, any) { handled.Add(1) }} },
			Hash: func(key any) uint64 {
				if key == "no hash" {
					panicOnPurpose()
				}
				return 7
			},
		})
		if err := dir.Tell([]int{1}, "first"); err != nil {
			t.Fatal(err)
		}
		for _, key := range []any{[]int{2}, "no hash"} {
			for _, tell := range []func(any, any) error{dir.Tell, dir.TellAlways} {
				if err := tell(key, "bad"); !errors.Is(err, ErrPanic) {
					t.Errorf("a message for %v: got %v, want ErrPanic", key, err)
				}
			}
			if dir.TellLive(key, "bad") {
				t.Errorf("TellLive has accepted a message for %v", key)
			}
		}
		if err := dir.Tell("good", "second"); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if panics := sys.Stats().Panics; panics != 6 || handled.Load() != 2 {
			t.Errorf("%d panics and %d handled messages, want 6 and 2", panics, handled.Load())
		}
	})
}

// jumpingClock is a clock that a test can advance suddenly, which is how time looks to a process after a pause.
type jumpingClock struct {
	Clock
	ahead atomic.Int64
}

func (c *jumpingClock) Now() mono.Time { return c.Clock.Now() + mono.Time(c.ahead.Load()) }

// The callbacks of a system run on its own goroutines. Their panics do not end the process, and deadlines still expire.
func TestPanicInCallbacksOfTheSystem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stalls, ticks atomic.Int32
		clock := &jumpingClock{Clock: NewClock()}
		sys := New(Options{Clock: clock, Flush: panicOnPurpose, Stall: func(time.Duration) {
			stalls.Add(1)
			panicOnPurpose()
		}})
		dir := NewDirectory(sys, DirectoryOptions[int]{Activate: func(int, any) Behavior {
			return &funcs{receive: func(c *Context, msg any) {
				if _, ok := msg.(Tick); ok {
					ticks.Add(1)
				} else {
					c.Arm(c.Now().Add(time.Second))
				}
			}}
		}})
		sys.Enqueue(panicOnPurpose)
		tell(t, dir, 1, "arm")
		synctest.Wait()
		clock.ahead.Store(int64(time.Minute))
		time.Sleep(2 * time.Second)
		if stalls.Load() != 1 || ticks.Load() != 1 || sys.Stats().Panics < 3 {
			t.Errorf("%d stalls, %d ticks, %+v; want one stall, one tick and the panics", stalls.Load(), ticks.Load(),
				sys.Stats())
		}
		if err := sys.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
