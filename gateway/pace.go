package gateway

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// A process that wakes for each frame finds the processor's caches cold, and needs three times the CPU time of a
// saturated one for it. So a poller with frequent input is paced: it wakes every paceInterval, and handles all that has
// arrived.
const (
	paceInterval = time.Millisecond // by how much a frame may be delayed
	paceWindow   = 100 * time.Millisecond
	paceEvents   = 150 // in a window; with fewer, most wake-ups would find one event or none
)

// A poller that wakes late has waited for a processor. Then CPU time is scarce, and longer intervals save it; see
// [BatchScheduler].
const (
	batchInterval = 10 * time.Millisecond
	batchEvents   = 30 // in a window; with fewer the batches end
	lateAfter     = 500 * time.Microsecond
	sampleWakes   = 200 // how many wake-ups are counted for a decision, at most
	lateToBegin   = 20  // of these; with free processors up to 4 are late, with saturated ones some 40
	lateToStay    = 10
)

// longestInterval returns batchInterval, or less if the shedder could take that for overload. maxDelay is
// Config.MaxDelay.
func longestInterval(maxDelay time.Duration) time.Duration {
	if maxDelay <= 0 {
		return batchInterval
	}
	return min(batchInterval, maxDelay/10)
}

// pace decides when a poller wakes, by its recent events and wake-ups.
type pace struct {
	longest time.Duration // the interval of batches; up to paceInterval: there are none

	since  invitation.Time // when the window began
	events int             // in the window
	paced  bool

	due         invitation.Time // of the next wake-up; 0: none
	wakes, late int             // since the last decision
	batches     bool            // the poller wakes at the longest interval
}

// woke counts a wake-up.
func (p *pace) woke(now invitation.Time, mayBatch bool) {
	if took := now.Sub(p.since); took >= paceWindow {
		p.paced = took < 2*paceWindow && (p.events >= paceEvents || p.batches && p.events >= batchEvents)
		p.since, p.events = now, 0
	}
	if !p.paced || !mayBatch || p.longest <= paceInterval {
		p.batches = false
		return
	}
	if p.due != 0 && now.Sub(p.due) > lateAfter {
		p.late++
	}
	if p.wakes++; p.wakes == sampleWakes || p.late == lateToBegin {
		p.batches = p.late == lateToBegin || p.batches && p.late >= lateToStay
		p.wakes, p.late = 0, 0
	}
}

// next returns the time until the next wake-up; 0: the next event causes it.
func (p *pace) next(now invitation.Time) time.Duration {
	wait := paceInterval - time.Duration(now)%paceInterval
	switch {
	case !p.paced:
		p.due = 0
		return 0
	case p.batches:
		wait = p.longest
	}
	p.due = now.Add(wait)
	return wait
}
