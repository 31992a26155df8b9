package node

import (
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
)

func TestFailedHandshakesAreSampled(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	l := &listeners{logger: slog.New(slog.NewTextHandler(&out, nil))}
	l.serve("clients", listener, &http.Server{}, &tls.Config{Certificates: make([]tls.Certificate, 1)})
	const attempts = 200
	for range attempts {
		conn, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.WriteString(conn, "not TLS")
		_, _ = io.Copy(io.Discard, conn)
		conn.Close()
	}
	if err := l.shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	if lines := strings.Count(out.String(), "TLS handshake error"); lines == 0 || lines == attempts {
		t.Errorf("the log has %d lines for %d handshakes", lines, attempts)
	}
}
