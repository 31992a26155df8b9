package fleet_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/faultproxy"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

// limit is the time limit for each step of these tests.
const limit = 30 * time.Second

func within(t testing.TB, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// newFleet returns a fleet that is closed when the test ends.
func newFleet(t testing.TB, config fleet.Config) *fleet.Fleet {
	t.Helper()
	f, err := fleet.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)
	return f
}

// newLoadedFleet is newFleet for real nodes whose users call each other again and again.
func newLoadedFleet(t testing.TB, config fleet.Config) *fleet.Fleet {
	t.Helper()
	config.Args = append([]string{"--pair-rate", "0"}, config.Args...)
	return newFleet(t, config)
}

func add(t testing.TB, f *fleet.Fleet, name string, args ...string) *fleet.Node {
	t.Helper()
	n, err := f.Add(within(t, limit), fleet.NodeOptions{Name: name, Args: args})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// TestStartAndStop: processes end in different ways, and start again at the same addresses or new ones.
func TestStartAndStop(t *testing.T) {
	t.Setenv("RINGFLEET_EXPIRE", "leaks")
	config := pretending()
	config.Env = append(config.Env, "FLEET_TEST_WORD=a word")
	f := newFleet(t, config)
	ctx := within(t, limit)
	n := add(t, f, "a")
	if said, err := n.Log().Lines("a pretends", "after"); err != nil || len(said) != 1 ||
		!strings.HasSuffix(said[0], "after a word") {
		t.Errorf("it said %q, %v", said, err)
	}
	if err := n.Start(ctx, fleet.StartOptions{}); err == nil {
		t.Error("started twice")
	}
	admin, first := n.AdminURL(), n.GossipAddress()
	if exit, err := n.Term(ctx); err != nil || exit.Code != 7 || exit.Took <= 0 {
		t.Errorf("asked to end: %+v, %v", exit, err)
	}
	if n.Running() || n.PID() != 0 || n.Pause() == nil {
		t.Error("it runs after its end")
	}
	if err := n.Start(ctx, fleet.StartOptions{}); err != nil || n.GossipAddress() != first {
		t.Errorf("at the same address: %v, at %s, was %s", err, n.GossipAddress(), first)
	}
	gone := n.Exited()
	if err := errors.Join(n.Pause(), n.Kill(), n.Kill()); err != nil {
		t.Error(err)
	}
	select {
	case <-gone:
	default:
		t.Error("killed, and not gone")
	}
	if err := n.Start(ctx, fleet.StartOptions{NewAddress: true}); err != nil || n.GossipAddress() == first ||
		n.AdminURL() != admin {
		t.Errorf("at a new address: %v, at %s and %s, was %s and %s", err, n.GossipAddress(), n.AdminURL(), first, admin)
	}
	if err := f.Settled(ctx); err != nil {
		t.Error(err)
	}
	if s, err := n.Status(ctx); err != nil || s.Node != "a" || s.Cluster.Members[0].Build != n.GossipAddress() {
		t.Errorf("status %+v, %v; the seeds should be %s", s, err, n.GossipAddress())
	}
	if m, err := n.Metrics(ctx); err != nil || m[`answers{to="all that"}`] != 42 || m["level"] != 1000 || len(m) != 2 {
		t.Errorf("metrics %v, %v", m, err)
	}
	if text, err := os.ReadFile(n.Log().Path()); err != nil || strings.Count(string(text), "--- start") != 3 {
		t.Errorf("the log is %q, %v", text, err)
	}
	f.Close()
	if n.Running() || n.Launch(fleet.StartOptions{}) == nil {
		t.Error("it runs after its fleet")
	}
	if _, err := os.Stat(f.Dir()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the folder: %v", err)
	}
}

// TestPause: a paused node does not answer, and continues normally.
func TestPause(t *testing.T) {
	f := newFleet(t, pretending())
	n := add(t, f, "a")
	if err := n.Pause(); err != nil {
		t.Fatal(err)
	}
	if err := n.Ready(within(t, 200*time.Millisecond)); err == nil {
		t.Error("a node that is paused answers")
	}
	if !n.Running() {
		t.Error("a node that is paused has ended")
	}
	if err := errors.Join(n.Continue(), fleet.Until(within(t, limit), n.Ready)); err != nil {
		t.Error(err)
	}
}

// TestStartFails: the error has the reason and the node's output, and no process is left.
func TestStartFails(t *testing.T) {
	for _, test := range []struct {
		mood    string
		readyIn time.Duration
		want    string
	}{
		{"ends", limit, "no mood to serve"},
		{"late", 300 * time.Millisecond, "not ready"}, // never ready
	} {
		config := pretending()
		config.ReadyIn = test.readyIn
		f := newFleet(t, config)
		n, err := f.Add(within(t, limit), fleet.NodeOptions{Name: test.mood, Args: []string{"--mood", test.mood}})
		if err == nil || !strings.Contains(err.Error(), test.want) || n.Running() {
			t.Errorf("%s: %v", test.mood, err)
		}
		if _, err := f.Add(within(t, limit), fleet.NodeOptions{Name: test.mood}); err == nil {
			t.Error("a name was taken twice")
		}
	}
}

// TestStubborn: a process that ignores SIGTERM is killed.
func TestStubborn(t *testing.T) {
	f := newFleet(t, pretending())
	n := add(t, f, "a", "--mood", "stubborn")
	if err := fleet.Until(within(t, limit), n.Ready); err != nil {
		t.Fatal(err)
	}
	exit, err := n.Term(within(t, 300*time.Millisecond))
	if n.Running() {
		t.Error("it still runs")
	}
	if err == nil && exit.Code != 7 { // SIGTERM may have come before the process ignored it
		t.Errorf("it ended with %+v", exit)
	}
}

// TestProxyKnowsWho: the proxy knows the sender of datagrams and connections, and applies the rules for it.
func TestProxyKnowsWho(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the proxy finds processes on Linux only")
	}
	config := pretending()
	config.Proxied = true
	f := newFleet(t, config)
	a, b, c := add(t, f, "a"), add(t, f, "b"), add(t, f, "c")
	taker, err := net.Listen("tcp", c.GossipAddress())
	if err != nil {
		t.Fatal(err)
	}
	defer taker.Close()
	go func() {
		for {
			conn, err := taker.Accept()
			if err != nil {
				return
			}
			_, _ = io.ReadFull(conn, make([]byte, len("stream"))) // data that was not sent is not counted
			_ = conn.Close()
		}
	}()
	door, _ := c.Advertised()
	tell := func(n *fleet.Node) error {
		answer, err := http.Get(n.AdminURL() + "/say?to=" + door)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			text, _ := io.ReadAll(answer.Body)
			return fmt.Errorf("%s: %s", answer.Status, text)
		}
		return nil
	}
	if err := errors.Join(tell(a), tell(b), tell(b)); err != nil {
		t.Error(err)
	}
	for name, want := range map[string]uint64{"a": 1, "b": 2} {
		// The proxy counts after it has forwarded the data, so the answer may arrive before it has counted.
		if err := fleet.Until(within(t, limit), func(context.Context) error {
			if s := f.Proxy().Stats()[faultproxy.Pair{From: name, To: "c"}]; s.Connections != want || s.Passed != 2*want {
				return fmt.Errorf("from %s: %+v, want %d datagrams and as many connections", name, s, want)
			}
			return nil
		}); err != nil {
			t.Error(err)
		}
	}
	f.Proxy().Set("a", "c", faultproxy.Rule{Reset: true})
	if tell(a) == nil || tell(b) != nil {
		t.Error("the rule for a does not bind a alone")
	}
	if moved := c.Start(within(t, limit), fleet.StartOptions{NewAddress: true}); moved == nil {
		t.Error("a node that runs was moved")
	}
	if err := errors.Join(c.Kill(), c.Start(within(t, limit), fleet.StartOptions{NewAddress: true})); err != nil {
		t.Fatal(err)
	}
	if now, _ := c.Advertised(); now == door {
		t.Error("a node that has moved has its old door")
	}
	if conn, err := net.Dial("tcp", door); err == nil {
		_ = conn.Close()
		t.Error("the old door is open")
	}
}

// TestNothingOutlives: when a program with a fleet is killed, so are the nodes.
func TestNothingOutlives(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the kernel does this on Linux only")
	}
	command := exec.Command(os.Args[0])
	command.Env = append(os.Environ(), pretendEnv+"=parent")
	out, err := command.StdoutPipe()
	if err == nil {
		err = command.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(out).ReadString('\n')
	var pid, dir string
	if _, scanErr := fmt.Sscan(line, &pid, &dir); err != nil || scanErr != nil {
		t.Errorf("it said %q, %v", line, err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	_ = command.Process.Kill()
	_ = command.Wait() // it was killed
	if dir == "" {
		return
	}
	err = fleet.Until(within(t, limit), func(context.Context) error {
		stat, err := os.ReadFile(filepath.Join("/proc", pid, "stat"))
		if _, state, ok := strings.Cut(string(stat), ") "); err != nil || ok && state[0] == 'Z' {
			return nil // it has ended, or is a zombie
		}
		return fmt.Errorf("process %s lives", pid)
	})
	if err != nil {
		t.Error(err)
	}
}

// TestLog: the file has all of a long log, and lines are found by their parts.
func TestLog(t *testing.T) {
	f := newFleet(t, pretending())
	log := add(t, f, "a").Log()
	for i := range 1_000 {
		if _, err := fmt.Fprintf(log, "line %d\nand half", i); err != nil {
			t.Fatal(err)
		}
	}
	if lines, err := log.Lines("half", "line"); err != nil || len(lines) != 999 {
		t.Errorf("%d lines, %v", len(lines), err)
	}
	if tail := log.Tail(2); tail != "and halfline 999\nand half" {
		t.Errorf("the tail is %q", tail)
	}
}
