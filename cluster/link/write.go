package link

import (
	"fmt"
	"net"

	"github.com/ringfleet/ringfleet/internal/sys/rawio"
)

// The queue of a peer is written in batches, by one writer at a time. One writer is flush, which does not block and is
// called by goroutines that run actors. The other is the peer's own goroutine, which may block. If flush cannot write
// all of a batch, it leaves the rest to that goroutine.

// flush writes the queue, as far as possible without blocking. It skips a queue with batched envelopes only, unless all
// is set. It returns false if the connection does not support this.
func (p *peer) flush(all bool) bool {
	p.mu.Lock()
	try := p.nonBlocking
	if try == nil || p.writeErr != nil || !p.urgent && !all || !p.beginLocked() {
		p.mu.Unlock()
		return try != nil
	}
	p.mu.Unlock()
	done, err := p.attempt(try)
	p.mu.Lock()
	switch {
	case err != nil:
		p.abandonLocked()
		if p.nonBlocking == try {
			p.writeErr = fmt.Errorf("write: %w", err)
		}
	case !done && p.nonBlocking == try:
		p.handedOver = true
	case !done:
		p.abandonLocked() // the connection has broken meanwhile
	default:
		p.finishLocked()
	}
	more := p.handedOver || p.writeErr != nil || p.waiting.bytes > 0
	p.mu.Unlock()
	if more {
		p.wakeWriter()
	}
	return true
}

// attempt writes the batch as far as possible without blocking, and reports whether it is done.
func (p *peer) attempt(try rawio.Writer) (done bool, err error) {
	for len(p.batch.list) > 0 {
		block := p.batch.list[0]
		n, err := try.TryWrite(block)
		p.stream.counts.writes.Add(1)
		p.stream.counts.bytes.Add(uint64(n))
		if err != nil {
			return false, err
		}
		if p.written = n; n < len(block) {
			return false, nil
		}
		p.batch.drop()
		p.written = 0
	}
	return true, nil
}

// write writes the rest of the batch that flush has left, and all that is queued.
func (p *peer) write(conn net.Conn) error {
	p.mu.Lock()
	writeErr := p.writeErr
	writer := writeErr == nil && (p.handedOver || p.beginLocked())
	p.handedOver = p.handedOver && !writer
	p.mu.Unlock()
	if !writer {
		return writeErr // another goroutine is writing, and wakes this one if something is left
	}
	err := p.writeBatch(conn)
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		p.abandonLocked()
		return err
	}
	p.finishLocked()
	if p.waiting.bytes > 0 {
		p.wakeWriter()
	}
	return nil
}

func (p *peer) writeBatch(conn net.Conn) error {
	for _, block := range p.batch.list {
		rest := block[p.written:]
		p.written = 0
		if _, err := conn.Write(rest); err != nil {
			return fmt.Errorf("write: %w", err)
		}
		p.stream.counts.writes.Add(1)
		p.stream.counts.bytes.Add(uint64(len(rest)))
	}
	return nil
}

// beginLocked makes the caller the writer of a new batch. It returns false if there is a writer, or the queue is empty.
func (p *peer) beginLocked() bool {
	if p.writing || p.waiting.bytes == 0 {
		return false
	}
	p.writing, p.urgent = true, false
	p.batch, p.waiting = p.waiting, p.batch
	return true
}

// finishLocked ends a batch that was written.
func (p *peer) finishLocked() {
	p.stream.counts.sent.Add(uint64(p.batch.count))
	p.batch.clear()
	p.writing = false
}

// abandonLocked drops a batch. Some of its envelopes may have arrived.
func (p *peer) abandonLocked() {
	p.stream.counts.dropped.Add(uint64(p.batch.count))
	p.batch.clear()
	p.writing, p.handedOver, p.written = false, false, 0
}
