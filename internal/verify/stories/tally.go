package stories

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
)

// Tally sums up the verdicts of many stories. The zero value is ready to use, and it is safe for concurrent use.
type Tally struct {
	mu             sync.Mutex
	passed, failed int
	measures       []judge.Measure
	counts         map[judge.Check]*count
}

// count has the calls of one check.
type count struct {
	calls   int
	failed  int
	skipped map[string]int // by the reason; a call counts if the check has skipped any part of it
}

// Add counts one story.
func (t *Tally) Add(v judge.Verdict, passed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if passed {
		t.passed++
	} else {
		t.failed++
	}
	t.measures = append(t.measures, v.Measures...)
	for _, r := range summarize(v.Rulings) {
		c := t.countOf(r.Check)
		c.calls++
		if r.Skipped != "" {
			c.skipped[r.Skipped]++
		} else if r.Fault != "" {
			c.failed++
		}
	}
}

func (t *Tally) countOf(check judge.Check) *count {
	if t.counts == nil {
		t.counts = map[judge.Check]*count{}
	}
	if t.counts[check] == nil {
		t.counts[check] = &count{skipped: map[string]int{}}
	}
	return t.counts[check]
}

// summarize returns the gravest ruling for each check and call.
func summarize(rulings []judge.Ruling) map[judge.Ruling]judge.Ruling {
	gravest := map[judge.Ruling]judge.Ruling{}
	for _, r := range rulings {
		key := judge.Ruling{Check: r.Check, Call: r.Call}
		if before, seen := gravest[key]; !seen || gravity(r) > gravity(before) {
			gravest[key] = r
		}
	}
	return gravest
}

func gravity(r judge.Ruling) int {
	switch {
	case r.Fault != "" && r.Skipped == "":
		return 3
	case r.Fault != "":
		return 2
	case r.Skipped != "":
		return 1
	}
	return 0
}

// Print writes the errors of the talk times, what each check has left out, and last the number of stories.
func (t *Tally) Print(w io.Writer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var text strings.Builder
	fmt.Fprintf(&text, "\n%-22s %7s %8s %8s %8s %8s  %s\n",
		"error of the talk time", "records", "50 %", "90 %", "99 %", "maximum", "right value wider than 2 s")
	t.printErrors(&text, "exact", false)
	t.printErrors(&text, "estimated", true)
	fmt.Fprintf(&text, "\n%-22s %7s %8s %11s\n", "check", "calls", "failed", "not judged")
	for _, check := range judge.Checks {
		t.countOf(check).print(&text, check)
	}
	_, _ = fmt.Fprintf(w, "%s\n%d passed, %d failed\n", &text, t.passed, t.failed)
}

func (t *Tally) printErrors(text *strings.Builder, name string, estimated bool) {
	var errors []time.Duration
	wide := 0
	for _, m := range t.measures {
		if m.Estimated != estimated {
			continue
		}
		errors = append(errors, m.Error)
		if m.Width > 2*time.Second {
			wide++
		}
	}
	if len(errors) == 0 {
		return
	}
	slices.Sort(errors)
	fmt.Fprintf(text, "%-22s %7d", name, len(errors))
	for _, percent := range []int{50, 90, 99, 100} {
		fmt.Fprintf(text, " %6.2f s", errors[(len(errors)-1)*percent/100].Seconds())
	}
	fmt.Fprintf(text, "  %.1f %%\n", share(wide, len(errors)))
}

func (c *count) print(text *strings.Builder, check judge.Check) {
	skipped := 0
	var reasons []string
	for _, reason := range slices.Sorted(maps.Keys(c.skipped)) {
		skipped += c.skipped[reason]
		reasons = append(reasons, fmt.Sprintf("%s: %d", reason, c.skipped[reason]))
	}
	line := fmt.Sprintf("%-22s %7d %8d %9.1f %%  %s",
		check, c.calls, c.failed, share(skipped, c.calls), strings.Join(reasons, ", "))
	fmt.Fprintln(text, strings.TrimSpace(line))
}

func share(part, all int) float64 { return 100 * float64(part) / float64(max(all, 1)) }
