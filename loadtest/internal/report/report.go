// Package report renders a result of the load generator as an HTML page: the verdict with its reasons, three plots over
// the time of the run, and tables. The page is self-contained.
package report

import (
	_ "embed" // the page
	"fmt"
	"html/template"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/figures"
	"github.com/ringfleet/ringfleet/internal/load/stats"
)

//go:embed page.html
var pageText string

var page = template.Must(template.New("page").Parse(pageText))

// view is the data of the page.
type view struct {
	Run     *figures.Run
	Facts   string
	Reasons []string // why the verdict is "fail"
	Plots   []*plot
	Tables  []table
}

// table is a table. Its first Texts columns are text, the others numbers.
type table struct {
	Title string
	Texts int
	Head  []string
	Rows  [][]string
}

func (t *table) add(cells ...any) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		switch value := cell.(type) {
		case nil:
			row[i] = "–"
		case float64:
			row[i] = fmt.Sprintf("%.2f", value)
		default:
			row[i] = fmt.Sprint(value)
		}
	}
	t.Rows = append(t.Rows, row)
}

// Render writes the page of a result.
func Render(w io.Writer, run *figures.Run) error {
	v := &view{Run: run, Facts: facts(run), Reasons: reasons(run)}
	for _, p := range plots(run) {
		if len(p.lines) > 0 {
			v.Plots = append(v.Plots, p)
		}
	}
	for _, t := range tables(run) {
		if len(t.Rows) > 0 {
			v.Tables = append(v.Tables, t)
		}
	}
	if err := page.Execute(w, v); err != nil {
		return fmt.Errorf("write the page: %w", err)
	}
	return nil
}

// facts sums up the run in a line.
func facts(run *figures.Run) string {
	loop := "as fast as calls ended (closed loop: a slow node was given fewer calls, so users would wait longer)"
	if run.Loop == "open" {
		loop = "on schedule (open loop, " + run.Arrivals + ")"
	}
	text := fmt.Sprintf("%s: %d calls of %d users to %d nodes in %.0f s, %.0f/s, made %s; begun %s, seed %d.",
		run.Mode, run.Calls, run.Users, max(len(run.Targets), 1), run.Seconds, run.CallsPerS, loop,
		run.Started.Format(time.DateTime+" MST"), run.Seed)
	if late := run.Latency[figures.Sent].P99; late > 1 {
		text += fmt.Sprintf(" The generator started 1%% of the calls at least %.1f ms late: it was short of CPU.", late)
	}
	if run.SelfHosted {
		text += " CPU and memory are those of node and generator together."
	}
	return text
}

// reasons returns why the run failed.
func reasons(run *figures.Run) []string {
	var all []string
	for _, c := range []struct {
		n    int64
		what string
	}{{run.Violations, "calls that broke a promise"}, {run.Failed, "failed calls"}, {run.Errors, "errors"}} {
		if c.n > 0 {
			all = append(all, fmt.Sprintf("%s: %d", c.what, c.n))
		}
	}
	for _, c := range run.Checks {
		if c.Fails {
			all = append(all, fmt.Sprintf("%s: it is %s", c.Rule, c.Shown))
		}
	}
	return all
}

func tables(run *figures.Run) []table {
	checks := table{Title: "Thresholds", Texts: 2, Head: []string{"fails if", "", "measured"}}
	for _, c := range run.Checks {
		checks.add(c.Rule, map[bool]string{true: "✗ fails", false: "✓ holds"}[c.Fails], c.Shown)
	}
	latencies := table{
		Title: "Latencies, ms", Texts: 1, Head: []string{"step", "count", "50 %", "90 %", "99 %", "99.9 %", "longest"},
	}
	for _, step := range figures.Steps {
		if p := run.Latency[step]; p.Count > 0 {
			latencies.add(step, p.Count, p.P50, p.P90, p.P99, p.P999, p.Max)
		}
	}
	outcomes := table{Title: "Outcomes", Texts: 2, Head: []string{"scenario", "outcome", "calls"}}
	for _, scenario := range slices.Sorted(maps.Keys(run.Scenarios)) {
		for _, outcome := range slices.Sorted(maps.Keys(run.Scenarios[scenario])) {
			outcomes.add(scenario, outcome, run.Scenarios[scenario][outcome])
		}
	}
	phases := table{
		Title: "Phases", Texts: 1,
		Head: []string{
			"phase", "begins, s", "lasts, s", "calls/s", "set-up 50 %, ms", "99 %", "longest", "connections lost",
			"failed calls", "errors",
		},
	}
	for _, p := range run.Phases {
		phases.add(p.Phase, p.T, p.Seconds, p.CallsPerS, p.Setup.P50, p.Setup.P99, p.Setup.Max, p.Reconnects, p.Failed,
			p.Errors)
	}
	faults := table{Title: "Faults", Texts: 1, Head: []string{"fault", "begins, s", "lasts, s", "settled after, s"}}
	if run.Chaos != nil {
		for _, f := range run.Chaos.Faults {
			faults.add(f.What, f.T, f.Seconds, f.Settled)
		}
	}
	cuts := table{Title: "Cuts", Texts: 0, Head: []string{"at, s", "connections", "users back", "within, s"}}
	if run.Storm != nil {
		for _, c := range run.Storm.Cuts {
			cuts.add(c.T, c.Users, c.Back, c.Seconds)
		}
	}
	return []table{checks, latencies, outcomes, phases, faults, cuts, nodes(run), causes(run)}
}

func nodes(run *figures.Run) table {
	t := table{Title: "Nodes", Texts: 1, Head: []string{
		"node", "users", "calls", "set-up 50 %, ms", "99 %", "accept 99 %", "connections lost", "errors", "CPU, s",
		"memory, MiB", "at most", "restarts",
	}}
	scaled := func(v *float64, unit float64) any {
		if v == nil {
			return nil
		}
		return *v / unit
	}
	for i := range run.Nodes {
		n := &run.Nodes[i]
		t.add(nodeName(n), n.Placed, n.Calls, n.Setup.P50, n.Setup.P99, n.Accept.P99, n.Reconnects, n.Errors,
			scaled(n.CPU, 1), scaled(n.RSSAfter, 1<<20),
			scaled(n.RSSMost, 1<<20), n.Restarts)
	}
	return t
}

func nodeName(n *figures.Node) string {
	name := n.Target
	if name == "" {
		name = n.Metrics
	}
	_, host, found := strings.Cut(name, "://")
	if !found {
		return name
	}
	return host
}

// causes returns a table of everything that is counted by cause.
func causes(run *figures.Run) table {
	t := table{Title: "What was out of the ordinary", Texts: 2, Head: []string{"kind", "cause", "times"}}
	for _, c := range []struct {
		kind   string
		counts map[string]int64
	}{
		{"failed call", run.FailedBy},
		{"error", run.ErrorTexts},
		{"connection lost", run.Losses},
		{"excused", run.ExcusedBy},
		{"allowed", run.AllowedBy},
		{"kept from the application", run.KeptBy},
	} {
		for _, text := range slices.Sorted(maps.Keys(c.counts)) {
			t.add(c.kind, text, c.counts[text])
		}
	}
	return t
}

// plots returns the plots of set-up times, calls, and the nodes' CPU.
func plots(run *figures.Run) []*plot {
	setup := &plot{Title: "Set-up: from when a call was due until the caller knew that it rings, ms", logarithmic: true}
	calls := &plot{Title: "Calls a second"}
	cpu := &plot{Title: "CPU in use by each node, cores"}
	group := max((len(run.Windows)+maxPoints-1)/maxPoints, 1)
	var p50, p99, longest, begun, ended []point
	for windows := range slices.Chunk(run.Windows, group) {
		at, seconds, sum := windows[0].T, 0.0, figures.Window{}
		for _, w := range windows {
			seconds += w.Seconds
			sum.Begun += w.Begun
			sum.Completed += w.Completed
			sum.Setup = stats.Quick{
				P50: max(sum.Setup.P50, w.Setup.P50), P99: max(sum.Setup.P99, w.Setup.P99), Max: max(sum.Setup.Max, w.Setup.Max),
			}
		}
		if sum.Setup.Max > 0 {
			p50, p99, longest = append(p50, point{at, sum.Setup.P50}), append(p99, point{at, sum.Setup.P99}), append(longest,
				point{at, sum.Setup.Max})
		}
		if seconds > 0.1 { // a shorter last window gives no useful rate
			begun, ended = append(begun, point{at, float64(sum.Begun) / seconds}), append(ended, point{
				at, float64(sum.Completed) / seconds,
			})
		}
	}
	setup.add("50 %", p50)
	setup.add("99 %", p99)
	setup.add("longest", longest)
	calls.add("begun", begun)
	calls.add("ended", ended)
	for i := range run.Nodes {
		var used []point
		samples := run.Nodes[i].Samples
		for some := range slices.Chunk(samples, max((len(samples)+maxPoints-1)/maxPoints, 1)) {
			most := slices.MaxFunc(some, func(a, b figures.Sample) int { return int(1000 * (a.CPU - b.CPU)) })
			used = append(used, point{some[0].T, most.CPU})
		}
		cpu.add(nodeName(&run.Nodes[i]), used)
	}
	all := []*plot{setup, calls, cpu}
	last := 0.0
	for _, p := range all {
		until, _, _ := p.extent()
		last = max(last, until)
	}
	for _, p := range all {
		p.marks, p.until = marks(run), last
	}
	return all
}

// marks returns when phases and faults began.
func marks(run *figures.Run) []mark {
	var all []mark
	if run.Chaos != nil {
		for _, f := range run.Chaos.Faults {
			all = append(all, mark{f.T, f.Kind})
		}
		return all
	}
	phase := ""
	for _, w := range run.Windows {
		if w.Phase != phase && w.Phase != "" {
			all = append(all, mark{w.T, w.Phase})
		}
		phase = w.Phase
	}
	return all
}
