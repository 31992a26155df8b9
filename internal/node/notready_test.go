package node_test

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
)

// upgradeAsPage returns the HTTP status with which a node answers the WebSocket upgrade of a web page for host.
func upgradeAsPage(t *testing.T, nc net.Conn, host string, header http.Header) int {
	t.Helper()
	defer nc.Close()
	header.Set("Origin", "http://"+host)
	d := ws.Dialer{Protocols: []string{wire.SubprotocolJSON}, Header: ws.HandshakeHeaderHTTP(header)}
	_, _, err := d.Upgrade(nc, &url.URL{Scheme: "ws", Host: host, Path: gateway.Path})
	if status, ok := errors.AsType[ws.StatusError](err); ok {
		return int(status)
	}
	if err != nil {
		t.Fatal(err)
	}
	return http.StatusSwitchingProtocols
}

// wantForProxies checks what a load balancer sees at the address for clients: /readyz, and the answer to a page.
func wantForProxies(t *testing.T, state string, n *ringfleet.Node, ready bool) {
	t.Helper()
	health, upgrade, text := http.StatusServiceUnavailable, http.StatusServiceUnavailable, "not ready\n"
	if ready {
		health, upgrade, text = http.StatusOK, http.StatusSwitchingProtocols, "ready\n"
	}
	w := httptest.NewRecorder()
	n.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/readyz", http.NoBody))
	if w.Code != health || w.Body.String() != text {
		t.Errorf("%s: /readyz answers %d %q, want %d %q", state, w.Code, w.Body, health, text)
	}
	b := &loadBalancer{}
	b.serve(t, n)
	nc, _ := b.dial(t.Context(), "", "") // never fails
	if got := upgradeAsPage(t, nc, "ring.example", http.Header{"X-Forwarded-For": {"192.0.2.1"}}); got != upgrade {
		t.Errorf("%s: a page behind a proxy gets %d, want %d", state, got, upgrade)
	}
}

// TestProxiesSeeWhoIsNotReady: a node that is not ready answers 503, also to pages, so that a load balancer tries
// another node.
func TestProxiesSeeWhoIsNotReady(t *testing.T) {
	inBubble(t, func() peers.NetworkOptions { return peers.NetworkOptions{} }, func(t *testing.T, f *fleet) {
		f.cuts = true
		a, _, c := f.Start("a"), f.Start("b"), f.Start("c")
		time.Sleep(time.Minute)
		wantForProxies(t, "serving", a, true)

		f.Cut("c")
		time.Sleep(20 * time.Second)
		wantForProxies(t, "cut off", c, false)
		f.Mend("c")
		time.Sleep(time.Minute)
		wantForProxies(t, "back", c, true)

		if err := a.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		wantForProxies(t, "drained", a, false)

		joining := f.Launch("d", func(c *ringfleet.Config) {
			c.Cluster.Join, c.Cluster.JoinTimeout = []string{"10.0.0.10:7946"}, time.Hour
		})
		wantForProxies(t, "joining", joining.Node, false)
		f.Kill("d") // a node that has not joined may be late to stop
		f.StopAll()
	})
}

// TestOnlyDirectPagesGetAnEnding: if a page connects directly to a drained node, the node accepts the upgrade, because
// a page can read an Ending but not an HTTP status. The node recognizes a proxy by its headers, or by its port in Host.
func TestOnlyDirectPagesGetAnEnding(t *testing.T) {
	t.Parallel()
	n := start(t, ringfleet.Config{})
	server := httptest.NewServer(n.Handler())
	defer server.Close()
	if err := n.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	own := server.Listener.Addr().String()
	for _, c := range []struct {
		host   string
		header http.Header
		want   int
	}{
		{own, http.Header{}, http.StatusSwitchingProtocols},
		{own, http.Header{"X-Forwarded-For": {"192.0.2.1"}}, http.StatusServiceUnavailable},
		{own, http.Header{"Forwarded": {"for=192.0.2.1"}}, http.StatusServiceUnavailable},
		{own, http.Header{"Via": {"1.1 proxy"}}, http.StatusServiceUnavailable},
		{"ring.example", http.Header{}, http.StatusServiceUnavailable},
		{"127.0.0.1:1", http.Header{}, http.StatusServiceUnavailable},
	} {
		nc, err := net.Dial("tcp", own)
		if err != nil {
			t.Fatal(err)
		}
		if got := upgradeAsPage(t, nc, c.host, c.header); got != c.want {
			t.Errorf("host %s, %v: got %d, want %d", c.host, c.header, got, c.want)
		}
	}
}
