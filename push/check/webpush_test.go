package check

import (
	"bytes"
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/internal/verify/testport"
	"github.com/ringfleet/ringfleet/push"
)

// A subscriber is a device whose messages npm's http_ece decrypts.
type subscriber struct {
	app          push.App
	registration push.Registration
	key          *ecdh.PrivateKey
}

func subscribe(origin, path string) subscriber {
	key, auth := must(ecdh.P256().GenerateKey(rand.Reader)), []byte(rand.Text()[:16])
	return subscriber{
		app: push.App{Name: "web", WebPush: &push.WebPush{
			Key: pushmock.NewKey(), Subject: "mailto:ops@example.com", Hosts: []string{origin},
		}},
		registration: push.Registration{Token: origin + path, P256DH: key.PublicKey().Bytes(), Auth: auth},
		key:          key,
	}
}

// A reading is the output of testdata/receive.mjs.
type reading struct {
	Payload push.Payload
	Claims  struct{ Aud, Sub string }
	Key     string
}

func (s subscriber) read(t *testing.T, body []byte, authorization string) reading {
	t.Helper()
	if _, err := os.Stat("testdata/node_modules/http_ece"); err != nil {
		install := exec.Command("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund")
		install.Dir = "testdata"
		output(t, install)
	}
	node := exec.Command("node", "testdata/receive.mjs")
	node.Stdin = bytes.NewReader(must(json.Marshal(map[string]any{
		"body": body, "privateKey": s.key.Bytes(), "auth": s.registration.Auth, "authorization": authorization,
	})))
	var r reading
	if err := json.Unmarshal(output(t, node), &r); err != nil {
		t.Fatal(err)
	}
	return r
}

// largest returns a ring of 3,993 bytes, which are 4,096 when encrypted.
func largest() push.Payload {
	p := ring()
	p.Content += strings.Repeat("x", 3993-len(provider.Marshal(p)))
	return p
}

func TestHTTPECEDecryptsAndNodeVerifiesVAPID(t *testing.T) {
	type request struct {
		body          []byte
		authorization string
	}
	requests := make(chan request, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		requests <- request{must(io.ReadAll(r.Body)), r.Header.Get("Authorization")}
	}))
	defer server.Close()
	s := subscribe(server.URL, "/device")
	key := base64.RawURLEncoding.EncodeToString(must(s.app.WebPush.PublicKey()))
	for _, sent := range []push.Payload{{Kind: push.Test}, largest()} {
		deliver(t, s.app, s.registration, sent)
		r := <-requests
		got := s.read(t, r.body, r.authorization)
		if got.Payload != sent || got.Claims.Aud != server.URL || got.Claims.Sub != s.app.WebPush.Subject || got.Key != key {
			t.Errorf("the device reads %+v", got)
		}
	}
}

// TestNtfyRelaysTheLargestRing subscribes as a UnifiedPush distributor does.
func TestNtfyRelaysTheLargestRing(t *testing.T) {
	origin := startNtfy(t)
	s, sent := subscribe(origin, "/upAbCdEf123456?up=1"), largest()
	deliver(t, s.app, s.registration, sent)

	var message struct {
		Encoding string
		Message  []byte
	}
	eventually(t, "ntfy has the message", func() bool {
		return json.Unmarshal(get(origin+"/upAbCdEf123456/json?poll=1"), &message) == nil
	})
	if message.Encoding != "base64" || len(message.Message) != 4096 {
		t.Fatalf("ntfy relays %d bytes with the encoding %q", len(message.Message), message.Encoding)
	}
	if got := s.read(t, message.Message, "").Payload; got != sent {
		t.Errorf("the device reads %+v", got)
	}
}

func startNtfy(t *testing.T) (origin string) {
	address := testport.Address(t).String()
	config := filepath.Join(t.TempDir(), "server.yml") // it replaces the machine's configuration
	if err := os.WriteFile(config, []byte("listen-http: "+address+"\nlog-level: warn\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	server := exec.CommandContext(t.Context(), "ntfy", "serve", "--config", config)
	server.Env, server.Stderr = []string{}, t.Output()
	if err := server.Start(); err != nil {
		t.Fatalf("%v: run the test with scripts/with-program ntfy=2", err)
	}
	t.Cleanup(func() { _ = server.Wait() })
	eventually(t, "ntfy listens", func() bool { return get("http://"+address+"/v1/health") != nil })
	return "http://" + address
}

// get returns the body of a response, or nil after an error.
func get(url string) []byte {
	response, err := (&http.Client{Timeout: 10 * time.Second}).Get(url)
	if err != nil {
		return nil
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return body
}

func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.After(time.Minute); !done(); {
		select {
		case <-time.After(100 * time.Millisecond):
		case <-deadline:
			t.Fatalf("timeout while waiting until %s", what)
		}
	}
}
