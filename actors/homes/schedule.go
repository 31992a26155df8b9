package homes

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/pace"
)

// A change of members can concern a million homes. Putting them into the pacer's queues takes seconds, and the actors
// need the pacer's lock, too. So all passes together schedule one batch at a time, and let the actors run in between.

const (
	scheduleBatch = 512
	// schedulePause is the longest wait for the actors after a batch. A batch takes about as long.
	schedulePause = 5 * time.Millisecond
)

// schedule wakes homes when they get a turn.
func (h *Host) schedule(devices []facts.Device, view *home.View, class pace.Class) {
	for batch := range slices.Chunk(devices, scheduleBatch) {
		h.scheduling <- struct{}{}
		for _, d := range batch {
			h.pacer.Schedule(d, view.Owner(d.User), class)
		}
		if len(batch) == scheduleBatch {
			h.letActorsRun()
		}
		<-h.scheduling
	}
}

func (h *Host) letActorsRun() {
	haveRun := make(chan struct{})
	h.system.Enqueue(func() { close(haveRun) })
	select {
	case <-haveRun:
	case <-time.After(schedulePause):
	case <-h.halted:
	}
}
