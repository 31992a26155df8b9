package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/ice"
)

func TestCheckNamesAFailingTURNHook(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	secrets, err := events.ReadSecrets(savedOnWindows(t, []byte("whsec_"+strings.Repeat("abcd", 11)+"\n")))
	must(err)
	for answer, warns := range map[string]bool{"[]": false, "<html>": true} {
		backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, answer)
		}))
		t.Cleanup(backend.Close)
		hook, err := ice.NewHook(ice.HookConfig{URL: backend.URL, Secrets: secrets, Timeout: ice.MaxHookTimeout})
		must(err)
		node, err := ringfleet.Start(ringfleet.Config{
			ClientAddress: "127.0.0.1:0",
			Authenticator: auth.Development{},
			TURN:          ice.Config{Hook: hook},
		})
		must(err)
		t.Cleanup(func() { _ = node.Shutdown(t.Context()) })
		out := wantOutput(t, fmt.Sprint("check ws://", node.ClientAddress()), exitOK, `ok +call`)
		if strings.Contains(out, "turn-hook-url") != warns {
			t.Errorf("after the answer %s the output is\n%s", answer, out)
		}
	}
}
