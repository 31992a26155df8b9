package crowd

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
)

// say prints a line with the time and the current step.
func (r *run) say(format string, args ...any) {
	step := ""
	if t := r.tally.Load(); t != nil {
		step = t.name
	}
	r.outMu.Lock()
	defer r.outMu.Unlock()
	fmt.Fprintf(r.out, "%4.0f s  %-10s %s\n", time.Since(r.began).Seconds(), step, fmt.Sprintf(format, args...))
}

// clock returns a time as the lines of [run.say] show it, or "never" for zero.
func (r *run) clock(at time.Time) string {
	if at.IsZero() {
		return "never"
	}
	return fmt.Sprintf("at %.1f s", at.Sub(r.began).Seconds())
}

// report prints the figures of each step, and a summary. All other goroutines of the run have ended.
func (r *run) report() {
	var atRest *tally
	for _, t := range r.tallies {
		t.print(r.out, atRest)
		if strings.HasSuffix(t.name, string(rest)) && t.counts[moves] == 0 {
			atRest = t
		}
	}
	l := r.ledger
	fmt.Fprintf(r.out, "\nsummary: %d of %d calls set up, %d dropped, %d lost with their node, %d refusals, %d broken\n",
		r.calls-l.count(wanted), r.calls, l.count(dropped), l.count(lost), r.refusals.Load(), r.broken.Load())
	for _, wrong := range []outcome{calledOffline, freeButBusy, busyButFree} {
		sum := 0
		for _, t := range r.tallies {
			for what, n := range t.counts {
				if strings.HasSuffix(what, string(wrong)) {
					sum += n
				}
			}
		}
		fmt.Fprintf(r.out, "  %s: %d\n", wrong, sum)
	}
	if r.ring > 0 {
		fmt.Fprintf(r.out, "  expired on both phones: %d\n", l.count(expired))
	}
	fmt.Fprintf(r.out, "  %s: %s\n", child.AuditFindings, r.auditFindings())
}

// auditFindings returns the sum over all nodes and steps, or "absent" if no node has the counter.
func (r *run) auditFindings() string {
	if !slices.ContainsFunc(r.tallies, func(t *tally) bool { return t.nodes.Audited }) {
		return "absent"
	}
	sum := 0.0
	for _, t := range r.tallies {
		sum += t.nodes.AuditFindings
	}
	return fmt.Sprintf("%.0f", sum)
}

// print prints the figures that are not zero. The tally atRest is the last rest without moves before the step, or nil.
func (t *tally) print(out io.Writer, atRest *tally) {
	fmt.Fprintf(out, "\n%s: %v, %d calls held, %d dropped\n", t.name, round(t.lasted), t.held, t.counts[droppedCalls])
	if t.unread {
		fmt.Fprintln(out, "  the processes have not reported their usage in time")
	} else {
		t.printUsage(out, "nodes", t.nodes, t.peak.nodes)
		t.printUsage(out, "devices", t.devices, t.peak.devices)
		t.printMessages(out)
		t.printMoves(out, atRest)
	}
	for _, what := range slices.Sorted(maps.Keys(t.waits)) {
		h := t.waits[what]
		fmt.Fprintf(out, "  %-52s %10d  p50 %-8v p99 %-8v max %v\n",
			what, h.Count(), round(h.At(0.5)), round(h.At(0.99)), round(h.Max()))
	}
	for _, what := range slices.Sorted(maps.Keys(t.counts)) {
		if n := t.counts[what]; n > 0 {
			fmt.Fprintf(out, "  %-52s %10d\n", what, n)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(t.nodes.Counters)) {
		if n := t.nodes.Counters[name]; n > 0 {
			fmt.Fprintf(out, "  %-52s %10.0f  %.0f/s\n", name, n, n/t.lasted.Seconds())
		}
	}
}

func (t *tally) printUsage(out io.Writer, whose string, u child.Usage, peak float64) {
	if u.CPU == 0 {
		return
	}
	fmt.Fprintf(out, "  %s: %.2f cores, %.0f MB resident (peak %.0f MB), %d garbage collections\n",
		whose, u.CPU.Seconds()/t.lasted.Seconds(), u.Resident/1e6, max(peak, u.Resident)/1e6, u.Collections)
	if calls := float64(t.held); calls > 0 {
		cpu := float64(u.CPU.Microseconds()) / calls
		fmt.Fprintf(out,
			"    for each held call: %.0f µs of CPU (%.0f µs a minute), %.1f KB of live heap, %.1f KB resident\n",
			cpu, cpu/t.lasted.Minutes(), u.Heap/calls/1e3, u.Resident/calls/1e3)
	}
}

func (t *tally) printMessages(out io.Writer) {
	if t.held > 0 {
		messages := t.nodes.Messages / float64(t.held)
		fmt.Fprintf(out, "  for each held call: %.3f messages between nodes (%.3f a minute)\n",
			messages, messages/t.lasted.Minutes())
	}
}

// printMoves prints how much has moved, and what a move has cost.
func (t *tally) printMoves(out io.Writer, atRest *tally) {
	n := float64(t.counts[moves])
	if n == 0 {
		return
	}
	// The calls of the step are those that were held at its end, and those that ended in it.
	calls := t.held + t.counts[droppedCalls] + t.counts[completedCalls] + t.counts[expiredCalls]
	fmt.Fprintf(out, "  moved: %d devices, and %d of the step's %d calls (%.1f %%)\n",
		t.counts[movedDevices], t.counts[movedCalls], calls, 100*float64(t.counts[movedCalls])/float64(max(calls, 1)))
	// cost prints the step's load for each reconnect. It first subtracts the load of the step `base`, times `scale`.
	cost := func(what string, base *tally, scale float64) {
		each := func(total, ofBase float64) float64 { return (total - ofBase*scale) / n }
		fmt.Fprintf(out, "  %s: %.1f messages between nodes, %.0f µs of the nodes' CPU, %.0f µs of the devices' CPU\n",
			what, each(t.nodes.Messages, base.nodes.Messages),
			each(t.nodes.CPU.Seconds(), base.nodes.CPU.Seconds())*1e6,
			each(t.devices.CPU.Seconds(), base.devices.CPU.Seconds())*1e6)
	}
	cost("for each reconnect", new(tally), 0)
	if atRest != nil {
		scale := t.lasted.Seconds() / atRest.lasted.Seconds()
		cost("for each reconnect, beyond the load of "+atRest.name, atRest, scale)
	}
}

// round rounds a duration to three significant digits.
func round(d time.Duration) time.Duration {
	unit := time.Duration(1)
	for d/unit >= 1000 {
		unit *= 10
	}
	return d.Round(unit)
}
