package generator

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/command/guide"
	"github.com/ringfleet/ringfleet/internal/command/version"
	"github.com/ringfleet/ringfleet/internal/load/figures"
)

// The exit statuses.
const (
	exitOK     = 0
	exitBroken = 1
	exitUsage  = 2
)

// subcommands are the commands that make no calls, by their name in the first argument.
var subcommands = map[string]func(ctx context.Context, args []string, stdout, stderr io.Writer) int{
	"compare": compare, "merge": merge, "report": render,
}

// Command is the command loadtest. It returns the exit status.
func Command(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	return CommandWith(ctx, nil, args, stdout, stderr)
}

// CommandWith is like [Command], but connects the users through a platform's own carrier; nil stands for WebSockets.
// The flag --workers starts the running program again, so it works only if args are os.Args[1:].
func CommandWith(ctx context.Context, carrier CarrierFunc, args []string, stdout, stderr io.Writer) int {
	if len(args) > 0 && args[0] == "worker" {
		return worker(ctx, carrier, args[1:], stdout, stderr)
	}
	if len(args) > 0 && args[0] == "version" {
		args = []string{"--version"}
	}
	if len(args) > 0 && subcommands[args[0]] != nil {
		return subcommands[args[0]](ctx, args[1:], stdout, stderr)
	}
	o, err := parseJob(args, stdout, nil, carrier)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return exitOK
	case errors.Is(err, flagset.ErrVersion):
		fmt.Fprintln(stdout, version.Line("loadtest"))
		return exitOK
	case err != nil:
		fmt.Fprintf(stderr, "loadtest: %v (see --help)\n", err)
		return exitUsage
	}
	o.exact = true
	res, err := o.run(ctx, newScreen(stdout, o.progress))
	if err != nil {
		fmt.Fprintf(stderr, "loadtest: %v%s\n", err, guide.Trust(err))
		return exitBroken
	}
	return res.status()
}

// status returns the exit status of a run with this result.
func (res *Result) status() int {
	if res.Verdict != figures.Pass {
		return exitBroken
	}
	return exitOK
}

// run makes the calls, and prints and writes the result. When ctx is done it starts no more calls, waits for those in
// progress, and reports the result as usual.
func (o *Options) run(ctx context.Context, out io.Writer) (*Result, error) {
	if o.selfHost {
		stop, err := o.startNode()
		if err != nil {
			return nil, err
		}
		defer func() {
			if err := stop(); err != nil {
				fmt.Fprintf(out, "stop the node: %v\n", err)
			}
		}()
	}
	if err := o.findMetrics(ctx); err != nil {
		return nil, err
	}
	if o.workers.count() > 0 {
		shared := onScreen(out) // several goroutines write to it
		res, err := o.lead(ctx, shared)
		if err != nil {
			return nil, err
		}
		return res, o.deliver(res, shared)
	}
	r := newRun(o, out)
	res, err := r.run(ctx)
	if err != nil {
		return nil, err
	}
	return res, o.deliver(res, r.out)
}

// Perform makes the calls of a run with [Options.Chaos], and returns the result.
func (o *Options) Perform(ctx context.Context, out io.Writer) (*Result, error) {
	o.exact = true
	return newRun(o, newScreen(out, o.progress)).run(ctx)
}

// Deliver prints the result, and writes the files that the flags name.
func (o *Options) Deliver(res *Result, out io.Writer) error { return o.deliver(res, out) }

// run connects the users, makes the calls, and returns the result.
func (r *Run) run(ctx context.Context) (*Result, error) {
	defer r.disconnect()
	return r.measure(ctx)
}

// measure is like run, but leaves the users logged in, so that the nodes' CPU time does not include their logouts.
func (r *Run) measure(ctx context.Context) (*Result, error) {
	took, err := r.perform(ctx)
	if err != nil {
		return nil, err
	}
	_ = r.all.read(context.WithoutCancel(ctx)) // a node that has stopped was read earlier
	r.judgeAway(time.Now())
	res := &Result{}
	if ch := r.options.Chaos; ch != nil {
		res.Chaos = ch.Finish(context.WithoutCancel(ctx), r)
	}
	res.Run = *r.figures(took)
	res.finish(r.all, r.options)
	return res, nil
}

// perform connects the users and makes the calls, and returns how long the calls took.
func (r *Run) perform(ctx context.Context) (took time.Duration, err error) {
	o := r.options
	r.interrupted = ctx.Done()
	watching, cancel := context.WithCancel(context.Background())
	var watchers sync.WaitGroup
	stopWatching := func() {
		cancel()
		watchers.Wait()
		r.out.end()
	}
	defer stopWatching()
	watchers.Go(func() { r.lag.watch(watching) })
	if !o.storm {
		if o.leader == nil {
			fmt.Fprintf(r.out, "logging in %d users at %v\n", o.Users, o.Targets)
		}
		stop := r.followProgress(loginStatus(o.Users))
		err := r.connect(ctx)
		if stop(); err != nil {
			return 0, err
		}
	}
	if o.leader != nil {
		if err := o.leader.awaitStart(); err != nil {
			return 0, err
		}
	}
	if err := r.all.begin(ctx); err != nil {
		return 0, err
	}
	r.begin = time.Now()
	r.series.start(r.begin)
	defer r.followProgress(callStatus())()
	watchers.Go(func() { r.all.follow(watching, r.begin, o.scrapeEvery) })
	if o.mark != "" {
		watchers.Go(func() { r.series.followMarkFile(watching, o.mark) })
	}
	switch {
	case o.storm:
		err = r.runStorm(ctx)
	case o.Chaos != nil:
		o.Chaos.Play(ctx, r)
		r.judging.Wait()
	case o.hold.count > 0:
		r.runHold(ctx)
	default:
		r.drive(ctx)
	}
	return time.Since(r.begin), err
}

// deliver prints the result, and writes the files that the flags name.
func (o *Options) deliver(res *Result, out io.Writer) error {
	res.print(out)
	if o.jsonFile != "" {
		if err := res.write(o.jsonFile); err != nil {
			return err
		}
	}
	if o.html == "" {
		return nil
	}
	return res.render(o.html)
}

// followProgress shows the status at intervals, until stop is called. A worker sends its numbers to the leader instead.
func (r *Run) followProgress(status func(*progress) string) (stop func()) {
	if l := r.options.leader; l != nil {
		return every(l.interval, func() { l.sendProgress(r.currentProgress()) })
	}
	return every(r.out.interval(), func() { r.out.show(status(r.currentProgress())) })
}

// currentProgress returns the numbers of the status line.
func (r *Run) currentProgress() *progress {
	p := &progress{
		Completed: r.completed.Load(), InFlight: r.inFlight.Load(), Online: r.online.Load(), Lost: r.reconnects.Load(),
		Errors: r.errorCount(),
	}
	p.Ringing.Merge(&r.recent)
	r.recent.Reset() // a set-up recorded just now is lost, but only to the status line
	r.mu.Lock()
	defer r.mu.Unlock()
	p.Violations, p.Failed = r.violations, sum(r.failed)
	return p
}
