package zones

import (
	"context"
	"flag"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/testmain"
)

// Nine nodes are the smallest fleet in which one zone could hold all three copies of a state.
var (
	size         = flag.Int("nodes", testmain.Pick(9, 12), "nodes of the fleet")
	copies       = flag.Int("scenes", testmain.Pick(8, 30), "how often each scene is played during each change")
	withoutZones = flag.Bool("without-zones", false, "give the nodes no zones, to see what is then lost")
)

// during plays all scenes around a change of the fleet.
func (f *fleet) during(name string, change func()) {
	p := &phases{make(chan struct{}), make(chan struct{}), make(chan struct{}), make(chan struct{})}
	ctx, cancel := context.WithCancel(f.t.Context())
	defer cancel()
	var playing sync.WaitGroup
	for kind, play := range scenes {
		playing.Go(func() {
			results := make(chan error)
			for i := range *copies {
				go func() {
					s := &scene{phases: p, fleet: f, name: fmt.Sprint(name, "-", kind, "-", i)}
					err := play(s, ctx)
					for _, c := range s.clients {
						_ = c.Close()
					}
					results <- err
				}()
			}
			var failures []error
			for range *copies {
				if err := <-results; err != nil {
					failures = append(failures, err)
				}
			}
			if len(failures) > 0 {
				f.t.Errorf("%s, %s: %d of %d scenes fail, the first with: %v", name, kind, len(failures), *copies, failures[0])
			}
		})
	}
	pass(3 * time.Second)
	f.hangs.Store(true)
	close(p.soon)
	pass(time.Second)
	close(p.changing)
	time.AfterFunc(2*time.Second, func() { f.hangs.Store(false) })
	change()
	pass(time.Minute + 10*time.Second) // longer than the grace of a call
	close(p.changed)
	pass(10 * time.Second)
	f.restore()
	pass(40 * time.Second)
	close(p.restored)
	time.AfterFunc(10*time.Second, cancel)
	playing.Wait()
}

// lose begins the loss of a zone, and checks that the other nodes remove exactly that zone.
func (f *fleet) lose(z int, begin func()) {
	start, want := time.Now(), len(f.names)-len(f.zone(z))
	begin()
	for i, name := range f.names {
		n := f.Process(name)
		for i%3 != z && len(n.Status().Cluster.Members) != want {
			if pass(100 * time.Millisecond); time.Since(start) > time.Minute {
				f.t.Errorf("%s has %d members, want %d", n.Name(), len(n.Status().Cluster.Members), want)
				return
			}
		}
	}
	f.t.Logf("all nodes have removed the zone after %v", time.Since(start).Round(100*time.Millisecond))
}

func TestAFleetInThreeZones(t *testing.T) {
	if testing.Short() {
		t.Skip("too slow with the race detector")
	}
	kill := func(f *fleet) { f.lose(0, func() { f.Kill(f.zone(0)...) }) }
	for _, tt := range []struct {
		name   string
		store  bool
		change func(*fleet)
	}{
		{"grow", true, func(f *fleet) { f.fill(*size + 4) }},
		{"roll", true, (*fleet).roll},
		{"kill", true, kill},
		{"kill-without-store", false, kill},
		{"brief-cut", false, func(f *fleet) { // afterwards the nodes disagree about the members for a moment
			f.cut(1)
			pass(6 * time.Second)
			f.restore()
		}},
		{"cut", true, func(f *fleet) { f.lose(1, func() { f.cut(1) }) }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, tt.store)
				f.fill(*size)
				pass(15 * time.Second)
				f.during(tt.name, func() { tt.change(f) })
			})
		})
	}
}
