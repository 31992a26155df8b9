package gateway

import (
	"crypto/tls"
	"errors"
	"os"
	"sync"
)

// polledTLS runs a tls.Conn on a polled socket, so that an idle TLS connection has neither a goroutine nor a buffer.
// The tls.Conn reads and writes through the methods Read and Write, which never block.
//
// The order of locks is conn.mu, the locks of the tls.Conn, and mu.
type polledTLS struct {
	c    *conn
	conn *tls.Conn

	// Only the connection's reader uses these fields.
	mayRead   bool // the current call of receive has not read from the socket yet
	exhausted bool // the socket has no more input
	over      bool // the client has closed its side

	mu      sync.Mutex
	sealing *buffer // gets the records while seal runs
	replies []byte  // records that the tls.Conn has written while it read; they go out before the next frame
}

// maxReplies limits polledTLS.replies, in bytes. A reply is an alert or a key update, and has about 30 bytes.
const maxReplies = 1 << 10

var errReplies = errors.New("gateway: too many TLS key updates")

// errNoInput is temporary, so a tls.Conn continues with its incomplete record when it is read again.
var errNoInput = os.ErrDeadlineExceeded

// receive decrypts input into buf, and reports whether the caller should wait for the next event. It reads from the
// socket only once, because records without any content must not keep the poller busy.
func (t *polledTLS) receive(buf []byte, over bool) (n int, wait bool, err error) {
	t.mayRead, t.exhausted, t.over = true, false, over
	scratch := readBuffers.Get().(*[readSize]byte)
	lendBuffer(t.conn, scratch[:], func() {
		for err == nil && n < len(buf) {
			var more int
			more, err = t.conn.Read(buf[n:])
			n += more
		}
	})
	readBuffers.Put(scratch)
	switch {
	case err == errNoInput: //nolint:errorlint // only the error of Read
		return n, t.exhausted, nil
	case n > 0:
		return n, false, nil // the tls.Conn returns any other error again
	}
	return 0, true, err
}

// Read reads from the socket for the tls.Conn.
func (t *polledTLS) Read(b []byte) (int, error) {
	if !t.mayRead {
		return 0, errNoInput
	}
	t.mayRead = false
	n, exhausted, err := t.c.readSocket(b, t.over)
	if t.exhausted = exhausted; n == 0 && err == nil {
		return 0, errNoInput
	}
	return n, err
}

// Write collects the records of the tls.Conn.
func (t *polledTLS) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.sealing != nil:
		t.sealing.b = append(t.sealing.b, b...)
	case len(t.replies)+len(b) > maxReplies:
		return 0, errReplies // the next call of seal fails
	default:
		t.replies = append(t.replies, b...)
	}
	return len(b), nil
}

// seal calls write, and returns the TLS records that it has produced. The caller holds conn.mu, and must send them
// before the records of any later call.
func (t *polledTLS) seal(write func() error) (*buffer, error) {
	records := getBuffer()
	t.mu.Lock()
	records.b, records.sealed = append(records.b, t.replies...), true
	t.sealing, t.replies = records, nil
	t.mu.Unlock()
	err := write()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sealing = nil
	return records, err
}

// encryptLocked replaces the frames in c.sending by their records.
func (c *conn) encryptLocked() (err error) {
	frames := c.sending
	defer frames.release()
	c.g.stats.bytesOut.Add(uint64(len(frames.b)))
	c.sending, err = c.tls.seal(func() error {
		_, err := c.tls.conn.Write(frames.b)
		return err
	})
	return err
}

// closeTLSLocked sends the alert close_notify if the socket has room for it. Some clients report an error without it.
func (c *conn) closeTLSLocked() {
	if c.tls == nil || c.writing || c.sending != nil { // an alert cannot follow a partly written record
		return
	}
	records, _ := c.tls.seal(c.tls.conn.CloseWrite) // fails only if the connection is broken already
	_, _, _ = c.poll.write(c.fd, records.b)         // the connection is closed in any case
	records.release()
}
