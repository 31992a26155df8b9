package homes

import (
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/mono"
)

// A node can lose most of its connections at once, for example because its load balancer restarts. The devices then
// return as fast as the nodes can log them in. If their homes announced each absence meanwhile, that would take longer.

// A surge has at least these numbers.
const (
	surgeDisconnects = 1_000 // in a second
	surgeArrivals    = 100   // in a second
	surgeMoving      = 1_000 // devices that are moving at the same time
)

// surgeTime is how long a rate stays high after it was last reached.
const surgeTime = 2 * time.Second

// rate notices that events happen often.
type rate struct {
	mu        sync.Mutex
	since     mono.Time // the start of the current second
	count     int       // in that second
	highUntil mono.Time
}

// add counts an event. The rate is high from perSecond events on.
func (r *rate) add(now mono.Time, perSecond int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now >= r.since.Add(time.Second) {
		r.since, r.count = now, 0
	}
	if r.count++; r.count >= perSecond {
		r.highUntil = now.Add(surgeTime)
	}
}

func (r *rate) high(now mono.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return now < r.highUntil
}

// surging implements [home.Step.Surging].
func (h *Host) surging() bool {
	now := h.Now()
	if h.Moving() < surgeMoving {
		return false
	}
	return h.arrivals.high(now) || h.disconnects.high(now)
}
