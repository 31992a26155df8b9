package conformance

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
)

// A report prints the results of tests, and counts them.
type report struct {
	out     io.Writer
	verbose bool

	mu          sync.Mutex
	part, total counts
}

type counts struct{ passed, failed, skipped int }

func (r *report) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(r.out, format+"\n", args...)
}

// add records a test. An error that wraps [errors.ErrUnsupported] means that the test was skipped.
func (r *report) add(name string, took time.Duration, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case errors.Is(err, errors.ErrUnsupported):
		r.part.skipped++
		r.printf("skip %s: %v", name, err)
	case err != nil:
		r.part.failed++
		r.printf("FAIL %s (%.1f s)\n    %s\n", name, took.Seconds(), strings.ReplaceAll(err.Error(), "\n", "\n    "))
	default:
		r.part.passed++
		if r.verbose {
			r.printf("ok   %s (%.1f s)", name, took.Seconds())
		}
	}
}

// endPart prints the numbers of tests since the previous part of the run. A part is, for example, the tests of one SDK.
func (r *report) endPart(name string, took time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.part
	r.printf("%s: %d passed, %d failed, %d skipped in %.0f s", name, c.passed, c.failed, c.skipped, took.Seconds())
	r.total = counts{r.total.passed + c.passed, r.total.failed + c.failed, r.total.skipped + c.skipped}
	r.part = counts{}
}
