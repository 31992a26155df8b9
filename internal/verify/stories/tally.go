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
	calls      int
	failed     int
	skipped    int            // the check has skipped some part of these calls
	allowances map[string]int // by their lines in the table; a call counts once for each allowance that it has got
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
	byCall := map[judge.Ruling][]judge.Ruling{}
	for _, r := range v.Rulings {
		key := judge.Ruling{Check: r.Check, Call: r.Call}
		byCall[key] = append(byCall[key], r)
	}
	for key, rulings := range byCall {
		t.countOf(key.Check).add(rulings)
	}
}

func (t *Tally) countOf(check judge.Check) *count {
	if t.counts == nil {
		t.counts = map[judge.Check]*count{}
	}
	if t.counts[check] == nil {
		t.counts[check] = &count{allowances: map[string]int{}}
	}
	return t.counts[check]
}

// add counts the rulings of the check about one call.
func (c *count) add(rulings []judge.Ruling) {
	c.calls++
	if len(judge.Verdict{Rulings: rulings}.Faults()) > 0 {
		c.failed++
	}
	if slices.ContainsFunc(rulings, func(r judge.Ruling) bool { return r.Skipped != "" }) {
		c.skipped++
	}
	lines := map[string]bool{}
	for _, r := range rulings {
		switch {
		case r.Skipped != "":
			lines["left open: "+string(r.Skipped)] = true
		case r.Widened != "":
			lines["widened: "+string(r.Widened)] = true
		}
	}
	for line := range lines {
		c.allowances[line]++
	}
}

// Print writes the errors of the talk times, the allowances of each check, and last the number of stories.
func (t *Tally) Print(w io.Writer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var text strings.Builder
	fmt.Fprintf(&text, "\n%-22s %7s %8s %8s %8s %8s %15s %16s\n",
		"error of the talk time", "records", "50 %", "90 %", "99 %", "maximum", "range over 2 s", "0 s is rejected")
	t.printErrors(&text, "exact", false)
	t.printErrors(&text, "estimated", true)
	fmt.Fprintf(&text, "\n%-22s %7s %8s %11s\n", "check", "calls", "failed", "left open")
	for _, check := range judge.Checks {
		t.countOf(check).print(&text, check)
	}
	_, _ = fmt.Fprintf(w, "%s\n%d passed, %d failed\n", &text, t.passed, t.failed)
}

func (t *Tally) printErrors(text *strings.Builder, name string, estimated bool) {
	var errors []time.Duration
	wide, rejectsZero := 0, 0
	for _, m := range t.measures {
		if m.Estimated != estimated {
			continue
		}
		errors = append(errors, m.Error)
		if m.Width > 2*time.Second {
			wide++
		}
		if m.RejectsZero {
			rejectsZero++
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
	fmt.Fprintf(text, " %13.1f %% %14.1f %%\n", share(wide, len(errors)), share(rejectsZero, len(errors)))
}

func (c *count) print(text *strings.Builder, check judge.Check) {
	fmt.Fprintf(text, "%-22s %7d %8d %9.1f %%\n", check, c.calls, c.failed, share(c.skipped, c.calls))
	for _, line := range slices.Sorted(maps.Keys(c.allowances)) {
		fmt.Fprintf(text, "%30d  %s\n", c.allowances[line], line)
	}
}

func share(part, all int) float64 { return 100 * float64(part) / float64(max(all, 1)) }
