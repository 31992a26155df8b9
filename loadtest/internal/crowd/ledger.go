package crowd

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// state is the state of a call that the run wants to hold.
type state uint8

const (
	wanted     state = iota // it is not set up
	held                    // it must last
	dropped                 // it has ended, although it had to last
	orphaned                // one of its phones was killed, so it must end
	lost                    // it was orphaned, and has ended as promised
	overstayed              // it was orphaned or had to expire, and has not ended in time
	sampled                 // the run hangs it up
	expiring                // it has rung, and has expired on one phone
	expired                 // it has expired on both phones
	resting                 // the pair has no call, and needs none
	ending                  // it has reached its length, and the run hangs it up
	dialing                 // it replaces a call that has ended, and is not set up
	states
)

// ledger has the states of the held calls. It is safe for concurrent use.
type ledger struct {
	mu       sync.Mutex
	calls    []state  // by pair
	serials  []uint32 // by pair: how many held calls it has begun after the set-up
	counts   [states]int
	earliest time.Time // an orphaned call must last until then
}

// newLedger returns a ledger in which the first pairs want a call, and the other pairs rest.
func newLedger(calls, pairs int) *ledger {
	l := &ledger{calls: make([]state, pairs), serials: make([]uint32, pairs), counts: [states]int{wanted: pairs}}
	for p := calls; p < pairs; p++ {
		l.set(pair(p), resting)
	}
	return l
}

// set changes a state. The mutex is held.
func (l *ledger) set(p pair, to state) {
	l.counts[l.calls[p]]--
	l.counts[to]++
	l.calls[p] = to
}

func (l *ledger) count(s state) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.counts[s]
}

func (l *ledger) state(p pair) state {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.calls[p]
}

// serial returns the serial number of a pair's current call. It is 0 for a pair that never has a held call.
func (l *ledger) serial(p pair) uint32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if int(p) >= len(l.serials) {
		return 0
	}
	return l.serials[p]
}

// change changes the state of one call, and reports whether it was in the state `from`.
func (l *ledger) change(p pair, from, to state) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.calls[p] != from {
		return false
	}
	if to == dialing {
		l.serials[p]++
	}
	l.set(p, to)
	return true
}

// hold records that a call is set up. A sweep may have found its end already.
func (l *ledger) hold(p pair) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.calls[p] == wanted || l.calls[p] == dialing {
		l.set(p, held)
	}
}

// end records that one side of a call had ended by the given time, and returns the call's new state. The result `news`
// is false if the call had its verdict already.
func (l *ledger) end(p pair, serial uint32, end client.CallEnd, by time.Time) (_ state, news bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if serial != l.serials[p] {
		return l.calls[p], false
	}
	to := dropped
	switch l.calls[p] {
	case wanted, dialing, held:
	case orphaned:
		if end.Reason == invitation.CallLost && !by.Before(l.earliest) {
			to = lost
		}
	default:
		return l.calls[p], false
	}
	l.set(p, to)
	return to, true
}

// stopRinging records the outcome of a ringing call on one of its phones. It reports whether this is the call's first
// expiry.
func (l *ledger) stopRinging(p pair, reason invitation.Reason) (first bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch was := l.calls[p]; {
	case reason != invitation.Expired:
		l.set(p, dropped)
	case was == wanted || was == held:
		l.set(p, expiring)
		return true
	case was == expiring:
		l.set(p, expired)
	}
	return false
}

// orphan marks the held calls that lose a phone, and returns them.
func (l *ledger) orphan(earliest time.Time, losesPhone func(pair) bool) (orphans []pair) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.earliest = earliest
	for p := range pair(len(l.calls)) {
		if l.calls[p] == held && losesPhone(p) {
			l.set(p, orphaned)
			orphans = append(orphans, p)
		}
	}
	return orphans
}

// move changes the state of up to n calls, and returns them. It picks them at random, because a fixed stride could
// always pick the same node.
func (l *ledger) move(from, to state, n int) (moved []pair) {
	l.mu.Lock()
	defer l.mu.Unlock()
	left := l.counts[from]
	for p := range pair(len(l.calls)) {
		if l.calls[p] != from {
			continue
		}
		if rand.N(left) < n-len(moved) {
			l.set(p, to)
			moved = append(moved, p)
		}
		left--
	}
	return moved
}
