package chaos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/faultproxy"
	"github.com/ringfleet/ringfleet/internal/load/faults"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/generator"
)

// chaosRun is a run that starts nodes, makes calls, and injects faults.
type chaosRun struct {
	options  *options
	load     *generator.Options
	binaries *fleet.Binaries
	fleet    *fleet.Fleet
	log      faults.Log
	setups   setups
	topology topology
	seen     seenCalls
	services *services // with --chaos-backend
	out      io.Writer
	targets  map[string]int // index in the load's targets, by the name of the node
	before   []resources    // each node's usage before the first user connected
	held     *holding       // with --hold
	broken   chan struct{}  // with --must-break: closed at the first violation
}

// hooks returns the functions that the load generator calls.
func (c *chaosRun) hooks() *generator.Chaos {
	return &generator.Chaos{
		Play: c.play, Finish: c.finish, Faults: c.faultsBetween, SetUp: c.setups.add, Explain: c.explain,
		Judged: c.keep,
		Touches: func(f generator.Fault, r generator.Route) bool {
			record, ok := f.(*faults.Record)
			return ok && c.topology.touches(record, r)
		},
	}
}

// faultsBetween returns the faults that affect calls between two times.
func (c *chaosRun) faultsBetween(from, to time.Time) []generator.Fault {
	var met []generator.Fault
	for _, f := range c.log.Between(from, to) {
		met = append(met, &f)
	}
	return met
}

// noise is applied to the messages between nodes during the whole run.
var noise = faultproxy.Rule{
	Only: fleet.Peers, Delay: time.Millisecond, Jitter: 3 * time.Millisecond, Drop: 0.002, Duplicate: 0.005,
	Reorder: 0.005,
}

// program returns the path of the node's binary. It builds the binary from the checkout, or else returns the installed
// ringfleet.
func (c *chaosRun) program(ctx context.Context) (string, error) {
	fmt.Fprintln(c.out, "building cmd/node")
	build := fleet.BuildOptions{}
	if c.options.tags != "" {
		build.Flags = []string{"-tags", c.options.tags}
	}
	var err error
	if c.binaries, err = fleet.Build(ctx, build); err == nil {
		return c.binaries.Path("node"), nil
	}
	if c.options.tags == "" && (errors.Is(err, fleet.ErrNoModule) || errors.Is(err, exec.ErrNotFound)) {
		if installed, lookErr := exec.LookPath("ringfleet"); lookErr == nil {
			fmt.Fprintf(c.out, "there is no checkout to build from: using %s\n", installed)
			return installed, nil
		}
	}
	return "", fmt.Errorf("%w\n(use --node-binary to name a program that is built already)", err)
}

// start starts the nodes, and makes them the targets of the load.
func (c *chaosRun) start(ctx context.Context) error {
	binary := c.options.binary
	if binary == "" {
		var err error
		if binary, err = c.program(ctx); err != nil {
			return err
		}
	}
	var err error
	args := append(nodeFlags(c.load.Timers), "--pair-rate", "0") // the load generator repeats its pairs
	if c.options.backend {
		if c.services, err = startServices(ctx); err != nil {
			return err
		}
		args = append(args, c.services.flags...)
		c.load.Chaos.Token, c.load.Chaos.Sleeper = c.services.token, c.services.sleeper
	}
	c.fleet, err = fleet.New(fleet.Config{
		Binary: binary, Dir: c.options.dir, Proxied: c.options.proxied(), Seed: c.options.seed,
		Args: args,
	})
	if err != nil {
		return err
	}
	for i := range c.options.nodes {
		if _, err = c.fleet.Add(ctx, fleet.NodeOptions{Name: "node-" + strconv.Itoa(i+1)}); err != nil {
			return err
		}
	}
	settling, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err = c.fleet.Settled(settling); err != nil {
		return err
	}
	c.topology.urls = map[string]string{}
	for i, n := range c.fleet.Nodes() {
		c.targets[n.Name()], c.topology.urls[n.Name()] = i, n.ClientURL()
		c.load.Targets = append(c.load.Targets, n.ClientURL())
		c.load.Metrics = append(c.load.Metrics, n.AdminURL()+"/metrics")
	}
	if c.topology.owner, err = ownerAmong(slices.Sorted(maps.Keys(c.targets))); err != nil {
		return err
	}
	c.before, err = c.readUsage(ctx)
	return err
}

// nodeFlags returns the flags with which all nodes are started: the timers of the run.
func nodeFlags(t invitation.Timers) []string {
	return []string{
		"--no-response", t.NoResponse.String(), "--expire", t.Expire.String(), "--accept-window", t.AcceptWindow.String(),
		"--grace", t.Grace.String(), "--linger", t.Linger.String(),
	}
}

// close kills the nodes.
func (c *chaosRun) close() {
	if c.fleet != nil {
		c.fleet.Close()
	}
	if c.services != nil {
		c.services.close()
	}
	if c.binaries != nil {
		c.binaries.Remove()
	}
}

// warmUp is the time without faults at the start, in which the normal set-up times are measured.
const warmUp = 10 * time.Second

// injectFaults injects faults until it has injected --chaos-count of them, until the next fault would last beyond the
// time `end` (if that is not zero), or until ctx is done. After the last fault it waits for endCalm. If the nodes do
// not survive a fault as they should, the run gets an error. injectFaults returns true if the run may stop before
// `end`.
func (c *chaosRun) injectFaults(ctx context.Context, r *generator.Run, end time.Time) (over bool) {
	injector := c.injector(r)
	injector.Begin()
	r.Enter("calm")
	if !sleep.For(ctx, warmUp) {
		return true
	}
	more := func(f faults.Fault) bool {
		over = f.N > c.options.count
		return !over && (end.IsZero() || time.Now().Add(f.Wait+f.Lasts+endCalm).Before(end))
	}
	if err := injector.Run(ctx, faults.NewSchedule(c.schedule()), more); err != nil {
		r.Fail(fmt.Errorf("chaos: %w", err))
		return true
	}
	sleep.For(ctx, endCalm)
	return over
}

func (c *chaosRun) injector(r *generator.Run) *faults.Injector {
	i := &faults.Injector{Fleet: c.fleet, Log: &c.log, Changed: func(f faults.Record) { c.onFault(r, f) }}
	if c.options.noise {
		i.Noise = noise
	}
	return i
}

func (c *chaosRun) schedule() faults.ScheduleConfig {
	return faults.ScheduleConfig{
		Seed: c.options.seed, Nodes: c.options.nodes, Weights: c.options.weights, Every: c.options.every,
		Longest: c.options.longest,
	}
}

// endCalm is the time without faults at the end.
const endCalm = 10 * time.Second

// onFault records that a fault has begun or ended.
func (c *chaosRun) onFault(r *generator.Run, f faults.Record) {
	at := time.Since(r.Began()).Seconds()
	if f.Ended.IsZero() {
		fmt.Fprintf(r.Out(), "%6.0f s  fault %v\n", at, f.Fault)
		r.Enter(f.Kind.String())
	} else {
		fmt.Fprintf(r.Out(), "%6.0f s  fault %v is ended\n", at, f.Fault)
		r.Enter("after a fault")
	}
	if f.Kind != faults.Pause {
		return
	}
	if target := c.targets[f.Node]; f.Ended.IsZero() {
		r.Stall(target, f.Began)
	} else {
		r.Unstall(target, f.Ended)
	}
}

// Limits of what explain prints.
const (
	explainTime  = 2 * time.Second
	explainLines = 40 // from the logs of all nodes together
)

// explain returns the faults and the nodes' logs around the time of a call that broke a promise.
func (c *chaosRun) explain(r *generator.Run, sent, from, to time.Time) string {
	var b strings.Builder
	from, to = from.Add(-explainTime), to.Add(explainTime)
	relative := func(at time.Time) string {
		if at.IsZero() {
			return "-"
		}
		return fmt.Sprintf("%.3f s", at.Sub(r.Began()).Seconds())
	}
	b.WriteString("faults about that time, from the begin of the run:\n")
	for _, f := range c.log.Between(from.Add(-time.Minute), to) {
		fmt.Fprintf(&b, "  %v: %v began %s, ended %s, all was well %s (%.3f ms of the call)\n", f.Fault, nodeOrAll(f.Node),
			relative(f.Began),
			relative(f.Ended), relative(f.Settled), float64(f.Began.Sub(sent).Microseconds())/1000)
	}
	b.WriteString("the nodes' logs about that time:\n")
	lines, more := c.logged(from, to)
	for _, line := range lines {
		b.WriteString("  " + line + "\n")
	}
	if more > 0 {
		fmt.Fprintf(&b, "  and %d more lines\n", more)
	}
	fmt.Fprintf(&b, "to repeat the schedule of faults:\n  %s\n", c.repeatCommand())
	return b.String()
}

func nodeOrAll(node string) string {
	if node == "" {
		return "all"
	}
	return node
}

// logged returns the first lines of the nodes' logs between two times, in order of time, and how many more there are.
func (c *chaosRun) logged(from, to time.Time) (lines []string, more int) {
	type entry struct {
		at   time.Time
		text string
	}
	var found []entry
	for _, n := range c.fleet.Nodes() {
		all, err := n.Log().Lines("time=")
		if err != nil {
			return []string{err.Error()}, 0
		}
		for _, line := range all {
			_, rest, _ := strings.Cut(line, "time=")
			stamp, _, _ := strings.Cut(rest, " ")
			if at, err := time.Parse(time.RFC3339, stamp); err == nil && !at.Before(from) && !at.After(to) {
				found = append(found, entry{at, n.Name() + ": " + line})
			}
		}
	}
	slices.SortStableFunc(found, func(a, b entry) int { return a.at.Compare(b.at) })
	for _, e := range found[:min(len(found), explainLines)] {
		lines = append(lines, e.text)
	}
	return lines, max(len(found)-explainLines, 0)
}

// judgeLogs counts an error for each node that has logged a panic, a fatal error or a data race.
func (c *chaosRun) judgeLogs(r *generator.Run) {
	for _, n := range c.fleet.Nodes() {
		for _, bad := range []string{"panic", "fatal error:", "DATA RACE"} {
			lines, err := n.Log().Lines(bad)
			if err != nil || len(lines) > 0 {
				r.Fail(fmt.Errorf("chaos: the log of %s has %d lines with %q: %w", n.Name(), len(lines), bad, errOr(err, lines)))
			}
		}
	}
}

func errOr(err error, lines []string) error {
	if err != nil {
		return err
	}
	return fmt.Errorf("the first is %s", lines[0])
}

// play makes calls while faults are injected, until --chaos-count faults have been injected or --duration has passed.
func (c *chaosRun) play(ctx context.Context, r *generator.Run) {
	if c.options.hold > 0 {
		c.held = c.hold(ctx, r)
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var end time.Time
	if d := c.load.Duration; d > 0 {
		end = r.Began().Add(d)
	}
	var hurting sync.WaitGroup
	hurting.Go(func() {
		if c.injectFaults(ctx, r, end) {
			cancel()
		}
	})
	if c.options.mustBreak {
		hurting.Go(func() {
			for sleep.For(ctx, watchInterval) {
				if r.Broken() {
					c.reportFound(r)
					close(c.broken)
					return
				}
			}
		})
	}
	r.Drive(ctx)
	cancel()
	hurting.Wait()
}

// watchInterval is how often a run with --must-break checks whether a promise was broken.
const watchInterval = 500 * time.Millisecond

// reportFound prints how long it took to find that the nodes are broken.
func (c *chaosRun) reportFound(r *generator.Run) {
	all := c.log.All()
	if len(all) == 0 {
		return
	}
	fmt.Fprintf(r.Out(), "%6.0f s  a promise was broken, as it must be: %.1f s after the first of %d faults\n",
		time.Since(r.Began()).Seconds(),
		time.Since(all[0].Began).Seconds(), len(all))
}

// finish logs the users out, waits until the nodes have freed everything, and returns the report on the faults.
func (c *chaosRun) finish(ctx context.Context, r *generator.Run) any {
	fmt.Fprintf(r.Out(), "logging the users out, and waiting until nothing is left on the nodes\n")
	r.Disconnect()
	res := c.result(r.Began())
	if c.held != nil {
		res.Hold = c.held.result()
	}
	res.After = c.awaitCleanNodes(ctx)
	for i := range res.After {
		if left := res.After[i].Left; left != "" {
			res.Left++
			r.Fail(fmt.Errorf("chaos: something is left on %s: %s", res.After[i].Node, left))
		}
	}
	c.judgeLogs(r)
	res.Audit = c.audit(ctx, r)
	c.capExcuses(r)
	return res
}
