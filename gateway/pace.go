package gateway

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// A process that wakes for each frame finds the processor's caches cold, and needs three times the CPU time of a saturated one for
// it. So a poller with frequent input is paced: it wakes every paceInterval, and handles all that has arrived.
const (
	paceInterval = time.Millisecond // by how much a frame may be delayed
	paceWindow   = 100 * time.Millisecond
	paceEvents   = 150 // in a window; with fewer, most wake-ups would find one event or none
)

// pace decides whether a poller is paced, by the events of the last window.
type pace struct {
	since  invitation.Time // when the window began
	events int
	paced  bool
}

// add counts events, and reports whether to pace the poller.
func (p *pace) add(now invitation.Time, events int) bool {
	if took := now.Sub(p.since); took >= paceWindow {
		*p = pace{since: now, paced: p.events >= paceEvents && took < 2*paceWindow}
	}
	p.events += events
	return p.paced
}
