package moves_test

import (
	"slices"
	"time"
)

// This file has the excuses of the judge. Each of them is a limit in docs/guarantees.md or docs/races.md.

const (
	// recovery is the published time that the nodes need after a pause, or after long queues.
	recovery = 15 * time.Second
	// outOfReach is the published time after which a node that handles no message is no longer waited for.
	outOfReach = time.Minute
)

// cause is the kind of a trouble.
type cause int

const (
	overload cause = iota // more devices change at once than the nodes can handle promptly
	blockage              // a node stalls, or all queues are long
	loss                  // a node is killed, or must send its devices away in a hurry
)

// trouble is a period in which delays are excused. It never excuses the loss of a call.
type trouble struct {
	cause   cause
	endedAt time.Time // zero: it goes on
	// settledAt is when the nodes had kept up for the time of the recovery; zero: they have not yet.
	settledAt time.Time
}

// stall is a period in which a node handles no message.
type stall struct {
	node        string
	from, until time.Time     // until is zero while it goes on
	newsTime    time.Duration // the longest time that the news of a login may have needed when the stall began
}

// drain is a graceful stop of a node.
type drain struct {
	node  string
	from  time.Time
	calm  bool // the nodes were not behind when it began
	done  chan struct{}
	until time.Time // zero: it goes on. The world's mutex guards it
}

// beginTrouble notes a trouble, and returns the function that ends it.
func (w *world) beginTrouble(c cause) (end func()) {
	t := &trouble{cause: c}
	w.locked(func() { w.troubles = append(w.troubles, t) })
	return func() {
		w.locked(func() { t.endedAt = time.Now() })
		w.after(recovery, func() {
			for w.KeptUpFor() < recovery {
				if !w.sleep(time.Second) {
					return
				}
			}
			w.locked(func() { t.settledAt = time.Now() })
		})
	}
}

// noteOverload notes that many devices change at once, now and again after a time.
func (w *world) noteOverload(length time.Duration) { w.after(length, w.beginTrouble(overload)) }

// hadSince reports whether a trouble with one of the causes, or its recovery, has lasted beyond a time.
func (w *world) hadSince(at time.Time, causes ...cause) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.troubles, func(t *trouble) bool {
		lasted := t.settledAt.IsZero() || t.settledAt.After(at)
		return lasted && slices.Contains(causes, t.cause)
	})
}

func (w *world) hadTroubleSince(at time.Time) bool { return w.hadSince(at, overload, blockage, loss) }

// wasIdleSince reports whether there was no trouble from a time until now, and no message has waited in a queue.
func (w *world) wasIdleSince(at time.Time) bool {
	return !w.hadTroubleSince(at) && w.IdleFor() >= time.Since(at)
}

// wasBehindSince reports whether two nodes may have been a second behind, from a time until now.
func (w *world) wasBehindSince(at time.Time) bool {
	return w.hadSince(at, blockage) || w.KeptUpFor() < time.Since(at)+recovery
}

// newsTime returns how long the other nodes may need to learn of a login now.
func (w *world) newsTime() time.Duration {
	if w.wasBehindSince(time.Now()) {
		return 2*time.Second + 2*w.LongestWait()
	}
	return 2 * time.Second
}

// wasStranded reports whether the device has connected to a node that then handled no message for a minute. The other
// nodes cannot learn of that connection.
func (d *device) wasStranded() bool {
	w := d.world
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.stalls, func(s *stall) bool {
		until := s.until
		if until.IsZero() {
			until = time.Now()
		}
		unannounced := func(a arrival) bool {
			return a.node == s.node && a.at.After(s.from.Add(-s.newsTime)) && a.at.Before(until)
		}
		return until.Sub(s.from) >= outOfReach && slices.ContainsFunc(d.arrivals[1:], unannounced)
	})
}

// drainAt returns the drain that was the only reason for a delay from a time until now, or nil. The devices of a node
// may arrive after it has stopped, so a drain is judged for ten more seconds.
func (w *world) drainAt(at time.Time) (found *drain) {
	w.locked(func() {
		if len(w.drains) == 0 {
			return
		}
		d := w.drains[len(w.drains)-1]
		lasts := d.until.IsZero() || at.Before(d.until.Add(10*time.Second))
		if d.calm && !at.Before(d.from) && lasts {
			found = d
		}
	})
	if found == nil || w.hadTroubleSince(found.from) {
		return nil
	}
	return found
}

// awaitQuiet waits until each drain and each trouble has ended.
func (w *world) awaitQuiet() {
	for _, d := range w.drains {
		<-d.done
	}
	for w.hasTrouble() {
		time.Sleep(time.Second)
	}
}

func (w *world) hasTrouble() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.troubles, func(t *trouble) bool { return t.endedAt.IsZero() })
}

// distance returns the round trip between two nodes.
func (w *world) distance() (d time.Duration) {
	w.locked(func() { d = w.roundTrip })
	return d
}
