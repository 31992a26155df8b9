package fleet_test

import (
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

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/sys/osproc"
)

// program is a process that reads commands and writes lines.
type program struct {
	*testing.T
	process *fleet.Process
	input   io.Writer
	read    int // the bytes of its output that until has consumed
}

func runProgram(t *testing.T, name string, args ...string) *program {
	t.Helper()
	command := exec.Command(name, args...)
	input, err := command.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	return &program{T: t, process: fleet.Run(t, command), input: input}
}

func (p *program) types(line string) {
	p.Helper()
	if _, err := fmt.Fprintln(p.input, line); err != nil {
		p.Fatal(err)
	}
}

// until waits for the next line that contains text, and returns the rest of the line.
func (p *program) until(ctx context.Context, text string) (rest string) {
	p.Helper()
	if err := p.process.Until(ctx, func(context.Context) error {
		output := p.process.Log().String()
		_, after, _ := strings.Cut(output[p.read:], text)
		line, later, complete := strings.Cut(after, "\n")
		if !complete {
			return fmt.Errorf("it has not written %q", text)
		}
		rest, p.read = line, len(output)-len(later)
		return nil
	}); err != nil {
		p.Fatal(err)
	}
	return rest
}

// pushes are the programs of a platform with push notifications: examples/receivers is the back end, and ringctl is
// the phone.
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
	p := &pushes{back: runProgram(t, built(t).Path("receivers"), "--listen", "127.0.0.1:0", "--secret-file", secret)}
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

// rings waits for the event with which a back end wakes bob, and returns a function that queries its status link.
func (p *pushes) rings(ctx context.Context) func() bool {
	p.back.Helper()
	link := p.back.until(ctx, phonesURL)
	return func() bool {
		return strings.Contains(get(ctx, p.back.T, "http"+strings.TrimPrefix(p.node.ClientURL(), "ws")+link), `"valid":true`)
	}
}

// signal suspends or continues a program, as a phone's system does with an app. Its connection stays open.
func (p *program) signal(send func(*os.Process) error) {
	p.Helper()
	if err := p.process.Signal(send); err != nil {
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
	p.back.until(ctx, "close: alice calls bob")
	p.back.until(ctx, "accepted")
	if waits() {
		t.Error("after the call the link says that it waits")
	}

	alice.types("call bob and now?")
	bob.until(ctx, "alice calls:")
	alice.signal(osproc.Pause)
	bob.types("accept 2")
	p.back.until(ctx, "caller_offline: alice calls bob")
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
	p.back.until(ctx, "close: alice calls bob")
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
