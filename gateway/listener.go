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

// A pacedListener lets the input of existing connections pass between two batches of new connections. The batches are
// much larger than the batches of logins, because a health check must not wait in the kernel behind logins.
type pacedListener struct {
	net.Listener
	g        *Gateway
	accepted atomic.Uint64
}

// acceptsPerLogin is how many connections are accepted in the time in which one may begin to log in.
const acceptsPerLogin = 16

// Accept implements net.Listener.
func (l *pacedListener) Accept() (net.Conn, error) {
	if l.accepted.Add(1)%uint64(acceptsPerLogin*l.g.logins.batch) == 0 {
		l.g.awaitQueues()
	}
	nc, err := l.Listener.Accept()
	if tcp, ok := nc.(*net.TCPConn); ok {
		return &acceptedConn{TCPConn: tcp, g: l.g}, err
	}
	return nc, err
}

// An acceptedConn is a connection from a pacedListener. If a poller has taken its socket, it is only the transport of a
// tls.Conn, which then calls no methods but the three that are defined here.
type acceptedConn struct {
	*net.TCPConn // nil if polled is set
	g            *Gateway
	begun        bool // the first byte has been read
	polled       *polledTLS
}

// tlsHandshake is the first byte of a TLS connection (RFC 8446 §5.1). No HTTP request begins with it.
const tlsHandshake = 22

var errNoTurn = errors.New("the node is busy with other logins")

// Read implements net.Conn. A TLS connection waits here for its turn to log in, because the handshake is most of the
// work.
func (a *acceptedConn) Read(b []byte) (int, error) {
	if a.polled != nil {
		return a.polled.Read(b)
	}
	n, err := a.TCPConn.Read(b)
	if n > 0 && !a.begun {
		a.begun = true
		if b[0] == tlsHandshake && !a.g.logins.await(nil) {
			a.g.stats.countUpgradeRefusal(refusedBusy.name)
			return 0, errNoTurn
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

// SetWriteDeadline implements net.Conn.
func (a *acceptedConn) SetWriteDeadline(t time.Time) error {
	if a.polled != nil {
		return nil // no write blocks
	}
	return a.TCPConn.SetWriteDeadline(t)
}

// adopt gives the socket of nc to a poller if that is possible. Otherwise a goroutine must read c.nc.
func (c *conn) adopt(nc net.Conn) {
	tcp, _ := nc.(*net.TCPConn)
	below := nc
	secure, isTLS := nc.(*tls.Conn)
	if isTLS {
		below = secure.NetConn()
	}
	accepted, isAccepted := below.(*acceptedConn)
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
		accepted.TCPConn, accepted.polled = nil, c.tls
	}
}
