package fleet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/figures"
	"github.com/ringfleet/ringfleet/internal/sys/osproc"
)

// LongestLoad is the longest time for which a [Load] waits for the generator. It is also the --duration of a run that
// its test will stop.
const LongestLoad = 20 * time.Minute

// A Load is the load generator in a test. Its methods fail the test instead of returning an error.
type Load struct {
	*Process
	t   Test
	dir string
}

// StartLoad starts the load generator. The arguments are its command line.
func StartLoad(t Test, words ...string) *Load {
	t.Helper()
	l := &Load{t: t, dir: t.TempDir()}
	l.Phase("begin")
	args := slices.Concat(words[1:], []string{"--json", l.file("result.json"), "--mark", l.file("phase")})
	l.Process = Run(t, exec.Command(words[0], args...))
	return l
}

func (l *Load) file(name string) string { return filepath.Join(l.dir, name) }

func (l *Load) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// Phase starts a phase of the result.
func (l *Load) Phase(name string) {
	l.t.Helper()
	next := l.file("phase.next")
	l.must(errors.Join(os.WriteFile(next, []byte(name), 0o644), os.Rename(next, l.file("phase"))))
}

// AwaitCalls waits until the users have logged in and make calls.
func (l *Load) AwaitCalls() {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), LongestLoad)
	defer cancel()
	_, err := l.AwaitOutput(ctx, " calls ")
	l.must(err)
}

// Lasts lets the load continue for a while. The generator must not exit meanwhile.
func (l *Load) Lasts(d time.Duration) {
	l.t.Helper()
	select {
	case <-time.After(d):
	case <-l.Exited():
		l.must(l.failure(errors.New("the load has ended early")))
	}
}

// Finish stops new calls, and returns [Load.Result]. The generator must not have exited before.
func (l *Load) Finish() *Report {
	l.t.Helper()
	if !l.Running() {
		l.must(l.failure(errors.New("the load has ended early")))
	}
	l.must(l.Signal(osproc.Stop))
	return l.Result()
}

// Result waits until all calls have ended, and returns their figures.
func (l *Load) Result() *Report {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), LongestLoad)
	defer cancel()
	_, err := l.Wait(ctx) // the figures say more than the exit status
	l.must(err)
	run, err := figures.Read(l.file("result.json"))
	l.must(err)
	return &Report{Run: *run, Output: l.log.String()}
}

// Report is the result of the load generator.
type Report struct {
	figures.Run
	Output string
}

// Flawless reports whether calls were made, and all of them were completed without an error or an excuse.
func (r *Report) Flawless() bool {
	return r.Violations+r.Errors+r.Failed+r.Excused == 0 && r.Completed > 0 && r.Completed == r.Calls
}

// String returns a summary in one line, and one line for each phase.
func (r *Report) String() string {
	var b strings.Builder
	fmt.Fprintf(&b,
		"%d calls in %.1f s, %d completed, %d violations, %d errors, %d failed, %d excused; %d connections lost %v and "+
			"back within %.1f s, %d requests repeated; generator lag %.0f ms; seed %d",
		r.Calls, r.Seconds, r.Completed, r.Violations, r.Errors, r.Failed, r.Excused, r.Reconnects, r.Losses,
		r.Latency[figures.Reconnect].Max/1000, r.Repeats, r.LagMs, r.Seed)
	for _, p := range r.Phases {
		fmt.Fprintf(&b,
			"\n%-34s %5.1f s %6d calls  set-up p50 %7.1f p99 %7.1f max %7.1f ms, of the connected p99 %7.1f ms, accept p99 "+
				"%7.1f ms  %3d lost %d failed %d errors",
			p.Phase, p.Seconds, p.Begun, p.Setup.P50, p.Setup.P99, p.Setup.Max, p.Connected.P99, p.Accept.P99, p.Reconnects,
			p.Failed, p.Errors)
	}
	return b.String()
}
