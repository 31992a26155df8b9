package redact_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/events/jetstream"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/push"
)

// failingURLs returns URLs with secrets, one for each way in which a server fails.
func failingURLs(t *testing.T) (urls []string) {
	t.Helper()
	for _, handler := range []http.HandlerFunc{
		func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		func(w http.ResponseWriter, r *http.Request) { http.Error(w, r.RequestURI, http.StatusNotFound) },
		func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, r.RequestURI, http.StatusFound) },
	} {
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		urls = append(urls, server.URL+"/hooks/sesame?code=sesame")
	}
	return urls
}

func wantNoSecret(t *testing.T, err error, log string) {
	t.Helper()
	if err == nil || strings.Contains(fmt.Sprint(err, log), "sesame") {
		t.Errorf("the error is %v, and the log %q", err, log)
	}
}

func TestWebhookThatFails(t *testing.T) {
	for _, url := range failingURLs(t) {
		webhook, err := events.NewWebhook(events.WebhookConfig{URL: url, Secrets: []events.Secret{make([]byte, 32)}})
		if err != nil {
			t.Fatal(err)
		}
		wantNoSecret(t, webhook.Deliver(t.Context(), []events.Encoded{{Body: []byte("{}")}}), "")
	}
}

func TestIssuerThatFails(t *testing.T) {
	for _, url := range failingURLs(t) {
		var log strings.Builder
		url = strings.Replace(url, "//", "//sesame:sesame@", 1)
		keys, err := auth.NewJWKS(auth.JWKSConfig{URL: url, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if err != nil {
			t.Fatal(err)
		}
		err = keys.Refresh(t.Context())
		wantNoSecret(t, err, log.String())
	}
}

func TestMalformedURLs(t *testing.T) {
	_, err := jetstream.New(jetstream.Config{URL: "nats://user:sesame/x@127.0.0.1:1"})
	wantNoSecret(t, err, "")
	const url = "https://user:sesame@push.example/sesame"
	for _, app := range []push.App{
		{Name: "a", FCM: &push.FCM{DefaultCredentials: true, Project: "p", URL: url}},
		{Name: "a", WebPush: &push.WebPush{Key: pushmock.NewKey(), Subject: "mailto:ops@example.com", Hosts: []string{url}}},
	} {
		wantNoSecret(t, app.Check(), "")
	}
}
