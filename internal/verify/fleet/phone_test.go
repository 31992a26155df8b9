package fleet_test

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/osproc"
	"github.com/ringfleet/ringfleet/internal/verify/fleet"
)

// program is a process that reads commands and writes lines.
type program struct {
	*testing.T
	command *exec.Cmd
	input   io.Writer
	lines   chan string // closed when it has ended
}

func runProgram(t *testing.T, name string, args ...string) *program {
	t.Helper()
	p := &program{T: t, command: exec.CommandContext(t.Context(), name, args...), lines: make(chan string, 1000)}
	input, err := p.command.StdinPipe()
	output, outErr := p.command.StdoutPipe()
	p.command.Stderr = os.Stderr
	if err := errors.Join(err, outErr, p.command.Start()); err != nil {
		t.Fatal(err)
	}
	p.input = input
	go func() {
		defer close(p.lines)
		for s := bufio.NewScanner(output); s.Scan(); {
			p.lines <- s.Text()
		}
		_ = p.command.Wait() // it is killed at the end of the test
	}()
	return p
}

func (p *program) types(line string) {
	p.Helper()
	if _, err := fmt.Fprintln(p.input, line); err != nil {
		p.Fatal(err)
	}
}

// until waits for a line that contains text, and returns the rest of the line.
func (p *program) until(ctx context.Context, text string) string {
	p.Helper()
	for {
		select {
		case line, ok := <-p.lines:
			if !ok {
				p.Fatalf("%s has ended without %q", filepath.Base(p.command.Path), text)
			}
			p.Logf("%s: %s", filepath.Base(p.command.Path), line)
			if _, rest, found := strings.Cut(line, text); found {
				return rest
			}
		case <-ctx.Done():
			p.Fatalf("%s has not written %q", filepath.Base(p.command.Path), text)
		}
	}
}

// pushes are the programs of a platform with push notifications: examples/push is the back end, ringctl is the phone.
type pushes struct {
	back *program
	node *fleet.Node
}

// phonesURL is the URL at which the phones of a deployment would find the node.
const phonesURL = "https://ring.example"

// newPushes starts a back end, and a node that sends events to it and signs status links.
func newPushes(ctx context.Context, t *testing.T, args ...string) *pushes {
	t.Helper()
	secret, key := filepath.Join(t.TempDir(), "webhook-secret"), filepath.Join(t.TempDir(), "links-key")
	random := make([]byte, 32)
	_, _ = rand.Read(random) // never fails
	text := base64.StdEncoding.EncodeToString(random)
	if err := errors.Join(os.WriteFile(secret, []byte("whsec_"+text), 0o600),
		os.WriteFile(key, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
	p := &pushes{back: runProgram(t, built(t).Path("push"), "--listen", "127.0.0.1:0", "--secret-file", secret)}
	p.node = startCluster(t, fleet.Config{Args: append(args,
		"--webhook-url", p.back.until(ctx, "waiting for events at "), "--webhook-secret-file", secret,
		"--links-url", phonesURL, "--links-key-file", key,
	)}, "node-1").Node("node-1")
	return p
}

// phone starts a phone, which logs in.
func (p *pushes) phone(user string) *program {
	p.back.Helper()
	return runProgram(p.back.T, built(p.back.T).Path("ringctl"), "phone", "--target", p.node.ClientURL(), "--user", user)
}

// rings waits for the push notification that wakes bob, and returns a function that queries its status link.
func (p *pushes) rings(ctx context.Context) func() bool {
	p.back.Helper()
	_, link, _ := strings.Cut(p.back.until(ctx, "push to bob: alice calls"), phonesURL)
	return func() bool {
		return strings.Contains(get(ctx, p.back.T, "http"+strings.TrimPrefix(p.node.ClientURL(), "ws")+link), `"valid":true`)
	}
}

// signal suspends or continues a program, as a phone's system does with an app. Its connection stays open.
func (p *program) signal(send func(*os.Process) error) {
	p.Helper()
	if err := send(p.command.Process); err != nil {
		p.Fatal(err)
	}
}

// TestPhoneThatReadsNothing suspends a callee's phone, and then a caller's phone. For each of them the back end
// receives an event to wake it. Once awake, the callee's phone rings and answers, and the caller's phone learns that
// its call was accepted. The tests of package internal/node check how soon that event arrives, using a fake clock.
func TestPhoneThatReadsNothing(t *testing.T) {
	requireSize(t)
	ctx := within(t, 3*time.Minute)
	p := newPushes(ctx, t)
	bob, alice := p.phone("bob"), p.phone("alice")
	bob.until(ctx, "logged in as bob")
	alice.until(ctx, "logged in as alice")

	bob.signal(osproc.Pause)
	called := time.Now()
	alice.types("call bob are you there?")
	waits := p.rings(ctx)
	t.Logf("the push was asked for %v after the call", time.Since(called).Round(time.Millisecond))
	if !waits() {
		t.Fatal("the link says that the call does not wait")
	}
	bob.signal(osproc.Resume)
	bob.until(ctx, "alice calls:")
	bob.types("accept 1 just woke up")
	alice.until(ctx, "[ACCEPTED_BY_REMOTE]")
	p.back.until(ctx, "push to bob: close the notification")
	p.back.until(ctx, "accepted")
	if waits() {
		t.Error("after the call the link says that it waits")
	}

	alice.types("call bob and now?")
	bob.until(ctx, "alice calls:")
	alice.signal(osproc.Pause)
	bob.types("accept 2")
	p.back.until(ctx, "push to alice: connect, your call is answered")
	alice.signal(osproc.Resume)
	p.back.until(ctx, "accepted")
}

// TestPhoneBesideAPage: bob's page is connected, the app on the phone is closed. The back end wakes the phone, too, and
// it answers.
func TestPhoneBesideAPage(t *testing.T) {
	requireSize(t)
	ctx := within(t, 3*time.Minute)
	p := newPushes(ctx, t, "--device-policy", "multi")
	page, alice := p.phone("bob"), p.phone("alice")
	page.until(ctx, "logged in as bob")
	alice.until(ctx, "logged in as alice")
	alice.types("call bob")
	page.until(ctx, "alice calls:")
	if waits := p.rings(ctx); !waits() {
		t.Fatal("the link says that the call does not wait")
	}
	phone := p.phone("bob") // woken; it may ring before it has printed that it is logged in
	phone.until(ctx, "alice calls:")
	phone.types("accept 1")
	alice.until(ctx, "[ACCEPTED_BY_REMOTE]")
	page.until(ctx, "ANSWERED_ELSEWHERE")
	p.back.until(ctx, "push to bob: close the notification")
}

// get returns the body of a response.
func get(ctx context.Context, t *testing.T, url string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}
