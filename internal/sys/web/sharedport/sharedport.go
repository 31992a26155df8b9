// Package sharedport serves HTTPS and TURN over TLS on one port.
//
// The TLS handshake does not tell the two apart, because WebRTC usually names no protocol in it. The first decrypted
// byte does. The HTTP server reads that byte on its own goroutine, into its own buffer and under its own timeouts, so an
// HTTP connection needs no further goroutine, buffer or read.
package sharedport

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// firstOfSTUN is the first byte of the requests Binding and Allocate. No HTTP request begins with it.
const firstOfSTUN = 0

// protocols are the ALPN names of HTTP, TURN and STUN (RFC 7443). HTTP/2 is missing, because its connections cannot be
// upgraded to a WebSocket.
var protocols = []string{"http/1.1", "stun.turn", "stun.nat-discovery"}

// ServeTLS is like [http.Server.ServeTLS], but passes the connections of TURN clients to turn, with the bytes that were
// already read. The server needs a TLSConfig, a ReadHeaderTimeout and an ErrorLog.
func ServeTLS(server *http.Server, l net.Listener, turn func(conn *tls.Conn, first []byte)) error {
	config := server.TLSConfig.Clone()
	config.NextProtos = protocols
	return server.Serve(&listener{Listener: l, server: server, config: config, turn: turn})
}

type listener struct {
	net.Listener
	server *http.Server
	config *tls.Config
	turn   func(*tls.Conn, []byte)
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	raw, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &conn{Conn: tls.Server(raw, l.config), listener: l}, nil
}

// conn is a TLS connection as the HTTP server sees it. The connection of a TURN client seems to end before its first
// request. It is passed on when the server closes it, because the server sets deadlines until then.
type conn struct {
	net.Conn
	listener           *listener
	handshake, closing sync.Once
	isHTTP, ended      bool                   // only the server's reads use these fields
	firstOfTURN        atomic.Pointer[[]byte] // nil unless the client speaks TURN
}

// TLSConn returns the TLS connection. A handler that has hijacked the connection can use it in place of c.
func (c *conn) TLSConn() *tls.Conn { return c.Conn.(*tls.Conn) }

// CloseWrite lets the server end a response before it has read the whole request.
func (c *conn) CloseWrite() error { return c.TLSConn().CloseWrite() }

// ConnectionState completes the handshake. The server calls it before its first read, to fill in Request.TLS.
func (c *conn) ConnectionState() tls.ConnectionState {
	c.handshake.Do(c.shakeHands)
	return c.TLSConn().ConnectionState()
}

// shakeHands has the same timeout and log line as the handshake of net/http.
func (c *conn) shakeHands() {
	server := c.listener.server
	_ = c.SetDeadline(time.Now().Add(server.ReadHeaderTimeout))
	if err := c.TLSConn().Handshake(); err != nil {
		if plain, ok := errors.AsType[tls.RecordHeaderError](err); ok && plain.Conn != nil {
			_, _ = io.WriteString(plain.Conn, "HTTP/1.0 400 Bad Request\r\n\r\nThis port needs TLS.\n")
		}
		server.ErrorLog.Printf("http: TLS handshake error from %s: %v", c.RemoteAddr(), err)
		c.ended = true
		return
	}
	_ = c.SetDeadline(time.Time{})
	// Any other protocol is ACME's challenge, which consists of the handshake alone.
	protocol := c.TLSConn().ConnectionState().NegotiatedProtocol
	c.ended = protocol != "" && !slices.Contains(protocols, protocol)
}

// Read implements net.Conn.
func (c *conn) Read(p []byte) (int, error) {
	if c.ended {
		return 0, io.EOF
	}
	n, err := c.Conn.Read(p)
	switch {
	case c.isHTTP || n == 0:
	case p[0] == firstOfSTUN:
		c.firstOfTURN.Store(new(bytes.Clone(p[:n])))
		c.ended = true
		return 0, io.EOF
	default:
		c.isHTTP = true
	}
	return n, err
}

// Close implements net.Conn.
func (c *conn) Close() error {
	first := c.firstOfTURN.Load()
	if first == nil {
		return c.Conn.Close()
	}
	c.closing.Do(func() { c.listener.turn(c.TLSConn(), *first) })
	return nil
}
