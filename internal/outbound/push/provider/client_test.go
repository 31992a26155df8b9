package provider

import (
	"context"
	"crypto/x509"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A network is a listener in memory, whose connections can lose all data without closing.
type network struct {
	accepted chan net.Conn
	closed   chan struct{}
	// Connections are numbered from 1. A connection loses its data if its number is at most the value of `silenced`.
	dialed, silenced atomic.Int32
}

func (n *network) Addr() net.Addr { return &net.TCPAddr{} }

func (n *network) Close() error {
	close(n.closed)
	return nil
}

func (n *network) Accept() (net.Conn, error) {
	select {
	case conn := <-n.accepted:
		return conn, nil
	case <-n.closed:
		return nil, net.ErrClosed
	}
}

func (n *network) dial(context.Context, string, string) (net.Conn, error) {
	client, near := net.Pipe()
	far, server := net.Pipe()
	number := n.dialed.Add(1)
	relay := func(to, from net.Conn) {
		defer to.Close()
		buffer := make([]byte, 64<<10)
		for {
			size, err := from.Read(buffer)
			if err != nil {
				return
			}
			if number > n.silenced.Load() {
				_, _ = to.Write(buffer[:size])
			}
		}
	}
	go relay(near, far)
	go relay(far, near)
	n.accepted <- server
	return client, nil
}

// silentConnection returns a function that posts with a client whose only connection has just died silently.
func silentConnection(t *testing.T) (post func() error) {
	t.Helper()
	n := &network{accepted: make(chan net.Conn), closed: make(chan struct{})}
	server := &httptest.Server{Listener: n, EnableHTTP2: true, Config: &http.Server{
		Handler:  http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}),
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
	}}
	server.StartTLS()
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	transport := NewTransport(roots)
	transport.DialContext = n.dial
	client := NewClient(transport)
	t.Cleanup(func() {
		client.Close()
		time.Sleep(time.Minute) // for the connections of replaced transports
		_ = server.Config.Close()
	})
	post = func() error {
		_, err := client.Post(t.Context(), "https://example.com/", http.Header{}, []byte("{}"))
		return err
	}
	if err := post(); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	n.silenced.Store(n.dialed.Load())
	return post
}

func TestPingsNoticeSilentConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		post := silentConnection(t)
		time.Sleep(36 * time.Second)
		start := time.Now()
		if err := post(); err != nil || time.Since(start) > 0 {
			t.Errorf("the request took %v: %v", time.Since(start), err)
		}
	})
}

func TestTimeoutReplacesSilentConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		post, start := silentConnection(t), time.Now()
		if err := post(); err == nil || Unreached(err).Reason != "Timeout" {
			t.Errorf("the first request returned %v", err)
		}
		if err := post(); err != nil || time.Since(start) != RequestTimeout {
			t.Errorf("the second request ended after %v: %v", time.Since(start), err)
		}
	})
}
