//go:build linux

package main

import (
	"context"
	"crypto/tls"
	"net"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfleet/ringfleet/internal/verify/testcert"
)

func TestCheckNamesTheMissingHairpinning(t *testing.T) {
	// A process reads SSL_CERT_FILE only once, so the test needs a process of its own.
	if os.Getenv("TEST_HAIRPINNING") == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "TEST_HAIRPINNING=1", "SSL_CERT_FILE="+filepath.Join(t.TempDir(), "roots.pem"))
		if out, err := child.CombinedOutput(); err != nil {
			t.Errorf("%v:\n%s", err, out)
		}
		return
	}
	const addressOfNAT, otherAddress = "203.0.113.7", "203.0.113.8"
	cert := testcert.New(testcert.Options{Names: []string{addressOfNAT, "127.0.0.1"}})
	if err := os.WriteFile(os.Getenv("SSL_CERT_FILE"), cert.PEM, 0o600); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(nil)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{cert.TLS}}
	server.StartTLS()
	defer server.Close()
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())

	for host, isNamed := range map[string]bool{addressOfNAT: true, otherAddress: false, "127.0.0.1": false} {
		// The clock of a bubble does not advance during the handshake, so a slow machine cannot reach loopbackTimeout.
		synctest.Test(t, func(t *testing.T) {
			// The step has no time left, so the connection to the host fails before it sends a packet.
			ctx, cancel := context.WithTimeout(t.Context(), 0)
			defer cancel()
			c := checker{options: new(options), server: &url.URL{Scheme: "https", Host: net.JoinHostPort(host, port)}}
			if _, err := c.checkAddresses(ctx); err == nil || strings.Contains(err.Error(), "hairpinning") != isNamed {
				t.Errorf("%s: got %v", host, err)
			}
		})
	}
}
