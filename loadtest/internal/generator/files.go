package generator

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"

	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/load/figures"
	"github.com/ringfleet/ringfleet/loadtest/internal/report"
	"github.com/ringfleet/ringfleet/loadtest/internal/threshold"
)

// render writes the result as an HTML page.
func (res *Result) render(path string) error {
	text, err := json.Marshal(res)
	if err != nil {
		return fmt.Errorf("encode the result: %w", err)
	}
	f, err := figures.Decode(text) // as `loadtest report` would read it from the JSON file
	if err != nil {
		return err
	}
	return renderTo(f, path)
}

func renderTo(f *figures.Run, path string) error {
	var page bytes.Buffer
	if err := report.Render(&page, f); err != nil {
		return fmt.Errorf("make the report: %w", err)
	}
	if err := os.WriteFile(path, page.Bytes(), 0o644); err != nil {
		return fmt.Errorf("write the report: %w", err)
	}
	return nil
}

// render is the command report: it writes the page of an earlier result.
func render(_ context.Context, args []string, stdout, stderr io.Writer) int {
	if len(args) != 2 {
		fmt.Fprintln(stderr, "loadtest report: want RESULT.json REPORT.html")
		return exitUsage
	}
	f, err := figures.Read(args[0])
	if err == nil {
		err = renderTo(f, args[1])
	}
	if err != nil {
		fmt.Fprintf(stderr, "loadtest report: %v\n", err)
		return exitUsage
	}
	fmt.Fprintf(stdout, "wrote %s\n", args[1])
	return exitOK
}

const compareUsage = `loadtest compare: compares two results, and fails if the second one is worse.

  loadtest compare BEFORE.json AFTER.json
  loadtest compare --fail-if 'setup.p99 > +20%%' --fail-if 'node-cpu > 240us' BEFORE.json AFTER.json

The exit status is 1 if the second run broke a promise, had failed calls or errors, or if a
rule holds. Without rules it is 1 if throughput, set-up, accept, CPU per call or memory are worse
by more than --tolerance (latencies also by more than %.0f ms). It is 2 if a file cannot be read.

`

// compare is the command compare.
func compare(_ context.Context, args []string, stdout, stderr io.Writer) int {
	f := flag.NewFlagSet("loadtest compare", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	var failIf list
	f.Var(&failIf, "fail-if",
		"`rule` that fails the comparison if it holds: for the second run, such as 'setup.p99 > 5ms', or for the change, "+
			"such as 'setup.p99 > +20%'")
	tolerance := f.Float64("tolerance", 0.2, "without rules: the fraction by which a figure may be worse")
	err := flagset.Arguments(f, args, nil)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprintf(stdout, compareUsage, threshold.Floor)
		f.SetOutput(stdout)
		flagset.PrintFlags(f)
		return exitOK
	}
	if err == nil && f.NArg() != 2 {
		err = errors.New("want BEFORE.json AFTER.json")
	}
	var rules []threshold.Rule
	for _, text := range failIf {
		rule, ruleErr := threshold.Parse(text)
		err = errors.Join(err, ruleErr)
		rules = append(rules, rule)
	}
	var results [2]*figures.Run
	for i := 0; i < len(results) && err == nil; i++ {
		results[i], err = figures.Read(f.Arg(i))
	}
	if err != nil {
		fmt.Fprintf(stderr, "loadtest compare: %v\n", err)
		return exitUsage
	}
	c := threshold.Compare(results[0], results[1], rules, *tolerance)
	c.Print(stdout)
	if c.Fails {
		return exitBroken
	}
	return exitOK
}
