package main

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/command/relayprobe"
)

// savedOnWindows writes a file with a byte-order mark and CRLF.
func savedOnWindows(t *testing.T, text []byte) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(name, []byte("\ufeff"+strings.ReplaceAll(string(text), "\n", "\r\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func runLine(t *testing.T, line string) (int, string) {
	var out strings.Builder
	return run(t.Context(), strings.Fields(line), nil, &out, &out), out.String()
}

func TestTokenIsValid(t *testing.T) {
	_, edKey, _ := ed25519.GenerateKey(nil)
	ecKey, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	rsaKey, _ := rsa.GenerateKey(rand.Reader, 2048)
	for _, key := range []crypto.Signer{edKey, ecKey, rsaKey} {
		der, _ := x509.MarshalPKCS8PrivateKey(key)
		file := savedOnWindows(t, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
		public, _ := auth.PublicKey(key.Public())
		node, _ := auth.NewJWT(auth.JWTConfig{Keys: []auth.Key{public}, Audience: "ringfleet", Issuer: "me", Profiles: true})
		_, token := runLine(t, `--issuer me token alice --name "Zoë" --key `+file)
		got, err := node.Authenticate(t.Context(), auth.Request{Token: strings.TrimSpace(token)})
		if err != nil || got.User != "alice" || got.Profile.Name != `"Zoë"` {
			t.Errorf("%T: %s gives %+v, %v", key, token, got, err)
		}
	}
}

func TestCheckNamesWhatToFix(t *testing.T) {
	key, _ := auth.SecretKey(tokenSecret)
	node := startWith(t, auth.JWTConfig{Keys: []auth.Key{key}, Audience: "ringfleet"})
	secret := " --secret " + savedOnWindows(t, tokenSecret)
	other, untrusted := httptest.NewServer(http.NotFoundHandler()), httptest.NewTLSServer(http.NotFoundHandler())
	defer other.Close()
	defer untrusted.Close()
	public := savedOnWindows(t, pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY"}))
	private := savedOnWindows(t, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY"}))
	for _, c := range []struct {
		line   string
		status int
		want   string
	}{
		{"check " + node + secret, exitOK, `warn +certificate .*\nok +WebSocket.*\nok +login.*\nok +call.*\nwarn +relay`},
		{"check " + node, exitError, `FAIL +login .* with --key`},
		{"check " + node + secret + " --audience other", exitError, `FAIL +login .*aud.*compare the key`},
		{"check " + node + " --origin https://app.example", exitError, `FAIL +WebSocket .*setting origins`},
		{"check " + strings.TrimPrefix(node, "ws://"), exitError, `FAIL +certificate .*this port has no TLS`},
		{"check " + other.URL, exitError, `FAIL +WebSocket +status 404`},
		{"check " + untrusted.URL, exitError, `FAIL +certificate`},
		{"check 127.0.0.1:1 --wait 0s", exitError, `FAIL +address .*start the node`},
		{"check ftp://a.example", exitError, `want a name such as`},
		{"token alice --key " + public, exitError, `this is a public key`},
		{"token alice --secret " + private, exitError, `name it with --key`},
		{"token alice", exitUsage, `needs --key or --secret`},
		{"token alice bob" + secret, exitUsage, `unexpected argument "bob"`},
		{"token alice --expire 0s" + secret, exitUsage, `want 1s or more`},
	} {
		if status, out := runLine(t, c.line); status != c.status || !regexp.MustCompile(c.want).MatchString(out) {
			t.Errorf("%s: status %d and\n%.600s\nwant %d and %s", c.line, status, out, c.status, c.want)
		}
	}
}

func TestInterruptedCheckDoesNotBlameTheServer(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out strings.Builder
	status := run(ctx, []string{"check", "127.0.0.1:1"}, nil, &out, &out)
	if status != exitError || out.String() != "ringctl: the check was interrupted\n" {
		t.Errorf("status %d and %q", status, &out)
	}
}

// A relay must not send to an operator in its private network, and that is no fault of the server.
func TestUntestedRelayIsAWarning(t *testing.T) {
	var out strings.Builder
	c := checker{out: &out}
	if c.report("relay", "", relayprobe.ErrUntested); c.failed != 0 || !strings.HasPrefix(out.String(), "warn") {
		t.Errorf("%d failed: %s", c.failed, &out)
	}
}
