package main

import (
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
)

// fails checks that ringctl exits with the status 1, which says that a retry is useless, and prints want.
func fails(t *testing.T, want string, args ...string) {
	t.Helper()
	var out, errs strings.Builder
	status := run(t.Context(), args, strings.NewReader(""), &out, &errs)
	if status != exitError || !strings.Contains(errs.String(), want) {
		t.Errorf("ringctl %v: status %d and %q, want %d and %q", args, status, &errs, exitError, want)
	}
}

func TestUnknownAuthority(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("other systems verify certificates themselves, and may return other errors")
	}
	proxy := httptest.NewTLSServer(http.NotFoundHandler())
	defer proxy.Close()
	fails(t, "set SSL_CERT_FILE", "cluster", "--api", proxy.URL)
	fails(t, "set SSL_CERT_FILE", "phone", "--user", "bob", "--target", "wss://"+proxy.Listener.Addr().String())
}

func TestUnknownProcedure(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	fails(t, "a node is older than this ringctl, or --api is not", "why", "bob", "--api", server.URL)
}
