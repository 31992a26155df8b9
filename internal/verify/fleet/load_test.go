package fleet_test

import (
	"slices"
	"strconv"
	"testing"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

// startLoad starts the load generator, with the nodes as targets.
func startLoad(t testing.TB, nodes []*fleet.Node, args ...string) *fleet.Load {
	t.Helper()
	return startLoadThrough(t, nil, nodes, args...)
}

// startLoadThrough is startLoad with a prefix for the command line, such as nice.
func startLoadThrough(t testing.TB, prefix []string, nodes []*fleet.Node, args ...string) *fleet.Load {
	t.Helper()
	words := []string{built(t).Path("loadtest"), "--seed", strconv.FormatUint(*seed, 10)}
	for _, n := range nodes {
		words = append(words, "--target", n.ClientURL(), "--metrics", n.AdminURL()+"/metrics")
	}
	return fleet.StartLoad(t, slices.Concat(prefix, words, args)...)
}

// flawless fails the test if anything went wrong, or had to be excused.
func flawless(t testing.TB, r *fleet.Report) {
	t.Helper()
	t.Log(r)
	if !r.Flawless() {
		t.Errorf("not flawless:\n%s", r.Output)
	}
}
