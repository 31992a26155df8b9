// Package chaos makes calls as loadtest does, injects faults into real nodes meanwhile, and checks the promises P1 to
// P7 of docs/spec.md. It starts the nodes itself. It implements the command loadtest --chaos.
//
// Package faults injects the faults, and package loadtest/internal/generator makes the calls. This package connects the two. The
// files chaos.go and hold.go have the two kinds of run. setups.go finds when set-up times are normal again after a
// fault, and usage.go finds what nodes have not freed. audit.go runs the audit of package backend on each call.
// services.go and trace.go add tokens and pushes to that back end, and limits.go decides what a fault excuses.
package chaos

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/load/faults"
	"github.com/ringfleet/ringfleet/internal/load/figures"
	"github.com/ringfleet/ringfleet/loadtest/internal/generator"
)

const usage = `loadtest --chaos makes calls while faults are injected into real nodes, and checks every one of them.

  loadtest --chaos --users 300 --duration 2m --rate 100
  loadtest --chaos --hold 20000 --users 12400 --chaos-faults crash --hold-lasts 30s

Flags, in addition to the flags of loadtest:
`

// The exit statuses.
const (
	exitOK     = 0
	exitBroken = 1
	exitUsage  = 2
)

// Command is the command loadtest --chaos. It returns the exit status.
func Command(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	c, err := parse(args, stdout)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return exitOK
	case err != nil:
		fmt.Fprintf(stderr, "loadtest: %v (see --chaos --help)\n", err)
		return exitUsage
	}
	defer c.close()
	done := make(chan int, 1)
	go func() {
		res, err := c.run(ctx, stdout)
		switch {
		case err != nil:
			fmt.Fprintf(stderr, "loadtest: %v\n", err)
			done <- exitBroken
		case c.options.mustBreak && res.Violations == 0:
			fmt.Fprintln(stderr, "loadtest: --must-break: no promise was broken")
			done <- exitBroken
		case res.Verdict != figures.Pass && !c.options.mustBreak:
			done <- exitBroken
		default:
			done <- exitOK
		}
	}()
	select {
	case status := <-done:
		return status
	case <-c.broken: // a violation is all that --must-break waits for
		return exitOK
	}
}

// mix has short calls, and calls that outlast most faults.
const mix = "accept=30,refuse=10,cancel=8,cancel-before=4,race=10,expire=4,offline=3,late=5," +
	"long-accept=10,long-refuse=6,long-cancel=6,long-expire=2,long-offline=2,group=10,crossing=4,busy=4," +
	"talk=3,long-talk=3"

// parse parses the flags.
func parse(args []string, help io.Writer) (*chaosRun, error) {
	c := &chaosRun{options: &options{args: args}, targets: map[string]int{}, broken: make(chan struct{})}
	f := flag.NewFlagSet("loadtest", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	c.options.register(f)
	c.options.registerHold(f)
	own := flag.NewFlagSet("loadtest", flag.ContinueOnError)
	f.VisitAll(func(one *flag.Flag) { own.Var(one.Value, one.Name, one.Usage) })
	c.load = generator.NewOptions(f)
	if err := f.Set("mix", mix); err != nil {
		return nil, err
	}
	err := flagset.Arguments(f, args, nil)
	switch {
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprint(help, usage)
		own.SetOutput(help)
		flagset.PrintFlags(own)
		fmt.Fprintf(help, "\nKinds of faults, with their default weights:\n%s", faults.Help())
		return nil, flag.ErrHelp
	case err != nil:
		return nil, err
	case f.NArg() > 0:
		return nil, fmt.Errorf("unexpected argument %q", f.Arg(0))
	}
	c.load.Chaos = c.hooks()
	if err := c.load.Complete(f, args); err != nil {
		return nil, err
	}
	if err := c.options.complete(c.load); err != nil {
		return nil, err
	}
	c.load.Chaos.Ping, c.load.Chaos.Noisy = c.options.pingTime, c.options.noise
	return c, nil
}

// run starts the nodes, makes the calls, and prints the result.
func (c *chaosRun) run(ctx context.Context, out io.Writer) (*generator.Result, error) {
	c.out = out
	if err := c.start(ctx); err != nil {
		return nil, err
	}
	res, err := c.load.Perform(ctx, out)
	if err != nil {
		return nil, err
	}
	if err := c.load.Deliver(res, out); err != nil {
		return nil, err
	}
	if chaos, ok := res.Chaos.(*result); ok {
		chaos.print(out)
		chaos.printSummary(out, &res.Run)
	}
	return res, nil
}

// repeatCommand returns the command that repeats the random choices of this run.
func (c *chaosRun) repeatCommand() string {
	args := slices.Clone(c.options.args)
	for _, seed := range []struct {
		flag  string
		value uint64
	}{{"--chaos-seed", c.options.seed}, {"--seed", c.load.Seed}} {
		named := func(arg string) bool {
			name, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
			return strings.HasPrefix(arg, "-") && name == strings.TrimLeft(seed.flag, "-")
		}
		if !slices.ContainsFunc(args, named) {
			args = append(args, seed.flag, strconv.FormatUint(seed.value, 10))
		}
	}
	return "go run ./loadtest " + strings.Join(args, " ")
}
