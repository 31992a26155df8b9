// Package timingwheel provides timers for large numbers of owners: the actors of a node, and its connections.
package timingwheel

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/mono"
)

const (
	slots = 8_192 // one round covers 204 s at a tick of 25 ms; later deadlines wrap around
	batch = 128   // timers that are fired in a row under the lock
	// maxSleep is the maximum number of ticks that the wheel sleeps through while their slots are empty. Sleeping longer
	// would save CPU, because waking an idle process costs far more than a tick's work. But the wheel can notice a stall
	// only when it wakes.
	maxSleep = 4
)

// Wheel is a hashed timing wheel (Varghese and Lauck, 1987, scheme 6). A timer is embedded in its owner, so arming,
// moving and canceling one costs O(1) and no memory.
//
// Time is divided into ticks, starting at the clock's zero. A timer fires at the first tick at or after its deadline.
// It never fires early, and it is late by less than one tick plus any scheduling delay. A deadline that is more than
// one round away stays in its slot for as many rounds as necessary. While no timer is armed, nothing runs. After a
// pause of the process or the machine, all timers that became due during the pause fire immediately.
//
// The wheel has a single lock, which is held for about 50 ns. Sixteen wheels with separate locks were no faster on two
// cores (0.5 to 1.0 times the speed), because their slots no longer fit in the cache. The lock is held longer only when
// many timers are due at the same tick: 10 to 20 ms for a million.
type Wheel[T any] struct {
	config Config[T]

	mu      sync.Mutex
	cursor  int64            // the last tick whose slot was visited
	armed   int              // the number of armed timers
	totals  Totals           // since the start
	turning bool             // a turn is scheduled or running
	stopped bool             // no more timers fire
	rested  mono.Time        // when the wait for the next tick began
	next    int64            // the tick that is being waited for
	alarm   *time.Timer      // calls turn when the tick `next` is reached
	slots   [slots]*Timer[T] // by their tick
	due     *Timer[T]        // taken from their slots, about to fire

	// PausedAt reads these times without the lock.
	waitsSince atomic.Int64 // the same as rested while the wheel waits for its next turn; otherwise 0
	pausedAt   atomic.Int64 // the start of the last long pause that a turn has noticed
}

// Config configures a [Wheel].
type Config[T any] struct {
	Now  func() mono.Time
	Tick time.Duration
	// Expire is called with the owner of a timer that is due. It runs under the wheel's lock, so it must not block or arm
	// a timer. It is not called for a timer after Disarm has returned.
	Expire func(owner *T)
	// Between is called without the lock after each batch of timers that have fired, never concurrently. While it returns
	// true, the wheel waits, so that the owners can catch up.
	Between func() bool
	// Stall is called when the process was paused for StallAfter or longer, before the timers that came due meanwhile
	// fire. It may also be called for a pause that is up to four ticks shorter than StallAfter. Stall may be nil.
	Stall      func(time.Duration)
	StallAfter time.Duration
	// LongPause is the shortest pause that [Wheel.PausedAt] reports.
	LongPause time.Duration
}

// Timer is one deadline of its owner. It must not be copied after it has been armed. All fields except Owner are
// guarded by the wheel's lock.
type Timer[T any] struct {
	Owner *T // set before it is first armed

	next *Timer[T]
	prev **Timer[T] // the pointer to this timer in its list; nil if it is not armed
	tick int64      // when it fires
}

// New returns a wheel without timers.
func New[T any](config Config[T]) *Wheel[T] {
	w := &Wheel[T]{config: config}
	w.cursor = w.passed()
	return w
}

// passed returns the last tick that has passed.
func (w *Wheel[T]) passed() int64 { return int64(w.config.Now()) / int64(w.config.Tick) }

// Arm sets or moves t to a deadline, which must not be 0. A deadline that has passed is due at the next tick.
func (w *Wheel[T]) Arm(t *Timer[T], deadline mono.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.arm(t, deadline)
}

// ArmIdle is like Arm, but it does nothing if t is already armed.
func (w *Wheel[T]) ArmIdle(t *Timer[T], deadline mono.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if t.prev == nil {
		w.arm(t, deadline)
	}
}

func (w *Wheel[T]) arm(t *Timer[T], deadline mono.Time) {
	tick := max(int64(deadline-1)/int64(w.config.Tick)+1, w.cursor+1) // rounded up
	if t.prev != nil && t.tick == tick {
		return
	}
	if t.prev != nil {
		w.remove(t)
	}
	t.tick = tick
	t.link(&w.slots[tick%slots])
	w.armed++
	w.totals.Set++
	switch {
	case w.stopped:
	case !w.turning:
		w.turning, w.rested = true, w.config.Now()
		w.await(w.rested, 0)
	case tick < w.next:
		now := w.config.Now()
		if w.tickAfter(now) < w.next && w.alarm.Stop() { // otherwise the next turn is the earliest possible one
			w.await(now, tick)
		}
	}
}

// Disarm cancels t. It does nothing if t is not armed.
func (w *Wheel[T]) Disarm(t *Timer[T]) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if t.prev != nil {
		w.remove(t)
	}
}

// Armed returns how many timers are armed.
func (w *Wheel[T]) Armed() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.armed
}

// Totals count the work of a wheel.
type Totals struct {
	Set   uint64 // how often a timer was set, or moved to another tick
	Fired uint64
}

// Totals returns the counts since the wheel was created.
func (w *Wheel[T]) Totals() Totals {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.totals
}

// Stop stops the wheel: no more timers fire.
func (w *Wheel[T]) Stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopped = true
}

// tickAfter returns the first tick after a time.
func (w *Wheel[T]) tickAfter(t mono.Time) int64 { return int64(t)/int64(w.config.Tick) + 1 }

// await schedules the next turn for a tick, but not before the first tick after now.
func (w *Wheel[T]) await(now mono.Time, tick int64) {
	w.waitsSince.Store(int64(w.rested))
	w.next = max(tick, w.tickAfter(now))
	w.alarm = time.AfterFunc(time.Duration(w.next)*w.config.Tick-time.Duration(now), w.turn)
}

// nextUsed returns the next tick whose slot has timers, within maxSleep.
func (w *Wheel[T]) nextUsed() int64 {
	tick := w.cursor + 1
	for tick < w.cursor+maxSleep && w.slots[tick%slots] == nil {
		tick++
	}
	return tick
}

// PausedAt returns when the last long pause of the process began, or 0 if there was none. Unlike Config.Stall it does
// not depend on the wheel's goroutine being the first to run after the pause.
func (w *Wheel[T]) PausedAt(now mono.Time) mono.Time {
	if since := mono.Time(w.waitsSince.Load()); since != 0 && now.Sub(since) >= w.config.LongPause {
		return since
	}
	return mono.Time(w.pausedAt.Load())
}

// turn handles one tick.
func (w *Wheel[T]) turn() {
	now := w.config.Now()
	w.mu.Lock()
	late := now.Sub(w.rested)
	w.pausedAt.Store(int64(w.PausedAt(now)))
	w.waitsSince.Store(0)
	w.mu.Unlock()
	if w.config.Stall != nil && late >= w.config.StallAfter {
		w.config.Stall(late)
	}
	w.advance(int64(now) / int64(w.config.Tick))
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.turning = w.armed > 0 && !w.stopped; w.turning {
		w.rested = w.config.Now()
		w.await(w.rested, w.nextUsed())
	}
}

// advance fires the timers that are due up to and including the tick now. If the wheel is more than a round behind, it
// visits each slot only once.
func (w *Wheel[T]) advance(now int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.cursor = max(w.cursor, now-slots); w.cursor < now; {
		w.cursor++
		w.collect(&w.slots[w.cursor%slots], now)
		for w.due != nil && !w.stopped {
			w.fire()
			w.mu.Unlock() // let others arm and disarm
			for w.config.Between() {
				time.Sleep(time.Millisecond)
			}
			w.mu.Lock()
		}
	}
}

// collect moves the timers of a slot that are due to w.due.
func (w *Wheel[T]) collect(slot **Timer[T], now int64) {
	for t := *slot; t != nil; {
		next := t.next
		if t.tick <= now {
			t.unlink()
			t.link(&w.due)
		}
		t = next
	}
}

// fire fires up to a batch of the timers in w.due.
func (w *Wheel[T]) fire() {
	for range batch {
		t := w.due
		if t == nil {
			return
		}
		w.remove(t)
		w.totals.Fired++
		w.config.Expire(t.Owner)
	}
}

func (w *Wheel[T]) remove(t *Timer[T]) {
	t.unlink()
	w.armed--
}

func (t *Timer[T]) link(head **Timer[T]) {
	t.next, t.prev = *head, head
	if t.next != nil {
		t.next.prev = &t.next
	}
	*head = t
}

func (t *Timer[T]) unlink() {
	*t.prev = t.next
	if t.next != nil {
		t.next.prev = t.prev
	}
	t.next, t.prev = nil, nil
}
