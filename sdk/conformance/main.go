// Command conformance tests client SDKs against the protocol and against real nodes. README.md in this folder says how
// to run it, and how to add a client.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/ringfleet/ringfleet/internal/verify/conformance"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	status := conformance.Main(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(status)
}
