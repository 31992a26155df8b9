// Package ratelimit has the token bucket with which the node, the relay and the Go SDK limit rates.
//
// The package reads no clock, so the pure machines can use a [Bucket]. Each method takes the argument `now`, which is
// the time since any fixed moment in the past.
package ratelimit

import (
	"math/bits"
	"sync/atomic"
	"time"
)

// A Limit is a sustained rate, which must be more than 0, and the number of tokens that may be taken at once.
type Limit struct {
	PerSecond float64
	Burst     int
}

// longestRefill keeps the times of a bucket from overflowing if a rate is tiny or a burst is huge. It is 36 years.
const longestRefill = 1 << 60

// refill returns the time in which a bucket gains n tokens.
func (l Limit) refill(n int) time.Duration {
	perToken := min(float64(time.Second)/l.PerSecond, float64(int64(longestRefill)>>bits.Len(uint(l.Burst))))
	return time.Duration(min(float64(n)*perToken, 2*longestRefill))
}

// BurstTime returns the time in which an empty bucket becomes full.
func (l Limit) BurstTime() time.Duration { return l.refill(l.Burst) }

// A Bucket is a token bucket that is stored as one number, the time at which it is full again. This is the generic cell
// rate algorithm (ITU-T I.371). The zero value is full. A Bucket is not safe for concurrent use.
type Bucket struct{ fullAt time.Duration }

// Take takes n tokens and returns 0. If there are too few, it takes none, and returns how long the caller must wait.
func (b *Bucket) Take(now time.Duration, n int, limit Limit) (wait time.Duration) {
	after := *b
	if wait = after.Overdraw(now, n, limit); wait == 0 {
		*b = after
	}
	return wait
}

// Overdraw is like Take, but takes the tokens even if there are too few. So the result grows for as long as a sender
// exceeds the limit.
func (b *Bucket) Overdraw(now time.Duration, n int, limit Limit) (over time.Duration) {
	b.fullAt = max(b.fullAt, now) + limit.refill(n)
	return max(0, b.fullAt-now-limit.BurstTime())
}

// Full reports whether no token is missing, so that the bucket behaves like a new bucket.
func (b Bucket) Full(now time.Duration) bool { return b.fullAt <= now }

// Shared is a [Bucket] that is safe for concurrent use. The zero value is full.
type Shared struct{ fullAt atomic.Int64 }

// Take is [Bucket.Take].
func (s *Shared) Take(now time.Duration, n int, limit Limit) (wait time.Duration) {
	return s.update(func(b Bucket) (Bucket, time.Duration) {
		wait := b.Take(now, n, limit)
		return b, wait
	})
}

// Overdraw is [Bucket.Overdraw].
func (s *Shared) Overdraw(now time.Duration, n int, limit Limit) (over time.Duration) {
	return s.update(func(b Bucket) (Bucket, time.Duration) {
		over := b.Overdraw(now, n, limit)
		return b, over
	})
}

func (s *Shared) update(change func(Bucket) (Bucket, time.Duration)) time.Duration {
	for {
		before := s.fullAt.Load()
		after, result := change(Bucket{time.Duration(before)})
		if s.fullAt.CompareAndSwap(before, int64(after.fullAt)) {
			return result
		}
	}
}
