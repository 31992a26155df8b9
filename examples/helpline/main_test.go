package main

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/invitation"
)

// lines collects what is printed.
type lines struct {
	mu  sync.Mutex
	all []string
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, strings.TrimSpace(string(p)))
	return len(p), nil
}

func (l *lines) has(t *testing.T, want ...string) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, line := range want {
		if !slices.Contains(l.all, line) {
			t.Errorf("nothing says %q: %q", line, l.all)
		}
	}
}

func TestRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out lines
		if err := run(t.Context(), &out); err != nil {
			t.Fatal(err)
		}
		out.has(t, "bob does not answer: expired", "alice hears carol: how can I help?",
			"the call of dave has ended: no agent is free")
	})
}

// TestHangUp: when the caller hangs up, the agent's phone stops ringing.
func TestHangUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := ringfleet.Config{}
		config.Authenticator = auth.Development{}
		node, err := ringfleet.Start(config)
		if err != nil {
			t.Fatal(err)
		}
		var out lines
		h := &helpline{free: make(chan invitation.User, 1), ring: time.Minute, patience: 5 * time.Minute}
		h.report = func(format string, args ...any) { fmt.Fprintf(&out, format, args...) }
		if err := h.open(t.Context(), node, "help"); err != nil {
			t.Fatal(err)
		}
		var ringing *client.RemoteInvitation
		agent, err := client.Dial(t.Context(), node, client.Options{
			User: "bob", Groups: true, OnRemoteInvitation: func(r *client.RemoteInvitation) { ringing = r },
		})
		if err != nil {
			t.Fatal(err)
		}
		h.free <- "bob"
		phone, err := client.Dial(t.Context(), node, client.Options{User: "alice", Groups: true})
		if err != nil {
			t.Fatal(err)
		}
		call, err := phone.Call(t.Context(), "help", client.CallOptions{})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		call.HangUp("")
		time.Sleep(time.Second)
		synctest.Wait()
		if ringing == nil || ringing.Reason() != invitation.CallerCanceled {
			t.Errorf("the agent's phone still rings: %v", ringing)
		}
		if len(h.free) != 1 || len(h.device.Calls()) > 0 {
			t.Error("the agent is not free again, or the helpline is still in the call")
		}
		for _, c := range []*client.Client{phone, agent, h.device} {
			_ = c.Close()
		}
		if err := node.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
