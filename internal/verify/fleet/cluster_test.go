package fleet_test

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

// The tests of real nodes take long. They run only with -fleet.size: see make cluster-test.
var (
	size = flag.String("fleet.size", "", "test real nodes: short, full or cost")
	logs = flag.String("fleet.logs", "", "folder for the nodes' logs; default: none are kept")
	rate = flag.Int("fleet.rate", 300, "calls per second of the cost")
	race = flag.Bool("fleet.race", false, "build the nodes with the race detector")
	seed = flag.Uint64("fleet.seed", 1, "seed of the load and of the proxy")
)

// requireSize skips the test without -fleet.size, and reports whether the long form of the test is wanted. Short tests
// run in parallel.
func requireSize(t *testing.T) (full bool) {
	t.Helper()
	if *size != "short" && *size != "full" {
		t.Skip("make cluster-test runs this")
	}
	if *size == "short" {
		t.Parallel()
	}
	return *size == "full"
}

// pick returns one of two values, by the size of the tests.
func pick[T any](full bool, long, short T) T {
	if full {
		return long
	}
	return short
}

var programs struct {
	once sync.Once
	all  *fleet.Binaries
	err  error
}

// built returns the programs of this checkout, which are built once.
func built(t testing.TB) *fleet.Binaries {
	t.Helper()
	programs.once.Do(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
		defer cancel()
		o := fleet.BuildOptions{Packages: []string{"./cmd/node", "./cmd/ringctl", "./loadtest", "./examples/receivers"}}
		if *race {
			o.Flags = []string{"-race"}
		}
		programs.all, programs.err = fleet.Build(ctx, o)
	})
	if programs.err != nil {
		t.Fatal(programs.err)
	}
	return programs.all
}

func removeBuilt() {
	removeOlderPrograms()
	if programs.all != nil {
		programs.all.Remove()
	}
}

// testCluster is a cluster of real nodes.
type testCluster struct {
	*testing.T
	*fleet.Fleet
}

// startCluster starts nodes one after the other, and waits until they form a cluster.
func startCluster(t *testing.T, config fleet.Config, names ...string) *testCluster {
	t.Helper()
	config.Binary, config.Seed = built(t).Path("node"), *seed
	if *logs != "" {
		config.Dir = filepath.Join(*logs, t.Name())
		if err := os.RemoveAll(config.Dir); err != nil {
			t.Fatal(err)
		}
	}
	b := &testCluster{t, newLoadedFleet(t, config)}
	for _, name := range names {
		b.add(name)
	}
	b.settled()
	return b
}

func (b *testCluster) add(name string, args ...string) *fleet.Node {
	b.Helper()
	return add(b.T, b.Fleet, name, args...)
}

// settled waits until the nodes form one cluster, and no shard is moving.
func (b *testCluster) settled() {
	b.Helper()
	if err := b.Settled(within(b.T, time.Minute)); err != nil {
		b.Fatal(err)
	}
}

// drain shuts a node down.
func (b *testCluster) drain(n *fleet.Node) {
	b.Helper()
	exit, err := n.Term(within(b.T, time.Minute))
	if err != nil || exit.Code != 0 {
		b.Fatalf("drain %s: %+v, %v; its last lines:\n%s", n.Name(), exit, err, n.Log().Tail(30))
	}
	b.Logf("%s was drained in %v", n.Name(), exit.Took.Round(10*time.Millisecond))
	b.settled()
}

// start starts a node again.
func (b *testCluster) start(n *fleet.Node, o fleet.StartOptions) {
	b.Helper()
	begin := time.Now()
	if err := n.Start(within(b.T, time.Minute), o); err != nil {
		b.Fatal(err)
	}
	ready := time.Since(begin)
	b.settled()
	b.Logf("%s was ready after %v, and had its shards after %v", n.Name(), ready.Round(10*time.Millisecond),
		time.Since(begin).Round(10*time.Millisecond))
}

// cpu returns the CPU time that all nodes have used.
func (b *testCluster) cpu() time.Duration {
	b.Helper()
	return cpuOf(b.T, b.Fleet)
}

// cpuOf returns the CPU time that the live nodes of a fleet have used.
func cpuOf(t testing.TB, f *fleet.Fleet) time.Duration {
	t.Helper()
	return time.Duration(total(t, f, "process_cpu_seconds_total") * float64(time.Second))
}

// total returns the sum of a metric over the running nodes.
func total(t testing.TB, f *fleet.Fleet, metric string) (sum float64) {
	t.Helper()
	for _, n := range f.Live() {
		m, err := n.Metrics(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		sum += m[metric]
	}
	return sum
}

// quiet fails the test if a node has logged a panic or a data race.
func (b *testCluster) quiet() {
	b.Helper()
	for _, n := range b.Nodes() {
		for _, bad := range []string{"panic:", "DATA RACE", "fatal error:"} {
			if lines, err := n.Log().Lines(bad); err != nil || len(lines) > 0 {
				b.Errorf("%s: %v, %v", n.Name(), lines, err)
			}
		}
	}
}

// names returns the names of nodes.
func names(nodes []*fleet.Node) []string {
	var list []string
	for _, n := range nodes {
		list = append(list, n.Name())
	}
	slices.Sort(list)
	return list
}

func numbered(prefix string, n int) []string {
	list := make([]string, n)
	for i := range list {
		list[i] = fmt.Sprintf("%s%d", prefix, i+1)
	}
	return list
}
