package generator

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/load/figures"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/threshold"
)

// part is the part of a run that this process makes. The zero value is the whole run.
type part struct{ number, of int }

// maxParts limits the number of parts.
const maxParts = 1_000

// String implements flag.Value.
func (p *part) String() string {
	if p.of == 0 {
		return ""
	}
	return fmt.Sprintf("%d/%d", p.number, p.of)
}

// Set implements flag.Value. 0/N is the same as N/N, because Kubernetes counts its jobs from 0.
func (p *part) Set(text string) error {
	first, second, _ := strings.Cut(text, "/")
	number, err1 := strconv.Atoi(first)
	of, err2 := strconv.Atoi(second)
	if err1 != nil || err2 != nil || of < 1 || of > maxParts || number < 0 || number > of {
		return fmt.Errorf("want K/N, such as 2/4 for the second of four parts, and at most %d parts", maxParts)
	}
	*p = part{number: number, of: of}
	return nil
}

// index returns the number of the part, counted from 0.
func (p *part) index() int { return p.number % max(p.of, 1) }

// check returns an error if the run cannot be divided.
func (p *part) check(o *Options) error {
	switch {
	case p.of == 0:
		return nil
	case o.selfHost || o.Chaos != nil:
		return errors.New("--part: all parts use the same nodes; name them with --target")
	}
	return o.checkDivisible(p.of)
}

// checkDivisible returns an error if the run is too small for n parts.
func (o *Options) checkDivisible(n int) error {
	switch {
	case o.Calls > 0 && o.Calls < int64(n):
		return fmt.Errorf("--calls %d: each of %d parts needs 1", o.Calls, n)
	case o.hold.count > 0 && o.hold.count < n:
		return fmt.Errorf("--hold %d: each of %d parts needs 1", o.hold.count, n)
	case o.Users < 2*n:
		return fmt.Errorf("--users %d: each of %d parts needs 2", o.Users, n)
	case !o.open() && o.concurrency < n && o.calling():
		return fmt.Errorf("--concurrency %d: each of %d parts needs 1", o.concurrency, n)
	}
	return nil
}

// apply reduces the options to this part of the run. The schedule of the calls is divided elsewhere. Only the first
// part reads the nodes' metrics.
func (p *part) apply(o *Options) {
	if p.of == 0 {
		return
	}
	i := p.index()
	mine := func(n int) int { return n*(i+1)/p.of - n*i/p.of }
	o.Users, o.concurrency = mine(o.Users), mine(o.concurrency)
	share := func(all []invitation.User) []invitation.User { return all[len(all)*i/p.of : len(all)*(i+1)/p.of] }
	o.accounts.regular, o.accounts.spare = share(o.accounts.regular), share(o.accounts.spare)
	o.Calls = int64(mine(int(o.Calls)))
	if n := o.hold.count; n > 0 { // each part sends for the same time
		o.hold.count, o.hold.rate = mine(n), o.hold.rate*float64(mine(n))/float64(n)
	}
	o.connectRate /= float64(p.of)
	o.Seed += uint64(i)
	if i > 0 {
		o.Metrics = nil
	}
}

const mergeUsage = `loadtest merge: puts the results of a run's parts together.

  loadtest merge --json result.json --html report.html part-*.json

It wants the --json file of every part of one run, and prints the result of the whole. The
exit status has the same meaning as for a run.

`

// merge is the command merge: it merges the results of a run's parts.
func merge(_ context.Context, args []string, stdout, stderr io.Writer) int {
	f := flag.NewFlagSet("loadtest merge", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	o := &Options{}
	f.StringVar(&o.jsonFile, "json", "", "`file` for the result as JSON")
	f.StringVar(&o.html, "html", "", "`file` for a report with plots")
	err := flagset.Arguments(f, args, nil)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprint(stdout, mergeUsage)
		f.SetOutput(stdout)
		flagset.PrintFlags(f)
		return exitOK
	}
	var res *Result
	if err == nil {
		res, err = readParts(f.Args())
	}
	if err != nil {
		fmt.Fprintf(stderr, "loadtest merge: %v\n", err)
		return exitUsage
	}
	if err := o.deliver(res, stdout); err != nil {
		fmt.Fprintf(stderr, "loadtest merge: %v\n", err)
		return exitBroken
	}
	return res.status()
}

// readParts reads the results of all parts of a run, and merges them.
func readParts(files []string) (*Result, error) {
	if len(files) == 0 {
		return nil, errors.New("want the --json files of a run's parts")
	}
	var runs []*figures.Run
	from := map[int]string{} // file by index of the part
	var of int
	for _, file := range files {
		run, err := figures.Read(file)
		if err != nil {
			return nil, err
		}
		var p part
		if err := p.Set(run.Part); err != nil {
			return nil, fmt.Errorf("%s: this is no result of a run with --part", file)
		}
		if other := from[p.index()]; other != "" {
			return nil, fmt.Errorf("%s and %s are both part %s", other, file, run.Part)
		}
		if of > 0 && p.of != of {
			return nil, fmt.Errorf("%s is part %s of a different run than the previous files", file, run.Part)
		}
		from[p.index()], of = file, p.of
		runs = append(runs, run)
	}
	if len(runs) < of {
		return nil, fmt.Errorf("%d of %d parts are missing", of-len(runs), of)
	}
	res := &Result{Run: *figures.Merge(runs)}
	var rules []threshold.Rule
	for _, check := range runs[0].Checks {
		rule, err := threshold.Parse(check.Rule)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", files[0], err)
		}
		rules = append(rules, rule)
	}
	res.computePerCall()
	res.judge(rules)
	return res, nil
}
