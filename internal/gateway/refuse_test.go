package gateway_test

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// page connects like a browser for a page of an origin.
func (w *world) page(path, origin string, protocols ...string) *client {
	w.t.Helper()
	nc, err := w.dial()
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { nc.Close() })
	d := ws.Dialer{Protocols: protocols, Header: ws.HandshakeHeaderHTTP(http.Header{"Origin": {origin}})}
	br, _, err := d.Upgrade(nc, mustURL("ws://node"+path))
	if err != nil {
		w.t.Fatal(err)
	}
	c := &client{t: w.t, nc: nc, r: nc, codec: wire.JSON}
	if br != nil {
		c.r = br
	}
	return c
}

// refusedPage connects as a page, logs in at once, and reads why it is rejected.
func (w *world) refusedPage(end invitation.End, text, path, origin string, protocols ...string) {
	w.t.Helper()
	c := w.page(path, origin, protocols...)
	logged := make(chan struct{})
	go func() {
		defer close(logged)
		c.send(loginFrame("alice", ""))
	}()
	e := c.receive().Down.Ending
	if e == nil || e.End != end || e.Refusal == nil || !strings.HasPrefix(e.Refusal.Message, end.String()+": ") ||
		!strings.Contains(e.Refusal.Message, text) {
		w.t.Fatalf("got %+v, want %v: … %s", e, end, text)
	}
	if (e.RetryAfter > 0) != end.Reconnect() {
		w.t.Errorf("%v: reconnect after %v", end, e.RetryAfter)
	}
	closing, err := c.frame()
	if err != nil || closing.Header.OpCode != ws.OpClose {
		w.t.Fatalf("after the Ending: %+v, %v", closing, err)
	}
	if code, reason := ws.ParseCloseFrameData(closing.Payload); invitation.End(code) != end || reason != end.String() {
		w.t.Errorf("closed with %d %q", code, reason)
	}
	<-logged
	c.write(ws.NewCloseFrame(closing.Payload))
	c.checkClosed()
}

// TestPagesLearnWhyTheyAreRefused: a browser hides the HTTP status, so a page that uses JSON receives an Ending. Its
// login is never decoded.
func TestPagesLearnWhyTheyAreRefused(t *testing.T) {
	const here, evil = "http://node", "https://evil.example"
	bubble(t, func(c *gateway.Config) { c.MaxConnections = 2 }, func(w *world) {
		w.refusedPage(invitation.EndOriginRefused, "origin", gateway.Path, evil, wire.SubprotocolJSON)
		w.refusedPage(invitation.EndOriginRefused, "origin", gateway.Path, "null", wire.SubprotocolJSON,
			wire.SubprotocolBinary)
		w.refusedPage(invitation.EndOriginRefused, "origin", gateway.Path, evil) // JSON is the default
		w.refusedPage(invitation.EndBadVersion, gateway.Path, "/v2/connect", here, wire.SubprotocolJSON)
		w.refused(http.StatusForbidden, "Origin", evil, "Sec-WebSocket-Protocol",
			wire.SubprotocolBinary+", "+wire.SubprotocolJSON)

		w.page(gateway.Path, here, wire.SubprotocolJSON).login("bob")
		w.online("carol")
		w.refusedPage(invitation.EndOverloaded, "limit of connections", gateway.Path, here, wire.SubprotocolJSON)
		w.refused(http.StatusServiceUnavailable) // a program that sends no Origin reads the status
		w.g.StopAccepting()
		w.refusedPage(invitation.EndShutdown, "going down", gateway.Path, here, wire.SubprotocolJSON)
		w.wantLog("attach 1 bob/phone", "attach 2 carol/phone")
		w.wantMetrics(`upgrades_refused_total{reason="origin"} 4`, `upgrades_refused_total{reason="path"} 1`, "connections 2")
	})
	perAddress := func(c *gateway.Config) {
		c.MaxPerAddress, c.ClientAddress = 1, func(*http.Request) netip.Addr { return netip.MustParseAddr("192.0.2.1") }
	}
	bubble(t, perAddress, func(w *world) {
		w.page(gateway.Path, here, wire.SubprotocolJSON).login("bob")
		w.refusedPage(invitation.EndOverloaded, "this address", gateway.Path, here, wire.SubprotocolJSON)
	})
}

// TestRefusedPagesAreBounded: a page that does not answer the close frame, or keeps sending, keeps its connection for
// two seconds. While 256 such connections are open, further pages receive only the HTTP status.
func TestRefusedPagesAreBounded(t *testing.T) {
	bubble(t, nil, func(w *world) {
		start := time.Now()
		var pages []*client
		for range 256 {
			c := w.page(gateway.Path, "https://evil.example", wire.SubprotocolJSON)
			c.receive()
			pages = append(pages, c)
		}
		w.refused(http.StatusForbidden, "Origin", "https://evil.example")
		for _, c := range pages {
			if f, err := c.frame(); err != nil || f.Header.OpCode != ws.OpClose {
				t.Fatalf("got %+v, %v", f.Header, err)
			}
		}
		for _, c := range pages {
			c.checkClosed()
		}
		checkElapsed(t, start, 2*time.Second)
		flood := w.page(gateway.Path, "https://evil.example", wire.SubprotocolJSON)
		flood.receive()
		<-flood.drain()
		synctest.Wait()
		w.refusedPage(invitation.EndOriginRefused, "origin", gateway.Path, "https://evil.example", wire.SubprotocolJSON)
	})
}
