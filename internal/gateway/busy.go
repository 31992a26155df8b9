package gateway

import (
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// busyRate is how many Busy frames of a user are passed to the backend per second, because each causes a message to
// another node. The burst is ten times that.
const busyRate = 5

// heldBusy has the Busy frames that wait because their user is over busyRate. A Busy frame has no answer, so it cannot
// be rejected. But it replaces all earlier Busy frames, so a connection has at most one entry.
type heldBusy struct {
	mu     sync.Mutex // held while a frame is forwarded, too, so that an earlier frame cannot overtake a later one
	byConn map[uint64]heldFrame
}

type heldFrame struct {
	busy     *invitation.Busy
	received mono.Time
}

// forwardBusy passes a Busy frame to the backend. If the user is over the rate, the frame waits, and a later Busy frame
// may replace it meanwhile.
func (c *conn) forwardBusy(busy *invitation.Busy) {
	held, now := &c.g.heldBusy, c.g.now()
	held.mu.Lock()
	defer held.mu.Unlock()
	if _, waits := held.byConn[c.id]; !waits {
		wait := c.g.admission.busy.Take(time.Duration(now), c.user)
		if wait <= 0 {
			c.forward(protocol.Up{Busy: busy})
			return
		}
		time.AfterFunc(wait, func() { c.g.contain("panic while handling a frame", c.releaseBusy) })
	}
	if held.byConn == nil {
		held.byConn = map[uint64]heldFrame{}
	}
	held.byConn[c.id] = heldFrame{busy, now}
}

// releaseBusy forwards the Busy frame that has waited.
func (c *conn) releaseBusy() {
	held, now := &c.g.heldBusy, c.g.now()
	held.mu.Lock()
	defer held.mu.Unlock()
	frame := held.byConn[c.id]
	delete(held.byConn, c.id)
	c.g.admission.busy.Take(time.Duration(now), c.user)
	c.forward(protocol.Up{
		Busy: &invitation.Busy{For: max(frame.busy.For-now.Sub(frame.received), 0), Response: frame.busy.Response},
	})
}
