package sim

import (
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	legs "github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestCapacity runs worlds in which nodes cannot handle the upkeep of their calls for minutes.
func TestCapacity(t *testing.T) { testWorlds(t, runCrowd, *crowdWorlds) }

// TestCapacityMutants looks for a world that passes with the pacer, and fails without one of the pacer's rules.
func TestCapacityMutants(t *testing.T) {
	const firstSeed, seeds = 2, 20 // the first two seeds are known to detect all mutants
	survivors := []PaceMutant{{NoPacer: true}, {NeverHolds: true}, {NeverExcuses: true}, {NeverPostpones: true}}
	for seed := uint64(firstSeed); seed < firstSeed+seeds && len(survivors) > 0; seed++ {
		if r := runCrowd(seed, Mutant{}, nil); len(r.Findings) > 0 {
			continue
		}
		survivors = slices.DeleteFunc(survivors, func(m PaceMutant) bool {
			failure := runCrowd(seed, Mutant{Pace: m}, nil).Failure
			t.Logf("seed %d, %+v: %s", seed, m, failure.What)
			return failure.Kind == callDropped || failure.Kind == queueStays
		})
	}
	for _, m := range survivors {
		t.Errorf("%d worlds do not detect %+v", seeds, m)
	}
}

// The failures of a crowd.
const (
	callDropped Kind = "capacity: a call ends although both devices are connected"
	callKept    Kind = "capacity: a call outlasts a lost device"
	queueStays  Kind = "capacity: a queue stays after the capacity is back"
)

const (
	// ampleCapacity is the capacity while the calls begin, in messages a second.
	ampleCapacity = 10_000
	// headroom is the capacity after the shortage, as a multiple of the upkeep.
	headroom = 10
	// drainTime is how long a queue may take to become empty after the shortage.
	drainTime = 15 * time.Second
	// lossBound is how long a call may outlast a killed node and its device. Members notice a kill within 3 s.
	lossBound = callGrace + 3*time.Second
	// excuseBound is how long such a call may outlast queues of more than a second.
	excuseBound = 15 * time.Second
)

// crowd is the plot of a world with hundreds of calls. Its apps report no media, so only the homes keep a call alive.
type crowd struct {
	*longCall

	pairs  [][2]*talker
	upkeep float64 // messages a second for each node while nothing happens
}

func runCrowd(seed uint64, m Mutant, trace io.Writer) Result {
	w := &crowd{longCall: &longCall{World: emptyWorld(seed, m, trace), texts: map[*talker]int{}}}
	w.eventLimit = 50 * maxEvents
	w.capacity = ampleCapacity
	w.talks = newTalks(w.World, w, false)
	// Calls that rest have almost no upkeep. So most worlds have no leases, and in the others they return late.
	w.withoutLeases, w.losesLeases = seed%4 != 1, true
	w.startNodes(3)
	return w.follow(w.run)
}

func (w *crowd) run() {
	// All values are drawn first, so that a mutant gets the same shortage.
	calls := 200 + w.IntN(201)
	slowNodes := w.nodes[:1+w.IntN(len(w.nodes))]
	share := 0.3 + 0.6*w.Float64()
	lasts := w.between(3*time.Minute, 6*time.Minute).Round(time.Second)
	victim := w.nodes[w.IntN(len(w.nodes))]
	killsDuringShortage := w.chance(3)
	w.story = []string{fmt.Sprintf("%d calls, %d nodes handle %.0f %% of the upkeep for %v, kill meanwhile: %v",
		calls, len(slowNodes), 100*share, lasts, killsDuringShortage)}

	w.startCalls(calls)
	w.measureUpkeep()
	w.setCapacity(slowNodes, share)
	w.watch(lasts / 2)
	w.losesLeases = false
	w.watch(lasts / 2)
	if killsDuringShortage {
		w.killWithDevices(victim)
	}
	if !w.withoutLeases {
		w.upkeep += w.registrations()
	}
	w.setCapacity(w.nodes, headroom)
	w.awaitEmptyQueues()
	if killsDuringShortage { // until now the news of a return could have waited in a queue
		w.watch(excuseBound)
	} else {
		w.killWithDevices(victim)
	}
	w.expectLostCallsEnded()
	w.watch(lossBound)
}

// startCalls spreads the calls over one period of the upkeep.
func (w *crowd) startCalls(count int) {
	for range count {
		caller := w.start(invitation.User(w.newName("caller")), "phone")
		callee := w.start(invitation.User(w.newName("callee")), "phone")
		w.pairs = append(w.pairs, [2]*talker{caller, callee})
		w.after(w.between(time.Second, 31*time.Second), func() {
			line := caller.invite(callee.phone.User, nil)
			w.after(6*time.Second, func() { callee.phone.answer(&call{id: line.ID}, false) })
		})
	}
	w.wait(time.Minute)
	for _, a := range w.apps {
		w.require(a.inCall(), "%v has no call", a)
	}
}

func (w *crowd) measureUpkeep() {
	const period = 30 * time.Second
	w.watch(config.Timers.Linger) // the invitations still send messages
	for _, n := range w.nodes {
		n.processor.handled = 0
	}
	w.watch(period)
	for _, n := range w.nodes {
		w.upkeep += float64(n.processor.handled) / period.Seconds() / float64(len(w.nodes))
	}
}

// registrations returns the messages a second for each node while all devices register within 30 s. Without leases
// they always do that. With leases they do it every ten minutes, so measureUpkeep does not see it.
func (w *crowd) registrations() float64 {
	nodes := float64(len(w.nodes))
	withRemoteOwner := float64(len(w.phones)) * (nodes - 1) / nodes
	return 2 * withRemoteOwner / 30 / nodes
}

// setCapacity gives nodes a multiple of the capacity that the upkeep needs.
func (w *crowd) setCapacity(nodes []*node, multiple float64) {
	for _, n := range nodes {
		n.processor.capacity = multiple * w.upkeep
		w.log("=== %s handles %.1f messages a second", n.name(), n.processor.capacity)
	}
}

// watch lets time pass, and then checks that no call with both of its devices has ended.
func (w *crowd) watch(d time.Duration) {
	w.wait(d)
	dropped := 0
	for _, pair := range w.pairs {
		a, b := pair[0], pair[1]
		lostDevice := a.wasKilled || b.wasKilled
		goesOn := a.inCall() && b.inCall()
		if !lostDevice && !goesOn {
			dropped++
		}
	}
	w.expect(dropped == 0, callDropped, "%d calls have ended", dropped)
}

// awaitEmptyQueues waits until no node has a message in its queue, or a home that waits for a turn.
func (w *crowd) awaitEmptyQueues() {
	deadline := w.now.Add(drainTime)
	for w.backlog() > 0 {
		w.expect(w.now < deadline, queueStays, "%d messages and homes wait after %v", w.backlog(), drainTime)
		w.wait(50 * time.Millisecond)
	}
}

func (w *crowd) backlog() (count int) {
	for _, n := range w.nodes {
		if !n.up {
			continue
		}
		count += n.processor.messages
		if n.paced() {
			count += n.processor.pacer.Stats().Waiting
		}
	}
	return count
}

// killWithDevices kills a node and its apps for good, and waits until their grace is over.
func (w *crowd) killWithDevices(n *node) {
	for _, p := range w.phones {
		if p.node == n {
			p.kill(0)
		}
	}
	w.killFor(n, time.Hour)
	w.watch(lossBound)
}

func (w *crowd) expectLostCallsEnded() {
	for _, pair := range w.pairs {
		for i, a := range pair {
			alone := a.inCall() && pair[1-i].wasKilled
			w.expect(!alone, callKept, "%v is still in its call after the kill", a)
		}
	}
}

// expect ends the script with a failure of a kind, unless ok is true.
func (w *crowd) expect(ok bool, kind Kind, format string, args ...any) {
	if !ok {
		w.fail(kind, "%s: %s", w.story, fmt.Sprintf(format, args...))
		panic(errFailed)
	}
}

func (w *crowd) equip(p *handset) {
	p.talker = newTalker(w.talks, p, plainApp)
	p.talker.addMedia()
}

func (w *crowd) callEnded(*node, *legs.Ended) {}
