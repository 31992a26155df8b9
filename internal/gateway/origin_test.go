package gateway_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
)

// TestOrigins connects with the headers that browsers, web views and proxies send.
func TestOrigins(t *testing.T) {
	const yes, no = "101", "403"
	for _, tt := range []struct{ settings, host, origin, want string }{
		// The host of the page, as proxies pass it on.
		{"", "ring.example.com", "https://ring.example.com", yes},
		{"", "ring.example.com:443", "https://ring.example.com", yes},
		{"", "ring.example.com:80", "https://ring.example.com", yes}, // TLS ends at a proxy
		{"", "Ring.Example.com", "https://ring.example.com:443", yes},
		{"", "ring.example.com:8443", "https://ring.example.com:8443", yes},
		{"", "[::1]:8080", "http://[::1]:8080", yes},
		{"", "xn--bcher-kva.example", "https://xn--bcher-kva.example", yes},
		{"", "ring.example.com:8443", "https://ring.example.com", no},
		{"", "ring.example.com", "https://ring.example.com:8443", no},
		{"", "ring.example.com", "https://evil.example", no},
		{"", "ring.example.com", "https://ring.example.com.evil.example", no},
		{"", "ring.example.com", "https://evil.example/ring.example.com", no},
		{"", "ring.example.com", "https://ring.example.com@evil.example", no},
		{"", "ring.example.com", "null", no},
		{"", "ring.example.com", "file://", no},
		{"", "", "file://", no},
		{"", "ring.example.com", "no origin", no},

		{"https://App.Example.com:443/", "node", "https://app.example.com", "want https://app.example.com"},
		{"https://App.Example.com:443", "node", "https://app.example.com", yes},
		{"HTTP://app.example.com:80", "node", "http://app.example.com", yes},
		{"https://app.example.com", "node", "http://app.example.com", no},
		{"https://app.example.com", "node", "https://app.example.com:8443", no},
		{"https://bücher.example", "node", "https://xn--bcher-kva.example", yes},
		{"http://[0:0::1]:3000", "node", "http://[::1]:3000", yes},

		{"https://*.example.com", "node", "https://app.example.com", yes},
		{"https://*.example.com", "node", "https://a.b.example.com", yes},
		{"https://*.Bücher.example", "node", "https://app.xn--bcher-kva.example", yes},
		{"https://*.example.com:8443", "node", "https://app.example.com:8443", yes},
		{"https://*.example.com", "node", "https://example.com", no},
		{"https://*.example.com", "node", "https://.example.com", no},
		{"https://*.example.com", "node", "https://evilexample.com", no},
		{"https://*.example.com", "node", "https://app.example.com.evil.example", no},
		{"https://*.example.com", "node", "http://app.example.com", no},
		{"https://*.example.com", "node", "https://app.example.com:8443", no},

		{"null", "node", "null", yes},
		{"NULL", "node", "null", yes},
		{"null", "node", "file://", no},
		{"file://", "node", "file://", yes},
		{"file://", "node", "null", no},
		{"capacitor://localhost", "node", "capacitor://localhost", yes},
		{"ionic://localhost", "node", "ionic://localhost", yes},
		{"ionic://localhost", "node", "http://localhost", no},
		{"app://", "node", "app://", yes},
		{"app://.", "node", "app://.", yes},
		{"chrome-extension://abcdefghijklmnop", "node", "chrome-extension://abcdefghijklmnop", yes},
		{"https://a.example file://", "node", "file://", yes},
		{"*", "node", "whatever", yes},

		// Origins that no browser sends.
		{"app.example.com", "", "", "want https://app.example.com"},
		{"localhost:3000", "", "", "want http://localhost:3000"},
		{"192.168.1.5:3000", "", "", "want https://192.168.1.5:3000"},
		{"*.example.com", "", "", "want https://*.example.com"},
		{"https://*", "", "", "as in https://*.example.com"},
		{"https://app*.example.com", "", "", "as in https://*.example.com"},
		{"https://*.*.example.com", "", "", "as in https://*.example.com"},
		{"wss://app.example.com/v1/connect", "", "", "want https://app.example.com"},
		{"https://alice@app.example.com", "", "", "want https://app.example.com"},
		{"https://app.example.com?", "", "", "want https://app.example.com"},
		{"https://app.example.com#", "", "", "want https://app.example.com"},
		{"file:///android_asset/www/index.html", "", "", "want file://"},
		{"capacitor://localhost/", "", "", "want capacitor://localhost"},
		{`"https://app.example.com"`, "", "", "want https://app.example.com"},
		{"https://", "", "", "like https://app.example.com"},
		{"https://a.example;https://b.example", "", "", "like https://app.example.com"},
		{"https://app.example.com:port", "", "", "like https://app.example.com"},
	} {
		t.Run(tt.settings+" "+tt.host+" "+tt.origin, func(t *testing.T) {
			settings := strings.Fields(tt.settings)
			for _, setting := range settings {
				if err := gateway.CheckOrigin(setting); err != nil || strings.Contains(tt.want, " ") {
					if !strings.Contains(fmt.Sprint(err), tt.want) {
						t.Errorf("CheckOrigin: got %v, want %s", err, tt.want)
					}
					return
				}
			}
			bubble(t, func(c *gateway.Config) { c.Origins = settings }, func(w *world) {
				if got := w.upgrade(tt.host, tt.origin); got != tt.want {
					t.Errorf("got status %s, want %s", got, tt.want)
				}
			})
		})
	}
}

// TestDevelopmentAllowsLoopbackOrigins: the pages of a development server need no setting, but only without tokens.
func TestDevelopmentAllowsLoopbackOrigins(t *testing.T) {
	for origin, want := range map[string]string{
		"http://localhost:5173": "101", "https://localhost": "101", "http://127.0.0.1:3000": "101",
		"http://[::1]:4200":         "101",
		"http://app.localhost:3000": "101", "capacitor://localhost": "101",
		"http://localhost.evil.example": "403", "http://127.0.0.1.evil.example": "403", "http://notlocalhost": "403",
		"http://localhost@evil.example": "403", "http://192.168.1.7:5173": "403", "null": "403", "file://": "403",
	} {
		bubble(t, func(c *gateway.Config) { c.Authenticator = auth.Development{} }, func(w *world) {
			if got := w.upgrade("127.0.0.1:8080", origin); got != want {
				t.Errorf("%s: got status %s, want %s", origin, got, want)
			}
		})
		bubble(t, nil, func(w *world) {
			if got := w.upgrade("127.0.0.1:8080", origin); got != "403" {
				t.Errorf("%s with another authenticator: got status %s", origin, got)
			}
		})
	}
}

// upgrade requests a WebSocket and returns the status. After a refusal it checks that the connection is closed.
func (w *world) upgrade(host, origin string) string {
	w.t.Helper()
	nc, err := w.dial()
	if err != nil {
		w.t.Fatal(err)
	}
	defer nc.Close()
	text := strings.Replace(request, "Host: node", "Host: "+host, 1) + "Origin: " + origin + "\r\n" +
		"Sec-WebSocket-Protocol: " + wire.SubprotocolBinary + "\r\n\r\n" // one that speaks JSON is refused by an Ending
	go func() { _, _ = io.WriteString(nc, text) }()
	r := bufio.NewReader(nc)
	line, err := r.ReadString('\n')
	if err != nil || len(line) < len("HTTP/1.1 200") {
		w.t.Fatalf("got %q, %v", line, err)
	}
	status := line[9:12]
	if status == "101" {
		return status
	}
	start := time.Now()
	if _, err := io.Copy(io.Discard, r); err != nil || time.Since(start) > time.Second {
		w.t.Errorf("the connection is open %v after a refusal: %v", time.Since(start), err)
	}
	return status
}

// TestRefusedOriginIsLogged: a rejected origin is logged once, with special characters escaped.
func TestRefusedOriginIsLogged(t *testing.T) {
	var mu sync.Mutex
	var log bytes.Buffer
	configure := func(c *gateway.Config) { c.Logger = slog.New(slog.NewTextHandler(lockedWriter{&mu, &log}, nil)) }
	bubble(t, configure, func(w *world) {
		for range 3 {
			w.upgrade("ring.example.com", "https://app.example.com")
		}
		w.upgrade("ring.example.com", "https://evil.example\t level=ERROR \xff"+strings.Repeat("x", 4<<10))
	})
	lines := strings.Split(strings.TrimSpace(log.String()), "\n")
	if len(lines) != 2 || !strings.Contains(lines[0], " origin=https://app.example.com host=ring.example.com ") ||
		!strings.Contains(lines[0], "add it to Origins") {
		t.Fatalf("the log is\n%s", log.String())
	}
	if line := lines[1]; strings.Contains(line, "\t") || !utf8.ValidString(line) ||
		!strings.Contains(line, ` origin="https://evil.example`) || len(line) > 600 {
		t.Errorf("the line is %q", line)
	}
}
