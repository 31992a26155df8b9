package crowd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/backend"
	"github.com/ringfleet/ringfleet/internal/load/stats"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
)

// run is one run of the command.
type run struct {
	*options
	began     time.Time
	ticketKey []byte
	abort     context.CancelCauseFunc
	hosts     []*member         // the processes with phones; the slice does not change once they have started
	programs  map[string]string // the programs of the nodes, by --commit and --first-commit
	ledger    *ledger
	patience  time.Duration    // how long the run waits for devices that are away, and for the texts of [run.checkCalls]
	backend   *backend.Backend // nil without --history
	timelines []timeline       // by pair; nil without --history

	changes changes
	// overruns has the shutdowns that ran out of time. They excuse the same outcomes as a kill, but neither the findings
	// of the audit nor a new call that exceeds --max-wait.
	overruns changes
	// strains has the set-up and the steps in which --max-wait does not apply.
	strains changes

	tally    atomic.Pointer[tally] // of the current step
	online   atomic.Int64          // phones that have logged in
	away     atomic.Int64          // phones that had no connection at the last sweep
	refusals atomic.Int64
	broken   atomic.Int64    // violations
	recent   stats.Histogram // the waits of the new calls that were accepted since the last progress line

	// Only the goroutine that plays the steps uses these fields.
	spares  []*member      // the nodes without devices
	starts  map[string]int // by the name of a node
	tallies []*tally

	// planMemory sets these fields before the first process starts. They are in bytes, and 0 means no limit.
	memoryLimit  int64   // of each process at its start
	memoryBudget float64 // of all processes together; see [run.shareMemory]

	serversMu sync.Mutex
	servers   []*member // the nodes that have or had devices, the oldest first

	sweepMu sync.Mutex // held during a sweep, so that the ledger is up to date when a full sweep returns
	outMu   sync.Mutex
	out     io.Writer
}

func newRun(o *options, out io.Writer) *run {
	return &run{
		options: o, began: time.Now(), ticketKey: []byte(rand.Text()), ledger: newLedger(o.calls, o.holders()),
		starts: map[string]int{}, out: out, patience: child.Patience,
	}
}

// perform does the whole run, and prints its report. It returns nil if the run has passed.
func (r *run) perform(ctx context.Context) (err error) {
	err = r.planMemory(os.DirFS("/"))
	if err != nil {
		return err
	}
	removePrograms, err := r.buildPrograms(ctx)
	defer removePrograms()
	if err != nil {
		return err
	}
	temporary := r.dir == ""
	if temporary {
		r.dir, err = os.MkdirTemp("", "ringfleet-crowd-")
	} else {
		err = os.MkdirAll(r.dir, 0o750)
	}
	if err != nil {
		return err
	}
	r.say("the nodes' logs are in %s", r.dir)
	if r.history {
		err = r.startBackend()
		if err != nil {
			return err
		}
	}
	ctx, r.abort = context.WithCancelCause(ctx)
	defer r.abort(nil)
	r.playAll(ctx)
	err = context.Cause(ctx)
	for _, m := range r.living() {
		err = errors.Join(err, m.kill())
	}
	if r.history {
		err = errors.Join(err, r.backend.Close())
	}
	r.report()
	if n := r.ledger.count(wanted); n > 0 && r.requireAll {
		err = errors.Join(err, fmt.Errorf("%d calls were not set up", n))
	}
	if n := r.broken.Load(); n > 0 {
		err = errors.Join(err, fmt.Errorf("promises were broken %d times", n))
	}
	if err != nil {
		return fmt.Errorf("%w; the nodes' logs are in %s", err, r.dir)
	}
	if temporary {
		return os.RemoveAll(r.dir)
	}
	return nil
}

// playAll plays the steps, with the fixed phases before and after them.
func (r *run) playAll(ctx context.Context) {
	r.phase(ctx, "start", r.startHosts)
	if ctx.Err() != nil {
		return
	}
	watcher := newGroup(ctx)
	defer watcher.stop()
	watcher.Go(func() { r.watch(ctx, watcher.running) })
	r.phase(ctx, "login", r.login)

	beside := newGroup(ctx)
	defer beside.stop()
	r.phase(ctx, "set-up", func(ctx context.Context) error {
		defer r.strains.begin(planned)()
		for i := range r.pairs {
			beside.Go(func() { r.keepCalling(ctx, beside.running, i) })
		}
		return r.setUp(ctx)
	})
	if r.ring > 0 {
		rang := time.Now()
		r.playSteps(ctx)
		r.phase(ctx, "expiry", func(ctx context.Context) error {
			r.awaitExpiry(ctx, rang)
			beside.stop()
			return nil
		})
		return
	}
	if r.callLength > 0 {
		r.startTurnover(ctx, beside)
	}
	for i := range r.nodes {
		beside.Go(func() { r.keepProbing(ctx, beside.running, i) })
	}
	r.playSteps(ctx)
	if r.movesDevices() {
		r.phase(ctx, "check", func(ctx context.Context) error { return r.checkCalls(ctx, beside) })
	}
	r.phase(ctx, "sample", func(ctx context.Context) error {
		beside.stop()
		r.hangUpSample(ctx)
		return nil
	})
	if r.history {
		r.phase(ctx, "history", r.judgeHistory)
	}
}

func (r *run) playSteps(ctx context.Context) {
	for _, s := range r.steps {
		r.phase(ctx, string(s.action), func(ctx context.Context) error { return r.play(ctx, s) })
	}
}

// lastReading is how long a run that was interrupted or aborted waits for the figures of its last phase.
const lastReading = 10 * time.Second

// phase does one part of the run, with a tally of its own. It does nothing once the run is aborted.
func (r *run) phase(ctx context.Context, name string, do func(context.Context) error) {
	if ctx.Err() != nil {
		return
	}
	t := newTally(fmt.Sprintf("%02d-%s", len(r.tallies), name))
	r.tallies = append(r.tallies, t)
	r.tally.Store(t)
	r.say("begins")
	for _, m := range r.living() {
		r.ask(ctx, m, "Process.Profile", t.name, nil)
	}
	if err := do(ctx); err != nil {
		r.abort(err)
	}
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), lastReading)
		defer cancel()
	}
	r.sweep(ctx, true)
	for _, m := range r.living() {
		r.read(ctx, m)
		t.usageOf(m).Heap += m.usage.Heap
		t.usageOf(m).Resident += m.usage.Resident
	}
	t.unread = ctx.Err() != nil
	t.finish(r.ledger.count(held))
}

// read adds what a member has used since its last reading to the current tally, and completes its profiles.
func (r *run) read(ctx context.Context, m *member) {
	var now child.Usage
	if ok := r.ask(ctx, m, "Process.Usage", child.None{}, &now); !ok {
		return
	}
	r.account(m, now)
	r.ask(ctx, m, "Process.Profile", "", nil)
	if r.heapProfiles {
		r.ask(ctx, m, "Process.HeapProfile", filepath.Join(r.dir, r.tally.Load().name+"."+m.name+".heap"), nil)
	}
}

// account adds the difference from a member's last reading to the current tally.
func (r *run) account(m *member, now child.Usage) {
	sum := r.tally.Load().usageOf(m)
	sum.CPU += now.CPU - m.usage.CPU
	sum.Collections += now.Collections - m.usage.Collections
	sum.Messages += now.Messages - m.usage.Messages
	sum.Audited = sum.Audited || now.Audited
	findings := now.AuditFindings - m.usage.AuditFindings
	sum.AuditFindings += findings
	r.judgeAudit(m, findings)
	for name, value := range now.Counters {
		sum.Counters[name] += value - m.usage.Counters[name]
	}
	m.usage = now
}
