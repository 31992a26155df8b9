package generator

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/loadtest/stats"
)

// screen prints human-readable output. It prints whole lines from several goroutines, and on a terminal it keeps a
// status line updated below them.
type screen struct {
	mu     sync.Mutex
	w      io.Writer
	over   bool // update the status line in place
	quiet  bool // print no status
	status string
}

// newScreen returns a screen that shows the status as --progress says.
func newScreen(w io.Writer, progress string) *screen {
	return &screen{w: w, over: progress == "line" || progress == "auto" && isTerminal(w), quiet: progress == "none"}
}

// isTerminal reports whether w is a terminal that can update a line.
func isTerminal(w io.Writer) bool {
	file, ok := w.(*os.File)
	if !ok || os.Getenv("TERM") == "dumb" || os.Getenv("TERM") == "" {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// zeroCounts removes counts of 0 from a status line that is updated in place, to keep it short.
var zeroCounts = strings.NewReplacer("  0 lost connections", "", "  0 failed", "", "  0 errors", "")

// clearLine moves to the start of the line and clears it.
const clearLine = "\r\x1b[K"

// Write implements io.Writer.
func (s *screen) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.status == "" {
		return s.w.Write(p)
	}
	fmt.Fprint(s.w, clearLine)
	n, err := s.w.Write(p)
	fmt.Fprint(s.w, s.status)
	return n, err
}

// show prints the status.
func (s *screen) show(status string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.quiet:
	case s.over:
		s.status = strings.Join(strings.Fields(zeroCounts.Replace(status)), " ")
		fmt.Fprint(s.w, clearLine+s.status)
	default:
		fmt.Fprintln(s.w, status)
	}
}

// end removes the status line.
func (s *screen) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.status != "" {
		fmt.Fprint(s.w, clearLine)
		s.status = ""
	}
}

// interval returns how often the status is printed.
func (s *screen) interval() time.Duration {
	if s.over {
		return progressInterval / 4
	}
	return progressInterval
}

// progressInterval is how often the status is printed when each status is a new line.
const progressInterval = 2 * time.Second

// progress has the numbers of the status.
type progress struct {
	completed, inFlight, online, lost, violations, failed, errors int64

	ringing stats.Histogram // set-ups since the last status
}

// statusOf returns the status as a line: the time since the run began, and the rate since the last status.
func statusOf(p *progress, since, lasted time.Duration, completedBefore int64) string {
	rang := "ringing -"
	if q := p.ringing.Quick(); q.Count > 0 {
		rang = fmt.Sprintf("ringing p50 %.2f ms p99 %.2f ms", q.P50, q.P99)
	}
	return fmt.Sprintf("%6.0f s  %9d calls  %7.0f/s  %6d in flight  %6d online  %s  "+
		"%d lost connections  %d violations  %d failed  %d errors", since.Seconds(), p.completed,
		float64(p.completed-completedBefore)/max(lasted.Seconds(), 1e-3), p.inFlight, p.online, rang, p.lost, p.violations,
		p.failed, p.errors)
}
