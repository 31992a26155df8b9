package generator

import (
	"bytes"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/ringfleet/ringfleet/internal/load/figures"
)

// TestParts makes a run in two parts at the same time, and wants a result in which everything adds up.
func TestParts(t *testing.T) {
	t.Parallel()
	node := startNodes(t, []string{"a"}, "127.0.0.1:0")[0]
	dir := t.TempDir()
	var files []string
	var parts sync.WaitGroup
	for i := range 2 {
		file := filepath.Join(dir, strconv.Itoa(i)+".json")
		files = append(files, file)
		parts.Go(func() {
			var out, errs bytes.Buffer
			args := []string{
				"--part", strconv.Itoa(i+1) + "/2", "--target", "ws://" + node.ClientAddress().String(), "--metrics",
				"http://" + node.AdminAddress().String() + "/metrics",
				"--users", "21", "--calls", "301", "--rate", "300", "--mix", "accept=3,refuse=1", "--seed", "5", "--scrape-every",
				"200ms", "--slow-log", "3",
				"--json", file, "--fail-if", "setup.p99 > 60s",
			}
			if status := Command(t.Context(), args, &out, &errs); status != exitOK {
				t.Errorf("part %d: status %d\n%s%s", i+1, status, &out, &errs)
			}
		})
	}
	parts.Wait()
	whole := filepath.Join(dir, "whole.json")
	var out, errs bytes.Buffer
	if status := Command(t.Context(), append([]string{
		"merge", "--json", whole, "--html", filepath.Join(dir, "whole.html"),
	}, files...), &out, &errs); status != exitOK {
		t.Fatalf("status %d\n%s%s", status, &out, &errs)
	}
	run, err := figures.Read(whole)
	if err != nil {
		t.Fatal(err)
	}
	addsUp(t, &Result{Run: *run})
	if run.Calls != 301 || run.Completed != 301 || run.Users != 21 || run.Workers != 2 || run.Seed != 5 ||
		run.Part != "" || len(run.Nodes) != 1 {
		t.Errorf("%+v", run)
	}
	if run.Histograms[figures.Ringing].Count() != 301 || run.Latency[figures.Ringing].P99 == 0 || run.CPUPerCall == nil ||
		len(run.Nodes[0].Samples) == 0 ||
		run.Verdict != figures.Pass || len(run.Checks) != 1 || run.Checks[0].Value == nil || len(run.Slowest) != 6 ||
		run.Stages[0].From != 300 {
		t.Errorf("%+v", run)
	}
	for _, w := range run.Windows {
		if w.Counted != nil {
			t.Error("the windows' histograms are still there")
		}
	}
	for _, test := range []struct {
		files []string
		want  string
	}{
		{files[:1], "1 of 2 parts are missing"},
		{[]string{files[0], files[0]}, "are both part 1/2"},
	} {
		var errs bytes.Buffer
		if status := Command(t.Context(), append([]string{"merge"}, test.files...), &errs, &errs); status != exitUsage ||
			!strings.Contains(errs.String(), test.want) {
			t.Errorf("merge %v: status %d, %s, want %q", test.files, status, &errs, test.want)
		}
	}
}

// TestShare checks that the parts of a run together have all users, calls and connections, and that no two parts draw
// the same calls.
func TestShare(t *testing.T) {
	args := []string{
		"--target", "ws://x", "--metrics", "http://x/metrics", "--users", "100", "--calls", "1001", "--rate", "90",
		"--connect-rate", "30", "--seed", "7", "--part",
	}
	for _, names := range [][]string{{"1/3", "2/3", "3/3"}, {"0/3", "1/3", "2/3"}} {
		users, calls, meters, seeds := 0, int64(0), 0, map[uint64]bool{}
		for _, name := range names {
			o, err := parseOptions(append(args, name), nil)
			if err != nil {
				t.Fatal(err)
			}
			users, calls, meters = users+o.Users, calls+o.Calls, meters+len(o.Metrics)
			seeds[o.Seed] = true
			if o.connectRate != 10 {
				t.Errorf("%s: %+v", name, o)
			}
		}
		if users != 100 || calls != 1001 || meters != 1 || len(seeds) != 3 {
			t.Errorf("%v: %d users, %d calls, %d read metrics, seeds %v", names, users, calls, meters, seeds)
		}
	}
}
