package node_test

import (
	"testing"
	"testing/synctest"
	"time"

	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
)

// TestCrashUnderLoad kills nodes, one after the other, while users call each other. Every call is still accepted.
func TestCrashUnderLoad(t *testing.T) {
	inBubble(t, func() peers.NetworkOptions { return peers.NetworkOptions{} }, func(t *testing.T, f *fleet) {
		for _, name := range []string{"a", "b", "c"} {
			f.Start(name)
		}
		c := f.calls(40)
		time.Sleep(5 * time.Second)
		for _, name := range testmain.Pick([]string{"b", "a"}, []string{"b", "a", "c", "b"}) {
			before, start := c.done.Load(), time.Now()
			f.Kill(name)
			time.Sleep(10 * time.Second)
			f.Start(name)
			time.Sleep(10 * time.Second)
			t.Logf("kill %s: %5d calls in %v", name, c.done.Load()-before, time.Since(start).Round(time.Millisecond))
		}
		c.end()
		time.Sleep(10 * time.Minute) // until all state has expired
		for _, n := range f.Nodes() {
			s := n.Status()
			if s.Sessions != 0 || s.Invitations["RINGING"]+s.Invitations["ENDED"] != 0 {
				t.Errorf("%s is left with %+v", s.Node, s)
			}
		}
		f.StopAll()
	})
}

// TestShortCutsUnderLoad reconnects a node that was cut off and is still disconnecting its clients.
func TestShortCutsUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, peers.NetworkOptions{})
		for _, name := range []string{"a", "b", "c"} {
			f.Start(name)
		}
		f.cuts = true
		c := f.calls(60)
		time.Sleep(5 * time.Second)
		for _, i := range testmain.Pick([]int{0, 5}, []int{0, 1, 2, 3, 4, 5, 6, 7}) {
			lasts := 3200*time.Millisecond + time.Duration(i)*400*time.Millisecond
			before, name := c.done.Load(), []string{"a", "b", "c"}[i%3]
			f.Cut(name)
			time.Sleep(lasts)
			f.Mend(name)
			time.Sleep(20 * time.Second)
			t.Logf("cut %s for %v: %5d calls", name, lasts, c.done.Load()-before)
		}
		c.end()
		time.Sleep(10 * time.Minute) // until all state has expired
		f.StopAll()
	})
}

// TestPartitionUnderLoad cuts a node off, and reconnects it: its clients go on at other nodes, and its return does not
// disturb calls.
func TestPartitionUnderLoad(t *testing.T) {
	for _, way := range []struct {
		name     string
		from, to bool
	}{{"both ways", true, true}, {"from it", true, false}, {"to it", false, true}} {
		t.Run(way.name, func(t *testing.T) {
			if !testmain.Full() && way.name != "from it" {
				t.Skip("runs only at full size")
			}
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, peers.NetworkOptions{})
				for _, name := range []string{"a", "b", "c"} {
					f.Start(name)
				}
				f.cuts = true
				c := f.calls(40)
				time.Sleep(5 * time.Second)
				for _, name := range []string{"b", "a", "c"} {
					before, start := c.done.Load(), time.Now()
					for _, other := range f.Nodes() {
						if way.from && other.Name() != name {
							f.CutOneWay(name, other.Name())
						}
						if way.to && other.Name() != name {
							f.CutOneWay(other.Name(), name)
						}
					}
					time.Sleep(20 * time.Second)
					f.Mend(name)
					time.Sleep(20 * time.Second)
					t.Logf("cut %s: %5d calls in %v", name, c.done.Load()-before, time.Since(start).Round(time.Millisecond))
				}
				c.end()
				if late := c.late.Load(); late > c.done.Load()/1_000 {
					t.Errorf("of %d accepts, %d were not confirmed in time", c.done.Load(), late)
				}
				time.Sleep(10 * time.Minute) // until all state has expired
				for _, n := range f.Nodes() {
					s := n.Status()
					if s.Sessions != 0 || s.Invitations["RINGING"]+s.Invitations["ENDED"] != 0 || !s.Ready {
						t.Errorf("%s is left with %+v", s.Node, s)
					}
				}
				f.StopAll()
			})
		})
	}
}
