package nodecmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestMayInviteSettings: the node asks the configured back end.
func TestMayInviteSettings(t *testing.T) {
	secret, err := events.ParseSecret(firstSecret)
	if err != nil {
		t.Fatal(err)
	}
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if err := events.Verify([]events.Secret{secret}, r.Header, body, time.Now()); err != nil ||
			string(body) != `{"caller":"alice","callee":"bob"}` {
			t.Errorf("asked %s, %v", body, err)
		}
		_, _ = io.WriteString(w, `{"allow": false}`)
	}))
	defer backend.Close()
	s, err := parse([]string{
		"--may-invite-url", backend.URL, "--may-invite-secret-file", writeFile(t, "secret", firstSecret),
		"--may-invite-timeout", "2s", "--may-invite-unanswered", "allow",
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	g := s.node
	if g.HookTimeout != 2*time.Second || !g.AllowUndecided {
		t.Errorf("%v to answer, without an answer allowed: %v", g.HookTimeout, g.AllowUndecided)
	}
	if g.MaySee != nil {
		t.Error("the node asks about lists without --may-invite-batch")
	}
	if d, err := g.Decide(t.Context(), invitation.Question{Caller: "alice", Callee: "bob"}); d.Allow || err != nil {
		t.Errorf("alice may ring bob: %v, %v", d, err)
	}
}

func TestWrongMayInviteSettings(t *testing.T) {
	secrets := writeFile(t, "secrets", firstSecret)
	for reason, args := range map[string][]string{
		"want may-invite-secret-file": {"--may-invite-url", "https://a.example"},
		"which is missing":            {"--may-invite-secret-file", secrets},
		"http:// or https://":         {"--may-invite-url", "a.example", "--may-invite-secret-file", secrets},
		"whsec_": {
			"--may-invite-url", "https://a.example", "--may-invite-secret-file", writeFile(t, "bad", "secret"),
		},
		"may-invite-batch is for": {"--may-invite-batch"},
		"want more than 0":        {"--may-invite-timeout", "0"},
		"want refuse or allow":    {"--may-invite-unanswered", "ask"},
		"may-invite-secret-file: open ": {
			"--may-invite-url", "https://a.example", "--may-invite-secret-file", "no-such-file",
		},
	} {
		if code, _, stderr := command(args...); code != exitUsage || !strings.Contains(stderr, reason) {
			t.Errorf("node %s: status %d, %q; want 2 and a reason with %q", args, code, stderr, reason)
		}
	}
}

func TestTicketKeysFile(t *testing.T) {
	key := strings.Repeat("A", 43) + "=\n"
	s, err := parse([]string{"--ticket-keys-file", writeFile(t, "keys", key+key)}, nil)
	if err != nil || len(s.node.TicketKeys) != 2 {
		t.Errorf("got %d keys, %v", len(s.node.TicketKeys), err)
	}
	_, err = parse([]string{"--ticket-keys-file", writeFile(t, "keys", key+"AAAA")}, nil)
	if err == nil || !strings.Contains(err.Error(), "ticket-keys-file") || !strings.Contains(err.Error(), "line 2") {
		t.Errorf("a short key: %v", err)
	}
}
