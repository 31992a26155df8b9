package generator

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/command/guide"
	"github.com/ringfleet/ringfleet/internal/sys/osproc"
	"github.com/ringfleet/ringfleet/invitation"
)

// usage is the help text. LOADTEST stands for the command, SPEC and PAGE for links to the documentation.
const usage = `loadtest: makes calls on ringfleet nodes and checks every one of them.

  LOADTEST --self-host --calls 20000 --users 200
  LOADTEST --target ws://127.0.0.1:8080 --users 1000 --duration 1m --rate 500
  LOADTEST --self-host --users 400 --stages 50..500/30s,500/1m --arrivals poisson --html report.html
  LOADTEST --self-host --storm --users 2000 --storm-cuts 3
  LOADTEST --self-host --users 1000 --hold 3000
  LOADTEST --workers 3 --target ws://127.0.0.1:8080 --users 50000 --rate 2000 --duration 5m
  LOADTEST --chaos --users 300 --rate 100 --duration 2m    (--chaos --help lists its flags)
  LOADTEST crowd --calls 10000 --steps join:20s,kill:20s   (crowd --help lists its flags)
  LOADTEST compare before.json after.json
  LOADTEST report result.json report.html
  LOADTEST merge part-1.json part-2.json
  LOADTEST worker --leader 10.0.0.1:7000
  LOADTEST version

It logs users in over WebSockets, makes calls between them in a mix of scenarios,
and checks the promises P1 to P5 of the contract (SPEC) on both sides of every call.
The exit status is 0 if all went well, 1 if there was a violation, a failed call or an
error, or a --fail-if rule holds, and 2 if the flags are wrong. PAGE explains the result.

Flags:
`

// Options are the values of the flags.
type Options struct {
	Targets         []string
	Metrics         []string
	Users           int
	Calls           int64
	Duration        time.Duration
	Rate            float64
	Seed            uint64
	Timers          invitation.Timers
	AllowReconnects bool
	// Chaos is set by loadtest/internal/chaos, which injects faults during the run; nil for a normal run.
	Chaos *Chaos

	selfHost     bool
	usersSet     bool // by --users or by the plan
	sources      sources
	concurrency  int
	mixText      string
	callGrace    time.Duration // of the nodes
	mix          mix
	jsonFile     string
	json         bool
	contentBytes int

	reconnectTimeout time.Duration
	readyTimeout     time.Duration
	takeover         time.Duration
	windows          time.Duration
	mark             string // file
	slowLog          int

	shapeOptions
	tokens   tokenOptions
	accounts accounts
	hold     holdOptions
	workers  leaderOptions

	// Only a worker has the next two fields.
	job    *job
	leader *leaderLink

	platform CarrierFunc // nil: a WebSocket
	// start calls as precisely as the system can, not with the runtime's timers alone
	exact bool
}

// carrier returns the transport of connections to a target.
func (o *Options) carrier(target string) client.Carrier {
	if o.platform != nil {
		return platformCarrier{o, target}
	}
	w := &client.WebSocket{URLs: []string{target}, JSON: o.json, TokenFor: o.tokens.source()}
	w.NetDial = o.sourcesFor(target).dialer()
	if o.Chaos != nil {
		w.PingAfter, w.PongTimeout = o.Chaos.Ping, o.Chaos.Ping
		w.TokenFor = o.Chaos.Token
	}
	return w
}

// list is a flag that may be given several times.
type list []string

// String implements flag.Value.
func (l *list) String() string { return "" }

// Set implements flag.Value.
func (l *list) Set(s string) error {
	*l = append(*l, s)
	return nil
}

// NewOptions returns the default options, and registers the flags that change them.
func NewOptions(f *flag.FlagSet) *Options {
	o := &Options{Timers: invitation.DefaultTimers}
	f.Var((*list)(&o.Targets), "target",
		"`URL` of a node, as ws://127.0.0.1:8080; may be repeated: users are spread over the nodes at random, and "+
			"connect to another one when they lose their connection")
	f.Var(&o.sources, "source",
		"IP `address` of this machine from which users connect; may be repeated: give one for every 8,000 connections "+
			"to a target; default: the system's choice, and on Linux enough addresses for a target on loopback")
	f.BoolVar(&o.selfHost, "self-host", false, "start a node in this process, on a free loopback port")
	f.IntVar(&o.Users, "users", 100, "number of users who stay logged in")
	f.StringVar(&o.accounts.file, "users-file", "",
		"CSV `file` with a user and a token in each line; the default of --users is then all of them, or half of them "+
			"if the mix needs spare users, such as callees who are offline")
	f.Int64Var(&o.Calls, "calls", 0, "number of calls; default 1,000 if there is no --duration")
	f.DurationVar(&o.Duration, "duration", 0, "how long calls are made")
	f.Float64Var(&o.Rate, "rate", 0,
		"calls per second, started on schedule (open loop); default: a call starts when an earlier one ends (closed loop)")
	f.IntVar(&o.concurrency, "concurrency", 0, "concurrent calls in the closed loop; default: half the number of users")
	f.StringVar(&o.mixText, "mix", "",
		"weights of the scenarios, such as accept=80,refuse=20, or a `file` with one per line")
	f.StringVar(&o.jsonFile, "json", "", "`file` for the result as JSON")
	f.BoolVar(&o.json, "json-protocol", false, "use the JSON subprotocol instead of protobuf")
	f.IntVar(&o.contentBytes, "content-bytes", 64, "size of each invitation's content, in bytes")
	f.Uint64Var(&o.Seed, "seed", 0, "seed of the random choices; default: a random one, which is printed")
	f.Var((*list)(&o.Metrics), "metrics",
		"`URL` of a node's metrics, as http://127.0.0.1:9090/metrics, to report its CPU and memory; may be repeated, in "+
			"the order of the targets; further URLs are of nodes without users; \"discover\" finds the URL of each target")
	f.BoolVar(&o.AllowReconnects, "allow-reconnects", false,
		"do not count a lost connection as an error if the user reconnects")
	f.DurationVar(&o.reconnectTimeout, "reconnect-timeout", 15*time.Second,
		"count an error if a user cannot reconnect for longer than this")
	f.DurationVar(&o.readyTimeout, "ready-timeout", 0,
		"how long to wait at the start until the nodes accept logins; default: do not wait")
	f.DurationVar(&o.takeover, "takeover", 0,
		"additional time that events may be late: set it if nodes are killed during the run")
	f.DurationVar(&o.windows, "windows", time.Second, "interval of the time series in the result")
	f.StringVar(&o.mark, "mark", "",
		"`file` with the name of the current phase, which you may change during the run; the result has figures "+
			"for each phase")
	f.IntVar(&o.slowLog, "slow-log", 0, "print the histories of this many of the slowest calls")
	f.DurationVar(&o.Timers.NoResponse, "no-response", o.Timers.NoResponse,
		"the nodes' setting with this name, if not the default")
	f.DurationVar(&o.Timers.Expire, "expire", o.Timers.Expire, "the nodes' setting with this name, if not the default")
	f.DurationVar(&o.Timers.AcceptWindow, "accept-window", o.Timers.AcceptWindow,
		"the nodes' setting with this name, if not the default")
	f.DurationVar(&o.Timers.Grace, "grace", o.Timers.Grace, "the nodes' setting with this name, if not the default")
	f.DurationVar(&o.callGrace, "call-grace", invitation.DefaultCallGrace,
		"the nodes' setting with this name, if not the default")
	f.DurationVar(&o.Timers.Linger, "linger", o.Timers.Linger, "the nodes' setting with this name, if not the default")
	o.tokens.register(f)
	o.register(f)
	return o
}

// parseJob parses the command line of loadtest. For a worker, args are the leader's arguments, and j is the worker's
// part of the run.
func parseJob(args []string, help io.Writer, j *job, platform CarrierFunc) (*Options, error) {
	f := flag.NewFlagSet("loadtest", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	o := NewOptions(f)
	o.job, o.platform = j, platform
	o.hold.register(f) // not in NewOptions, because programs that call it may have flags with these names
	o.workers.register(f)
	err := flagset.Arguments(f, args, nil)
	switch {
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprint(help, strings.NewReplacer("LOADTEST", guide.Command("loadtest"), "SPEC", guide.Page("spec.md"), "PAGE",
			guide.Page("operators/loadtest.md")).Replace(usage))
		printFlags(f, help)
		fmt.Fprintln(help, "\nScenarios, with their weights in the default mix:")
		for _, s := range scenarios {
			fmt.Fprintf(help, "  %-14s %3d  %s\n", s.name, s.weight, s.about)
		}
		return nil, flag.ErrHelp
	case err != nil:
		return nil, err
	case f.NArg() > 0:
		return nil, fmt.Errorf("unexpected argument %q", f.Arg(0))
	}
	return o, o.Complete(f, args)
}

// seldom are the flags that most runs do not need. The help lists them last.
var seldom = []string{
	"accept-window", "await", "call-grace", "content-bytes", "expire", "grace", "hold-lasts", "hold-rate", "listen",
	"json-protocol", "jwt-audience", "jwt-issuer", "jwt-key-id", "jwt-lifetime", "linger",
	"mark", "metrics-token-file", "no-response", "progress", "reconnect-timeout", "scrape-every", "slow-log",
	"source", "storm-every", "storm-share", "takeover", "token", "windows",
}

// printFlags lists the flags, the seldom needed ones last.
func printFlags(f *flag.FlagSet, help io.Writer) {
	often, rarely := flag.NewFlagSet("", flag.ContinueOnError), flag.NewFlagSet("", flag.ContinueOnError)
	f.VisitAll(func(one *flag.Flag) {
		list := often
		if slices.Contains(seldom, one.Name) {
			list = rarely
		}
		list.Var(one.Value, one.Name, one.Usage)
	})
	often.SetOutput(help)
	flagset.PrintFlags(often)
	fmt.Fprintln(help, "\nSeldom needed:")
	rarely.SetOutput(help)
	flagset.PrintFlags(rarely)
}

// Complete adds the values of the plan and the defaults for flags that were not given, and validates the options.
func (o *Options) Complete(f *flag.FlagSet, args []string) error {
	o.args = args
	if err := o.readPlan(f); err != nil {
		return err
	}
	f.Visit(func(one *flag.Flag) { o.usersSet = o.usersSet || one.Name == "users" })
	if o.job != nil {
		o.job.apply(o)
	}
	if err := o.complete(); err != nil {
		return err
	}
	o.part.apply(o)
	return o.checkFiles()
}

func (o *Options) complete() error {
	if o.Calls == 0 && o.Duration == 0 && o.stages == "" && o.mode() == "calls" {
		o.Calls = 1000
	}
	if o.Seed == 0 {
		var b [8]byte
		rand.Read(b[:]) // never fails
		o.Seed = binary.LittleEndian.Uint64(b[:])
	}
	err := o.tokens.complete()
	if err == nil {
		err = o.checkPlatform()
	}
	if err != nil {
		return err
	}
	if o.mixText != "" {
		if o.mix, err = parseMix(o.mixText); err != nil {
			return err
		}
	} else if o.mix.total == 0 {
		o.mix = defaultMix()
	}
	if err = o.accounts.read(o); err == nil {
		err = o.setAsideSpares()
	}
	if err != nil {
		return fmt.Errorf("--users-file: %w", err)
	}
	if o.concurrency == 0 {
		o.concurrency = max(o.Users/2, 1)
	}
	if err := o.shapeOptions.complete(o); err != nil {
		return err
	}
	switch {
	case o.Chaos != nil && (o.selfHost || len(o.Targets) > 0):
		return errors.New("--target and --self-host: the program that injects faults starts the nodes")
	case o.Chaos != nil && o.tokens.source() != nil:
		return errors.New("--token, --token-file and --jwt-key-file: the nodes of a run with faults take no tokens")
	case o.Chaos == nil && o.selfHost == (len(o.Targets) > 0):
		return errors.New("want either --target URL or --self-host")
	case o.Users < 2:
		return fmt.Errorf("--users %d: a call needs 2", o.Users)
	case o.Calls < 0 || o.Duration < 0 || o.Rate < 0 || o.concurrency < 0:
		return errors.New("--calls, --duration, --rate and --concurrency cannot be negative")
	case o.concurrency > maxInFlight:
		return fmt.Errorf("--concurrency %d: want at most %d", o.concurrency, maxInFlight)
	case len(o.Targets) > maxNodes || len(o.Metrics) > maxNodes:
		return fmt.Errorf("at most %d --target and --metrics each", maxNodes)
	case o.reconnectTimeout < time.Second || o.takeover < 0 || o.readyTimeout < 0:
		return errors.New("--reconnect-timeout: want 1s or more; --takeover and --ready-timeout: 0 or more")
	case o.windows < minWindow:
		return fmt.Errorf("--windows %v: want %v or more", o.windows, minWindow)
	case o.slowLog < 0 || o.slowLog > maxSlowLog:
		return fmt.Errorf("--slow-log %d: want 0 to %d", o.slowLog, maxSlowLog)
	case o.contentBytes < 0 || o.contentBytes > invitation.MaxContent:
		return fmt.Errorf("--content-bytes %d: want 0 to %d", o.contentBytes, invitation.MaxContent)
	case !o.Timers.InBounds():
		return fmt.Errorf("timers: want %v to %v each", invitation.MinTimer, invitation.MaxTimer)
	}
	return nil
}

// count returns how many of the values are true.
func count(all ...bool) int {
	n := 0
	for _, one := range all {
		if one {
			n++
		}
	}
	return n
}

// Bounds of the flags.
const (
	maxNodes   = 1_000
	minWindow  = 50 * time.Millisecond
	maxSlowLog = 1_000
)

// otherFiles is how many files the process may have open besides the users' connections.
const otherFiles = 256

// checkFiles returns an error if the process cannot open enough file descriptors for the connections of all users.
func (o *Options) checkFiles() error {
	limit := osproc.OpenFiles()
	if limit == 0 {
		return nil
	}
	each := count(o.workers.count() == 0, o.selfHost) // the client's end and the node's, if they are in this process
	if each == 0 {
		return nil
	}
	if fits := (limit - otherFiles) / each; o.Users > fits {
		return fmt.Errorf("--users %d: this process can open connections for %d users at most (its limit is %d open "+
			"files; raise it with ulimit -n, or divide the run with --workers)",
			o.Users, fits, limit)
	}
	return nil
}
