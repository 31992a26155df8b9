package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/verify/forms"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
)

// apiNode starts a node with an API, and returns a function that runs ringctl with its URL and a token.
func apiNode(t *testing.T) (*ringfleet.Node, func(args ...string) (int, string, string)) {
	t.Helper()
	return configuredAPINode(t, ringfleet.Config{})
}

// configuredAPINode is apiNode with further settings.
func configuredAPINode(t *testing.T, config ringfleet.Config) (*ringfleet.Node, func(...string) (int, string, string)) {
	t.Helper()
	dir := t.TempDir()
	secret := strings.Repeat("0123456789abcdef", 4)
	tokens, mine := filepath.Join(dir, "tokens"), filepath.Join(dir, "mine")
	for file, text := range map[string]string{tokens: "ops * " + secret + "\n", mine: secret + "\n"} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	config.Name, config.API = "one", &ringfleet.APIConfig{Address: "127.0.0.1:0", TokensFile: tokens}
	config.Authenticator = auth.Development{}
	node, err := ringfleet.Start(config)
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
	return node, func(args ...string) (int, string, string) {
		var out, errs bytes.Buffer
		all := append([]string{"--api", "http://" + node.APIAddress().String(), "--token", mine}, args...)
		status := run(t.Context(), all, strings.NewReader(""), &out, &errs)
		return status, out.String(), errs.String()
	}
}

// TestSavedToken: a token file is read alike in every encoding, and with any line ends.
func TestSavedToken(t *testing.T) {
	var got string
	node := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		got = r.Header.Get("Authorization")
	}))
	defer node.Close()
	for form, as := range forms.Values() {
		file := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(file, []byte(as("sesame\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		run(t.Context(), []string{"cluster", "--api", node.URL, "--token", file}, strings.NewReader(""), &out, &out)
		if got != "Bearer sesame" {
			t.Errorf("%s: it brings %q; %s", form, got, out.String())
		}
	}
	for text, want := range map[string]string{
		`"sesame"`: "Bearer sesame", "bearer sesame\r": "Bearer sesame", `{"access_token": "sesame"}`: "",
		"push read sesame": "",
	} {
		got = ""
		t.Setenv(tokenVariable, text)
		var out bytes.Buffer
		run(t.Context(), []string{"cluster", "--api", node.URL, "--token", "-"}, strings.NewReader(""), &out, &out)
		if got != want || want == "" &&
			(!strings.Contains(out.String(), "want the token alone") || strings.Contains(out.String(), "sesame")) {
			t.Errorf("%s in the variable: it brings %q, want %q; %s", text, got, want, out.String())
		}
	}
}

// TestIDsWithADash: an id may begin with -, like the ids of groups in some messengers.
func TestIDsWithADash(t *testing.T) {
	_, ringctl := apiNode(t)
	for _, args := range []string{
		"get user -100123", "get --output json user -100123", "get user --output json -100123",
		"get user -100123 --output json", "get user -- -100123",
	} {
		if status, out, errs := ringctl(strings.Fields(args)...); status != exitOK || !strings.Contains(out, "-100123") {
			t.Errorf("ringctl %s: status %d, %s%s", args, status, out, errs)
		}
	}
	for args, want := range map[string]string{
		"get user --no-such": "there is no flag --no-such", "get -100123": "there is no flag --100123",
		"get user alice -100123":                   "there is no flag --100123",
		"send --expire 30 --from a --to b --key c": `--expire "30": want a time with its unit, such as 30s`,
	} {
		if status, out, errs := ringctl(strings.Fields(args)...); status != exitUsage || !strings.Contains(errs, want) {
			t.Errorf("ringctl %s: status %d, %s%s", args, status, out, errs)
		}
	}
}

// TestGetBusyUser: ringctl shows why calls to a user are refused.
func TestGetBusyUser(t *testing.T) {
	node, ringctl := apiNode(t)
	bob, err := client.Dial(t.Context(), node, client.Options{User: "bob", Device: "desk"})
	if err != nil {
		t.Fatal(err)
	}
	defer bob.Close()
	if _, out, _ := ringctl("get", "user", "bob"); strings.Contains(out, "BUSY") {
		t.Errorf("a user who takes calls:\n%s", out)
	}
	if err := errors.Join(bob.SetBusy(time.Hour, "in a call"),
		bob.SetDoNotDisturb(t.Context(), 2*time.Hour, "later")); err != nil {
		t.Fatal(err)
	}
	// The query waits until the node has handled the Busy.
	_, _ = inspect.Query(t.Context(), bob, invitation.NewID("bob", "desk", "none"))
	_, out, errs := ringctl("get", "user", "bob")
	const want = `do not disturb +[12]h\w+ +later +do_not_disturb\ndevice desk +\w+ +in a call +setting`
	if !regexp.MustCompile(want).MatchString(out) {
		t.Errorf("a busy user:\n%s%s", out, errs)
	}
}

func TestAPICommands(t *testing.T) {
	node, ringctl := apiNode(t)
	ringing := make(chan *client.RemoteInvitation, 2)
	bob, err := client.Dial(t.Context(), node, client.Options{
		User: "bob", Device: "desk", OnRemoteInvitation: func(r *client.RemoteInvitation) { ringing <- r },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer bob.Close()
	want := func(status int, args []string, parts ...string) string {
		t.Helper()
		got, out, errs := ringctl(args...)
		if got != status {
			t.Fatalf("%q: status %d, want %d: %s%s", args, got, status, out, errs)
		}
		for _, part := range parts {
			if !strings.Contains(out+errs, part) {
				t.Errorf("%q: no %q in\n%s%s", args, part, out, errs)
			}
		}
		return out
	}
	call := []string{
		"send", "--from", "alice", "--to", "bob", "--key", "k1", "--content", "taxi\x1b[2J", "--output", "json",
	}
	var sent struct {
		Invitation struct {
			ID    string `json:"id"`
			State string `json:"localState"`
		} `json:"invitation"`
	}
	if err := json.Unmarshal([]byte(want(exitOK, call)), &sent); err != nil || sent.Invitation.ID == "" ||
		sent.Invitation.State == "" {
		t.Fatalf("%v: %+v", err, sent)
	}
	id := sent.Invitation.ID
	<-ringing
	want(exitOK, call, id) // again
	want(exitOK, []string{"get", "invitation", id}, "alice on api", "bob", `taxi\u001b[2J`, "REMAINING")
	want(exitOK, []string{"get", "user", "bob"}, "bob, on node one: 0 outgoing, 1 incoming", "desk", "from alice")
	want(exitOK, []string{"cancel", id}, "CANCELED CALLER_CANCELED")
	var user struct {
		User     struct{ Devices []any }
		Outcomes []any
	}
	if err := json.Unmarshal([]byte(want(exitOK, []string{"get", "--output=json", "user", "bob"})), &user); err != nil ||
		len(user.Outcomes) != 1 || len(user.User.Devices) != 1 {
		t.Errorf("%v: %+v", err, user)
	}
	call[6] = "k2"
	if err := json.Unmarshal([]byte(want(exitOK, call)), &sent); err != nil {
		t.Fatal(err)
	}
	want(exitOK, []string{"refuse", sent.Invitation.ID, "--response", "we are closed"}, "REFUSED")
	want(exitError, []string{"accept", sent.Invitation.ID}, "ALREADY_END", "it has ended: refused")
	want(exitUsage, []string{"accept"}, "an invitation's id")
	team := []string{
		"send", "--open", "--from", "alice", "--to", "bob", "--to", "carol", "--to", "alice-2", "--key", "leak",
	}
	want(exitOK, team, "alice calls a team: ", "bob  ", "carol  ")
	want(exitOK, []string{"get", "group", "alice", "leak"}, "alice calls a team: ", "carol  ", "alice-2")
	want(exitOK, []string{"cancel", "group", "alice", "leak"}, "CANCELED CALLER_CANCELED")
	want(exitUsage, []string{"get", "group", "alice"}, "group USER KEY")
	want(exitUsage, []string{"cancel", "group", "alice"}, "group USER KEY")
	want(exitUsage, []string{"cancel", sent.Invitation.ID, "alice"}, "an invitation's id")
	want(exitUsage, append(team, "--important"), "--important calls one user")
	want(exitOK, []string{"end", "bob", "desk"}, "bob is logged out on desk")
	want(exitError, []string{"end", "bob", "desk"}, "NOT_FOUND")
	want(exitOK, []string{"end", "bob"}, "bob was not logged in")
	want(exitOK, []string{"cluster"}, "one", "serving", "4096")
	want(exitError, []string{"drain", "one"}, "FAILED_PRECONDITION")
	want(exitError, []string{"get", "invitation", "x"}, "INVALID_ARGUMENT: invitation_id")
	want(exitError, []string{"cluster", "--token", ""}, "UNAUTHENTICATED")
	want(exitRetry, []string{"cluster", "--api", "http://127.0.0.1:1"}, "UNAVAILABLE", "only if it has --api-tokens-file")
	want(exitUsage, []string{"get", "bob"}, "want")
	want(exitUsage, []string{"send", "--from", "alice"}, "send needs")
	want(exitUsage, []string{"cluster", "--output", "xml"}, "table or json")
	want(exitUsage, []string{"cluster", "--api", "127.0.0.1"}, "http://")
}

func TestWatch(t *testing.T) {
	node, _ := apiNode(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	seen := &until{text: `"one"`, found: cancel}
	var errs bytes.Buffer
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte(strings.Repeat("0123456789abcdef", 4)), 0o600); err != nil {
		t.Fatal(err)
	}
	status := run(ctx, []string{
		"watch", "--output", "json", "--token", token, "--api", "http://" + node.APIAddress().String(),
	}, nil, seen, &errs)
	if status != exitOK || !strings.Contains(seen.all, `"lifecycle":"LIFECYCLE_SERVING"`) {
		t.Errorf("status %d, %s%s", status, seen.all, errs.String())
	}
}

// until calls found when a text has been written to it.
type until struct {
	text, all string
	found     func()
}

func (u *until) Write(p []byte) (int, error) {
	if u.all += string(p); strings.Contains(u.all, u.text) {
		u.found()
	}
	return len(p), nil
}

func TestFirstWord(t *testing.T) {
	for args, want := range map[string]bool{
		"get user send": true, "--api http://x get": true, "--output=json cluster": true,
		"phone --user send": false, "--user get phone": false, "demo": false, "": false, "--json demo": false,
	} {
		if got := isAPICommand(strings.Fields(args)); got != want {
			t.Errorf("%q: %v, want %v", args, got, want)
		}
	}
}

// TestOutputIsEscaped: a caller's text cannot control the operator's terminal or add lines to a table, and JSON keeps
// its value.
func TestOutputIsEscaped(t *testing.T) {
	_, ringctl := apiNode(t)
	const text = "é\u202ea\u009b2J\x1b[H\u2066\nSTATE"
	status, out, errs := ringctl("send", "--from", "alice", "--to", "bob", "--key", "k", "--content", text, "--output",
		"json")
	var sent struct{ Invitation struct{ ID, Content string } }
	if err := json.Unmarshal([]byte(out), &sent); err != nil || status != exitOK || sent.Invitation.Content != text {
		t.Fatalf("status %d, %+q, %s, %v", status, out, errs, err)
	}
	_, table, _ := ringctl("get", "invitation", sent.Invitation.ID)
	if want := `é\u202ea\u009b2J\u001b[H\u2066\nSTATE`; !strings.Contains(table, want) || !strings.Contains(out, want) {
		t.Errorf("want %s in %+q and %+q", want, table, out)
	}

	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusForbidden)
		_ = json.NewEncoder(w).Encode(map[string]string{"code": "permission_denied", "message": text})
	}))
	defer failing.Close()
	_, _, errs = ringctl("cluster", "--api", failing.URL)
	if want := `é\u202ea\u009b2J\u001b[H\u2066\nSTATE`; !strings.Contains(errs, want) {
		t.Errorf("want %s in the error %+q", want, errs)
	}
}
