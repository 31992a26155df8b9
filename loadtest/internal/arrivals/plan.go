package arrivals

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

// Process determines the intervals between arrivals at a given rate.
type Process uint8

const (
	// Constant has equal intervals.
	Constant Process = iota
	// Poisson has independent, exponentially distributed intervals, like the calls of many independent people.
	Poisson
)

// String implements fmt.Stringer.
func (p Process) String() string {
	if p == Poisson {
		return "poisson"
	}
	return "constant"
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *Process) UnmarshalText(text []byte) error {
	switch strings.ToLower(string(text)) {
	case "constant":
		*p = Constant
	case "poisson":
		*p = Poisson
	default:
		return fmt.Errorf("arrivals %q: want constant or poisson", text)
	}
	return nil
}

// MarshalText implements encoding.TextMarshaler.
func (p Process) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// Limits of a plan.
const (
	MaxRate   = 1_000_000.0 // per second
	MaxStages = 1_000
)

// Stage is a part of a plan. The rate changes evenly from From to To.
type Stage struct {
	From, To float64       // per second; equal: a constant rate
	Lasts    time.Duration // 0 means unlimited
}

// String returns the stage in the syntax of [ParseStages].
func (s Stage) String() string {
	rate := number(s.From)
	if s.From != s.To {
		rate += ".." + number(s.To)
	}
	if s.Lasts == 0 {
		return rate
	}
	return rate + "/" + short(s.Lasts)
}

// short formats 90 s as 1m30s, and 60 s as 1m.
func short(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

func number(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }

// calls returns the expected number of arrivals between the start of the stage and the time t.
func (s Stage) calls(t time.Duration) float64 {
	x := t.Seconds()
	if s.Lasts == 0 {
		return s.From * x
	}
	return s.From*x + (s.To-s.From)/s.Lasts.Seconds()*x*x/2
}

// when returns the time within the stage by which the given number of arrivals is expected. The stage must have at
// least that many arrivals.
func (s Stage) when(calls float64) time.Duration {
	slope := 0.0
	if s.Lasts > 0 {
		slope = (s.To - s.From) / s.Lasts.Seconds()
	}
	root := math.Sqrt(max(s.From*s.From+2*slope*calls, 0))
	if s.From+root == 0 {
		return 0
	}
	return time.Duration(2 * calls / (s.From + root) * float64(time.Second))
}

// Plan says when calls are due. Equal plans give the same schedule.
type Plan struct {
	Process Process
	Stages  []Stage
	Seed    uint64

	first float64 // for Constant: the expected arrival count, from 0 to 1, at which the first call is due
}

// At returns a plan with one rate and no end.
func At(rate float64, process Process, seed uint64) Plan {
	return Plan{Process: process, Stages: []Stage{{From: rate, To: rate}}, Seed: seed}
}

// Share divides a plan among several generators, and returns the part for generator i, counted from 0. With Constant
// the parts add up to the plan's schedule; with Poisson they are different random arrivals with the same rate.
func (p Plan) Share(i, of int) Plan {
	part := Plan{
		Process: p.Process, Seed: p.Seed + uint64(i)*0x9E3779B97F4A7C15, first: (p.first + float64(i)) / float64(of),
	}
	for _, s := range p.Stages {
		s.From /= float64(of)
		s.To /= float64(of)
		part.Stages = append(part.Stages, s)
	}
	return part
}

// Lasts returns the duration of the plan; 0: it has no end.
func (p Plan) Lasts() time.Duration {
	var sum time.Duration
	for _, s := range p.Stages {
		if s.Lasts == 0 {
			return 0
		}
		sum += s.Lasts
	}
	return sum
}

// Schedule iterates over the arrivals of a plan. It is not safe for concurrent use.
type Schedule struct {
	plan   Plan
	random *rand.Rand
	due    float64       // the next arrival is due when the expected count reaches this value
	stage  int           // the current stage
	before float64       // the expected number of arrivals in earlier stages
	begin  time.Duration // of the current stage
	begun  bool
}

// Schedule returns the schedule, before its first arrival.
func (p Plan) Schedule() *Schedule {
	return &Schedule{plan: p, random: rand.New(rand.NewPCG(p.Seed, streams))}
}

// streams is the random stream of the arrivals.
const streams = 1 << 34

// Next returns the time of the next arrival, measured from the start of the plan, and its stage. ok is false after the
// last arrival.
func (s *Schedule) Next() (due time.Duration, stage int, ok bool) {
	switch {
	case s.plan.Process == Poisson: // the expected count between two arrivals is exponentially distributed
		s.due += s.random.ExpFloat64()
	case s.begun:
		s.due++
	default:
		s.due = s.plan.first
	}
	s.begun = true
	for ; s.stage < len(s.plan.Stages); s.stage++ {
		now := s.plan.Stages[s.stage]
		all := now.calls(now.Lasts)
		if now.Lasts == 0 || s.due-s.before < all-tiny {
			return s.begin + now.when(s.due-s.before), s.stage, true
		}
		s.before += all
		s.begin += now.Lasts
	}
	return 0, 0, false
}

// tiny is larger than the rounding errors of the sums, and much smaller than one arrival.
const tiny = 1e-6
