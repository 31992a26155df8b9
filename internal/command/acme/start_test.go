package acme

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/ringfleet/ringfleet/internal/verify/testcert"
)

// signed is a JSON Web Signature. Its fields are in base64.
type signed struct{ Protected, Payload string }

// newManager returns a manager whose authority rejects each new account. The channel has the first of those requests.
func newManager(t *testing.T) (*Manager, <-chan signed) {
	t.Helper()
	requests := make(chan signed, 1)
	authority := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Replay-Nonce", "nonce")
		switch r.URL.Path {
		case "/dir":
			w.Header().Set("Content-Type", "application/json")
			_, _ = fmt.Fprintf(w, `{"newNonce": "%[1]s/nonce", "newAccount": "%[1]s/account", "newOrder": "%[1]s/order"}`,
				"http://"+r.Host)
		case "/account":
			var request signed
			_ = json.NewDecoder(r.Body).Decode(&request) // the test fails on an empty request
			select {
			case requests <- request:
			default:
			}
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	t.Cleanup(authority.Close)
	folder, err := os.MkdirTemp("", "acme") //nolint:usetesting // certmagic may write after stop, failing t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	return &Manager{Domain: "calls.example", Directory: authority.URL + "/dir", Folder: folder}, requests
}

func await(t *testing.T, requests <-chan signed) signed {
	t.Helper()
	select {
	case request := <-requests:
		return request
	case <-time.After(time.Minute):
		t.Fatal("the manager has not asked for an account")
		return signed{}
	}
}

func issuerOf(m *Manager) string { return (&certmagic.ACMEIssuer{CA: m.Directory}).IssuerKey() }

// start writes files into the manager's folder, and then starts the manager.
func start(t *testing.T, m *Manager, files map[string][]byte) {
	t.Helper()
	for name, content := range files {
		if err := (&certmagic.FileStorage{Path: m.Folder}).Store(t.Context(), name, content); err != nil {
			t.Fatal(err)
		}
	}
	stop, err := m.Start(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
}

func TestANewAccountHasTheBinding(t *testing.T) {
	m, requests := newManager(t)
	m.AccountID, m.AccountSecret = "ours", base64.RawURLEncoding.EncodeToString([]byte(strings.Repeat("s", 32)))
	start(t, m, nil)
	payload, _ := base64.RawURLEncoding.DecodeString(await(t, requests).Payload)
	var account struct{ ExternalAccountBinding signed }
	err := json.Unmarshal(payload, &account)
	header, _ := base64.RawURLEncoding.DecodeString(account.ExternalAccountBinding.Protected)
	if err != nil || !strings.Contains(string(header), `"kid":"ours"`) {
		t.Errorf("the request for an account has no binding to ours: %s, %v", payload, err)
	}
}

func TestAnEmptiedAccountIsReplacedAtTheStart(t *testing.T) {
	m, requests := newManager(t)
	authority := "acme/" + certmagic.StorageKeys.Safe(issuerOf(m))
	start(t, m, map[string][]byte{
		authority + "/users/default/default.json": nil, authority + "/users/default/default.key": nil,
	})
	if _, err := os.Stat(filepath.Join(m.Folder, authority, "default.damaged")); err != nil {
		t.Fatalf("the account was not set aside: %v", err)
	}
	await(t, requests)
}

func TestTheManagerTellsTheLifetimeOfItsCertificate(t *testing.T) {
	m, _ := newManager(t)
	begins := time.Now().Add(-time.Hour).Truncate(time.Second)
	expires := begins.Add(6 * 24 * time.Hour)
	pair := testcert.New(testcert.Options{Names: []string{m.Domain}, Begins: begins, Expires: expires})
	issuer, names := issuerOf(m), certmagic.StorageKeys
	start(t, m, map[string][]byte{
		names.SiteCert(issuer, m.Domain): pair.PEM, names.SitePrivateKey(issuer, m.Domain): pair.KeyPEM,
		names.SiteMeta(issuer, m.Domain): []byte("{}"),
	})
	// Start loads the certificate in the background, so the test loads it too instead of waiting.
	if _, err := m.running.Load().config.CacheManagedCertificate(t.Context(), m.Domain); err != nil {
		t.Fatal(err)
	}
	if !m.NotBefore().Equal(begins) || !m.NotAfter().Equal(expires) {
		t.Errorf("got %v to %v, want %v to %v", m.NotBefore(), m.NotAfter(), begins, expires)
	}
}
