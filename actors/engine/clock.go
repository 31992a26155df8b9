package engine

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/mono"
)

// Clock returns the node's monotonic time. Implementations must be safe for concurrent use, must never go backwards and
// must never return 0, which means "never".
type Clock interface {
	Now() mono.Time
}

// startTime is the time of a new clock. It is large, so that events that happened on other nodes before this node
// started still have a positive time. It is a whole number of the usual ticks, so that tests can expect exact
// deadlines.
const startTime = 10_000 * time.Hour

// NewClock returns a clock that follows the process's monotonic clock, so that a step of the wall clock does not change
// it. In a synctest bubble it follows the time of the bubble.
func NewClock() Clock { return monotonic{start: time.Now().Add(-startTime)} }

type monotonic struct{ start time.Time }

// Now implements Clock.
func (c monotonic) Now() mono.Time { return mono.Time(time.Since(c.start)) }
