package chaos

import (
	"context"
	"flag"
	"fmt"
	"io"
	"strings"

	"github.com/ringfleet/ringfleet/loadtest/internal/generator"
)

// Loadtest is the command loadtest. It runs [Command] if args contain --chaos, and otherwise the load generator.
// Without --chaos the flags for faults have no effect, so that a script can turn faults on and off with that one flag.
func Loadtest(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	o, rest, err := cutFaultFlags(args)
	switch {
	case o.on:
		return Command(ctx, args, stdout, stderr)
	case err != nil:
		fmt.Fprintf(stderr, "loadtest: %v (see --chaos --help)\n", err)
		return exitUsage
	case o.mustBreak:
		fmt.Fprintln(stderr, "loadtest: --must-break needs --chaos")
		return exitUsage
	}
	return generator.Command(ctx, rest, stdout, stderr)
}

// cutFaultFlags parses the flags that only a run with faults has, and returns the other arguments.
func cutFaultFlags(args []string) (o *options, rest []string, err error) {
	o, f := new(options), flag.NewFlagSet("loadtest", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	o.register(f)
	var own []string
	for i := 0; i < len(args); i++ {
		name, _, hasValue := strings.Cut(strings.TrimLeft(args[i], "-"), "=")
		found := f.Lookup(name)
		if found == nil || !strings.HasPrefix(args[i], "-") {
			rest = append(rest, args[i])
			continue
		}
		own = append(own, args[i])
		if _, isBool := found.Value.(interface{ IsBoolFlag() bool }); !isBool && !hasValue && i+1 < len(args) {
			i++
			own = append(own, args[i])
		}
	}
	return o, rest, f.Parse(own)
}
