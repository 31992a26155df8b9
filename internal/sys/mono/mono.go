// Package mono has the time of the state machines, which never read a clock themselves.
package mono

import "time"

// Time is a point on one node's monotonic clock, in nanoseconds since an arbitrary origin. Times of two nodes are
// unrelated: between nodes a deadline is sent as the remaining time. The zero Time means "never" for optional
// deadlines.
type Time int64

// Add returns the time d after t.
func (t Time) Add(d time.Duration) Time { return t + Time(d) }

// Sub returns the time from u to t.
func (t Time) Sub(u Time) time.Duration { return time.Duration(t - u) }

// Earliest returns the earlier of two deadlines, either of which may be zero, "never".
func Earliest(a, b Time) Time {
	if a == 0 || (b != 0 && b < a) {
		return b
	}
	return a
}

// minRemaining is the remaining time after a deadline has passed. It is not 0, because 0 would mean that the remaining
// time is unknown.
const minRemaining = time.Microsecond

// Left returns the time until end, for use in a message. The result is at least a microsecond, because 0 would mean
// that the time is unknown, and a shorter time cannot be encoded.
func Left(end, now Time) time.Duration { return max(minRemaining, end.Sub(now)) }
