package main

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// TestWhyNamesTheProvidersAnswer: Apple rejects the app's settings, first for a test and then for a call.
func TestWhyNamesTheProvidersAnswer(t *testing.T) {
	mock, store := pushmock.Start(t), new(pushmock.Store)
	node := testnode.Start(t, ringfleet.Config{
		API:    &ringfleet.APIConfig{Address: "127.0.0.1:0"},
		Events: events.Config{Links: &events.Links{Base: "https://ring.example", Key: make([]byte, 32)}},
		Push:   push.Config{Apps: mock.Apps(), Store: store},
	})
	ringctl := func(args ...string) (int, string) {
		var out bytes.Buffer
		args = append(args, "--api", "http://"+node.APIAddress().String())
		return run(t.Context(), args, strings.NewReader(""), &out, &out), out.String()
	}
	if status, out := ringctl("push", "test", "bob"); status != exitError || !strings.Contains(out, "has no device") {
		t.Errorf("without a registration: status %d, %s", status, out)
	}

	if _, out := ringctl("why", "bob", "2020-01-31"); !strings.Contains(out, "to this user in that period.") {
		t.Errorf("for a day without calls: %s", out)
	}

	r := mock.NewRegistration(pushmock.Alert)
	r.User, r.Device, r.Registered = "bob", "iphone", time.Now()
	if err := store.PutRegistration(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	if status, out := ringctl("push", "test", "bob"); status != exitOK || !strings.Contains(out, "iphone") {
		t.Errorf("with the right settings: status %d, %s", status, out)
	}
	mock.Always(pushmock.Alert, pushmock.Response{Status: 400, Reason: "BadTopic"})
	if status, out := ringctl("push", "test", "bob"); status != exitError || !strings.Contains(out, "400 BadTopic") {
		t.Errorf("with a wrong setting: status %d, %s", status, out)
	}

	call, err := testnode.Dial(t, node, client.Options{User: "alice"}).Call(t.Context(), "bob", client.CallOptions{
		Timers: invitation.Timers{NoResponse: invitation.MaxTimer},
	})
	if err != nil {
		t.Fatal(err)
	}
	poll := time.NewTicker(20 * time.Millisecond)
	defer poll.Stop()
	for _, about := range []string{"bob", call.ID().String()} {
		var out string
		for deadline := time.Now().Add(time.Minute); !strings.Contains(out, "400 BadTopic"); <-poll.C {
			if _, out = ringctl("why", about); time.Now().After(deadline) {
				t.Fatalf("why %s does not name the provider's answer: %s", about, out)
			}
		}
		for _, want := range []string{"The latest push", "bundle-id", "REGISTERED", "It does not ring yet"} {
			if !strings.Contains(out, want) || strings.Contains(out, r.Token) {
				t.Errorf("why %s: want %q, and no token: %s", about, want, out)
			}
		}
	}
}
