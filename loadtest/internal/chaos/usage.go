package chaos

import (
	"context"
	"fmt"
	"io"
	"maps"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/load/scrape"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
)

// resources are the resources that a node uses, by its own metrics.
type resources struct {
	Goroutines  float64 `json:"goroutines"`
	Heap        float64 `json:"heap_bytes"` // including garbage
	RSS         float64 `json:"rss_bytes"`
	Connections float64 `json:"connections"`
	Sessions    float64 `json:"sessions"`
	Invitations float64 `json:"invitations"` // including those that linger
	Actors      float64 `json:"actors"`
	Timers      float64 `json:"timers"`

	collected float64 // time of the last garbage collection, in seconds since 1970
}

// nodeAfter describes the resources that a node has not freed after the run. Its JSON names are stable.
type nodeAfter struct {
	Node    string    `json:"node"`
	Before  resources `json:"before"`
	After   resources `json:"after"`
	Seconds float64   `json:"after_s"` // since the last user logged out
	Left    string    `json:"left"`    // resources that should be free; "": none

	clean float64 // when everything but memory was free, in seconds since 1970
	done  bool
}

// readUsage returns the resources of all nodes.
func (c *chaosRun) readUsage(ctx context.Context) ([]resources, error) {
	var all []resources
	for _, n := range c.fleet.Nodes() {
		u, err := usageOf(ctx, n)
		if err != nil {
			return nil, err
		}
		all = append(all, u)
	}
	return all, nil
}

func usageOf(ctx context.Context, n *fleet.Node) (resources, error) {
	metrics, err := n.Metrics(ctx)
	if err != nil {
		return resources{}, fmt.Errorf("chaos: %w", err)
	}
	status, err := n.Status(ctx)
	if err != nil {
		return resources{}, fmt.Errorf("chaos: %w", err)
	}
	u := resources{
		Goroutines: metrics["go_goroutines"], Heap: metrics["go_memstats_heap_alloc_bytes"], RSS: metrics[scrape.RSS],
		Connections: metrics["ringfleet_gateway_connections"], Sessions: float64(status.Sessions),
		Timers: metrics["ringfleet_timers"], collected: metrics["go_memstats_last_gc_time_seconds"],
	}
	for _, live := range status.Invitations {
		u.Invitations += float64(live)
	}
	for name, value := range maps.All(metrics) {
		if strings.HasPrefix(name, "ringfleet_actors{") {
			u.Actors += value
		}
	}
	return u, nil
}

// How much more a node may use than before the first user connected. The allowance covers the goroutines of connections
// to other nodes, and memory that the node keeps for reuse.
const (
	moreGoroutines = 20
	moreHeap       = 16 << 20
	timesHeap      = 2
)

// left describes the resources that the node still holds but should have freed. It returns "" if there are none.
func (u resources) left(before resources, heap bool) string {
	var left []string
	for _, v := range []struct {
		value float64
		name  string
	}{
		{u.Connections, "connections"},
		{u.Sessions, "sessions"},
		{u.Invitations, "invitations"},
		{u.Actors, "actors"},
		{u.Timers, "timers"},
	} {
		if v.value != 0 {
			left = append(left, fmt.Sprintf("%.0f %s", v.value, v.name))
		}
	}
	if u.Goroutines > before.Goroutines+moreGoroutines {
		left = append(left, fmt.Sprintf("%.0f goroutines more than before", u.Goroutines-before.Goroutines))
	}
	if most := timesHeap*before.Heap + moreHeap; heap && u.Heap > most {
		left = append(left, fmt.Sprintf("%.1f MiB of heap more than before", (u.Heap-before.Heap)/(1<<20)))
	}
	return strings.Join(left, ", ")
}

// How long nodes may take to free everything, in addition to grace and linger, and how often they are checked.
const (
	leavingTime   = 20 * time.Second
	usageInterval = 500 * time.Millisecond
)

// awaitCleanNodes waits until all nodes have freed everything, or the timeout expires, and returns what is left. With
// --chaos-idle it waits until every node has collected its garbage, and checks memory, too.
func (c *chaosRun) awaitCleanNodes(ctx context.Context) []nodeAfter {
	begin := time.Now()
	ctx, cancel := context.WithTimeout(ctx, 2*c.load.Timers.Grace+c.load.Timers.Linger+leavingTime+c.options.idle)
	defer cancel()
	all := make([]nodeAfter, len(c.before))
	for clean := 0; clean < len(all); {
		clean = 0
		for i, n := range c.fleet.Nodes() {
			if all[i].update(ctx, n, c.before[i], time.Since(begin), c.options.idle > 0) {
				clean++
			}
		}
		if !sleep.For(ctx, usageInterval) {
			break
		}
	}
	return all
}

// update checks the node again, and reports whether it has freed everything. If heap is true, the node must also have
// run a garbage collection after it freed everything else.
func (a *nodeAfter) update(ctx context.Context, n *fleet.Node, before resources, after time.Duration, heap bool) bool {
	if a.done {
		return true
	}
	a.Node, a.Before = n.Name(), before
	u, err := usageOf(ctx, n)
	if err != nil {
		if ctx.Err() == nil {
			a.Left = err.Error()
		}
		return false
	}
	collected := a.clean > 0 && u.collected > a.clean
	a.After, a.Seconds, a.Left = u, after.Seconds(), u.left(before, heap && collected)
	if a.clean == 0 && a.Left == "" {
		a.clean = float64(time.Now().UnixMilli()) / 1000
	}
	a.done = a.Left == "" && (!heap || collected)
	return a.done
}

// printAfterwards prints a table of what is left.
func printAfterwards(w io.Writer, all []nodeAfter) {
	if len(all) == 0 {
		return
	}
	fmt.Fprintf(w, "\n%-12s %21s %25s %21s %9s  %s\n", "afterwards", "goroutines", "heap MiB", "RSS MiB", "after", "left")
	for i := range all {
		a := &all[i]
		left := a.Left
		if left == "" {
			left = "nothing"
		}
		fmt.Fprintf(w, "%-12s %9.0f -> %8.0f %11.1f -> %10.1f %9.1f -> %8.1f %7.0f s  %s\n", a.Node, a.Before.Goroutines,
			a.After.Goroutines,
			a.Before.Heap/(1<<20), a.After.Heap/(1<<20), a.Before.RSS/(1<<20), a.After.RSS/(1<<20), a.Seconds, left)
	}
}
