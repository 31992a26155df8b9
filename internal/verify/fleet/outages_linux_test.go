package fleet_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

// mendsDistantNode: one node is 220 ms away from the others, and then 400 ms. Each time its TCP connections to them are
// reset for 1.5 s. The cluster is whole 10 s later.
func mendsDistantNode(t *testing.T, way string) {
	s := newSite(t, way)
	s.startNodes(3)
	l := s.calls(300, 30, "--allow-reconnects")
	var states []string
	for _, roundTrip := range []time.Duration{220 * time.Millisecond, 400 * time.Millisecond} {
		s.separate("node-3", roundTrip)
		l.Lasts(15 * time.Second)
		s.must(s.hosts["node-3"].RejectTCP("7946", "7947"))
		l.Lasts(1500 * time.Millisecond)
		s.must(s.hosts["node-3"].RejectTCP())
		l.Lasts(8 * time.Second) // a split takes some seconds to show
		state := "whole"
		if err := s.Settled(within(t, 2*time.Second)); err != nil {
			t.Errorf("at %v: %v", roundTrip, err)
			state = "split"
		}
		states = append(states, fmt.Sprintf("%s at %v", state, roundTrip))
	}
	s.finish(l, "%s", strings.Join(states, ", "))
}

// keepsOutcomesOverPause: a node is paused for 45 s. No event that it sends afterwards replaces a known outcome.
func keepsOutcomesOverPause(t *testing.T, way string) {
	s := newSite(t, way)
	s.idlePhonesLate = way != viaHAProxy // HAProxy disconnects them
	s.startNodes(3)
	l := s.calls(600, 60, "--allow-reconnects")
	s.must(s.Node("node-2").Pause())
	l.Lasts(45 * time.Second)
	s.must(s.Node("node-2").Continue())
	l.Lasts(40 * time.Second) // longer than the grace, after which the node gives up its old calls
	s.settled()
	replaced := s.ends.replaced()
	if len(replaced) > 0 {
		t.Errorf("the back end got these outcomes: %v", replaced)
	}
	s.finish(l, "%d outcomes were replaced", len(replaced))
}

// survivesVanishedMachine: all packets from and to the machine of a node are dropped, and no connection breaks.
func survivesVanishedMachine(t *testing.T, way string) {
	s := newSite(t, way)
	s.idlePhonesLate = way != viaHAProxy // HAProxy disconnects them
	s.startNodes(3)
	l := s.calls(150, 15, "--allow-reconnects")
	l.Lasts(5 * time.Second)
	s.network.Set(fleet.Link{Drop: true}, s.hosts["node-2"])
	l.Lasts(45 * time.Second)
	s.finish(l, "%d outcomes were replaced", len(s.ends.replaced()))
}
