package keepalive_test

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/api/apiserver"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/sys/web/keepalive"
)

// pipes is a listener for the pipes that a test dials.
type pipes struct {
	conns  chan net.Conn
	closed context.Context
	close  context.CancelFunc
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed.Done():
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error   { p.close(); return nil }
func (p *pipes) Addr() net.Addr { return &net.UnixAddr{Name: "pipe", Net: "pipe"} }

// connection is a load balancer's connection to the server.
type connection struct {
	net.Conn
	r *bufio.Reader
}

func (p *pipes) dial() *connection {
	ours, theirs := net.Pipe()
	p.conns <- theirs
	return &connection{ours, bufio.NewReader(ours)}
}

// get sends a request and reports whether the connection is kept.
func (c *connection) get(t *testing.T) (kept bool) {
	t.Helper()
	if _, err := io.WriteString(c, "GET / HTTP/1.1\r\nHost: node\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	response, err := http.ReadResponse(c.r, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		t.Fatal(err)
	}
	return !response.Close
}

// ends waits until the server closes the connection, and returns how long that took.
func (c *connection) ends() time.Duration {
	start := time.Now()
	_, _ = io.Copy(io.Discard, c.r)
	return time.Since(start)
}

// TestServersOutlastLoadBalancers: every server that may be behind a load balancer accepts another request after 600 s.
// The timeout for a slow request stays short.
func TestServersOutlastLoadBalancers(t *testing.T) {
	handler := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	for name, server := range map[string]*http.Server{
		"clients and operators": gateway.NewServer("", handler),
		"API":                   apiserver.NewHTTPServer(handler),
		"default handler":       gateway.NewServer("", nil),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { outlast(t, server) })
		})
	}
}

func outlast(t *testing.T, server *http.Server) {
	ctx, cancel := context.WithCancel(t.Context())
	l := &pipes{conns: make(chan net.Conn), closed: ctx, close: cancel}
	served := make(chan error)
	go func() { served <- server.Serve(l) }()
	c := l.dial()
	for range 3 {
		if !c.get(t) {
			t.Error("the server closes the connection")
		}
		time.Sleep(600 * time.Second)
	}
	c.get(t)
	if after := c.ends(); after != keepalive.IdleTimeout {
		t.Errorf("an idle connection ended after %v", after)
	}
	slow := l.dial()
	slow.get(t)
	time.Sleep(time.Minute)
	_, _ = io.WriteString(slow, "GET / HTTP/1.1\r\n")
	if after := slow.ends(); after > 10*time.Second {
		t.Errorf("half a request kept the connection for %v", after)
	}
	if after := l.dial().ends(); after > 10*time.Second {
		t.Errorf("a connection without a request was kept for %v", after)
	}
	for i := range keepalive.MaxIdle + 10 {
		kept := l.dial().get(t)
		synctest.Wait()
		if kept != (i < keepalive.MaxIdle) {
			t.Fatalf("connection %d: kept is %t", i, kept)
		}
	}
	time.Sleep(keepalive.IdleTimeout)
	synctest.Wait()
	if c := l.dial(); !c.get(t) {
		t.Error("connections that have ended count")
	}
	_ = server.Close()
	if err := <-served; !errors.Is(err, http.ErrServerClosed) {
		t.Error(err)
	}
}
