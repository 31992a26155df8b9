package sim

import (
	"flag"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	"github.com/ringfleet/ringfleet/invitation"
)

var (
	large = flag.Bool("homes.large", false, "have TestExplore explore the larger worlds, too")
	small = flag.String("homes.small", "", "the only world and fault that TestExplore explores, as in one/loss")
	most  = flag.Int("homes.states", 4_000_000, "after how many states TestExplore gives a world up")
)

var (
	alice     = SmallPhone{User: "alice", Name: "a", Node: 0}
	bob       = SmallPhone{User: "bob", Name: "b", Node: 1}
	bobLater  = SmallPhone{User: "bob", Name: "b", Node: 1, Late: true}
	bobsOther = SmallPhone{User: "bob", Name: "other", Node: 2}
	carol     = SmallPhone{User: "carol", Name: "c", Node: 2}
)

// fault is what may happen in a small world at any moment. It happens once unless it specifies more. Alice calls from
// node 0, and bob is connected to node 1.
type fault struct {
	name string
	set  func(*Small)
}

var (
	nothing     = fault{"nothing", func(*Small) {}}
	loss        = fault{"loss", func(s *Small) { s.Faults, s.Loss = 1, true }}
	double      = fault{"double", func(s *Small) { s.Faults, s.Double = 1, true }}
	three       = fault{"three lost or doubled", func(s *Small) { s.Faults, s.Loss, s.Double = 3, true, true }}
	callerLost  = fault{"caller's node", lost(0)}
	calleeLost  = fault{"callee's node", lost(1)}
	thirdLost   = fault{"third node", lost(2)}
	callerMoves = fault{"caller's connection", func(s *Small) { s.Faults, s.Break, s.Back = 1, []int{0}, []int{2} }}
	calleeMoves = fault{"callee's connection", func(s *Small) { s.Faults, s.Break, s.Back = 1, []int{1}, []int{2} }}
)

// lost returns the fault in which a node is lost. Phones reconnect to the last of the remaining nodes.
func lost(node int) func(*Small) {
	return func(s *Small) {
		back := s.Nodes - 1
		if back == node {
			back--
		}
		s.Faults, s.Crash, s.Back = 1, []int{node}, []int{back}
	}
}

func (s Small) with(f fault) Small { f.set(&s); return s }

// calls returns a world of three nodes.
func calls(phones []SmallPhone, calls ...SmallCall) Small {
	return Small{Nodes: 3, Phones: phones, Calls: calls}
}

var (
	anything   = SmallCall{From: 0, To: "bob", Accept: true, Refuse: true, Cancel: true}
	acceptOnly = SmallCall{From: 0, To: "bob", Accept: true}
	one        = calls([]SmallPhone{alice, bob}, anything)
	devices    = calls([]SmallPhone{alice, bob, bobsOther}, anything)
	loginLate  = calls([]SmallPhone{alice, bobLater}, anything)
	lateDevice = calls([]SmallPhone{alice, bob, {User: "bob", Name: "other", Node: 2, Late: true}}, SmallCall{
		From: 0, To: "bob", Refuse: true,
	})
	oneNode = Small{
		Nodes: 2, Phones: []SmallPhone{alice, {User: "bob", Name: "b", Node: 0}}, Calls: []SmallCall{anything},
	}
)

// inGroup returns the call of a group to one of its users, who may accept.
func inGroup(to invitation.User) SmallCall {
	return SmallCall{From: 0, To: to, Accept: true, Group: true}
}

// answers returns a world in which alice calls bob and carol, who accept at the same moment.
func answers(nodes int, carol SmallPhone) Small {
	return Small{
		Nodes: nodes, Phones: []SmallPhone{alice, bob, carol}, Calls: []SmallCall{inGroup("bob"), inGroup("carol")},
		AtOnce: true,
	}
}

// secondPhone is a world in which bob may be logged in on one device only, and logs in on another one.
var secondPhone = Small{
	Nodes: 3, Single: true,
	Phones: []SmallPhone{alice, bob, {User: "bob", Name: "other", Node: 2, Late: true}},
}

// smallWorlds lists small worlds with the faults to explore in each. The faults in `large` are explored only with
// -homes.large.
var smallWorlds = []struct {
	name         string
	world        Small
	usual, large []fault
}{
	{"one", one, []fault{nothing, loss, double, thirdLost}, []fault{three, callerLost, calleeLost}},
	{
		"accepted", calls([]SmallPhone{alice, bob}, acceptOnly),
		[]fault{loss, double, calleeLost},
		[]fault{callerLost, callerMoves},
	},
	{"late", loginLate, []fault{nothing, loss, double}, nil},
	{"late device", lateDevice, []fault{nothing}, nil},
	{"both on one node", oneNode, []fault{callerLost}, nil},
	{"two devices", devices, []fault{nothing}, []fault{double}},
	{"one of two devices accepts", calls([]SmallPhone{alice, bob, bobsOther}, acceptOnly), []fault{double}, []fault{loss}},
	{
		"two callers", calls([]SmallPhone{alice, bob, carol}, acceptOnly, SmallCall{From: 2, To: "bob", Accept: true}),
		[]fault{nothing},
		[]fault{loss, double},
	},
	{"second login", secondPhone, []fault{loss, double, calleeLost}, nil},
	{
		"group", calls([]SmallPhone{alice, bob, carol}, inGroup("bob"), inGroup("carol")),
		[]fault{nothing},
		[]fault{loss, double},
	},
	{"two of a group answer at once", answers(3, carol), []fault{loss, double}, []fault{callerLost, thirdLost}},
	{
		"two of a group answer at once, on one node", answers(2, SmallPhone{User: "carol", Name: "c", Node: 1}),
		[]fault{loss, callerLost, calleeLost},
		nil,
	},
	{
		"crossing", calls([]SmallPhone{alice, bob}, acceptOnly, SmallCall{From: 1, To: "alice", Accept: true}),
		[]fault{nothing},
		[]fault{loss, double},
	},
}

// slowWorlds are the worlds and faults of the lists `usual` that take about a second or more. TestExplore explores
// them only at full size, or with -homes.large.
var slowWorlds = []string{
	"accepted/callee's node", "late/loss", "late/double", "late device/nothing", "two callers/nothing",
	"two of a group answer at once, on one node/callee's node", "crossing/nothing",
}

// TestExplore visits every state of small worlds (make explore-smoke explores the larger ones, too).
func TestExplore(t *testing.T) {
	t.Parallel()
	for _, w := range smallWorlds {
		for _, f := range []fault{nothing, loss, double, three, callerLost, calleeLost, thirdLost, callerMoves, calleeMoves} {
			is := func(o fault) bool { return o.name == f.name }
			name, usual := w.name+"/"+f.name, slices.ContainsFunc(w.usual, is)
			chosen := usual && (testmain.Full() || !slices.Contains(slowWorlds, name))
			switch {
			case *small != "":
				chosen = name == *small
			case *large:
				chosen = usual || slices.ContainsFunc(w.large, is)
			}
			if !chosen {
				continue
			}
			t.Run(name, func(t *testing.T) {
				start, world := time.Now(), w.world.with(f)
				r := Explore(&world, *most)
				t.Logf("%d states, %d moves, %v", r.States, r.Moves, time.Since(start).Round(time.Millisecond))
				if r.Failure.Kind != "" {
					r.Trace(os.Stdout)
					t.Errorf("%s: %s", r.Failure.Kind, r.Failure.What)
				} else if !r.Closed {
					t.Error("there are more states")
				}
			})
		}
	}
}
