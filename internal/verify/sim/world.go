package sim

import (
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
)

// Time is a point on the world's clock. The nodes' clocks are offset from the world's clock.
type Time = mono.Time

// begin is the time at which a world begins.
const begin = Time(time.Hour)

// World is a simulated cluster. Create it with newWorld.
type World struct {
	*rand.Rand
	now        Time
	queue      events
	events     int
	eventLimit int       // see maxEvents
	explorer   *explorer // chooses what arrives next; nil: time decides

	nodes       []*node
	phones      []*handset
	calls       []*call
	crossings   []*crossing
	connections uint64
	names       int                             // how many newName has returned
	arrivals    map[pair]Time                   // last arrival between two parties whose messages stay in order
	registered  map[facts.Device]facts.Register // the latest registration of each device

	members, serving facts.Members                   // buffers of checkMembers
	scripted         map[uint64]func(*protocol.Down) // handlers for devices that a test controls

	single       bool    // a user may be logged in on one device only
	loss         float64 // rate at which messages between nodes are lost
	capacity     float64 // messages a second of a node that starts; 0: no bound
	envelopes    envelopeFaults
	relays       relays
	allowed      map[Allowance]bool // the allowances that the judge has used
	balancerDown bool               // no phone can connect
	mayReject    bool               // nodes may reject any request, because users add and cancel at any time
	faults       int                // number of faults of nodes
	apart        bool               // a connection was lost, possibly while a call was decided
	cuts         int                // nodes that are cut off from others, or were until recently
	peerMessages int                // messages between nodes
	mutant       Mutant
	failure      Failure   // the first one
	history      *history  // nil: the world ends at its first failure
	backEnd      *backEnd  // nil: its events are not judged
	liar         *liar     // nil: all devices are honest
	talks        *talks    // nil: apps use invitations only
	trace        io.Writer // nil: none
}

// pair is two parties between which messages stay in order.
type pair struct{ from, to any }

type event struct {
	at    Time
	order int
	arrival
}

// events is a heap with the earliest event first. It does not use container/heap, which would allocate for each event
// and double the run time of a world.
type events []event

func (e *event) before(o *event) bool { return e.at < o.at || e.at == o.at && e.order < o.order }

func (q *events) push(e event) {
	h := append(*q, e)
	i := len(h) - 1
	for i > 0 && e.before(&h[(i-1)/2]) {
		h[i] = h[(i-1)/2]
		i = (i - 1) / 2
	}
	h[i] = e
	*q = h
}

func (q *events) pop() event {
	h := *q
	first, last := h[0], h[len(h)-1]
	h[len(h)-1] = event{}
	h = h[:len(h)-1]
	*q = h
	for i := 0; len(h) > 0; {
		next := 2*i + 1
		if next+1 < len(h) && h[next+1].before(&h[next]) {
			next++
		}
		if next >= len(h) || last.before(&h[next]) {
			h[i] = last
			break
		}
		h[i] = h[next]
		i = next
	}
	return first
}

// maxEvents ends a world in which machines answer each other forever.
const maxEvents = 100_000

func newWorld(seed uint64, nodes int, m Mutant, trace io.Writer) *World {
	w := emptyWorld(seed, m, trace)
	w.backEnd = newBackEnd(w)
	w.startNodes(nodes)
	return w
}

func emptyWorld(seed uint64, m Mutant, trace io.Writer) *World {
	return &World{
		Rand: rand.New(rand.NewPCG(seed, 11)), now: begin, eventLimit: maxEvents, arrivals: map[pair]Time{},
		registered: map[facts.Device]facts.Register{}, scripted: map[uint64]func(*protocol.Down){},
		mutant: m, trace: trace,
	}
}

func (w *World) startNodes(nodes int) {
	for i := range nodes {
		w.nodes = append(w.nodes, w.start(fmt.Sprint("n", i), 1))
	}
	for _, n := range w.nodes {
		n.checkMembers()
	}
}

// run simulates the world for a time. Without a history it stops at the first failure.
func (w *World) run(d time.Duration) {
	end := w.now.Add(d)
	for len(w.queue) > 0 && w.queue[0].at <= end && (w.failure.Kind == "" || w.history != nil) {
		e := w.queue.pop()
		w.now = max(w.now, e.at) // a test may have moved the clock to make events late
		e.arrive(w)
	}
	w.now = end
}

// ms returns a random duration between two numbers of milliseconds.
func (w *World) ms(from, to int) time.Duration {
	return time.Duration(from+w.IntN(to-from+1)) * time.Millisecond
}

// between returns a random duration that is at least `least` and less than `most`.
func (w *World) between(least, most time.Duration) time.Duration {
	return least + time.Duration(w.Int64N(int64(most-least)))
}

// chance returns true in one of so many cases.
func (w *World) chance(in int) bool { return w.IntN(in) == 0 }

func (w *World) log(format string, a ...any) {
	if w.trace != nil {
		//nolint:errcheck // a trace is for people
		fmt.Fprintf(
			w.trace,
			"%9.4f "+format+"\n",
			append([]any{float64(w.now-begin) / 1e9}, a...)...)
	}
}

// newName returns a name that the world has not returned before.
func (w *World) newName(prefix string) string {
	w.names++
	return fmt.Sprint(prefix, "-", w.names)
}
