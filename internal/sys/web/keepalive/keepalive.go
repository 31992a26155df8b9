// Package keepalive lets an HTTP server keep idle connections longer than the load balancers in front of it. Otherwise
// the server may close a connection while a request is in flight, and the balancer answers that with 502.
package keepalive

import (
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	// IdleTimeout is how long a connection may wait for its next request. Google Cloud's load balancers keep connections
	// for 600 s; the defaults of others are lower.
	IdleTimeout = 620 * time.Second
	// MaxIdle is how many connections may wait at once. While there are more, the server closes each connection after
	// its request.
	MaxIdle = 256
)

// Apply sets these limits on a server. It sets the server's ConnState, and wraps its Handler.
func Apply(server *http.Server) {
	w := &idleConns{conns: map[net.Conn]struct{}{}}
	next := server.Handler
	if next == nil {
		next = http.DefaultServeMux
	}
	server.IdleTimeout = IdleTimeout
	server.ConnState = w.track
	server.Handler = http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") == "" && w.full() {
			rw.Header().Set("Connection", "close")
		}
		next.ServeHTTP(rw, r)
	})
}

// idleConns has the connections that wait for their next request.
type idleConns struct {
	mu    sync.Mutex
	conns map[net.Conn]struct{}
}

func (w *idleConns) track(conn net.Conn, state http.ConnState) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if state == http.StateIdle {
		w.conns[conn] = struct{}{}
	} else {
		delete(w.conns, conn)
	}
}

func (w *idleConns) full() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.conns) >= MaxIdle
}
