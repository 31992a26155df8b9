package gateway

import (
	"github.com/ringfleet/ringfleet/internal/wire"
)

// A backlog has the frames that wait for room in a connection's queue. Other users decide how much is sent to a device
// at once: a thousand callers may cancel together, and JSON makes a text up to six times as long. Such a burst does not
// show that the device reads slowly. The frames are not encoded yet, so they share their texts with the invitations.
type backlog struct{ frames []wire.ServerFrame }

// mustWaitLocked reports whether a frame goes to the backlog. A pong never does, because the client uses pongs to check
// its connection.
func (c *conn) mustWaitLocked(f *wire.ServerFrame) bool {
	return c.g.config.Backlog > 0 && f.Pong == nil && (c.backlog != nil || c.halfFullLocked())
}

// halfFullLocked reports whether the queue has reached half of a limit. Below that it has room for any frame.
func (c *conn) halfFullLocked() bool {
	return 2*c.out.frameCount() >= c.g.config.QueueFrames || 2*c.waitingLocked() >= c.g.config.QueueBytes
}

// addBacklogLocked appends a frame to the backlog, and reports whether the backlog is over its limit.
func (c *conn) addBacklogLocked(f *wire.ServerFrame) (full bool) {
	if c.backlog == nil {
		c.backlog = new(backlog)
	}
	c.backlog.frames = append(c.backlog.frames, *f)
	return len(c.backlog.frames) > max(c.g.config.Backlog, burstFor(c.limits.Load()))
}

// refillLocked moves frames from the backlog to the queue while the queue has room.
func (c *conn) refillLocked() {
	for b := c.backlog; c.backlog != nil && !c.halfFullLocked(); {
		if err := c.appendFrame(b.frames[0]); err != nil {
			c.logEncodingError(err)
		}
		b.frames[0] = wire.ServerFrame{}
		if b.frames = b.frames[1:]; len(b.frames) == 0 {
			c.backlog = nil
		}
	}
}
