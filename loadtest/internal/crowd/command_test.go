package crowd

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
)

// TestMain lets the test binary act as a child process.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == Name {
		os.Exit(Command(context.Background(), os.Args[2:], os.Stdout, os.Stderr))
	}
	os.Exit(m.Run())
}

// testRun returns a run that has no processes yet.
func testRun(t *testing.T, flags string) *run {
	t.Helper()
	o, err := parseOptions(strings.Fields(flags), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	o.dir = t.TempDir()
	r := newRun(o, t.Output())
	r.abort = func(err error) { t.Error(err) }
	r.tally.Store(newTally("test"))
	return r
}

// wantPass runs the command, which must pass and print a match of the pattern.
func wantPass(t *testing.T, flags, pattern string) {
	t.Helper()
	var out strings.Builder
	status := Command(t.Context(), append(strings.Fields(flags), "--dir", t.TempDir()), &out, &out)
	if status != exitOK || !regexp.MustCompile(pattern).MatchString(out.String()) {
		t.Errorf("status %d, want 0 and %q:\n%s", status, pattern, &out)
	}
}

func TestHeldCallsOutlastAJoinAndAKill(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var out strings.Builder
	const flags = "--calls 20 --pairs 2 --steps join,kill --cpu-profiles --heap-profiles --pprof --dir"
	args := append(strings.Fields(flags), dir)
	if status := Command(t.Context(), args, &out, &out); status != exitOK {
		t.Fatalf("status %d\n%s", status, &out)
	}
	for _, want := range []string{
		"20 of 20 calls set up, 0 dropped", `held calls: hung up after their texts +20\n`, "ringfleet_peer_sent_messages",
		`[1-9][\d.]+ messages between nodes`, child.AuditFindings + ": ", "node-3 serves profiles at http://127.0.0.1:",
	} {
		if !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("the output lacks %q:\n%s", want, &out)
		}
	}
	for _, name := range []string{"04-kill.node-3.pprof", "04-kill.node-3.heap"} {
		profile, err := os.ReadFile(filepath.Join(dir, name))
		if len(profile) == 0 {
			t.Errorf("the killed node has no profile %s: %v", name, err)
		}
	}
}

func TestAHeldCallThatEndsIsFound(t *testing.T) {
	t.Parallel()
	r, ctx := startRun(t, "--calls 4"), t.Context()
	r.ask(ctx, r.hostOf(pair(2).caller()), "Host.Reset", pair(2).caller(), nil)
	until(t, func() bool {
		r.sweep(ctx, true)
		return r.broken.Load() > 0
	})
	if r.ledger.state(2) != dropped || r.ledger.count(held) != 3 || r.broken.Load() != 1 {
		t.Errorf("states %v and %d violations, want one of each for the third call", r.ledger.calls, r.broken.Load())
	}

	// A probe of a free user shows that the phones notice an offer.
	c := r.newCall(probe, pair(r.calls))
	c.dial(ctx)
	c.conclude(ctx, &c.began)
	if !c.callee.Offered || c.callee.InCall {
		t.Errorf("a free user has seen %+v of a probe", c.callee)
	}
}

func TestAChildExitsWhenItsInputIsClosed(t *testing.T) {
	t.Parallel()
	command := exec.Command(os.Args[0], Name, childArgument)
	input, err := command.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	process := fleet.Run(t, command)
	if _, err := io.WriteString(input, `{"Role": {"Phones": {}}}`); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), child.Patience)
	defer cancel()
	if _, err := process.AwaitOutput(ctx, child.ReadyLine); err != nil {
		t.Fatal(err)
	}
	input.Close()
	if _, err := process.Wait(ctx); err != nil {
		t.Error(err)
	}
}

func TestWrongFlags(t *testing.T) {
	for flags, want := range map[string]string{
		"--nodes 1":                         "--nodes",
		"--media 2":                         "--media",
		"--counters (":                      "--counters",
		"--cpu-profiles":                    "needs --dir",
		"--ring 11m":                        "--ring: want",
		"--ring 1m --history":               "--history",
		"--ring 1m --steps kill-devices":    "kill-devices",
		"--max-wait -1s":                    "--max-wait: want",
		"--max-wait 1s --pairs 0":           "raise --pairs",
		"--call-length 1m --history":        "remove --call-length",
		"--steps kill-node,replace":         "needs two nodes",
		"--steps nap":                       "want rest, join",
		"--steps join,pause":                "want a time",
		"--steps join,drain,kill":           "put a join before it",
		"--steps kill-devices,kill-devices": "raise --nodes",
	} {
		var out strings.Builder
		status := Command(t.Context(), strings.Fields(flags), io.Discard, &out)
		if status != exitUsage || !strings.Contains(out.String(), want) {
			t.Errorf("%s: status %d and %q, want %q", flags, status, &out, want)
		}
	}
}

func TestDevicesAreEmbeddedUnlessTheRunNeedsThemAttached(t *testing.T) {
	for flags, want := range map[string]bool{
		"": true, "--steps join,kill,kill-devices": true,
		"--attached": false, "--commit HEAD": false, "--first-commit HEAD": false,
		"--steps roll": false, "--steps replace": false, "--steps kill-node": false, "--steps cut": false,
	} {
		if got := testRun(t, flags).embedded; got != want {
			t.Errorf("%q: embedded is %v, want %v", flags, got, want)
		}
	}
}

func TestDocumentedCommands(t *testing.T) {
	for _, file := range []string{"docs/contributors/verification.md", "Makefile"} {
		text, err := os.ReadFile(filepath.Join("../../..", file))
		if err != nil {
			t.Fatal(err)
		}
		plain := regexp.MustCompile(`\$\(or \$\(\w+\),(\w+)\)|\\\n`).ReplaceAllString(string(text), "$1")
		commands := regexp.MustCompile(`go run \./loadtest crowd (--calls[^$\n]+)`).FindAllStringSubmatch(plain, -1)
		if len(commands) == 0 {
			t.Errorf("%s has no commands", file)
		}
		for _, m := range commands {
			testRun(t, m[1])
		}
	}
}

func TestHelp(t *testing.T) {
	var out strings.Builder
	status := Command(t.Context(), []string{"--help"}, &out, io.Discard)
	if status != exitOK || !strings.Contains(out.String(), "--set-up-time") {
		t.Errorf("status %d\n%s", status, &out)
	}
}
