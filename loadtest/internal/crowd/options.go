package crowd

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"regexp"
	"time"

	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/invitation"
)

const usage = `Usage: loadtest crowd [flags]

It starts a cluster on this machine, holds calls between devices without sockets of their own,
and measures new calls beside them. It exits with 1 if a held call ends or a promise is broken.

Each of the --steps is ACTION or ACTION:TIME. A step lasts for its time, or until its action is done.

  rest          nothing happens
  join          a node without devices joins
  pause         the newest node without devices is stopped for the step's time
  drain         that node is drained, and exits
  kill          that node is killed
  kill-devices  a node is killed with its devices, and the step waits until their calls have ended

The following actions make devices reconnect. Such an action is done when all devices have a node again.
After a run with one of them, each held call must carry a text in each direction.

  replace       the oldest node with devices shuts down, and a new node gets its name
  roll          all nodes with devices are replaced, one after the other
  kill-node     the oldest node with devices is killed
  cut           all devices of that node lose their connections at once

`

const (
	maxCalls  = 100_000_000 // the numbers of all phones must fit into a host.Number
	maxNodes  = 64
	maxAtOnce = 100_000

	maxCallLength = 24 * time.Hour
)

type options struct {
	calls, nodes, atOnce int
	pairs, sample, rate  int
	media                float64
	setUpTime, callGrace time.Duration
	progress             time.Duration
	ring, maxLate        time.Duration
	idle                 int
	callLength           time.Duration
	shutdownTimeout      time.Duration
	rollWait             time.Duration
	commit, firstCommit  string
	embedded             bool // the phones are in their nodes' processes
	maxWait              time.Duration
	history              bool
	steps                []step
	dir, counters        string
	requireAll           bool
	profiles             bool
	heapProfiles         bool
	serveProfiles        bool
	memoryPerCall        float64 // KB
	logLevel             slog.Level
}

func parseOptions(args []string, help io.Writer) (*options, error) {
	o := new(options)
	f := flag.NewFlagSet("loadtest crowd", flag.ContinueOnError)
	f.IntVar(&o.calls, "calls", 10_000, "calls to hold")
	f.IntVar(&o.nodes, "nodes", 2, "nodes with devices")
	f.IntVar(&o.idle, "idle", 0, "further devices without a call")
	f.DurationVar(&o.callLength, "call-length", 0,
		"mean length of a held call, after which another call replaces it; 0: the calls never end")
	attached := f.Bool("attached", false,
		"keep the devices in processes of their own; steps that move devices, --commit and --first-commit imply it")
	f.DurationVar(&o.maxWait, "max-wait", 0,
		"fail if a new call takes longer or fails, except in the set-up and in a kill, a pause or a cut; 0: no limit")
	f.DurationVar(&o.shutdownTimeout, "shutdown-timeout", 25*time.Second, "time in which a replaced node must stop")
	f.DurationVar(&o.rollWait, "roll-wait", 10*time.Second, "time from a new node's readiness until the next node stops")
	f.StringVar(&o.commit, "commit", "", "`commit` from which the nodes are built; by default they are this program")
	f.StringVar(&o.firstCommit, "first-commit", "", "`commit` of the nodes with which the run begins; by default --commit")
	f.IntVar(&o.atOnce, "concurrency", 64, "held calls that are set up at a time")
	f.IntVar(&o.rate, "rate", 0, "held calls that are set up in a second at most; 0: no limit")
	f.Float64Var(&o.media, "media", 0.5, "share of the calls that report their media, 0 to 1")
	f.DurationVar(&o.setUpTime, "set-up-time", 5*time.Minute, "time after which the steps begin with fewer than --calls")
	f.BoolVar(&o.requireAll, "require-all", false,
		"fail unless all --calls are set up within --set-up-time, and all shutdowns end within --shutdown-timeout")
	f.IntVar(&o.pairs, "pairs", 16, "further pairs of users, who each make one short call a second")
	f.IntVar(&o.sample, "sample", 1000, "held calls that send texts and hang up at the end")
	f.DurationVar(&o.callGrace, "call-grace", invitation.DefaultCallGrace, "the nodes' call grace")
	f.BoolVar(&o.history, "history", false, "give the nodes a history in SQLite and a webhook, and judge both")
	f.DurationVar(&o.ring, "ring", 0, "let the held calls ring for this time, until they expire; 0: they are accepted")
	f.DurationVar(&o.maxLate, "max-late", time.Second, "time by which a phone may learn late of the expiry of --ring")
	steps := f.String("steps", "rest:1m", "comma-separated `list` of what happens while the calls are held")
	f.DurationVar(&o.progress, "progress", 5*time.Second, "time between two progress lines")
	f.StringVar(&o.dir, "dir", "", "`directory` for the nodes' logs; by default they are kept only after a failure")
	f.BoolVar(&o.profiles, "cpu-profiles", false, "write a CPU profile for each step and node to --dir")
	f.BoolVar(&o.heapProfiles, "heap-profiles", false, "write a heap profile for each step and node to --dir")
	f.BoolVar(&o.serveProfiles, "pprof", false, "let each node serve /debug/pprof/ on loopback, and print its URL")
	f.Float64Var(&o.memoryPerCall, "memory-per-call", 0,
		"`KB` that must be available for each call; it also sets GOMEMLIMIT; 0: neither")
	f.TextVar(&o.logLevel, "log-level", slog.LevelInfo, "`level` of the nodes' logs: debug, info, warn or error")
	f.StringVar(&o.counters, "counters",
		"_peer_|_router_messages|dropped|refus|repeat|_shed|spared|_lease_|_events_|_store_",
		"regular `expression` for the nodes' counters that the report shows")
	err := flagset.Arguments(f, args, nil)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprint(help, usage)
		f.SetOutput(help)
		flagset.PrintFlags(f)
	}
	if err != nil {
		return nil, err
	}
	if f.NArg() > 0 {
		return nil, fmt.Errorf("unexpected argument %q", f.Arg(0))
	}
	o.firstCommit = cmp.Or(o.firstCommit, o.commit)
	o.steps, err = parseSteps(*steps, o.nodes)
	needsAttached := o.movesDevices() || o.firstCommit != ""
	o.embedded = !*attached && !needsAttached
	return o, errors.Join(o.check(), flagset.Named("--steps", err))
}

func (o *options) check() error {
	var errs []error
	want := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	want(o.calls >= 1 && o.calls <= maxCalls, "--calls: want 1 to %d", maxCalls)
	want(o.nodes >= 2 && o.nodes <= maxNodes, "--nodes: want 2 to %d", maxNodes)
	want(o.atOnce >= 1 && o.atOnce <= maxAtOnce, "--concurrency: want 1 to %d", maxAtOnce)
	want(o.pairs >= 0 && o.pairs <= maxAtOnce, "--pairs: want 0 to %d", maxAtOnce)
	want(o.media >= 0 && o.media <= 1, "--media: want 0 to 1")
	want(o.idle >= 0 && o.idle <= maxCalls, "--idle: want 0 to %d", maxCalls)
	want(o.callLength >= 0 && o.callLength <= maxCallLength, "--call-length: want 0 to %v", maxCallLength)
	want(o.shutdownTimeout > 0, "--shutdown-timeout: want more than 0")
	want(o.rollWait >= 0, "--roll-wait: want 0 or more")
	want(o.rate >= 0, "--rate: want 0 or more")
	want(o.sample >= 0, "--sample: want 0 or more")
	want(o.setUpTime > 0, "--set-up-time: want more than 0")
	want(o.progress >= sweepInterval, "--progress: want %v or more", sweepInterval)
	want(o.callGrace >= invitation.MinTimer && o.callGrace <= invitation.MaxTimer, "--call-grace: want %v to %v",
		invitation.MinTimer, invitation.MaxTimer)
	want(!o.profiles || o.dir != "", "--cpu-profiles needs --dir")
	want(!o.heapProfiles || o.dir != "", "--heap-profiles needs --dir")
	want(o.memoryPerCall >= 0, "--memory-per-call: want 0 or more")
	want(o.maxWait >= 0, "--max-wait: want 0 or more")
	want(o.maxWait == 0 || o.pairs > 0, "--max-wait needs new calls: raise --pairs")
	want(o.maxLate >= 0, "--max-late: want 0 or more")
	if o.ring != 0 {
		want(o.ring >= invitation.MinTimer && o.ring <= invitation.MaxTimer, "--ring: want %v to %v",
			invitation.MinTimer, invitation.MaxTimer)
		want(!o.history, "--history needs accepted calls: remove --ring")
		want(!o.hasStep(killDevices), "the step kill-devices needs accepted calls: remove --ring")
		want(o.callLength == 0, "--call-length needs accepted calls: remove --ring")
	}
	if o.callLength > 0 {
		want(!o.history, "--history needs calls that never end: remove --call-length")
		want(!o.hasStep(killDevices), "the step kill-devices needs calls that never end: remove --call-length")
	}
	_, err := regexp.Compile(o.counters)
	return errors.Join(append(errs, flagset.Named("--counters", err))...)
}
