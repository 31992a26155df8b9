// Command beside compares ringfleet with servers that only pass messages on: nats-server, and a server on the library
// centrifuge. It lets pairs of connected users make the same handshake (invite, received, accept, confirm) through each
// of them, and prints how much processor time the server needs for it. Servers run one at a time, in turn, on loopback.
//
// The others keep nothing: there a handshake is over when its last message has arrived. Ringfleet keeps the state of
// each call: there it is over when both sides have its outcome.
//
// Linux only, and run nothing else meanwhile.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"
)

type options struct {
	runs       int
	pairs      int
	concurrent int
	rate       float64
	warm       time.Duration
	duration   time.Duration
}

func main() {
	var o options
	flag.IntVar(&o.runs, "runs", 3, "runs of each server and load, of which the median counts")
	flag.IntVar(&o.pairs, "pairs", 500, "pairs of users")
	flag.IntVar(&o.concurrent, "concurrent", 64, "handshakes at once when saturated; fewer than pairs")
	flag.Float64Var(&o.rate, "rate", 500, "handshakes per second of the other load")
	flag.DurationVar(&o.warm, "warm", 2*time.Second, "load before each measurement")
	flag.DurationVar(&o.duration, "duration", 8*time.Second, "of each measurement")
	flag.Parse()
	if flag.NArg() > 0 || o.runs < 1 || o.concurrent < 1 || o.pairs < o.concurrent || o.rate <= 0 || o.warm < 0 ||
		o.duration <= 0 {
		fmt.Fprintln(os.Stderr, "beside: wrong arguments; see --help")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := compare(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "beside:", err)
		os.Exit(1) //nolint:gocritic // the servers have ended
	}
}

// A load is how handshakes begin: rate per second or, if that is 0, as soon as earlier ones have ended.
type load struct {
	name string
	rate float64
}

// compare measures each server under each load, in turn, and prints a table.
func compare(ctx context.Context, o options) error {
	dir, err := os.MkdirTemp("", "beside")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if err := build(ctx, dir); err != nil {
		return err
	}
	loads := []load{{"saturated", 0}, {fmt.Sprintf("at %g calls/s", o.rate), o.rate}}
	costs := map[string][]float64{} // by server and load
	for run := range o.runs {
		for _, l := range loads {
			for _, s := range servers {
				cost, err := measure(ctx, dir, s, l, o)
				if err != nil {
					return fmt.Errorf("%s, %s: %w", s.name, l.name, err)
				}
				fmt.Printf("run %d: %-12s %-16s %.3f s\n", run+1, s.name, l.name, cost)
				costs[s.name+l.name] = append(costs[s.name+l.name], cost)
			}
		}
	}
	printTable(loads, costs)
	return nil
}

// printTable prints the medians, each with the lowest and the highest value.
func printTable(loads []load, costs map[string][]float64) {
	fmt.Printf("\nCPU time of the server for 1,000 handshakes:\n\n| server |")
	for _, l := range loads {
		fmt.Printf(" %s |", l.name)
	}
	fmt.Printf(" keeps the state of a call |\n|---|---|---|---|\n")
	for _, s := range servers {
		fmt.Printf("| %s |", s.name)
		for _, l := range loads {
			c := slices.Sorted(slices.Values(costs[s.name+l.name]))
			fmt.Printf(" %.3f s (%.3f–%.3f) |", c[len(c)/2], c[0], c[len(c)-1])
		}
		fmt.Printf(" %s |\n", s.keeps)
	}
}

// measure starts a server, connects the users, and returns the seconds of CPU time that the server needs for 1,000
// handshakes.
func measure(ctx context.Context, dir string, s server, l load, o options) (float64, error) {
	running, err := start(ctx, dir, s)
	if err != nil {
		return 0, err
	}
	defer running.stop()
	ctx = running.ctx
	pairs := make([]pair, 0, o.pairs)
	defer func() {
		for _, p := range pairs {
			p.close()
		}
	}()
	for i := range o.pairs {
		p, err := s.connect(ctx, running.address, fmt.Sprint("a", i), fmt.Sprint("b", i))
		if err != nil {
			return 0, fmt.Errorf("connect: %w", err)
		}
		pairs = append(pairs, p)
	}
	if _, err := drive(ctx, pairs, l.rate, o.concurrent, o.warm); err != nil {
		return 0, err
	}
	before, err := running.cpu()
	if err != nil {
		return 0, err
	}
	done, err := drive(ctx, pairs, l.rate, o.concurrent, o.duration)
	if err != nil {
		return 0, err
	}
	after, err := running.cpu()
	if err == nil && done == 0 {
		err = errors.New("no handshake was finished")
	}
	return (after - before).Seconds() / float64(done) * 1000, err
}
