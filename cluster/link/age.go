package link

import (
	"encoding/binary"
	"fmt"
	"math"
	"sync"
	"time"
)

// The sender stamps envelopes with its clock when it queues them. The receiver keeps the lowest recent difference
// between a stamp and its own clock, which is the offset of the clocks plus the shortest transmission time. If the
// difference of a later stamp exceeds that, the message was delayed by the excess: in the queue, by the network, or in
// a buffer of either node.

const (
	stampSize = 8
	// stampEvery is how long a stamp is reused for further envelopes.
	stampEvery = 10 * time.Millisecond
	// tolerance is subtracted from the measured delay, so that no deadline comes early. It exceeds the errors of the
	// stamps and of the clock offset.
	tolerance = 50 * time.Millisecond
	// window is the minimum time for which a difference is remembered. The maximum is two windows. With this value, clocks
	// may drift apart by 300 ppm before messages seem older than they are. The age of a message is correct if its delay is
	// shorter than a window.
	window = time.Minute
)

// ticks is a time on a node's clock, in microseconds; 0: none.
type ticks int64

// validClock reports whether a stamp is in the range of a clock.
func validClock(stamp uint64) bool {
	return stamp != 0 && stamp <= math.MaxInt64/uint64(time.Microsecond)
}

func (t ticks) sub(u ticks) time.Duration { return time.Duration(t-u) * time.Microsecond }

// now returns the time of this node's clock, for stamps.
func (s *Stream) now() ticks { return ticks(time.Since(s.clockStart)/time.Microsecond) + 1 }

// clockOffset measures the difference between this node's clock and a peer's, for one start of the peer.
type clockOffset struct {
	boot uint64

	mu           sync.Mutex
	since        ticks         // when the current window began; 0: no stamp has arrived
	lowest       time.Duration // the lowest difference in the current window
	lowestBefore time.Duration // the lowest difference in the previous window
}

// observe adds the difference of a stamp that arrives now, and returns the lowest recent difference.
func (o *clockOffset) observe(now, stamp ticks) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	difference := now.sub(stamp)
	switch lasted := now.sub(o.since); {
	case o.since == 0 || lasted >= 2*window:
		o.since, o.lowestBefore, o.lowest = now, math.MaxInt64, difference
	case lasted >= window:
		o.since, o.lowestBefore, o.lowest = now, o.lowest, difference
	default:
		o.lowest = min(o.lowest, difference)
	}
	return min(o.lowest, o.lowestBefore)
}

// offset returns the clock offset of a peer. It is kept when a connection ends, because the first stamp on a new
// connection may be delayed, too.
func (s *Stream) offset(node string, boot uint64) *clockOffset {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := s.offsets[node]
	if o == nil || o.boot != boot {
		if len(s.offsets) >= 2*s.config.MaxPeers {
			clear(s.offsets) // most of these peers have gone
		}
		o = &clockOffset{boot: boot}
		s.offsets[node] = o
	}
	return o
}

// stampLocked is called before each frame is queued. It records the time, and queues a stamp unless the last one is
// still valid.
func (p *peer) stampLocked() {
	now := p.stream.now()
	if p.waiting.bytes == 0 {
		p.since = now
	}
	if p.stamped != 0 && now.sub(p.stamped) < stampEvery {
		return
	}
	p.stamped = now
	var body [stampSize]byte
	binary.BigEndian.PutUint64(body[:], uint64(now))
	p.waiting.add(frameStamp, body[:])
}

// ageMeter determines the ages of the envelopes on a connection.
type ageMeter struct {
	offset *clockOffset
	stamp  ticks // the last stamp; 0: none
	lowest time.Duration
}

// read handles a stamp.
func (d *ageMeter) read(now ticks, body []byte) error {
	if len(body) < stampSize {
		return fmt.Errorf("%w: a stamp of %d bytes", errGarbage, len(body))
	}
	stamp := binary.BigEndian.Uint64(body)
	if !validClock(stamp) {
		return fmt.Errorf("%w: a stamp out of range", errGarbage)
	}
	d.stamp = ticks(stamp)
	d.lowest = d.offset.observe(now, d.stamp)
	return nil
}

// age returns how long an envelope that arrives now was delayed.
func (d *ageMeter) age(now ticks) time.Duration {
	if d.stamp == 0 {
		return 0
	}
	return max(now.sub(d.stamp)-d.lowest-tolerance, 0)
}
