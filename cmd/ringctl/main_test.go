package main

import (
	"bytes"
	"context"
	"io"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
)

// startNode starts a node on loopback, and returns its URL.
func startNode(t *testing.T) string {
	t.Helper()
	return startConfigured(t, ringfleet.Config{})
}

func startConfigured(t *testing.T, config ringfleet.Config) string {
	t.Helper()
	config.ClientAddress, config.Authenticator = "127.0.0.1:0", auth.Development{}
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
	return "ws://" + node.ClientAddress().String()
}

// timeout bounds a test.
func timeout(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// TestDemo: the output has each call from the send to the end on all sides.
func TestDemo(t *testing.T) {
	t.Parallel()
	for _, extra := range [][]string{nil, {"--json"}} {
		var out, errs bytes.Buffer
		code := run(timeout(t), append([]string{"demo", "--target", startNode(t)}, extra...), strings.NewReader(""), &out,
			&errs)
		if code != exitOK || errs.Len() != 0 {
			t.Fatalf("status %d, %q", code, errs.String())
		}
		calls := strings.Split(out.String(), "\n== ")[1:]
		if len(calls) != 5 {
			t.Fatalf("the demo shows %d calls:\n%s", len(calls), out.String())
		}
		for i, ends := range [][2]string{
			{`alice .*LocalInvitationAccepted`, `bob .*RemoteInvitationAccepted`},
			{`alice .*LocalInvitationRefused`, `bob .*RemoteInvitationRefused`},
			{`(?s)\[CANCELED CALLER_CANCELED\]\n.*alice [^\n]*LocalInvitationCanceled`, `bob .*RemoteInvitationCanceled`},
			{`alice .*\[FAILURE EXPIRE EXPIRED\]`, `bob .*\[FAILURE EXPIRE EXPIRED\]`},
			{`carol .*RemoteInvitationAccepted`, `bob .*\[CANCELED ANSWERED_ELSEWHERE\]`},
		} {
			for _, want := range append(ends[:],
				`alice .*→ send   \[IDLE\]`, `alice .*← answer: send OK   \[(SENT_TO|RECEIVED_BY)_REMOTE\]`,
				`alice .*LocalInvitationReceivedByPeer`,
				`bob .*report: seen   \[INVITATION_RECEIVED\]`) {
				if !regexp.MustCompile(want).MatchString(calls[i]) {
					t.Errorf("call %d shows no %q:\n%s", i+1, want, calls[i])
				}
			}
			if strings.Contains(calls[i], "!!") {
				t.Errorf("call %d shows a violation:\n%s", i+1, calls[i])
			}
		}
	}
}

func TestDemoWithoutNode(t *testing.T) {
	for _, test := range []struct{ where, dir, want string }{
		{"in a checkout", "../..", "go run ./cmd/node starts one"},
		{"elsewhere", t.TempDir(), "ringfleet starts one"},
	} {
		t.Run(test.where, func(t *testing.T) {
			t.Chdir(test.dir) // undone at the end of this subtest
			var out, errs bytes.Buffer
			code := run(timeout(t), []string{"--target", "ws://127.0.0.1:1", "demo"}, strings.NewReader(""), &out, &errs)
			if code != exitError || !strings.Contains(errs.String(), test.want) {
				t.Errorf("status %d, %q, want %q", code, errs.String(), test.want)
			}
		})
	}
}

func TestWrongArguments(t *testing.T) {
	for args, want := range map[string]string{
		"":                           "no command",
		"ring":                       `unknown command "ring"`,
		"demo now":                   `unexpected argument "now"`,
		"demo --loud":                "loud",
		"--loud demo":                "loud",
		"phone":                      "phone needs --user",
		"phone --user":               "user",
		"phone --call böb":           "want a user id",
		"phone --hang-up-after 0s":   "want a time of more than 0",
		"demo --answer":              "answer",
		"demo --target ws://x extra": `unexpected argument "extra"`,
	} {
		var out, errs bytes.Buffer
		code := run(t.Context(), strings.Fields(args), strings.NewReader(""), &out, &errs)
		if code != exitUsage || !strings.Contains(errs.String(), want) || !strings.Contains(errs.String(), "ringctl demo") ||
			out.Len() != 0 {
			t.Errorf("ringctl %s: status %d, %q; want 2, a reason with %q and the usage", args, code, errs.String(), want)
		}
	}
	for args, want := range map[string]string{
		"demo --target ftp://x":                "want ws://",
		"phone --user alice --token /no/token": "/no/token",
		"phone --user nóbody":                  `BAD_LOGIN: USER_ID: Options.User: a user id has '\u00f3' at byte 2`,
	} {
		var out, errs bytes.Buffer
		code := run(timeout(t), strings.Fields(args), strings.NewReader(""), &out, &errs)
		if code != exitError || !strings.Contains(errs.String(), want) {
			t.Errorf("ringctl %s: status %d, %q, want 1 and a reason with %q", args, code, errs.String(), want)
		}
	}
}

func TestVersion(t *testing.T) {
	for _, args := range [][]string{{"version"}, {"--version"}, {"get", "user", "alice", "--version"}} {
		var out, errs bytes.Buffer
		if code := run(t.Context(), args, strings.NewReader(""), &out, &errs); code != exitOK ||
			!strings.HasPrefix(out.String(), "ringctl ") || strings.Count(out.String(), "\n") != 1 {
			t.Errorf("ringctl %v: status %d, %q, %q", args, code, out.String(), errs.String())
		}
	}
}

func TestHelp(t *testing.T) {
	for _, args := range [][]string{{"help"}, {"--help"}, {"-h"}, {"phone", "--help"}} {
		var out, errs bytes.Buffer
		if code := run(t.Context(), args, strings.NewReader(""), &out, &errs); code != exitOK ||
			!strings.Contains(out.String(), "ringctl phone --user ID") {
			t.Errorf("ringctl %v: status %d, %q, %q", args, code, out.String(), errs.String())
		}
	}
}

// testPhone is a `ringctl phone` whose input the test writes.
type testPhone struct {
	t    *testing.T
	ctx  context.Context
	in   *io.PipeWriter
	done chan int

	mu   sync.Mutex
	text strings.Builder
	more chan struct{} // closed with the next output
	read int           // end of the last text that expect has found
}

func startPhone(t *testing.T, ctx context.Context, args ...string) *testPhone { //nolint:revive // the test comes first
	t.Helper()
	h := startPhoneNoLogin(t, ctx, args...)
	h.expect("logged in as")
	return h
}

// startPhoneNoLogin does not wait for the login.
//
//nolint:revive // the test comes first
func startPhoneNoLogin(t *testing.T, ctx context.Context, args ...string) *testPhone {
	t.Helper()
	in, keys := io.Pipe()
	h := &testPhone{t: t, ctx: ctx, in: keys, done: make(chan int, 1), more: make(chan struct{})}
	go func() { h.done <- run(ctx, append([]string{"phone"}, args...), in, h, h) }()
	t.Cleanup(func() { _ = keys.Close() }) // ends the phone if the test has not
	return h
}

// Write implements io.Writer, for the phone.
func (h *testPhone) Write(b []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	close(h.more)
	h.more = make(chan struct{})
	return h.text.Write(b)
}

func (h *testPhone) types(line string) {
	h.t.Helper()
	if _, err := io.WriteString(h.in, line+"\n"); err != nil {
		h.t.Fatal(err)
	}
}

// expect waits for a text in the output after the last one found.
func (h *testPhone) expect(want string) {
	h.t.Helper()
	for {
		h.mu.Lock()
		rest, more := h.text.String()[h.read:], h.more
		at := strings.Index(rest, want)
		if at >= 0 {
			h.read += at + len(want)
		}
		h.mu.Unlock()
		if at >= 0 {
			return
		}
		select {
		case <-more:
		case <-h.ctx.Done():
			h.t.Fatalf("the phone does not show %q, but\n%s", want, rest)
		}
	}
}

// wantExit waits for the exit status.
func (h *testPhone) wantExit(want int) {
	h.t.Helper()
	select {
	case code := <-h.done:
		if code != want {
			h.t.Errorf("status %d, want %d", code, want)
		}
	case <-h.ctx.Done():
		h.t.Fatal("the phone does not quit")
	}
}

// TestPhones: users call each other with `ringctl phone`.
func TestPhones(t *testing.T) {
	ctx, url := timeout(t), startNode(t)
	alice := startPhone(t, ctx, "--target", url, "--user", "alice")
	bob := startPhone(t, ctx, "--target", url, "--user", "bob", "--device", "tablet", "--json")

	alice.types("help")
	alice.expect("call USER [CONTENT]")
	alice.types("dance")
	alice.expect(`unknown command "dance"`)
	for _, line := range []string{"accept", "cancel", "refuse 7", "hang-up", "say hello"} {
		alice.types(line)
		alice.expect("type list")
	}
	alice.types("call")
	alice.expect("call whom?")

	alice.types("online")
	alice.expect("online needs the users")
	alice.types("online bob carol")
	alice.expect("bob is online")
	alice.expect("carol is offline")

	alice.types("call carol")
	alice.expect("call 1: carol is offline")
	carol := startPhone(t, ctx, "--target", url, "--user", "carol")
	alice.expect("[RECEIVED_BY_REMOTE]")
	alice.types("cancel")
	alice.expect("call 1: not accepted: canceled CALLER_CANCELED")
	carol.types("quit")
	carol.wantExit(exitOK)

	alice.types("call bob shall we eat?")
	bob.expect(`call 1: alice calls: "shall we eat?"`)
	bob.types("accept 1 with pleasure")
	bob.expect("call 1: accepted")
	alice.expect(`call 2: accepted; talking to bob, with "with pleasure"`)
	alice.types("cancel 2")
	alice.expect("no call 2 waits for an answer")
	alice.types("say at noon")
	bob.expect(`call 1: alice says "at noon"`)
	bob.types("say fine")
	bob.types("hang-up see you")
	alice.expect(`call 2: bob says "fine"`)
	alice.expect(`HUNG_UP by peer, with "see you"`)
	bob.expect("HUNG_UP by self")

	alice.types("call bob")
	bob.expect("call 2: alice calls")
	bob.types("refuse busy")
	alice.expect(`call 3: not accepted: refused, with "busy"`)

	bob.types("call alice")
	alice.expect("call 4: bob calls")
	bob.types("cancel")
	alice.expect("call 4: not accepted: canceled CALLER_CANCELED")
	alice.types("list")
	alice.expect("2  to bob: ended")
	alice.expect("4  from bob: ended")

	carol = startPhone(t, ctx, "--target", url, "--user", "carol")
	alice.types("team")
	alice.expect("call whom?")
	alice.types("team bob carol")
	carol.expect("call 1: alice calls")
	alice.types("list")
	alice.expect("5  to a team: ")
	alice.types("cancel")
	alice.expect("call 5: not accepted")
	alice.types("team bob carol -- a leak")
	bob.expect(`alice calls: "a leak"`)
	carol.expect(`call 2: alice calls: "a leak"`)
	carol.types("accept")
	alice.expect("call 6: accepted; talking to carol")
	bob.expect("not accepted: canceled ANSWERED_ELSEWHERE")

	alice.types("quit")
	alice.wantExit(exitOK)
	carol.expect("HUNG_UP by peer")
	if err := bob.in.Close(); err != nil { // the end of the input is like quit
		t.Fatal(err)
	}
	bob.wantExit(exitOK)
}

// TestPhoneIsReplaced: a phone ends when its user logs in elsewhere.
func TestPhoneIsReplaced(t *testing.T) {
	ctx, url := timeout(t), startConfigured(t, ringfleet.Config{SingleDevice: true})
	older := startPhone(t, ctx, "--target", url, "--user", "alice", "--device", "desk")
	newer := startPhone(t, ctx, "--target", url, "--user", "alice", "--device", "cell")
	older.expect("REMOTE_LOGIN")
	older.wantExit(exitError)
	newer.types("quit")
	newer.wantExit(exitOK)
}
