package link

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/rawio"
)

// A node that works in batches handles envelopes only when a batch begins. Waking up earlier to read them would be
// wasted. So during a hold the readers of connections are parked, and the goroutine that runs the batch reads for them.

// maxBatchBytes is how much a Release reads from one connection. The connection's reader takes the rest.
const maxBatchBytes = 4 * readBuffer

// maxParked is how long a reader stays parked without input. Then it reads for itself, and so notices a silent peer, or
// a hold that is not released.
func (s *Stream) maxParked() time.Duration { return s.config.Ping / 4 }

// holds are the calls of Hold without a Release, and the readers that are parked for them.
type holds struct {
	mu     sync.Mutex
	count  int
	parked []*parkedReader // replaced as a whole
}

// parkedReader is the reader of a connection while it is parked.
type parkedReader struct {
	mu     sync.Mutex
	batch  *inboundBatch // nil: the reader has taken it back
	resume chan struct{} // buffered
	timer  *time.Timer   // runs for maxParked
}

// Hold lets incoming envelopes wait for [Stream.Release], for a quarter of StreamConfig.Ping at most. There may be
// several holds at a time.
func (s *Stream) Hold() {
	s.holds.mu.Lock()
	defer s.holds.mu.Unlock()
	s.holds.count++
}

// Release ends one hold, and delivers the envelopes that have arrived on this goroutine.
func (s *Stream) Release() {
	s.holds.mu.Lock()
	s.holds.count--
	held, parked := s.holds.count > 0, s.holds.parked
	s.holds.mu.Unlock()
	for _, p := range parked {
		if !p.read() || !held {
			select {
			case p.resume <- struct{}{}:
			default:
			}
		}
	}
}

// read delivers what has arrived, and reports whether the reader can stay parked.
func (p *parkedReader) read() bool {
	if !p.mu.TryLock() {
		return true // another Release reads it
	}
	defer p.mu.Unlock()
	b := p.batch
	if b == nil {
		return true
	}
	for read := 0; ; {
		if b.err == nil && b.reader.ready() {
			b.firstType, b.first, b.err = b.reader.next(b.stream.config.MaxEnvelope)
			b.deliver()
			p.timer.Reset(b.stream.maxParked())
		}
		if b.err != nil || read >= maxBatchBytes {
			return false
		}
		n, err := b.reader.fill()
		if err != nil {
			return errors.Is(err, rawio.ErrNoInput) // if the connection is broken, the reader's next read fails, too
		}
		read += n
	}
}

// park parks the reader of a connection if there is a hold, and returns when it has to read for itself again.
func (s *Stream) park(in *inbound, batch *inboundBatch) {
	conn, ok := in.conn.(rawio.Polled)
	s.holds.mu.Lock()
	if !ok || s.holds.count == 0 {
		s.holds.mu.Unlock()
		return
	}
	conn.SetPolled(true)
	p := &parkedReader{batch: batch, resume: make(chan struct{}, 1), timer: time.NewTimer(s.maxParked())}
	defer p.timer.Stop()
	s.holds.parked = append(slices.Clip(s.holds.parked), p)
	s.holds.mu.Unlock()

	select {
	case <-p.resume:
	case <-p.timer.C:
	case <-s.ctx.Done():
	}

	s.holds.mu.Lock()
	s.holds.parked = slices.DeleteFunc(slices.Clone(s.holds.parked), func(o *parkedReader) bool { return o == p })
	s.holds.mu.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.batch = nil
	conn.SetPolled(false)
}
