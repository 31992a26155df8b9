package envelope

import (
	"strings"
	"sync"
	"time"
)

const (
	// gapTime is how long an end waits for a frame that another message has overtaken.
	gapTime = time.Second
	// maxEarly and maxEarlyBytes limit the frames that wait for an earlier frame. A further one counts as lost.
	maxEarly      = 1024
	maxEarlyBytes = 1 << 20
)

// Counts is what one end knows about a tunnel. It puts the frames of the other end in order.
type Counts struct {
	ID             string
	Sent, Received uint64 // frames
	Confirmed      uint64 // the sent frames that the other end has received

	announced  uint64            // the frames that the other end has sent
	closing    bool              // its Close has arrived
	early      map[uint64]string // by number
	earlyBytes int
	gap        *time.Timer // nil: no frame is missing
}

// Message returns a message of the tunnel, and counts it if it is a frame.
func (c *Counts) Message(kind Kind, text string) Message {
	if kind == Frame {
		c.Sent++
	}
	return Message{Kind: kind, ID: c.ID, Sent: c.Sent, Received: c.Received, Text: text}
}

// Count counts a message of the other end, and calls pass with each frame that is now due.
func (c *Counts) Count(m Message, pass func(frame string)) {
	c.Confirmed = max(c.Confirmed, m.Received)
	c.announced = max(c.announced, m.Sent)
	c.closing = c.closing || m.Kind == Close
	if m.Kind != Frame || m.Sent <= c.Received {
		return
	}
	if m.Sent > c.Received+1 {
		c.hold(m)
		return
	}
	c.stopWaiting()
	for frame, ok := m.Text, true; ok; frame, ok = c.takeNext() {
		c.Received++
		pass(frame)
	}
}

// Closed reports whether the other end has closed the tunnel, and all its frames have arrived.
func (c *Counts) Closed() bool { return c.closing && c.Received >= c.announced }

// AwaitMissing calls lost if the next frame is missing, and does not arrive in time. mu guards c, and is held during
// both calls.
func (c *Counts) AwaitMissing(mu sync.Locker, lost func()) {
	if c.gap != nil || c.Received >= c.announced {
		return
	}
	var gap *time.Timer
	gap = time.AfterFunc(gapTime, func() {
		mu.Lock()
		defer mu.Unlock()
		if c.gap == gap {
			lost()
		}
	})
	c.gap = gap
}

// Discard drops the early frames of a tunnel that has ended, and stops waiting for the missing ones.
func (c *Counts) Discard() {
	c.stopWaiting()
	c.early, c.earlyBytes = nil, 0
}

func (c *Counts) hold(m Message) {
	_, isDuplicate := c.early[m.Sent]
	isFull := len(c.early) == maxEarly || c.earlyBytes+len(m.Text) > maxEarlyBytes
	if isDuplicate || isFull {
		return
	}
	if c.early == nil {
		c.early = map[uint64]string{}
	}
	c.early[m.Sent] = strings.Clone(m.Text) // the text may be part of a larger one
	c.earlyBytes += len(m.Text)
}

func (c *Counts) takeNext() (frame string, ok bool) {
	frame, ok = c.early[c.Received+1]
	delete(c.early, c.Received+1)
	c.earlyBytes -= len(frame)
	if len(c.early) == 0 {
		c.early = nil
	}
	return frame, ok
}

func (c *Counts) stopWaiting() {
	if c.gap != nil {
		c.gap.Stop()
		c.gap = nil
	}
}
