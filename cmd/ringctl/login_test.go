package main

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
)

// startWith starts a node with an authenticator, and returns its URL.
func startWith(t *testing.T, config auth.JWTConfig) string {
	t.Helper()
	authenticator, err := auth.NewJWT(config)
	if err != nil {
		t.Fatal(err)
	}
	node, err := ringfleet.Start(ringfleet.Config{ClientAddress: "127.0.0.1:0", Authenticator: authenticator})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := node.Shutdown(ctx); err != nil {
			t.Error(err)
		}
	})
	return "ws://" + node.ClientAddress().String()
}

var tokenSecret = []byte("0123456789abcdef0123456789abcdef")

// tokenFile writes a token for calls.
func tokenFile(t *testing.T, claims jwt.MapClaims) string {
	t.Helper()
	all := jwt.MapClaims{"aud": "calls", "exp": time.Now().Add(time.Hour).Unix()}
	for name, value := range claims {
		all[name] = value
	}
	text, err := jwt.NewWithClaims(jwt.SigningMethodHS256, all).SignedString(tokenSecret)
	if err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(name, []byte(text+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// TestRefusedLogin: the error names the rule that the token broke, and does not show the token.
func TestRefusedLogin(t *testing.T) {
	key, err := auth.SecretKey(tokenSecret)
	if err != nil {
		t.Fatal(err)
	}
	url := startWith(t, auth.JWTConfig{Keys: []auth.Key{key}, Audience: "calls"})
	for _, tt := range []struct {
		args []string
		want string
	}{
		{[]string{"phone", "--user", "alice"}, "UNAUTHORIZED: TOKEN_MISSING: the token is missing (send one"},
		{[]string{"demo"}, "UNAUTHORIZED: TOKEN_MISSING: the token is missing (send one"},
		{
			[]string{"phone", "--user", "alice", "--token", tokenFile(t, jwt.MapClaims{"sub": "alice", "aud": "mail"})},
			`TOKEN_AUDIENCE: the token's aud is "mail"`,
		},
		{
			[]string{"phone", "--user", "alice", "--token", tokenFile(t, jwt.MapClaims{"sub": "alice", "exp": 1})},
			"TOKEN_EXPIRED: the token has expired",
		},
		{
			[]string{"phone", "--user", "alice", "--token", tokenFile(t, jwt.MapClaims{"sub": "bob"})},
			"TOKEN_OTHER_USER: the token is for another user",
		},
	} {
		var out, errs bytes.Buffer
		code := run(timeout(t), append(tt.args, "--target", url), strings.NewReader(""), &out, &errs)
		if code != exitError || !strings.Contains(errs.String(), tt.want) || strings.Contains(errs.String(), "eyJ") ||
			strings.Contains(errs.String(), "is a node running") {
			t.Errorf("ringctl %s: status %d, %s; want %s", tt.args, code, errs.String(), tt.want)
		}
	}
}

// TestLoginThatHasToWait: the phone prints why the login takes time.
func TestLoginThatHasToWait(t *testing.T) {
	t.Parallel()
	set, err := auth.NewJWKS(auth.JWKSConfig{URL: "http://127.0.0.1:1/keys"})
	if err != nil {
		t.Fatal(err)
	}
	url := startWith(t, auth.JWTConfig{JWKS: set, Issuer: "us"})
	_, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	token := filepath.Join(t.TempDir(), "token")
	text, err := jwt.NewWithClaims(jwt.SigningMethodEdDSA, jwt.MapClaims{"sub": "alice"}).SignedString(private)
	if err = errors.Join(err, os.WriteFile(token, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
	in := startPhoneNoLogin(t, timeout(t), "--target", url, "--user", "alice", "--token", token)
	in.expect("still trying to log in")
	in.expect("KEYS_UNAVAILABLE")
}

// TestCallsOfDirectoryUsers: users whose ids come from a company directory can call each other.
func TestCallsOfDirectoryUsers(t *testing.T) {
	key, err := auth.SecretKey(tokenSecret)
	if err != nil {
		t.Fatal(err)
	}
	url := startWith(t, auth.JWTConfig{Keys: []auth.Key{key}, Audience: "calls"})
	const pat, app = "pat.o'brien@example.com", "spiffe://example.org/ns/calls/sa/desk"
	first := startPhone(t, timeout(t), "--target", url, "--user", pat, "--token", tokenFile(t, jwt.MapClaims{"sub": pat}))
	second := startPhone(t, timeout(t), "--target", url, "--json", "--user", app, "--token",
		tokenFile(t, jwt.MapClaims{"sub": app}))
	first.types("call " + app + " hello")
	second.expect("call 1: " + pat + ` calls: "hello"`)
	second.types("accept")
	first.expect("[ACCEPTED_BY_REMOTE]")
}
