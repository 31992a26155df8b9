package gateway

import (
	"crypto/tls"
	"errors"
	"net"
	"sync/atomic"
	"time"
)

// Listener wraps the TCP listener of a server for [Gateway.Handler]. With it a flood of new connections does not delay
// the existing ones. It also lets the gateway poll TLS connections on Linux, which then need much less memory. TLS must
// be added on top of the result, as [net/http.Server.ServeTLS] does.
func (g *Gateway) Listener(l net.Listener) net.Listener { return &pacedListener{Listener: l, g: g} }

// A pacedListener pauses after each batch of accepts, so that the input of existing connections is handled meanwhile.
// The batches are large and the pauses short, because a health check must not wait long in the kernel's queue.
type pacedListener struct {
	net.Listener
	g        *Gateway
	accepted atomic.Uint64
}

const (
	// A batch of accepts is acceptsPerLogin times larger than a batch of logins.
	acceptsPerLogin = 16
	// maxAcceptPause limits a pause. On one processor, the pauses for a full queue of 4,096 connections take 0.3 s.
	maxAcceptPause = 10 * time.Millisecond
)

// Accept implements net.Listener.
func (l *pacedListener) Accept() (net.Conn, error) {
	if l.accepted.Add(1)%uint64(acceptsPerLogin*l.g.logins.untold.batch) == 0 {
		l.g.awaitQueues(maxAcceptPause)
	}
	nc, err := l.Listener.Accept()
	if tcp, ok := nc.(*net.TCPConn); ok {
		return &acceptedConn{TCPConn: tcp, g: l.g}, err
	}
	return nc, err
}

// An acceptedConn is a connection from a pacedListener. When a poller takes over a TLS connection, the TCPConn is
// closed and the field polled is set. Read and Write then use that field.
type acceptedConn struct {
	*net.TCPConn
	g      *Gateway
	begun  bool // the first byte has been read
	polled *polledTLS
}

// tlsHandshake is the first byte of a TLS connection (RFC 8446 §5.1). No HTTP request begins with it.
const tlsHandshake = 22

// ErrBusy is the error of a TLS handshake that [Gateway.Listener] has not begun, because other logins took all the
// time.
var ErrBusy = errors.New("gateway: busy with other logins")

// Read implements net.Conn. A TLS connection waits here for a turn, because its handshake is most of the work of a
// login.
func (a *acceptedConn) Read(b []byte) (int, error) {
	if a.polled != nil {
		return a.polled.Read(b)
	}
	n, err := a.TCPConn.Read(b)
	if n > 0 && !a.begun {
		a.begun = true
		if b[0] == tlsHandshake && !a.g.logins.untold.await() {
			a.g.stats.countUpgradeRefusal(refusedBusy.name)
			return 0, ErrBusy
		}
	}
	return n, err
}

// Write implements net.Conn.
func (a *acceptedConn) Write(b []byte) (int, error) {
	if a.polled != nil {
		return a.polled.Write(b)
	}
	return a.TCPConn.Write(b)
}

// adopt gives the socket of nc to a poller if that is possible. Otherwise a goroutine must read c.nc.
func (c *conn) adopt(nc net.Conn) {
	if shared, ok := nc.(interface{ TLSConn() *tls.Conn }); ok { // from a port that also serves TURN
		nc = shared.TLSConn()
	}
	transport := nc
	secure, isTLS := nc.(*tls.Conn)
	if isTLS {
		transport = secure.NetConn()
	}
	tcp, _ := nc.(*net.TCPConn) // a TCPConn directly below TLS cannot be polled, because the tls.Conn keeps using it
	accepted, isAccepted := transport.(*acceptedConn)
	if isAccepted {
		tcp = accepted.TCPConn
	}
	if tcp != nil {
		if c.poll = c.g.poller(c.id); c.poll != nil {
			c.poll.adopt(c, tcp)
		}
	}
	switch {
	case c.fd < 0:
		c.poll, c.nc = nil, nc
	case isTLS:
		c.tls = &polledTLS{c: c, conn: secure}
		accepted.polled = c.tls
	}
}
