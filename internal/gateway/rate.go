package gateway

import (
	"math"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// Every frame counts against its connection's rate, except one acknowledgement for each ring and each text that was
// sent to the device. Other users decide how many of these there are, and must not be able to close the connection.

// maxFreeAck is the size in bytes above which an acknowledgement counts, because it must be padded.
const maxFreeAck = 2048

// owedAcks counts what a device has not acknowledged yet.
type owedAcks struct{ rings, texts uint16 }

// add notes a frame to the device. A device cannot save up more than limit acknowledgements of a kind.
func (o *owedAcks) add(down *protocol.Down, limit int) {
	count := &o.texts
	if n := down.Notice; n != nil && n.Remote == invitation.RemoteInvitationReceived {
		count = &o.rings
	} else if !hasText(down.Talk) {
		return
	}
	if int(*count) < min(limit, math.MaxUint16) {
		*count++
	}
}

// takeAck reports whether a frame is an acknowledgement that the device owed.
func (c *conn) takeAck(up *protocol.Up) bool {
	var count *uint16
	switch t := up.Talk; {
	case up.Word != nil && up.Word.Side == invitation.Callee:
		count = &c.owed.rings
	case isAck(t) || t != nil && t.Receipt != nil:
		count = &c.owed.texts
	default:
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if *count == 0 {
		return false
	}
	*count--
	return true
}

// countMessage is countFrame for the last frame of a message, which has size bytes in all.
func (c *conn) countMessage(up *protocol.Up, size int, now mono.Time) (over time.Duration, ok bool) {
	if size <= maxFreeAck && c.takeAck(up) {
		return 0, true
	}
	return c.countFrame(now)
}

// countFrame counts a frame against the connection's rate limit, and returns the time by which the frame is too early.
// It returns false if it has closed the connection for exceeding the limit.
func (c *conn) countFrame(now mono.Time) (over time.Duration, ok bool) {
	limit := c.frameLimit()
	over = c.frames.Overdraw(time.Duration(now), 1, limit)
	if over > 0 {
		c.g.stats.overRate.Add(1)
		if over > limit.BurstTime() {
			c.finish(protocol.Ending{End: invitation.EndRateExceeded}, "")
			return over, false
		}
	}
	return over, true
}
