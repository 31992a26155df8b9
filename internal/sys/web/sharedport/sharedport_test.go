package sharedport_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/web/sharedport"
	"github.com/ringfleet/ringfleet/internal/verify/testcert"
)

var certificate = testcert.New(testcert.Options{Names: []string{"node"}})

// dial starts a server and connects to it. Both of its protocols reply once and then close the connection.
func dial(t *testing.T, timeout time.Duration) net.Conn {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{
		TLSConfig:         &tls.Config{Certificates: []tls.Certificate{certificate.TLS}},
		ReadHeaderTimeout: timeout,
		ErrorLog:          slog.NewLogLogger(slog.DiscardHandler, slog.LevelWarn),
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			_, _ = fmt.Fprintf(w, "HTTP for %s: %x", r.TLS.ServerName, body)
		}),
	}
	go func() {
		_ = sharedport.ServeTLS(server, l, func(conn *tls.Conn, first []byte) {
			defer conn.Close()
			rest, _ := io.ReadAll(io.LimitReader(conn, int64(3-len(first))))
			_, _ = fmt.Fprintf(conn, "TURN: %x%x", first, rest)
		})
	}()
	t.Cleanup(func() { server.Close() })
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	return conn
}

func secure(conn net.Conn, protocols ...string) net.Conn {
	return tls.Client(conn, &tls.Config{RootCAs: certificate.Pool(), ServerName: "node", NextProtos: protocols})
}

func TestFirstByteDecides(t *testing.T) {
	for _, protocols := range [][]string{nil, {"stun.turn"}, {"h2", "http/1.1"}} {
		for want, records := range map[string][]string{
			"TURN: 000307":      {"\x00", "\x03\x07"},
			"HTTP for node: 00": {"POST / HTTP/1.0\r\nContent-Length: 1\r\n\r\n", "\x00"},
			"400 Bad Request":   {"\xffgarbage\r\n"},
		} {
			conn := secure(dial(t, time.Minute), protocols...)
			for _, record := range records {
				_, _ = io.WriteString(conn, record)
			}
			if got, err := io.ReadAll(conn); !strings.HasSuffix(string(got), want) {
				t.Errorf("%v: got %q and %v, want %q", protocols, got, err, want)
			}
		}
	}
}

func TestPlainHTTPIsToldOfTLS(t *testing.T) {
	conn := dial(t, time.Minute)
	_, _ = io.WriteString(conn, "GET / HTTP/1.0\r\n\r\n")
	if got, err := io.ReadAll(conn); !strings.Contains(string(got), "needs TLS") {
		t.Errorf("got %q and %v", got, err)
	}
}

func TestSilentConnectionsAreClosed(t *testing.T) {
	const timeout = 300 * time.Millisecond
	for _, conn := range []net.Conn{secure(dial(t, timeout)), dial(t, timeout)} {
		if _, err := io.ReadAll(conn); os.IsTimeout(err) {
			t.Errorf("the %T is still open", conn)
		}
	}
}
