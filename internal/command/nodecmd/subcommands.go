package nodecmd

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/command/initcmd"
	"github.com/ringfleet/ringfleet/internal/command/trycmd"
	"github.com/ringfleet/ringfleet/internal/command/version"
	"github.com/ringfleet/ringfleet/internal/sys/files/redact"
)

// A subcommand has a few flags of its own, and reads none of the node's settings.
type subcommand interface {
	// Register declares the flags, and returns the help text.
	Register(*flag.FlagSet) string
	// Resolve returns the mistakes in the flags.
	Resolve() error
	Run(ctx context.Context, stdout io.Writer) error
}

var subcommands = map[string]func() subcommand{
	"try":  func() subcommand { return &trycmd.Command{} },
	"init": func() subcommand { return &initcmd.Command{} },
}

func runSubcommand(name string, c subcommand, args []string, stdout, stderr io.Writer) int {
	f := flag.NewFlagSet(name, flag.ContinueOnError)
	f.SetOutput(stdout)
	help := c.Register(f)
	err := flagset.Arguments(f, args, nil)
	switch {
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprintf(stdout, "%s\nFlags:\n", help)
		flagset.PrintFlags(f)
		return exitOK
	case errors.Is(err, flagset.ErrVersion):
		fmt.Fprintln(stdout, version.Line("ringfleet"))
		return exitOK
	case err == nil && f.NArg() > 0:
		err = fmt.Errorf("unexpected argument %q: this command takes only flags (see --help)", redact.URL(f.Arg(0)))
	case err == nil:
		err = c.Resolve()
	}
	if err != nil {
		fmt.Fprintf(stderr, "%s: %v\n", name, err)
		return exitUsage
	}
	ctx, restore := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer restore()
	if err := c.Run(ctx, stdout); err != nil {
		fmt.Fprintf(stderr, "%s: %v\n", name, err)
		return exitError
	}
	return exitOK
}
