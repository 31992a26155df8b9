package gateway

import (
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// A flusher writes the queued frames of its share of the connections, so that actors do not wait for system calls, and
// the frames that several actors queue for a connection go out in one write. The scheduler calls [Gateway.Flush] after
// it has run actors; otherwise the flusher starts a goroutine that ends when nothing is queued. Its list holds each
// connection at most once.
type flusher struct {
	mu          sync.Mutex
	first, last *conn
	running     bool
}

func (f *flusher) push(c *conn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.last == nil {
		f.first = c
	} else {
		f.last.nextQueued = c
	}
	f.last = c
	if !f.running && !c.g.willFlush() {
		f.running = true
		go f.run()
	}
}

// flush writes on the caller's goroutine, unless another goroutine is writing.
func (f *flusher) flush() {
	f.mu.Lock()
	begin := !f.running && f.first != nil
	f.running = f.running || begin
	f.mu.Unlock()
	if begin {
		f.run()
	}
}

// Flush writes the queued frames, as far as it can without blocking. A [Scheduler]
// calls it.
func (g *Gateway) Flush() {
	for i := range g.flushers {
		g.flushers[i].flush()
	}
}

// willFlush reports whether Flush will be called soon.
func (g *Gateway) willFlush() bool {
	return g.config.Scheduler != nil && g.config.Scheduler.WillFlush()
}

func (f *flusher) pop() *conn {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.first
	if c == nil {
		f.running = false
		return nil
	}
	if f.first, c.nextQueued = c.nextQueued, nil; f.first == nil {
		f.last = nil
	}
	return c
}

func (f *flusher) run() {
	for c := f.pop(); c != nil; c = f.pop() {
		c.flush()
	}
}

// flush writes the queue, as far as it can without blocking. For a closing connection it calls Detach.
func (c *conn) flush() {
	c.mu.Lock()
	c.queued = false
	closing := c.closing
	switch {
	case c.dead || c.writing || c.stalled:
		c.mu.Unlock()
	case c.nc != nil:
		c.writing = true
		c.mu.Unlock()
		go c.writeAll()
	default:
		c.writing = true
		gone := c.writeSome()
		c.mu.Unlock()
		if gone {
			c.tearDown()
		}
	}
	if closing {
		c.detach()
	}
}

// nextLocked moves the queue to sending, unless sending still has bytes. It reports whether there is something to
// write.
func (c *conn) nextLocked() bool {
	if c.sending == nil {
		c.refillLocked()
		c.sending, c.out = c.out, nil
	}
	return c.sending != nil
}

// writeSome writes to a polled socket until the queue is empty or the socket full, and reports whether to tear the
// connection down. The caller holds mu, which writeSome releases during the writes.
func (c *conn) writeSome() (gone bool) {
	defer func() { c.writing = false; c.releaseLocked() }()
	for c.nextLocked() {
		if c.tls != nil && !c.sending.sealed && c.encryptLocked() != nil {
			return true
		}
		rest := c.sending.b[c.sending.sent:]
		c.writableAgain = false
		c.mu.Unlock()
		n, full, err := c.poll.write(c.fd, rest)
		c.mu.Lock()
		if c.tls == nil {
			c.g.stats.bytesOut.Add(uint64(n))
		}
		switch {
		case c.dead:
			return false
		case err != nil:
			return true
		case full && !c.writableAgain:
			c.stallLocked()
			return false
		}
		if c.sending.sent += n; c.sending.sent == len(c.sending.b) {
			c.sending.release()
			c.sending = nil
		}
	}
	return c.closeReceived
}

// stallLocked notes that the socket is full. The poller calls writable when the socket has room again.
func (c *conn) stallLocked() {
	c.stalled = true
	c.countOut(c.waitingLocked())
	if !c.closing {
		c.deadline = c.g.now().Add(c.g.config.WriteTimeout)
		c.g.wheel.Arm(&c.timer, c.deadline)
	}
}

// writable is called by the poller when the socket has room.
func (c *conn) writable() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writableAgain = true
	if c.stalled {
		c.stalled = false
		c.countOut(-int(c.outBuffered))
		c.queueLocked()
	}
}

// socketWriter is the writing side of a connection without a poller.
type socketWriter interface {
	io.WriteCloser
	SetWriteDeadline(t time.Time) error
}

// writeAll writes to a socket without a poller until the queue is empty. It runs in its own goroutine.
func (c *conn) writeAll() {
	c.mu.Lock()
	var err error
	for err == nil && !c.dead && c.nextLocked() {
		data := c.sending.b
		c.mu.Unlock()
		_ = c.nc.SetWriteDeadline(time.Now().Add(c.g.config.WriteTimeout)) // on a dead socket the write fails too
		_, err = c.nc.Write(data)
		c.g.stats.bytesOut.Add(uint64(len(data)))
		c.mu.Lock()
		c.sending.release()
		c.sending = nil
	}
	if errors.Is(err, os.ErrDeadlineExceeded) && !c.closing {
		c.end = invitation.EndSlowReader // a close frame cannot follow a partly written frame
	}
	c.writing = false
	c.releaseLocked()
	gone := err != nil || c.closeReceived
	c.mu.Unlock()
	if gone {
		c.tearDown()
	}
}
