package generator

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/load/figures"
	"github.com/ringfleet/ringfleet/internal/load/scrape"
	"github.com/ringfleet/ringfleet/internal/verify/forms"
	"github.com/ringfleet/ringfleet/loadtest/internal/plan"
)

func keyFile(t *testing.T, text []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func privatePEM(t *testing.T, key any) []byte {
	t.Helper()
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
}

// TestTokens loads a node that authenticates, with keys of several kinds, and tokens that have to be renewed meanwhile.
func TestTokens(t *testing.T) {
	t.Parallel()
	_, edwards, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	curve, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for name, args := range map[string][]string{
		"Ed25519": {
			"--jwt-key-file", keyFile(t, privatePEM(t, edwards)), "--jwt-audience", "calls", "--jwt-issuer", "us",
			"--jwt-key-id", "1",
			// without renewals, connections are closed 15 s after their login
			"--jwt-lifetime", "5s", "--duration", "17s", "--rate", "20",
		},
		"P-256":  {"--jwt-key-file", keyFile(t, privatePEM(t, curve)), "--calls", "50"},
		"secret": {"--jwt-key-file", keyFile(t, bytes.Repeat([]byte("s"), 32)), "--calls", "50"},
	} {
		var out, errs bytes.Buffer
		args = append([]string{"--self-host", "--users", "20", "--mix", "accept=1,refuse=1"}, args...)
		if status := Command(t.Context(), args, &out, &errs); status != exitOK {
			t.Errorf("%s: status %d\n%s%s", name, status, &out, &errs)
		}
	}
}

// TestKeyFiles: private keys are read in every format that openssl writes. A key that cannot sign is rejected with an
// error that names its type.
func TestKeyFiles(t *testing.T) {
	curve, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	sec1, err := x509.MarshalECPrivateKey(curve)
	if err != nil {
		t.Fatal(err)
	}
	pkix, err := x509.MarshalPKIXPublicKey(curve.Public())
	if err != nil {
		t.Fatal(err)
	}
	block := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	whole := string(privatePEM(t, curve))
	for name, f := range map[string]struct{ text, want string }{
		"openssl genpkey": {whole, "ES256"},
		"openssl ecparam -genkey": {
			block("EC PARAMETERS", []byte{6, 8, 42, 134, 72, 206, 61, 3, 1, 7}) + block("EC PRIVATE KEY", sec1), "ES256",
		},
		"encrypted": {block("ENCRYPTED PRIVATE KEY", sec1), "decrypt it"},
		"public":    {block("PUBLIC KEY", pkix), "this is a PUBLIC KEY"},
		"cut off":   {whole[:len(whole)/2], "cut off"},
		"empty":     {"\n", "the file is empty"},
		"JSON":      {`{"kty": "oct", "k": "c2VjcmV0"}`, "JSON Web Key"},
	} {
		options := tokenOptions{lifetime: minLifetime, keyFile: keyFile(t, []byte(f.text))}
		got := ""
		if err := options.complete(); err != nil {
			got = err.Error()
		} else {
			got = options.method.Alg()
		}
		if !strings.Contains(got, f.want) {
			t.Errorf("%s: %s, want %s", name, got, f.want)
		}
	}
}

// TestSavedFiles: keys, tokens, mixes, plans and results are read alike however they were saved.
func TestSavedFiles(t *testing.T) {
	_, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	read := func(file string, args ...string) (*Options, error) {
		return parseOptions(append([]string{"--self-host", "--calls", "1"}, append(args, file)...), io.Discard)
	}
	for kind, f := range map[string]struct {
		text  string
		forms map[string]forms.Form
		check func(file string) (string, error)
		want  string
	}{
		"key": {string(privatePEM(t, private)), forms.Files(), func(file string) (string, error) {
			o, err := read(file, "--jwt-key-file")
			if err != nil {
				return "", err
			}
			return o.tokens.method.Alg(), nil
		}, "EdDSA"},
		"secret": {strings.Repeat("s", 32) + "\n", forms.Values(), func(file string) (string, error) {
			o, err := read(file, "--jwt-key-file")
			if err != nil {
				return "", err
			}
			return fmt.Sprintf("%s", o.tokens.key), nil
		}, strings.Repeat("s", 32)},
		"token": {"sesame\n", forms.Values(), scrape.ReadToken, "sesame"},
		"mix": {"# calls\naccept=3\nrefuse=1 # few\n", forms.Files(), func(file string) (string, error) {
			m, err := parseMix(file)
			if err != nil {
				return "", err
			}
			return fmt.Sprint(m.total, len(m.parts)), nil
		}, "4 2"},
		"plan": {"# evening\nversion: 1\nusers: 40\nabout: größer\n", forms.Files(), func(file string) (string, error) {
			p, err := plan.Read(file)
			if err != nil {
				return "", err
			}
			return fmt.Sprint(p.Flags, " ", p.About), nil
		}, "[{users 40}] größer"},
		"result": {
			`{"version": 1, "calls": 7,` + "\n" + `"latency": {}}` + "\n", forms.Files(), func(file string) (string, error) {
				r, err := figures.Read(file)
				if err != nil {
					return "", err
				}
				return fmt.Sprint(r.Calls), nil
			}, "7",
		},
	} {
		for form, as := range f.forms {
			if got, err := f.check(keyFile(t, []byte(as(f.text)))); err != nil || got != f.want {
				t.Errorf("%s, %s: %q, %v; want %q", kind, form, got, err, f.want)
			}
		}
	}
}

// TestTokenOfAnotherKey checks that a token signed with another key is rejected.
func TestTokenOfAnotherKey(t *testing.T) {
	options := tokenOptions{lifetime: minLifetime, keyFile: keyFile(t, bytes.Repeat([]byte("s"), 32))}
	if err := options.complete(); err != nil {
		t.Fatal(err)
	}
	authenticator, err := options.authenticator()
	if err != nil {
		t.Fatal(err)
	}
	good, err := options.sign(t.Context(), "alice")
	if err != nil {
		t.Fatal(err)
	}
	if who, err := authenticator.Authenticate(t.Context(), auth.Request{Token: good}); err != nil || who.User != "alice" {
		t.Errorf("%+v, %v", who, err)
	}
	options.key = bytes.Repeat([]byte("o"), 32)
	bad, err := options.sign(t.Context(), "alice")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := authenticator.Authenticate(t.Context(), auth.Request{Token: bad}); err == nil {
		t.Error("a token of another key is taken")
	}
}

// TestSharedToken checks that the shared token is the flag's value, or the file's current content.
func TestSharedToken(t *testing.T) {
	path := keyFile(t, []byte("first\n"))
	for _, options := range []tokenOptions{{token: "first", lifetime: minLifetime}, {file: path, lifetime: minLifetime}} {
		if err := options.complete(); err != nil {
			t.Fatal(err)
		}
		if got, err := options.source()(t.Context(), "alice"); err != nil || got != "first" {
			t.Errorf("%q, %v", got, err)
		}
	}
	if (&tokenOptions{}).source() != nil {
		t.Error("users have tokens that nobody gave them")
	}
}

// TestMetricsToken checks that the token is sent to nodes whose metrics need one.
func TestMetricsToken(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+strings.Repeat("m", 32) {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		_, _ = w.Write([]byte("process_cpu_seconds_total 7\n"))
	}))
	defer node.Close()
	if s, err := scrape.Read(t.Context(), node.URL, keyFile(t, []byte(strings.Repeat("m", 32)+"\n"))); err != nil ||
		s[scrape.CPU] != 7 {
		t.Errorf("%v, %v", s, err)
	}
	if _, err := scrape.Read(t.Context(), node.URL, ""); err == nil {
		t.Error("no token is needed, so this shows nothing")
	}
}
