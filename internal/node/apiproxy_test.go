package node_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
)

func TestTheLogOfTheAPINamesTheClientOfATrustedProxy(t *testing.T) {
	var log testnode.Log
	token, tokens := strings.Repeat("0123456789abcdef", 4), filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(tokens, []byte("crm * "+token), 0o600); err != nil {
		t.Fatal(err)
	}
	n := testnode.Start(t, ringfleet.Config{
		API: &ringfleet.APIConfig{TokensFile: tokens}, TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")},
		Logger: slog.New(slog.NewTextHandler(&log, nil)),
	})
	for peer, want := range map[string]string{"127.0.0.1:7": "from=203.0.113.9", "127.0.0.2:7": "from=127.0.0.2:7"} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/ringfleet.api.v1.UserService/EndSession",
			strings.NewReader(`{"user":"bob"}`))
		r.RemoteAddr = peer
		r.Header.Set("Authorization", "Bearer "+token)
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("X-Forwarded-For", "203.0.113.9")
		n.APIHandler().ServeHTTP(httptest.NewRecorder(), r)
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %s:\n%s", want, log.String())
		}
	}
}
