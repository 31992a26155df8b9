// Command chaostest makes calls as loadtest does, injects faults into real nodes meanwhile, and checks the promises P1
// to P7 of docs/spec.md. It is the same as loadtest --chaos: see make chaos, make chaos-smoke, make hold, and
// docs/operators/loadtest.md.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/ringfleet/ringfleet/internal/verify/chaostest/chaos"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal kills the program
	os.Exit(chaos.Command(ctx, os.Args[1:], os.Stdout, os.Stderr))
}
