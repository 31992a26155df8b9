package testnode

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/cluster/link"
)

// Day is a cluster on which a search plays the random steps of one seed. A test that fails prints the steps.
type Day struct {
	*Cluster

	// Rand and Kills belong to the test's goroutine.
	Rand  *rand.Rand
	Kills []time.Time
	// Running has the goroutines of the steps. The test waits for them before it kills the nodes.
	Running sync.WaitGroup

	noting sync.Mutex // guards steps
	steps  []string
}

// NewDay returns a day whose cluster has no nodes yet. Its nodes keep the defaults of production.
func NewDay(t testing.TB, seed uint64) *Day {
	d := &Day{Cluster: NewCluster(t, link.NetworkOptions{}), Rand: rand.New(rand.NewPCG(seed, 0))}
	d.KeepDefaults = true
	return d
}

// Begin starts three nodes.
func (d *Day) Begin() {
	d.t.Helper()
	for _, name := range []string{"a", "b", "c"} {
		d.Start(name)
	}
	d.t.Cleanup(func() {
		d.Running.Wait()
		if d.t.Failed() {
			d.t.Log("the steps:\n" + strings.Join(d.steps, "\n"))
		}
	})
}

// Context is done at the end of the test.
func (d *Day) Context() context.Context { return d.t.Context() }

// Wait returns false if the test ends first.
func (d *Day) Wait(duration time.Duration) bool {
	select {
	case <-time.After(duration):
		return true
	case <-d.Context().Done():
		return false
	}
}

// Note adds a line to the steps.
func (d *Day) Note(format string, args ...any) {
	d.noting.Lock()
	defer d.noting.Unlock()
	d.steps = append(d.steps, time.Now().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
}

// OneOf returns a random element of a list. Only the test's goroutine may call it.
func (d *Day) OneOf[T any](list []T) T { return list[d.Rand.IntN(len(list))] }

// ReplaceProcess kills or stops a random node, and starts it again.
func (d *Day) ReplaceProcess() {
	name := d.OneOf(d.Nodes()).Name()
	if d.Rand.IntN(2) == 0 {
		d.Crash(name)
	} else {
		d.Note("%s stops", name)
		d.Stop(name)
	}
	d.Launch(name)
}

// Crash kills a node, and adds that to the steps and to Kills.
func (d *Day) Crash(name string) {
	d.Note("%s is killed", name)
	d.Kills = append(d.Kills, time.Now())
	d.Kill(name)
}
