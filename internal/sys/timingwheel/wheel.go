// Package timingwheel has timers for very many owners: the actors of a node, and its connections.
package timingwheel

import (
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

const (
	slots = 8_192 // 204 s of deadlines per round at a tick of 25 ms; later ones go around
	batch = 128   // timers that are fired in a row under the lock
	// maxSleep is how many ticks the wheel sleeps at most while their slots are empty. Waking an idle process costs far
	// more than a tick's work, but only a wheel that wakes notices a stall.
	maxSleep = 4
)

// Wheel is a hashed timing wheel (Varghese and Lauck, 1987, scheme 6). A timer is embedded in its owner, so arming,
// moving and canceling one costs O(1) and no memory.
//
// Time is cut into ticks, from the clock's zero. A timer fires at the first tick at or after its deadline: never early,
// and late by less than a tick plus what the machine is behind. A deadline beyond one round stays in its slot for as
// many rounds as it takes. While no timer is armed nothing runs. After a stall, of the process or of the machine, every
// timer that came due meanwhile fires at once.
//
// There is one lock: it is held for about 50 ns, and sixteen wheels side by side, each with a lock of its own, were no
// faster on two cores (0.5 to 1.0 times, for the slots no longer fit the cache). Only timers that are due at the same
// tick hold it longer: 10 to 20 ms for a million.
type Wheel[T any] struct {
	config Config[T]

	mu      sync.Mutex
	cursor  int64            // the last tick whose slot was visited
	armed   int              // timers
	turning bool             // the next tick comes, or is at work
	stopped bool             // no more timers fire
	rested  invitation.Time  // since when the next tick is waited for
	next    int64            // that tick
	alarm   *time.Timer      // calls turn at that tick
	slots   [slots]*Timer[T] // by their tick
	due     *Timer[T]        // taken from their slots, about to fire
}

// Config is what a wheel is made of.
type Config[T any] struct {
	Now  func() invitation.Time
	Tick time.Duration
	// Expire is called with the owner of a timer whose deadline has come, under the wheel's lock: it may not block or arm
	// a timer. Once Disarm has returned, it is not called any more.
	Expire func(owner *T)
	// Between is called without the lock after each batch of timers that have fired, never twice at a time. While it
	// returns true, the wheel waits, so that the owners can catch up.
	Between func() bool
	// Stall is called when the process was paused for StallAfter or longer, before the timers that came due meanwhile
	// fire. A stall that is up to four ticks shorter may cause a call, too. nil: no call.
	Stall      func(time.Duration)
	StallAfter time.Duration
}

// Timer is one deadline of its owner. It may not be copied once it was armed. All but Owner is guarded by the wheel's
// lock.
type Timer[T any] struct {
	Owner *T // set before it is first armed

	next *Timer[T]
	prev **Timer[T] // what points to this timer; nil: not armed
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

// Arm sets or moves t to a deadline, which is not 0. A deadline that has passed is due at the next tick.
func (w *Wheel[T]) Arm(t *Timer[T], deadline invitation.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.arm(t, deadline)
}

// ArmIdle is Arm for a timer that is not armed; one that is stays as it is.
func (w *Wheel[T]) ArmIdle(t *Timer[T], deadline invitation.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if t.prev == nil {
		w.arm(t, deadline)
	}
}

func (w *Wheel[T]) arm(t *Timer[T], deadline invitation.Time) {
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

// Stop stops the wheel: no more timers fire.
func (w *Wheel[T]) Stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopped = true
}

// tickAfter returns the first tick after a time.
func (w *Wheel[T]) tickAfter(t invitation.Time) int64 { return int64(t)/int64(w.config.Tick) + 1 }

// await schedules the next turn for a tick, at the earliest for the first one after now.
func (w *Wheel[T]) await(now invitation.Time, tick int64) {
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

// turn is a tick.
func (w *Wheel[T]) turn() {
	now := w.config.Now()
	w.mu.Lock()
	late := now.Sub(w.rested)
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

// advance fires what is due up to and including tick now. More than a round behind, each slot is
// visited once.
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
