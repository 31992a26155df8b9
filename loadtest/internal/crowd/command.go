// Package crowd is the command `loadtest crowd`. It holds many calls on a cluster, measures new calls beside them, and
// changes the cluster's members meanwhile. docs/contributors/verification.md is its manual.
//
// The command starts itself as child processes (member.go, role.go). By default each process has a node (package
// nodehost) and the phones that use this node (package host). With --attached the phones have processes of their own,
// and reach the nodes over shared connections (package mux). The nodes can then be built from another commit
// (commit.go).
//
// The parent process sets up the held calls (setup.go), makes new calls (beside.go, call.go), plays the steps (run.go,
// steps.go, rollout.go), and judges what the phones report (verdict.go, ledger.go). After steps that move devices, it
// checks each held call (check.go). With --call-length the held calls end and are replaced (turnover.go). With --ring
// they are never answered (ringing.go). With --history the parent is also the back end (history.go).
package crowd

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"

	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
)

// Name is the first argument of the command. The program must pass the further arguments to [Command].
const Name = "crowd"

// childArgument follows Name in the command line of a child process.
const childArgument = "child"

// The exit statuses.
const (
	exitOK     = 0
	exitBroken = 1
	exitUsage  = 2
)

// Command runs the command, and returns the exit status.
func Command(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	if len(args) == 1 && args[0] == childArgument {
		return status(child.Run(ctx, os.Stdin, stdout, startRole), stderr)
	}
	o, err := parseOptions(args, stdout)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return exitOK
	case err != nil:
		fmt.Fprintf(stderr, "loadtest: %v (see crowd --help)\n", err)
		return exitUsage
	}
	return status(newRun(o, stdout).perform(ctx), stderr)
}

func status(err error, stderr io.Writer) int {
	if err != nil {
		fmt.Fprintf(stderr, "loadtest: %v\n", err)
		return exitBroken
	}
	return exitOK
}
