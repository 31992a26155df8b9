package generator

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"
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
