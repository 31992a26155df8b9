// Package conformance is the runner of the conformance suite, whose command is sdk/conformance. It drives SDKs through
// their adapters: in conversations on a fake clock, in scenarios against real nodes, and in many calls between SDKs of
// different languages.
//
// A scenario runs in a scene, which has its own users, a proxy in front of each client, and a transcript. Scenes run
// concurrently, and most share their nodes and adapter processes. A scenario waits for events and not for times, and
// the nodes' timers are long unless a scenario is about them, so that a slow machine changes no verdict.
package conformance

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"
	"time"
)

type options struct {
	sdks     string
	adapter  []string // the command of another adapter
	only     *regexp.Regexp
	mixed    int
	parallel int
	wait     time.Duration
	node     string
	tunnel   bool
	noBuild  bool
	verbose  bool
}

const usage = `Usage: go run ./sdk/conformance [flags] [-- COMMAND...]

Tests the SDKs in sdk/conformance/adapters, or the adapter that COMMAND starts. See sdk/conformance/README.md.

`

func parse(args []string, stderr io.Writer) (options, error) {
	o := options{only: regexp.MustCompile("")}
	flags := flag.NewFlagSet("conformance", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.Usage = func() {
		_, _ = io.WriteString(stderr, usage)
		flags.PrintDefaults()
	}
	flags.StringVar(&o.sdks, "sdk", "", "comma-separated `names` of the SDKs to test; default: all, or none with COMMAND")
	flags.Func("only", "run the tests whose name matches this regular `expression`", func(text string) (err error) {
		o.only, err = regexp.Compile(text)
		return err
	})
	flags.IntVar(&o.mixed, "mixed", 0, "instead of the tests, make this `number` of calls between the SDKs under faults")
	flags.IntVar(&o.parallel, "parallel", 12, "`number` of scenarios that run at once")
	flags.DurationVar(&o.wait, "wait", time.Minute, "how long a test waits for each event before it fails")
	flags.StringVar(&o.node, "node", "", "`path` of the node's program; default: build it")
	flags.BoolVar(&o.tunnel, "tunnel", false, "let the clients use a TunnelClient; --node must name an attachnode")
	flags.BoolVar(&o.noBuild, "no-build", false, "do not build the adapters first")
	flags.BoolVar(&o.verbose, "v", false, "also list the tests that pass")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	o.adapter = flags.Args()
	if o.parallel < 1 || o.wait <= 0 || o.mixed < 0 {
		err := errors.New("--parallel and --wait must be more than 0, and --mixed must not be negative")
		_, _ = fmt.Fprintln(stderr, err)
		return o, err
	}
	return o, nil
}

// Main runs the command, and returns its exit status: 1 if a test has failed, and 2 if the tests could not run.
func Main(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	o, err := parse(args, stderr)
	if errors.Is(err, flag.ErrHelp) {
		return 0
	}
	if err != nil {
		return 2
	}
	r := &runner{options: o, report: &report{out: stdout, verbose: o.verbose}, stderr: stderr}
	if err := r.run(ctx); err != nil {
		_, _ = fmt.Fprintln(stderr, "conformance:", err)
		return 2
	}
	if r.report.total.failed > 0 {
		return 1
	}
	return 0
}
