package generator

import (
	"errors"
	"flag"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/loadtest/internal/arrivals"
	"github.com/ringfleet/ringfleet/loadtest/internal/plan"
	"github.com/ringfleet/ringfleet/loadtest/internal/threshold"
)

// shapeOptions are the values of the flags that set the schedule of calls and connections, and of the flags that say
// what to do with the result.
type shapeOptions struct {
	planFile string
	about    string // description in the plan
	stages   string
	ramps    []arrivals.Stage // parsed from stages
	process  arrivals.Process

	storm       bool
	connectRate float64
	cuts        int
	cutEvery    time.Duration
	cutShare    float64

	html        string // file
	failIf      list
	rules       []threshold.Rule
	scrapeEvery time.Duration
	progress    string

	part part

	args  []string // as given
	given map[string]bool
}

func (s *shapeOptions) register(f *flag.FlagSet) {
	f.StringVar(&s.planFile, "plan", "",
		"YAML or JSON `file` with users, rates, scenarios and thresholds; flags on the command line override it")
	f.StringVar(&s.stages, "stages", "",
		"successive rates instead of --rate, such as `100/30s,100..500/1m,500..800+100/30s` for a constant rate, a ramp "+
			"and steps; the run ends after the last one")
	f.TextVar(&s.process, "arrivals", arrivals.Constant, "intervals between calls in the open loop: constant or poisson")
	f.BoolVar(&s.storm, "storm", false,
		"measure connecting: users log in at --connect-rate, and are disconnected --storm-cuts times; calls are made "+
			"only with --rate or --stages")
	f.Float64Var(&s.connectRate, "connect-rate", 0,
		"logins per second; default: 64 concurrent logins, with --storm all at once")
	f.IntVar(&s.cuts, "storm-cuts", 0, "how many times connections are cut, all at the same moment")
	f.DurationVar(&s.cutEvery, "storm-every", 15*time.Second,
		"time between two cuts, and before the first and after the last")
	f.Float64Var(&s.cutShare, "storm-share", 1, "fraction of the connections that is cut each time, 0 to 1")
	f.StringVar(&s.html, "html", "", "`file` for a report with plots, a self-contained page")
	f.Var(&s.failIf, "fail-if", "`rule` that fails the run if it holds, such as 'setup.p99 > 5ms'; may be repeated")
	f.DurationVar(&s.scrapeEvery, "scrape-every", time.Second, "how often --metrics are read")
	f.StringVar(&s.progress, "progress", "auto",
		"how the status is shown: line (a single line that is updated), lines or none; auto: line on a terminal, else lines")
	f.Var(&s.part, "part",
		"make one part of the run, such as `2/4` for the second of four; loadtest merge puts the results together")
}

// Bounds of the flags.
const (
	maxCuts     = 1_000
	minScrape   = 100 * time.Millisecond
	minCutEvery = time.Second
)

// complete parses the text values, and validates them.
func (s *shapeOptions) complete(o *Options) error {
	var err error
	if s.storm || o.Chaos != nil {
		o.AllowReconnects = true
	}
	if s.stages != "" {
		if s.ramps, err = arrivals.ParseStages(s.stages); err != nil {
			return fmt.Errorf("--stages: %w", err)
		}
	}
	for _, text := range s.failIf {
		rule, err := threshold.Parse(text)
		if err != nil {
			return fmt.Errorf("--fail-if: %w", err)
		}
		if rule.Relative {
			return fmt.Errorf("--fail-if %q: a change in percent is for loadtest compare", text)
		}
		s.rules = append(s.rules, rule)
	}
	switch {
	case s.stages != "" && (o.Rate > 0 || o.Calls > 0 || o.Duration > 0):
		return errors.New("--stages set rate and duration: omit --rate, --duration and --calls")
	case o.Rate > arrivals.MaxRate || s.connectRate < 0 || s.connectRate > arrivals.MaxRate:
		return fmt.Errorf("--rate and --connect-rate: want at most %.0f", arrivals.MaxRate)
	case s.storm && o.Chaos != nil:
		return errors.New("--storm cannot be combined with faults")
	case s.storm && o.hold.count != 0:
		return errors.New("want either --storm or --hold")
	case s.cuts < 0 || s.cuts > maxCuts:
		return fmt.Errorf("--storm-cuts %d: want 0 to %d", s.cuts, maxCuts)
	case s.cuts > 0 && !s.storm:
		return errors.New("--storm-cuts needs --storm")
	case s.cutEvery < minCutEvery || !(s.cutShare > 0) || s.cutShare > 1:
		return fmt.Errorf("--storm-every: want %v or more; --storm-share: more than 0, at most 1", minCutEvery)
	case s.scrapeEvery < minScrape:
		return fmt.Errorf("--scrape-every %v: want %v or more", s.scrapeEvery, minScrape)
	case !slices.Contains([]string{"auto", "line", "lines", "none"}, s.progress):
		return fmt.Errorf("--progress %q: want auto, line, lines or none", s.progress)
	}
	if err := o.hold.complete(); err != nil {
		return err
	}
	if err := o.workers.check(o); err != nil {
		return err
	}
	return s.part.check(o)
}

// readPlan reads the plan, and sets the flags that were not given on the command line.
func (o *Options) readPlan(f *flag.FlagSet) error {
	o.given = map[string]bool{}
	f.Visit(func(one *flag.Flag) { o.given[one.Name] = true })
	if o.planFile == "" {
		return nil
	}
	p, err := plan.Read(o.planFile)
	if err != nil {
		return err
	}
	o.about = p.About
	for _, one := range p.Flags {
		given := func(name string) bool { return o.given[name] }
		if given(one.Name) || slices.Contains(rateFlags, one.Name) && slices.ContainsFunc(rateFlags, given) {
			continue
		}
		if err := f.Set(one.Name, one.Value); err != nil {
			return fmt.Errorf("--plan %s: %s: %w", o.planFile, one.Name, err)
		}
	}
	if len(o.failIf) == 0 {
		o.failIf = p.Rules
	}
	if o.mix, err = mixOf(p); err != nil {
		return fmt.Errorf("--plan %s: %w", o.planFile, err)
	}
	return nil
}

// rateFlags belong together: if one of them is on the command line, the plan's values of all four are ignored.
var rateFlags = []string{"rate", "stages", "calls", "duration"}

// open reports whether calls are started on schedule (open loop).
func (o *Options) open() bool { return o.Rate > 0 || len(o.ramps) > 0 }

// mode returns the mode of the run, as the result names it.
func (o *Options) mode() string {
	switch {
	case o.Chaos != nil:
		return "chaos"
	case o.storm:
		return "storm"
	case o.hold.count > 0:
		return "hold"
	default:
		return "calls"
	}
}

// calling reports whether the run makes the calls of the mix.
func (o *Options) calling() bool { return !o.storm && o.hold.count == 0 || o.open() }

// plan returns the schedule of the open loop, for all parts of the run together.
func (o *Options) plan() arrivals.Plan {
	p := arrivals.At(o.Rate, o.process, o.Seed)
	if len(o.ramps) > 0 {
		p.Stages = o.ramps
	}
	return p
}

// secret are the flags whose values must not appear in the result.
var secret = []string{"token"}

// redactedArgs returns the command line without secrets.
func (o *Options) redactedArgs() []string {
	args := slices.Clone(o.args)
	for i, arg := range args {
		name, _, joined := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if !strings.HasPrefix(arg, "-") || !slices.Contains(secret, name) {
			continue
		}
		if joined {
			args[i] = "--" + name + "=…"
		} else if i+1 < len(args) {
			args[i+1] = "…"
		}
	}
	return args
}

// build returns the version of the source that this program was built from, "" if it is unknown.
func build() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	text := info.Main.Version
	if revision := settings["vcs.revision"]; revision != "" {
		text = revision[:min(len(revision), 12)]
		if settings["vcs.modified"] == "true" {
			text += " (changed)"
		}
	}
	return strings.TrimSpace(text + " " + info.GoVersion)
}
