package gateway

import "io"

// The reader of a polled connection is the poller or, while it handles work that may block, a goroutine of its own.

// startReading makes the caller the reader, unless there already is a reader, which will then read again before it
// stops. over reports that the client has closed its side.
func (c *conn) startReading(over bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.peerClosed = c.peerClosed || over
	if c.reading || c.dead {
		c.readable = c.reading
		return false
	}
	c.reading = true
	return true
}

// stopReading gives up the caller's role as the reader, and returns true. If an event has reported more input
// meanwhile, the caller stays the reader, and stopReading returns false.
func (c *conn) stopReading() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.readable && !c.dead {
		c.readable = false
		return false
	}
	c.reading = false
	c.releaseLocked()
	return true
}

// readSome reads once, and reports whether the input is exhausted, so that the caller should wait for the next event.
func (c *conn) readSome(buf []byte) (n int, wait bool) {
	c.mu.Lock()
	over, dead := c.peerClosed, c.dead
	c.mu.Unlock()
	if dead {
		return 0, true
	}
	var err error
	if c.tls != nil {
		n, wait, err = c.tls.receive(buf, over)
	} else {
		n, wait, err = c.readSocket(buf, over)
	}
	if err != nil {
		c.tearDown()
		return 0, true
	}
	return n, wait
}

// readSocket reads from the socket once. A short read shows that the input is exhausted, unless the client has closed
// its side (over): then only a further read returns the end of the stream.
func (c *conn) readSocket(buf []byte, over bool) (n int, exhausted bool, err error) {
	n, empty, err := c.poll.read(c.fd, buf)
	if n == 0 && !empty && err == nil {
		err = io.EOF
	}
	return n, empty || n < len(buf) && !over, err
}

// readOnGoroutine does work that may block, and is the connection's reader until the input is exhausted. It runs in its
// own goroutine.
func (c *conn) readOnGoroutine(work func()) {
	c.workSafely(work)
	c.feedAll(nil)
	buf := readBuffers.Get().(*[readSize]byte)
	defer readBuffers.Put(buf)
	for {
		n, wait := c.readSome(buf[:])
		c.feedAll(buf[:n])
		if wait && c.stopReading() {
			return
		}
	}
}
