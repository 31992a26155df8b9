// Command loadtest is the load generator: it makes calls over WebSockets with the public client, and checks the
// promises P1 to P5 of docs/spec.md for every call, on both sides. It can start a node of its own.
// docs/operators/loadtest.md is its manual.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/ringfleet/ringfleet/loadtest/internal/chaos"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal kills the program
	if len(os.Args) > 1 && os.Args[1] == crowd.Name {
		os.Exit(crowd.Command(ctx, os.Args[2:], os.Stdout, os.Stderr))
	}
	os.Exit(chaos.Loadtest(ctx, os.Args[1:], os.Stdout, os.Stderr))
}
