package features_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// A sample is the cost of one use of a feature.
type sample struct {
	took     time.Duration
	messages int64 // between the nodes, until the use was over
}

type cell struct {
	via  via
	size int
}

// A row is a feature with its samples.
type row struct {
	feature

	samples map[cell][]sample
}

func (r *row) add(c cell, s sample) { r.samples[c] = append(r.samples[c], s) }

// median returns the medians of both figures over some cells, of which at least one must have samples.
func (r *row) median(cells ...cell) sample {
	var times []time.Duration
	var messages []int64
	for _, c := range cells {
		for _, s := range r.samples[c] {
			times, messages = append(times, s.took), append(messages, s.messages)
		}
	}
	slices.Sort(times)
	slices.Sort(messages)
	return sample{times[len(times)/2], messages[len(messages)/2]}
}

// overall returns the medians over all interfaces.
func (r *row) overall(size int) sample {
	var cells []cell
	for v := range numVias {
		cells = append(cells, cell{v, size})
	}
	return r.median(cells...)
}

func (r *row) has(v via) bool {
	return len(r.samples[cell{v, r.small}]) > 0 && len(r.samples[cell{v, r.large}]) > 0
}

// growth returns by how much the time grows faster than the work, from the small to the large size.
func (r *row) growth() float64 {
	growth := r.overall(r.large).took.Seconds() / r.overall(r.small).took.Seconds()
	if r.isWork {
		growth /= float64(r.large) / float64(r.small)
	}
	return growth
}

// table leaves out the rows that were not measured at both sizes.
func table(rows []*row) string {
	w := new(strings.Builder)
	fmt.Fprint(w, "\n| feature | sizes | in process, ms | JSON, ms | binary, ms | tunnel, ms | messages | growth |\n",
		"|---|---|---|---|---|---|---|---|\n")
	for _, r := range rows {
		times := make([]string, numVias)
		for v := range numVias {
			if r.has(v) {
				times[v] = milliseconds(r.median(cell{v, r.small}).took) + " → " + milliseconds(r.median(cell{v, r.large}).took)
			}
		}
		if strings.Join(times, "") == "" {
			continue
		}
		sizes := fmt.Sprintf("%d → %d %s", r.small, r.large, r.unit)
		if !r.isWork {
			sizes = "beside " + sizes
		}
		fmt.Fprintf(w, "| %s | %s | %s | %d → %d | %.2f × |\n", r.name, sizes,
			strings.Join(times, " | "), r.overall(r.small).messages, r.overall(r.large).messages, r.growth())
	}
	return w.String()
}

func milliseconds(d time.Duration) string {
	if d < 10*time.Millisecond {
		return fmt.Sprintf("%.2f", d.Seconds()*1e3)
	}
	return fmt.Sprintf("%.0f", d.Seconds()*1e3)
}

func TestTableComparesTheGrowthWithTheWork(t *testing.T) {
	var rows []*row
	for _, isWork := range []bool{true, false} {
		r := &row{feature{name: "ring", scale: scale{"users", 2, 8, isWork}}, map[cell][]sample{}}
		r.add(cell{overJSON, 2}, sample{time.Millisecond, 3})
		r.add(cell{overJSON, 8}, sample{12 * time.Millisecond, 40})
		rows = append(rows, r)
	}
	got := table(append(rows, &row{feature: feature{name: "not measured"}}))
	want := "| ring | 2 → 8 users |  | 1.00 → 12 |  |  | 3 → 40 | 3.00 × |\n" +
		"| ring | beside 2 → 8 users |  | 1.00 → 12 |  |  | 3 → 40 | 12.00 × |\n"
	if !strings.HasSuffix(got, "---|\n"+want) {
		t.Errorf("the table is%swant the rows\n%s", got, want)
	}
}
