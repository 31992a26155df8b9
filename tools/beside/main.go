// Command beside compares ringfleet with other servers. nats-server and a server on the library centrifuge only pass
// messages on, and Kamailio is a SIP proxy that keeps the state of each call. Pairs of connected users make the same
// calls through each server, on loopback. The command prints the servers' CPU time, the calls a second and the time that
// a call takes.
//
// All servers of one setup run at the same time, and get their calls in short turns. So a change of the machine's speed
// affects all of them alike, and the ratios hold even if the absolute figures do not.
//
// A call is either only a handshake (invite, received, accept, confirm), or a whole call. In a whole call each side
// then sends a session description of 6 KB and eight ICE candidates, and the caller hangs up. With ringfleet each side
// also does what the connect of the SDKs does: it asks for ICE servers, makes the call joinable, and reports that media
// has arrived. The other servers have no such requests. The Go SDK has no early offer, so the offer is an ordinary text.
// sip.go describes the call through Kamailio.
//
// For a server that keeps no state, a call is over when its last message has arrived. For ringfleet and Kamailio it is
// over when both sides have the outcome.
//
// The command runs only on Linux. Run nothing else on the machine meanwhile.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"syscall"
	"time"
)

type options struct {
	pairs      int
	concurrent int
	nodes      int
	rate       float64
	wholeRate  float64
	warm       time.Duration
	turn       time.Duration
	rounds     int
	only       *regexp.Regexp
	also       []string // other builds of the node
	commit     string   // whose node is measured, too
}

func main() {
	o := options{only: regexp.MustCompile("")}
	flag.IntVar(&o.pairs, "pairs", 500, "pairs of users")
	flag.IntVar(&o.concurrent, "concurrent", 64, "calls in flight under the first load; fewer than pairs")
	flag.Float64Var(&o.rate, "rate", 500, "handshakes per second under the second load")
	flag.Float64Var(&o.wholeRate, "whole-rate", 200, "whole calls per second under the second load")
	flag.IntVar(&o.nodes, "nodes", 5, "nodes of the clusters; at least 2")
	// Kamailio keeps a finished transaction for a second, and its memory grows until then.
	flag.DurationVar(&o.warm, "warm", 2*time.Second, "load on each server before its first turn")
	flag.DurationVar(&o.turn, "turn", 500*time.Millisecond, "how long a server gets calls before the next server does")
	flag.IntVar(&o.rounds, "rounds", 12, "turns of each server in each setup")
	flag.Func("only", "measure only the setups and servers that match this `regexp`, such as 'whole call, . node'",
		func(text string) (err error) {
			o.only, err = regexp.Compile(text)
			return err
		})
	flag.Func("also", "measure this `binary` of the node, too, for example an earlier build; may be repeated",
		func(path string) error {
			o.also = append(o.also, path)
			return nil
		})
	flag.StringVar(&o.commit, "commit", "", "measure the node of this `commit`, too, with the clients of the working tree")
	flag.Parse()
	if flag.NArg() > 0 || o.rounds < 1 || o.concurrent < 1 || o.pairs < o.concurrent || o.nodes < 2 || o.rate <= 0 ||
		o.wholeRate <= 0 || o.warm < 0 || o.turn <= 0 {
		fmt.Fprintln(os.Stderr, "beside: wrong arguments; see --help")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if err := compare(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "beside:", err)
		os.Exit(1) //nolint:gocritic // the servers have ended
	}
}

// compare measures one setup after the other, and prints a table.
func compare(ctx context.Context, o options) error {
	dir, err := os.MkdirTemp("", "beside")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	trust, err := writeCertificate(dir)
	if err != nil {
		return err
	}
	setups := setupsOf(o, trust)
	if len(setups) == 0 {
		return errors.New("--only matches no row")
	}
	if slices.ContainsFunc(setups, (*setup).hasKamailio) {
		if err := checkKamailio(ctx, dir); err != nil {
			return err
		}
	}
	for _, s := range setups {
		fmt.Println("measuring:", s.name)
		if err := s.measure(ctx, dir, o); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	printTable(setups)
	return nil
}
