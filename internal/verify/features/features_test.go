package features_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/ringfleet/ringfleet/internal/verify/testmain"
)

// A feature is a row of the table.
type feature struct {
	name string // of the procedure, if the feature is one
	scale
	// prepare builds the state of a size in a new world, and returns a round. A round uses the feature once, inside
	// [world.time], and leaves the state at about the same size.
	prepare func(w *world, size int) (round func())
}

// A scale says what the two sizes of a feature count.
type scale struct {
	unit         string
	small, large int
	// isWork is set if one use has to handle each of these things, so that its cost may grow with their number.
	// Otherwise they only exist meanwhile, and the cost should stay the same.
	isWork bool
}

func (s scale) sizes() []int { return []int{s.small, s.large} }

// A family is some features that have the same interfaces.
type family struct {
	interfaces []via
	features   []feature
	// build, if set, builds the program that the features start. It runs before a world's time begins.
	build func() error
}

// families returns the rows that need no other program.
func families() []family {
	return []family{
		{interfaces: []via{inProcess, overJSON, overBinary}, features: procedures()},
		{
			interfaces: []via{inProcess, overJSON, overBinary, overTunnel},
			features:   slices.Concat(deviceFeatures, historyFeatures),
		},
	}
}

// budget is the time after which a feature gets no further iteration at a size, so that slow features do not make the
// whole table slow.
const budget = 1500 * time.Millisecond

// BenchmarkFeatures prints the table.
func BenchmarkFeatures(b *testing.B) {
	var rows []*row
	for _, family := range append(families(), programs(b)...) {
		for _, f := range family.features {
			r := &row{feature: f, samples: map[cell][]sample{}}
			for _, size := range f.sizes() {
				b.Run(fmt.Sprint(f.name, "/", size), func(b *testing.B) { measure(b, r, size, family) })
			}
			rows = append(rows, r)
		}
	}
	fmt.Println(table(rows))
}

// measure adds the samples of one size to a row. An iteration is one round through each interface, so that a change of
// the machine's speed affects all interfaces alike.
func measure(b *testing.B, r *row, size int, family family) {
	if family.build != nil {
		if err := family.build(); err != nil {
			b.Fatal(err)
		}
	}
	w := newWorld(b, r.name)
	round := r.prepare(w, size)
	w.settle()
	begin, iterations := time.Now(), 0
	for b.Loop() {
		if iterations > 0 && time.Since(begin) > budget {
			continue // a benchmark must not leave its loop early
		}
		for _, v := range family.interfaces {
			r.add(cell{v, size}, w.play(v, round))
		}
		iterations++
	}
	b.ReportMetric(0, "ns/op") // it would include the untimed part of each round
	b.ReportMetric(float64(r.overall(size).took.Microseconds()), "median-µs")
	b.ReportMetric(float64(iterations), "samples")
}

func TestEachProcedureHasARow(t *testing.T) {
	var want []string
	protoregistry.GlobalFiles.RangeFilesByPackage("ringfleet.api.v1", func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			methods := file.Services().Get(i).Methods()
			for j := range methods.Len() {
				want = append(want, string(methods.Get(j).Name()))
			}
		}
		return true
	})
	var got []string
	for _, f := range procedures() {
		got = append(got, f.name)
	}
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("the table has rows for\n%v\nbut the API has the procedures\n%v", got, want)
	}
}

// TestFeaturesWork plays each feature once through each interface, at its small size.
func TestFeaturesWork(t *testing.T) {
	if !testmain.Full() {
		t.Skip("each feature starts a cluster, so only `make test FULL=1` runs this test")
	}
	for _, family := range families() {
		for _, f := range family.features {
			t.Run(f.name, func(t *testing.T) {
				w := newWorld(t, f.name)
				round := f.prepare(w, f.small)
				for _, v := range family.interfaces {
					w.play(v, round)
				}
			})
		}
	}
}
