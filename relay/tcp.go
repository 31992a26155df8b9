package relay

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// A connection is pending while it has no allocation. It may stay so for pendingTimeout. If there are too many pending
	// connections, the relay closes the oldest, so that idle connections cannot lock new clients out.
	pendingTimeout      = 10 * time.Second
	maxPending          = 1024
	maxPendingPerSource = 128 // Firefox opens up to 120 at once in a group of 16
	// writeTimeout is how long a write may block before the relay closes the connection.
	writeTimeout = 30 * time.Second
	// tcpBuffer is the size of a connection's send buffer in bytes. It is small, because late media is useless.
	tcpBuffer = 256 << 10
)

var errNotTURN = errors.New("the stream has neither a STUN message nor channel data")

func (s *Server) accept(l net.Listener, transport string) {
	for {
		conn, err := l.Accept()
		if err == nil {
			if transport == transportTLS {
				conn = tls.Server(conn, s.config.TLS)
			}
			err = s.serve(s.newStream(conn, nil), transport)
		}
		if err != nil && !s.retryAfter(err) {
			return
		}
	}
}

// ServeTLS takes over a connection that another server has accepted, and returns at once. first has the bytes that the
// other server has already read. It implements ringfleet.Config.ServeTURN.
func (s *Server) ServeTLS(conn *tls.Conn, first []byte) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.running.Err() != nil {
		_ = conn.NetConn().Close()
		return
	}
	s.goroutines.Go(func() {
		_ = s.serve(s.newStream(conn, first), transportTLS) // it closes the connection after an error
	})
}

// tcpOptions is a [net.TCPConn], or another server's type that embeds one.
type tcpOptions interface {
	SetWriteBuffer(size int) error
	SetKeepAliveConfig(config net.KeepAliveConfig) error
}

// stream is a client's TCP or TLS connection, presented as a socket for packets.
type stream struct {
	net.Conn
	raw    net.Conn // the TCP connection. Closing it never blocks, unlike closing a TLS connection
	reader *bufio.Reader
	server *Server
	source netip.Prefix
	detach func() bool // cancels the closing of raw by Server.Close
}

func (s *Server) newStream(conn net.Conn, first []byte) *stream {
	c := &stream{Conn: conn, raw: conn, server: s, source: sourceOf(addrPort(conn.RemoteAddr()).Addr())}
	if secure, ok := conn.(*tls.Conn); ok {
		c.raw = secure.NetConn()
	}
	if tcp, ok := c.raw.(tcpOptions); ok {
		_ = tcp.SetWriteBuffer(tcpBuffer)
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true}) // a node's listener turns it off
	}
	c.reader = bufio.NewReader(io.MultiReader(bytes.NewReader(first), conn))
	c.detach = context.AfterFunc(s.running, func() { c.raw.Close() })
	c.awaitAllocation()
	return c
}

// ReadFrom implements net.PacketConn.
func (c *stream) ReadFrom(p []byte) (int, net.Addr, error) {
	n, err := readFrame(c.reader, p)
	return n, c.RemoteAddr(), err
}

// readFrame reads the next STUN message or channel data that fits into p. Unlike pion's STUNConn, it skips larger
// frames without buffering them.
func readFrame(r *bufio.Reader, p []byte) (int, error) {
	for {
		header, err := r.Peek(4)
		if err != nil {
			return 0, err
		}
		size := int(binary.BigEndian.Uint16(header[2:]))
		switch header[0] >> 6 {
		case 0: // a STUN message has a header of 20 bytes
			size += 20
		case 1: // channel data has a header of 4 bytes, and is padded to a multiple of 4
			size = 4 + (size+3)&^3
		default:
			return 0, errNotTURN
		}
		if size <= len(p) {
			return io.ReadFull(r, p[:size])
		}
		if _, err := r.Discard(size); err != nil {
			return 0, err
		}
	}
}

// WriteTo implements net.PacketConn. An error closes the connection, because a part of the frame may have been sent.
func (c *stream) WriteTo(p []byte, _ net.Addr) (int, error) {
	c.raw.SetWriteDeadline(time.Now().Add(writeTimeout))
	n, err := c.Write(p)
	if err != nil {
		c.raw.Close()
	}
	return n, err
}

// Close implements net.PacketConn.
func (c *stream) Close() error {
	c.detach()
	c.server.pending.remove(c)
	return c.raw.Close()
}

func (c *stream) opened(netip.AddrPort) {
	c.server.pending.remove(c)
	c.raw.SetDeadline(time.Time{})
}

func (c *stream) closed(netip.AddrPort) { c.awaitAllocation() }

func (c *stream) awaitAllocation() {
	c.raw.SetDeadline(time.Now().Add(pendingTimeout))
	if evicted := c.server.pending.add(c); evicted != nil {
		c.server.refuse(tooManyConnections, addrPort(evicted.RemoteAddr()))
		evicted.raw.Close()
	}
}

// pending has the connections without an allocation.
type pending struct {
	mu      sync.Mutex
	streams []*stream // the oldest is first
}

// add adds a connection. If that exceeds a limit, it removes and returns the oldest connection under that limit.
func (p *pending) add(c *stream) (evicted *stream) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.streams = append(p.streams, c)
	oldest, sameSource := 0, 0
	for i, other := range slices.Backward(p.streams) {
		if other.source == c.source {
			oldest, sameSource = i, sameSource+1
		}
	}
	if sameSource <= maxPendingPerSource {
		if len(p.streams) <= maxPending {
			return nil
		}
		oldest = 0
	}
	evicted = p.streams[oldest]
	p.streams = slices.Delete(p.streams, oldest, oldest+1)
	return evicted
}

func (p *pending) remove(c *stream) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.streams = slices.DeleteFunc(p.streams, func(other *stream) bool { return other == c })
}
