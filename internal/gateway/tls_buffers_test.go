package gateway

import (
	"bytes"
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestLendBuffer reads a long response in small steps, and overwrites the scratch buffer after each step.
func TestLendBuffer(t *testing.T) {
	if !connFieldsKnown {
		t.Fatal("this version of Go has other fields in tls.Conn, so idle TLS connections keep their buffers")
	}
	text := strings.Repeat("0123456789", 10_000)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, text)
	}))
	defer server.Close()
	c, err := tls.Dial("tcp", server.Listener.Addr().String(), server.Client().Transport.(*http.Transport).TLSClientConfig)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := io.WriteString(c, "GET / HTTP/1.0\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	var got bytes.Buffer
	for scratch := make([]byte, 16<<10); err == nil; clear(scratch) {
		lendBuffer(c, scratch, func() { _, err = io.CopyN(&got, c, 700) })
	}
	if !strings.HasSuffix(got.String(), "\r\n\r\n"+text) {
		t.Errorf("got %d other bytes, and %v", got.Len(), err)
	}
	if kept := connRecords.of(c).Cap() + connHandshake.of(c).Cap() + int(connPlaintext.of(c).Size()); kept > 0 {
		t.Errorf("the connection keeps %d bytes", kept)
	}
}
