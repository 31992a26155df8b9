package generator

import (
	"context"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/figures"
	"github.com/ringfleet/ringfleet/internal/load/stats"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
)

// tally counts what happened in a window or a phase.
type tally struct {
	counted *figures.Counted

	begun, completed, errors, violations, failed, reconnects int64
}

func newTally(digits int) *tally { return &tally{counted: figures.NewCounted(digits)} }

func (t *tally) reset() {
	for _, h := range t.counted.All() {
		h.Reset()
	}
	t.begun, t.completed, t.errors, t.violations, t.failed, t.reconnects = 0, 0, 0, 0, 0, 0
}

// report returns the tally as a window of the result.
func (t *tally) report(begin, length time.Duration, phase string) figures.Window {
	c := t.counted
	return figures.Window{
		T: begin.Seconds(), Phase: phase, Seconds: length.Seconds(), Begun: t.begun, Completed: t.completed,
		CallsPerS: float64(t.completed) / max(length.Seconds(), 1e-3), Setup: c.Setup.Quick(), Connected: c.Connected.Quick(),
		Accept: c.Accept.Quick(), Connects: c.Connects.Quick(), Errors: t.errors, Violations: t.violations, Failed: t.failed,
		Reconnects: t.reconnects,
	}
}

// series is the time series of a run: consecutive windows, and the sums of each phase. Events before start are not
// counted.
type series struct {
	width  time.Duration
	gauges func() (inFlight, online int64)
	parts  bool // keep the histograms, to merge them with the other parts

	mu     sync.Mutex
	begin  time.Time // zero: not started
	now    *tally    // of the current window
	done   []figures.Window
	phase  *phase // the current phase; nil: none
	phases []*phase
}

// phase has the totals of all periods in which the phase with this name was active.
type phase struct {
	name   string
	tally  *tally
	first  time.Duration
	since  time.Duration // start of the current period
	lasted time.Duration // duration of earlier periods
}

// Limits of a series. Events after the last window count in the last window. Further phases are ignored.
const (
	maxWindows = 100_000
	maxPhases  = 64
)

// start starts the first window.
func (s *series) start(at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.begin, s.now = at, newTally(stats.Coarse)
}

// add counts an event that happens now.
func (s *series) add(count func(*tally)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.begin.IsZero() {
		return
	}
	s.roll(time.Since(s.begin))
	count(s.now)
	if s.phase != nil {
		count(s.phase.tally)
	}
}

// roll closes the windows that have ended.
func (s *series) roll(now time.Duration) {
	for len(s.done) < maxWindows-1 && now >= time.Duration(len(s.done)+1)*s.width {
		s.close(s.width)
		s.now.reset()
	}
}

// close closes the current window.
func (s *series) close(length time.Duration) {
	w := s.now.report(time.Duration(len(s.done))*s.width, length, s.name())
	if s.gauges != nil {
		w.InFlight, w.Online = s.gauges()
	}
	if s.parts {
		w.Counted = s.now.counted.Packed()
	}
	s.done = append(s.done, w)
}

// name returns the name of the current phase.
func (s *series) name() string {
	if s.phase == nil {
		return ""
	}
	return s.phase.name
}

// enter starts or resumes the phase with this name, and ends the current one. The name "" only ends the current phase.
func (s *series) enter(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.begin.IsZero() || name == s.name() {
		return
	}
	now := time.Since(s.begin)
	s.roll(now)
	if s.phase != nil {
		s.phase.lasted += now - s.phase.since
		s.phase = nil
	}
	for _, p := range s.phases {
		if p.name == name {
			s.phase, p.since = p, now
			return
		}
	}
	if name != "" && len(s.phases) < maxPhases {
		s.phase = &phase{name: name, tally: newTally(0), first: now, since: now}
		s.phases = append(s.phases, s.phase)
	}
}

// report closes the last window, and returns the windows and the phases. Nothing may be counted afterwards.
func (s *series) report() (windows, phases []figures.Window) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Since(s.begin)
	s.roll(now)
	if last := time.Duration(len(s.done)) * s.width; now > last {
		s.close(now - last)
	}
	for _, p := range s.phases {
		lasted := p.lasted
		if p == s.phase {
			lasted += now - p.since
		}
		one := p.tally.report(p.first, lasted, p.name)
		if s.parts {
			one.Counted = p.tally.counted
		}
		phases = append(phases, one)
	}
	s.begin = time.Time{}
	return s.done, phases
}

// markInterval is how often the --mark file is read.
const markInterval = 50 * time.Millisecond

// maxMark is the maximum length of a phase's name, in bytes.
const maxMark = 64

// followMarkFile enters the phases that the --mark file names, until ctx is done. A missing file means no phase.
func (s *series) followMarkFile(ctx context.Context, file string) {
	for {
		text, _ := textfile.Read(file)
		s.enter(textfile.Unquote(text[:min(len(text), maxMark)]))
		if !sleep.For(ctx, markInterval) {
			return
		}
	}
}
