// Command beside compares ringfleet with servers that only pass messages on: nats-server, and a server on the library
// centrifuge. It lets pairs of connected users make the same calls through each of them, and prints the servers' CPU
// time, the calls a second and the time that a call takes. Servers run one at a time, in turn, on loopback.
//
// A call is either only a handshake (invite, received, accept, confirm), or a whole call. In a whole call each side
// then sends a session description of 6 KB and eight ICE candidates, and the caller hangs up. With ringfleet each side
// also does what the connect of the SDKs does: it asks for ICE servers, makes the call joinable, and reports that media
// has arrived. The other servers have no such requests. The Go SDK has no early offer, so the offer is an ordinary text.
//
// The other servers keep no state, so for them a call is over when its last message has arrived. Ringfleet keeps the
// state of each call, so for it a call is over when both sides have the outcome.
//
// The command runs only on Linux. Run nothing else on the machine meanwhile.
package main

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"syscall"
	"time"
)

type options struct {
	runs       int
	pairs      int
	concurrent int
	nodes      int
	rate       float64
	wholeRate  float64
	warm       time.Duration
	duration   time.Duration
	only       *regexp.Regexp
	also       []string // other builds of the node
}

func main() {
	o := options{only: regexp.MustCompile("")}
	flag.IntVar(&o.runs, "runs", 3, "runs of each server and load, of which the median counts")
	flag.IntVar(&o.pairs, "pairs", 500, "pairs of users")
	flag.IntVar(&o.concurrent, "concurrent", 64, "calls in flight under the first load; fewer than pairs")
	flag.Float64Var(&o.rate, "rate", 500, "handshakes per second under the second load")
	flag.Float64Var(&o.wholeRate, "whole-rate", 200, "whole calls per second under the second load")
	flag.IntVar(&o.nodes, "nodes", 5, "nodes of the clusters; at least 2")
	flag.DurationVar(&o.warm, "warm", time.Second, "load before each measurement")
	flag.DurationVar(&o.duration, "duration", 5*time.Second, "of each measurement")
	flag.Func("only", "measure only the rows that match this `regexp`, for example '^whole call, 1 node.*flight'",
		func(text string) (err error) {
			o.only, err = regexp.Compile(text)
			return err
		})
	flag.Func("also", "measure this `binary` of the node, too, for example an earlier build; may be repeated",
		func(path string) error {
			o.also = append(o.also, path)
			return nil
		})
	flag.Parse()
	if flag.NArg() > 0 || o.runs < 1 || o.concurrent < 1 || o.pairs < o.concurrent || o.nodes < 2 || o.rate <= 0 ||
		o.wholeRate <= 0 || o.warm < 0 || o.duration <= 0 {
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

// A row is one server under one load, with the results of its runs.
type row struct {
	setup   string // the kind of call, the number of nodes and the load
	kind    kind
	server  server
	nodes   int
	rate    float64 // calls a second; 0: each begins when another one has ended
	results []result
}

func (r *row) String() string { return r.setup + ", " + r.server.name }

// rowsOf returns the rows that the options select, grouped by their setup.
func rowsOf(o options, trust *tls.Config) (rows []*row) {
	for _, c := range []struct {
		name  string
		kind  kind
		nodes int
		rate  float64
	}{
		{"handshake", kind{}, 1, o.rate},
		{"handshake", kind{}, o.nodes, o.rate},
		{"whole call", kind{whole: true}, 1, o.wholeRate},
		{"whole call, TLS", kind{whole: true, tls: trust}, 1, o.wholeRate},
		{"whole call", kind{whole: true}, o.nodes, o.wholeRate},
	} {
		size := "1 node"
		if c.nodes > 1 {
			size = fmt.Sprint(c.nodes, " nodes")
		}
		for _, rate := range []float64{0, c.rate} {
			load := fmt.Sprintf("%g calls/s", rate)
			if rate == 0 {
				load = fmt.Sprint(o.concurrent, " in flight")
			}
			for _, s := range servers(o.also) {
				r := &row{setup: c.name + ", " + size + ", " + load, kind: c.kind, server: s, nodes: c.nodes, rate: rate}
				if (c.nodes == 1 || s.clusters) && (!c.kind.whole || s.whole) && o.only.MatchString(r.String()) {
					rows = append(rows, r)
				}
			}
		}
	}
	return rows
}

// compare measures each row in turn, several times, and prints a table.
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
	rows := rowsOf(o, trust)
	if len(rows) == 0 {
		return errors.New("--only matches no row")
	}
	for run := range o.runs {
		for _, r := range rows {
			res, err := measure(ctx, dir, r, o)
			if err != nil {
				return fmt.Errorf("%v: %w", r, err)
			}
			fmt.Printf("run %d: %-56v %v\n", run+1, r, res)
			r.results = append(r.results, res)
		}
	}
	printTable(rows)
	return nil
}

// measure starts the nodes of a row, connects the users, and lets them make calls.
func measure(ctx context.Context, dir string, r *row, o options) (result, error) {
	nodes, err := start(ctx, dir, r.server, r.nodes, r.kind)
	if err != nil {
		return result{}, err
	}
	defer nodes.stop()
	ctx = nodes.ctx
	pairs := make([]pair, 0, o.pairs)
	defer func() {
		for _, p := range pairs {
			p.close()
		}
	}()
	for i := range o.pairs {
		// Every combination of two nodes occurs equally often, as it does behind a load balancer.
		caller := user{fmt.Sprint("a", i), nodes.places[i%r.nodes], r.kind}
		callee := user{fmt.Sprint("b", i), nodes.places[i/r.nodes%r.nodes], r.kind}
		p, err := r.server.connect(ctx, caller, callee)
		if err != nil {
			return result{}, fmt.Errorf("connect: %w", err)
		}
		pairs = append(pairs, p)
	}
	if r.nodes > 1 {
		time.Sleep(time.Second) // NATS drops a message whose subscription the sender's node has not learned yet
	}
	if _, err := drive(ctx, pairs, r.rate, o.concurrent, o.warm); err != nil {
		return result{}, err
	}
	before, err := nodes.cpu()
	if err != nil {
		return result{}, err
	}
	begin := time.Now()
	times, err := drive(ctx, pairs, r.rate, o.concurrent, o.duration)
	if err != nil {
		return result{}, err
	}
	took := time.Since(begin)
	after, err := nodes.cpu()
	if err != nil {
		return result{}, err
	}
	if len(times) == 0 {
		return result{}, errors.New("no call was finished")
	}
	return resultOf(times, took, after-before), nil
}
