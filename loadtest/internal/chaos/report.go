package chaos

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/figures"
	"github.com/ringfleet/ringfleet/loadtest/internal/generator"
)

// result is the field "chaos" of the result. Its JSON names are stable.
type result struct {
	Seed   uint64 `json:"seed"`
	Nodes  int    `json:"nodes"`
	Repeat string `json:"repeat"` // the command that repeats the schedule of faults
	// the highest p99 of the set-up times in any second before the first fault
	NormalMs float64       `json:"normal_p99_ms"`
	Faults   []faultResult `json:"faults"`
	After    []nodeAfter   `json:"afterwards"`
	Left     int           `json:"nodes_with_leftovers"`
	Hold     *holdResult   `json:"hold,omitempty"`
	Audit    *auditResult  `json:"audit"`
}

// faultResult describes one fault. Its JSON names are stable.
type faultResult struct {
	T       float64 `json:"t"` // seconds from the start of the run
	Kind    string  `json:"kind"`
	Node    string  `json:"node"` // "" for all nodes
	What    string  `json:"what"`
	Seconds float64 `json:"seconds"`   // until the fault ended, and its node was started again
	Settled float64 `json:"settled_s"` // from then until all nodes saw each other and had all their shards
	// from the start of the fault until set-up times were normal; missing if they were not normal before the next fault
	Recovered *float64 `json:"recovered_s,omitempty"`
	Again     *float64 `json:"recovered_after_end_s,omitempty"`
}

// result returns the report on the faults.
func (c *chaosRun) result(begin time.Time) *result {
	all := c.log.All()
	normal := c.setups.normal(begin, all)
	res := &result{
		Seed: c.options.seed, Nodes: c.options.nodes, Repeat: c.repeatCommand(),
		NormalMs: float64(normal.Microseconds()) / 1000, Faults: []faultResult{},
	}
	for i := range all {
		f := &all[i]
		one := faultResult{
			T: f.Began.Sub(begin).Seconds(), Kind: f.Kind.String(), Node: f.Node, What: f.String(),
			Seconds: span(f.Began, f.Ended), Settled: span(f.Ended, f.Settled),
		}
		until := time.Now()
		if i+1 < len(all) {
			until = all[i+1].Began
		}
		one.Recovered = seconds(c.setups.recovery(f.Began, until, normal))
		if !f.Ended.IsZero() {
			one.Again = seconds(c.setups.recovery(f.Ended, until, normal))
		}
		res.Faults = append(res.Faults, one)
	}
	return res
}

// span returns the seconds between two times, 0 if one of them is zero.
func span(from, to time.Time) float64 {
	if from.IsZero() || to.IsZero() {
		return 0
	}
	return to.Sub(from).Seconds()
}

func seconds(d time.Duration, known bool) *float64 {
	if !known {
		return nil
	}
	s := d.Seconds()
	return &s
}

// formatSeconds formats seconds for people, "-" if they are unknown.
func formatSeconds(s *float64) string {
	if s == nil {
		return "-"
	}
	return fmt.Sprintf("%.0f s", *s)
}

// print prints the faults for people.
func (res *result) print(w io.Writer) {
	fmt.Fprintf(w, "\n%-48s %8s %9s %9s %11s %11s   (p99 of a second's set-ups was up to %.1f ms before)\n", "fault",
		"at, s", "lasted, s", "settled",
		"recovered", "since end", res.NormalMs)
	for i := range res.Faults {
		f := &res.Faults[i]
		fmt.Fprintf(w, "%-48s %8.1f %9.1f %9.1f %11s %11s\n", f.What, f.T, f.Seconds, f.Settled, formatSeconds(f.Recovered),
			formatSeconds(f.Again))
	}
	if res.Hold != nil {
		res.Hold.print(w)
	}
	fmt.Fprintf(w, "%d faults, seed %d; to repeat the schedule:\n  %s\n", len(res.Faults), res.Seed, res.Repeat)
}

// printSummary prints the numbers of calls and faults, and how many calls the contract excuses.
func (res *result) printSummary(w io.Writer, all *figures.Run) {
	kinds := map[string]int{}
	for i := range res.Faults {
		kinds[res.Faults[i].Kind]++
	}
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		parts = append(parts, fmt.Sprintf("%s %d", kind, kinds[kind]))
	}
	fmt.Fprintf(w, "\nsummary: %d calls of %d users in %.0f s, %d nodes, %d faults (%s), seed %d\n", all.Completed,
		all.Users, all.Seconds,
		res.Nodes, len(res.Faults), strings.Join(parts, ", "), res.Seed)
	res.Audit.print(w)
	printAfterwards(w, res.After)
	fmt.Fprintf(w, "%d violations, %d failed calls, %d errors\n", all.Violations, all.Failed, all.Errors)
}

// capExcuses counts an error if more calls are excused than --chaos-excused allows. The flag excuses no call.
func (c *chaosRun) capExcuses(r *generator.Run) {
	completed, excused, allowed := r.Excused()
	var total int64
	for _, counts := range []map[string]int64{excused, allowed} {
		for _, n := range counts {
			total += n
		}
	}
	if most := c.options.excused; most > 0 && float64(total) > most*float64(completed)/1000 {
		r.Fail(fmt.Errorf("chaos: more than %v ‰ of the calls are excused", most))
	}
}
