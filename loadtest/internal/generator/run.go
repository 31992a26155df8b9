package generator

import (
	"crypto/rand"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/figures"
	"github.com/ringfleet/ringfleet/internal/load/stats"
	"github.com/ringfleet/ringfleet/invitation"
)

// Run is one run of the generator.
type Run struct {
	options *Options
	out     *screen // for human-readable output
	prefix  string  // the prefix that makes user names unique to the run
	timers  invitation.Timers
	nodes   []*node // the nodes that users connect to
	all     meters  // all nodes, including nodes whose metrics are only read
	users   []*user
	spares  *spares
	// inviters are the users of the scenarios without messages, and freePairs the other users while they have no call.
	inviters  []*user
	freePairs chan [2]*user
	calls     sync.Map // tag → *call, for calls that have not been judged

	started, completed, abandoned, limited, repeats, reconnects atomic.Int64

	inFlight            atomic.Int64
	judging             sync.WaitGroup
	lag                 lag
	online              atomic.Int64              // users with a session
	interrupted         <-chan struct{}           // closed by a signal, or by the leader
	lastLogin, lastLoss atomic.Pointer[time.Time] // nil: there was none
	logins              loginPacer
	steps               timings
	recent              stats.Histogram // set-ups since the last status line
	begin               time.Time       // when the first call was due
	storm               *figures.Storm  // nil without --storm
	held                *figures.Held   // nil without --hold
	series              series
	slowest             slowest

	mu         sync.Mutex
	outcomes   map[string]int64            // by outcome
	scenarios  map[string]map[string]int64 // by scenario and outcome
	violations int64
	errors     map[string]int64 // by text
	codes      map[string]int64 // errors, by code
	losses     map[string]int64 // connections lost, by cause
	failed     map[string]int64 // failed calls, by cause
	excused    map[string]int64 // calls with an outcome that only an absence excuses, by scenario and cause
	allowed    map[string]int64 // calls with an outcome that only a fault excuses, by scenario and cause
	withheld   map[string]int64 // calls in which a client withheld an event from its application, by event
	delayed    int64            // calls during which a side was disconnected
	shown      int              // histories that were printed
	printed    map[string]int64 // violations and errors, by kind
}

func newRun(o *Options, out io.Writer) *Run {
	r := &Run{
		options: o, out: onScreen(out), prefix: "load-" + strings.ToLower(rand.Text()[:6]), timers: o.Timers,
		outcomes: map[string]int64{}, codes: map[string]int64{}, scenarios: map[string]map[string]int64{},
		errors: map[string]int64{}, losses: map[string]int64{}, failed: map[string]int64{}, excused: map[string]int64{},
		allowed: map[string]int64{}, withheld: map[string]int64{}, printed: map[string]int64{},
		slowest: slowest{most: o.slowLog}, steps: newTimings(), spares: newSpares(&o.accounts),
	}
	r.series.width, r.series.parts = o.windows, o.part.of > 0
	r.series.gauges = func() (inFlight, online int64) { return r.inFlight.Load(), r.online.Load() }
	r.nodes, r.all = o.newNodes()
	return r
}

// onScreen returns out if it is a screen, or else a screen that prints status lines to out.
func onScreen(out io.Writer) *screen {
	if s, ok := out.(*screen); ok {
		return s
	}
	return newScreen(out, "lines")
}

// content returns the content of call n: its tag, filled up to --content-bytes.
func (r *Run) content(n int64) string {
	tag := fmt.Sprintf("%s/%d/", r.prefix, n)
	if fill := r.options.contentBytes - len(tag); fill > 0 {
		tag += strings.Repeat(".", fill)
	}
	return tag
}
