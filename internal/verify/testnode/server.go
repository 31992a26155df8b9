package testnode

import (
	"errors"
	"net"
	"net/http"
	"sync"
	"testing"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/gateway"
)

// Server serves a node's WebSockets over connections in memory. A synctest bubble needs that, because its clock does
// not advance while a goroutine reads a real socket.
type Server struct {
	t        testing.TB
	http     *http.Server
	listener *pipeListener
	served   chan error
}

// Serve starts a server for a node. The caller must close it.
func Serve(t testing.TB, node *ringfleet.Node) *Server { return ServeHandler(t, node.Handler()) }

// ServeHandler is [Serve] for a handler in front of a node.
func ServeHandler(t testing.TB, handler http.Handler) *Server {
	s := &Server{
		t:        t,
		http:     gateway.NewServer("", handler),
		listener: &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})},
		served:   make(chan error, 1),
	}
	go func() { s.served <- s.http.Serve(s.listener) }()
	return s
}

// Dial opens a connection. It fails after Close.
func (s *Server) Dial() (net.Conn, error) {
	ours, theirs := net.Pipe()
	select {
	case s.listener.conns <- theirs:
		return ours, nil
	case <-s.listener.closed:
		return nil, net.ErrClosed
	}
}

// Close stops the server. Open WebSockets belong to the node, and stay open. Call Close only once.
func (s *Server) Close() {
	s.t.Helper()
	if err := s.http.Close(); err != nil {
		s.t.Error(err)
	}
	if err := <-s.served; !errors.Is(err, http.ErrServerClosed) {
		s.t.Error("server:", err)
	}
}

// pipeListener accepts the connections of [Server.Dial].
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *pipeListener) Addr() net.Addr { return &net.UnixAddr{Name: "pipe", Net: "pipe"} }
