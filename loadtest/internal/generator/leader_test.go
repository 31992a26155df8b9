package generator

import (
	"bytes"
	"context"
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/ringfleet/ringfleet/internal/load/figures"
)

// leaderRun is a leader that waits for workers.
type leaderRun struct {
	address string
	result  string // file
	status  chan int

	mu      sync.Mutex
	out     bytes.Buffer
	printed chan struct{}
}

// Write implements io.Writer.
func (l *leaderRun) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case l.printed <- struct{}{}:
	default:
	}
	return l.out.Write(p)
}

// await waits until the leader has printed a text, and returns the last group of the match.
func (l *leaderRun) await(t *testing.T, pattern string) string {
	t.Helper()
	for {
		l.mu.Lock()
		text := l.out.String()
		l.mu.Unlock()
		if match := regexp.MustCompile(pattern).FindStringSubmatch(text); match != nil {
			return match[len(match)-1]
		}
		select {
		case <-l.printed:
		case status := <-l.status:
			t.Fatalf("the leader ended with status %d before it printed %s:\n%s", status, pattern, &l.out)
		}
	}
}

func startLeader(ctx context.Context, t *testing.T, args ...string) *leaderRun {
	t.Helper()
	t.Setenv(tokenVariable, "the token")
	l := &leaderRun{result: filepath.Join(t.TempDir(), "result.json")}
	l.status, l.printed = make(chan int, 1), make(chan struct{}, 1)
	args = append(args, "--self-host", "--listen", "127.0.0.1:0", "--await", "2", "--mix", "accept=1", "--json", l.result)
	go func() { l.status <- Command(ctx, args, l, l) }()
	l.address = l.await(t, `--leader (\S+)\n`)
	return l
}

// join starts a worker, and returns a channel with its exit status.
func (l *leaderRun) join(ctx context.Context, stderr io.Writer) <-chan int {
	status := make(chan int, 1)
	go func() { status <- Command(ctx, []string{"worker", "--leader", l.address}, io.Discard, stderr) }()
	return status
}

// TestWorkers: two workers share a run, and one with another token is rejected. The thresholds judge the whole.
func TestWorkers(t *testing.T) {
	l := startLeader(t.Context(), t, "--users", "21", "--calls", "101", "--seed", "5", "--fail-if", "calls > 100")
	t.Setenv(tokenVariable, "another token")
	var complaint bytes.Buffer
	if status := <-l.join(t.Context(), &complaint); status != exitBroken ||
		!strings.Contains(complaint.String(), tokenVariable) {
		t.Errorf("a worker with another token: status %d, %s", status, &complaint)
	}
	t.Setenv(tokenVariable, "the token")
	one, two := l.join(t.Context(), io.Discard), l.join(t.Context(), io.Discard)
	if got := [...]int{<-one, <-two, <-l.status}; got != [...]int{exitOK, exitOK, exitBroken} {
		t.Fatalf("the workers and the leader ended with %v\n%s", got, &l.out)
	}
	res, err := figures.Read(l.result)
	if err != nil {
		t.Fatal(err)
	}
	if res.Completed != 101 || res.Users != 21 || res.Workers != 2 || res.Seed != 5 || res.Part != "" || !res.SelfHosted ||
		res.Violations+res.Errors+res.Failed > 0 || len(res.Checks) != 1 || !res.Checks[0].Fails || len(res.Nodes) != 1 {
		t.Errorf("the result is %+v", res)
	}
}

// TestLeaderInterrupted: the workers stop with their leader, and the result has their calls.
func TestLeaderInterrupted(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	l := startLeader(ctx, t, "--users", "8", "--rate", "20", "--duration", "1h")
	one, two := l.join(t.Context(), io.Discard), l.join(t.Context(), io.Discard)
	l.await(t, `[1-9]\d* calls [^\n]* in flight +8 online`)
	interrupt()
	if got := [...]int{<-one, <-two, <-l.status}; got != [3]int{} {
		t.Fatalf("the workers and the leader ended with %v\n%s", got, &l.out)
	}
	if res, err := figures.Read(l.result); err != nil || res.Completed == 0 {
		t.Errorf("the result is %+v, %v", res, err)
	}
}

// TestWorkerLost: the run fails, and the other worker does not wait for ever.
func TestWorkerLost(t *testing.T) {
	l := startLeader(t.Context(), t, "--users", "8", "--rate", "20", "--duration", "1h")
	other := l.join(t.Context(), io.Discard)
	conn, err := dialLeader(t.Context(), l.address, helloTimeout)
	if err == nil {
		err = conn.send(workerMessage{Token: "the token", Version: workerVersion})
	}
	if err == nil {
		_, err = conn.receive(maxMessage)
	}
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	if got := [...]int{<-other, <-l.status}; got != [...]int{exitBroken, exitBroken} ||
		!strings.Contains(l.out.String(), "connection lost") {
		t.Errorf("the worker and the leader ended with %v\n%s", got, &l.out)
	}
}
