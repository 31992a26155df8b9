package chaos

import (
	"errors"
	"flag"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/faults"
	"github.com/ringfleet/ringfleet/loadtest/internal/generator"
)

// options are the values of the flags for faults.
type options struct {
	on        bool // --chaos, which only loadtest needs
	nodes     int
	seed      uint64
	faults    string
	weights   faults.Weights
	every     time.Duration
	longest   time.Duration
	count     int
	noise     bool
	backend   bool
	idle      time.Duration
	binary    string
	tags      string
	dir       string
	pingTime  time.Duration
	mustBreak bool
	hold      int
	holdRate  float64
	lasts     time.Duration
	within    time.Duration // 0: no limit
	aim       time.Duration // 0: none
	excused   float64       // in thousandths of all calls; 0: no limit
	args      []string      // this run's arguments, for the command that repeats it
}

// register adds the flags that only a run with faults has.
func (c *options) register(f *flag.FlagSet) {
	f.BoolVar(&c.on, "chaos", false, "makes loadtest run this test")
	f.IntVar(&c.nodes, "chaos-nodes", 3, "number of nodes")
	f.Uint64Var(&c.seed, "chaos-seed", 0, "seed of the schedule of faults; default: --seed")
	f.StringVar(&c.faults, "chaos-faults", "all-kinds", "kinds of faults with their weights, as kill=2,pause=1,drain")
	f.DurationVar(&c.every, "chaos-every", 15*time.Second,
		"average time between two faults, which varies from half to one and a half of it")
	f.DurationVar(&c.longest, "chaos-longest", 0, "longest duration of a fault; default: as its kind has it")
	f.IntVar(&c.count, "chaos-count", 0, "end the run after this many faults; default: after --duration")
	f.BoolVar(&c.noise, "chaos-noise", true,
		"lose, duplicate, reorder and delay a few messages between nodes all the time; not with --hold")
	f.BoolVar(&c.backend, "chaos-backend", false,
		"give the nodes tokens, a may-invite hook, a webhook, a store and local push providers, and compare the events, "+
			"the history and the pushes with what the phones saw")
	f.DurationVar(&c.idle, "chaos-idle", 0,
		"at the end, wait up to this long until every node has collected its garbage, and fail if it uses more memory "+
			"than before; idle nodes collect it every 2 minutes; default: do not check memory")
	f.StringVar(&c.binary, "node-binary", "", "`program` of the nodes; default: build cmd/node")
	f.StringVar(&c.tags, "node-tags", "", "build tags for cmd/node")
	f.StringVar(&c.dir, "chaos-logs", "", "`folder` for the nodes' logs; default: do not keep them")
	f.DurationVar(&c.pingTime, "chaos-ping", 4*time.Second,
		"idle clients ping after this time without a message, and all wait as long for the answer; 0: the SDK's defaults")
	f.BoolVar(&c.mustBreak, "must-break", false,
		"for nodes that are broken on purpose: end the run at the first violation, and fail if there is none")
	f.DurationVar(&c.within, "hold-within", 0,
		"with --hold: fail if a caller's query is answered later than this after the fault began; default: no limit")
	f.DurationVar(&c.aim, "hold-aim", 0,
		"with --hold: report how many queries are answered later than this after the fault began, without failing")
	f.Float64Var(&c.excused, "chaos-excused", 0,
		"also fail if published limits excuse more than this many thousandths of the calls")
}

// registerHold adds the flags that mean something else in a run without faults.
func (c *options) registerHold(f *flag.FlagSet) {
	f.DurationVar(&c.lasts, "hold-lasts", 0, "with --hold: duration of the fault; default: random")
	f.Float64Var(&c.holdRate, "hold-rate", 800,
		"with --hold and without --rate: invitations sent, and answered, per second")
	f.IntVar(&c.hold, "hold", 0,
		"instead of a mix of calls, let this many invitations ring, inject one fault, and then answer all of them")
}

// proxied reports whether the network between the nodes needs a proxy, which takes CPU time of this process.
func (c *options) proxied() bool { return c.nodes > 1 && (c.noise || c.weights.Network()) }

// Limits of the flags.
const (
	maxChaosNodes = 20
	maxHold       = 1_000_000
)

// complete sets the defaults, and validates the options.
func (c *options) complete(o *generator.Options) error {
	if c.seed == 0 {
		c.seed = o.Seed
	}
	if c.count == 0 && o.Duration == 0 {
		c.count = 10
	}
	if c.count == 0 {
		c.count = maxFaults
	}
	c.noise = c.noise && c.hold == 0
	var err error
	if c.weights, err = faults.ParseWeights(c.faults); err != nil {
		return fmt.Errorf("--chaos-faults: %w", err)
	}
	switch {
	case c.nodes < 1 || c.nodes > maxChaosNodes:
		return fmt.Errorf("--chaos-nodes %d: want 1 to %d", c.nodes, maxChaosNodes)
	case c.count < 0 || c.count > maxFaults:
		return fmt.Errorf("--chaos-count %d: want at most %d", c.count, maxFaults)
	case c.every < 0 || c.longest < 0 || c.idle < 0 || c.within < 0 || c.excused < 0:
		return errors.New("--chaos-every, --chaos-longest, --chaos-idle, --hold-within and --chaos-excused cannot " +
			"be negative")
	case c.aim < 0:
		return fmt.Errorf("--hold-aim %v: want 0 or more", c.aim)
	case c.pingTime != 0 && c.pingTime < time.Second:
		return fmt.Errorf("--chaos-ping %v: want 0, or 1s or more", c.pingTime)
	case c.hold < 0 || c.hold > maxHold:
		return fmt.Errorf("--hold %d: want 1 to %d", c.hold, maxHold)
	case !(c.holdRate > 0):
		return fmt.Errorf("--hold-rate %v: want more than 0", c.holdRate)
	case o.Calls > 0:
		return errors.New("--calls: the run ends by --duration or --chaos-count")
	case o.Rate == 0 && c.hold == 0:
		return errors.New("--rate is missing")
	case c.binary != "" && c.tags != "":
		return errors.New("want either --node-binary or --node-tags")
	}
	return nil
}

// maxFaults is the maximum number of faults of a run.
const maxFaults = 10_000
