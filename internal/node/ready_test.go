package node_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
)

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// TestReadyWithKeys: a node that has never had the issuer's token keys is not ready, and returns the reason.
func TestReadyWithKeys(t *testing.T) {
	answer := make(chan string)
	fetch := roundTrip(func(r *http.Request) (*http.Response, error) {
		status := http.StatusNotFound
		text := <-answer
		if text != "" {
			status = http.StatusOK
		}
		return &http.Response{
			StatusCode: status, Status: http.StatusText(status), Body: io.NopCloser(strings.NewReader(text)), Request: r,
		}, nil
	})
	begin := func() *ringfleet.Node {
		set, err := auth.NewJWKS(auth.JWKSConfig{URL: "http://127.0.0.1:1/keys", Transport: fetch})
		if err != nil {
			t.Fatal(err)
		}
		authenticator, err := auth.NewJWT(auth.JWTConfig{JWKS: set, Issuer: "us"})
		if err != nil {
			t.Fatal(err)
		}
		config := ringfleet.Config{}
		config.Authenticator = authenticator
		return start(t, config)
	}
	node := begin()
	if err := node.Ready(); err == nil || !strings.Contains(err.Error(), "not read yet") || node.Status().Ready {
		t.Errorf("before the keys are there: %v", err)
	}
	answer <- `{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}`
	until(t, "ready", func() bool { return node.Ready() == nil })
	mistaken := begin()
	_ = mistaken.Ready() // begins to read them
	answer <- ""
	until(t, "the reason", func() bool {
		why := mistaken.Ready().Error()
		return strings.Contains(why, "never read: http://127.0.0.1:1/") && strings.Contains(why, " answers ")
	})
}
