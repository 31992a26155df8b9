package deliveries_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	"github.com/ringfleet/ringfleet/invitation"
)

var (
	from  = flag.Uint64("deliveries.from", 1, "the first seed")
	count = flag.Uint64("deliveries.count", testmain.Pick[uint64](8, 50), "the number of random plans")
)

// TestSearch plays random plans. A seed fixes the plan. The scheduler and the nodes' random waits still vary, so a rare
// fault may need several runs of its seed.
func TestSearch(t *testing.T) {
	for seed := *from; seed < *from+*count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			p := draw(seed)
			defer func() {
				if t.Failed() {
					t.Logf("%v\nto replay it: make deliveries DELIVERIESFLAGS='-deliveries.from %d -deliveries.count 1'", p, seed)
				}
			}()
			inBubble(t, p.Nodes, p.Batch, p.Takes, p.play)
		})
	}
}

// plan has an outage of the receiver, in which a backlog forms, and then a time of new calls.
type plan struct {
	seed         uint64
	Nodes, Batch int
	Takes        time.Duration
	Busy         bool // each node has a call every second

	Outage     answer
	OutageTime time.Duration
	Backlog    int
	Bad        []answer // each bad event gets one of them
	BadCount   int      // in the backlog
	BadRun     bool     // the bad events follow each other
	Restarts   int      // during the outage, and again after it
	FailsOnB   answer   // to node b, from the end of the outage
	NewBad     int
}

func (p plan) String() string {
	type fields plan
	return fmt.Sprintf("%+v", fields(p))
}

func oneOf[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func draw(seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 0))
	p := plan{
		seed: seed, Nodes: oneOf(r, 1, 3), Batch: oneOf(r, 100, 100, 100, 10, 1), Busy: r.IntN(2) == 0,
		Takes:      oneOf(r, time.Millisecond, 5*time.Millisecond, 20*time.Millisecond),
		Outage:     oneOf(r, refuses, http.StatusBadGateway, http.StatusInternalServerError, hangs, asksForPause),
		OutageTime: oneOf(r, 20*time.Second, 75*time.Second, 75*time.Second, 3*time.Minute, 17*time.Minute),
		Backlog:    oneOf(r, 0, 3, 50, 50, 1_000, 1_000, 5_000, 10_000),
		BadRun:     r.IntN(2) == 0, Restarts: oneOf(r, 0, 0, 1, 3), NewBad: oneOf(r, 0, 1, 2, 10),
	}
	if p.Nodes > 1 {
		p.FailsOnB = oneOf(r, accepts, accepts, http.StatusGone, refuses, hangs)
	}
	p.BadCount = oneOf(r, 0, min(p.Backlog, 1), p.Backlog/10, p.Backlog/2, max(p.Backlog-1, 0))
	for range 1 + r.IntN(2) {
		bad := oneOf(r, 400, 410, 422, 422, 404, 500, 503, hangs)
		p.Bad = append(p.Bad, bad)
		// These limits keep the bound below a few minutes, so that the judge has something to say.
		switch {
		case bad == hangs:
			p.BadCount = min(p.BadCount, 8)
		case bad == http.StatusGone:
			p.NewBad = min(p.NewBad, 2) // three in a row may disable the sink
		case !bad.rejects() && !p.Busy:
			p.BadCount = min(p.BadCount, 20)
		}
	}
	return p
}

var (
	pushedCall = []invitation.EventKind{invitation.EventSent, invitation.EventCalleeOffline}
	wholeCall  = []invitation.EventKind{invitation.EventSent, invitation.EventEnded, invitation.EventCallEnded}
)

func (p plan) play(w *world) {
	r := rand.New(rand.NewPCG(p.seed, 1))
	j := judge{world: w, plan: p}
	p.pass(w, r, 2*time.Second)

	w.setOutage(p.Outage)
	j.downAt = time.Now()
	p.fillBacklog(w, r)
	p.passWithRestarts(w, r, p.OutageTime)
	w.receiver.set(func() { w.receiver.outage, w.receiver.byNode["b"] = accepts, p.FailsOnB })
	j.upAt = time.Now()

	newBad := p.NewBad
	for range 12 {
		node := oneOf(r, w.nodes()...)
		if newBad > 0 && r.IntN(2) == 0 {
			newBad--
			w.emit(node, oneOf(r, p.Bad...), wholeCall...)
		} else {
			w.emit(node, accepts, oneOf(r, pushedCall, wholeCall)...)
		}
		p.pass(w, r, oneOf(r, 0, 10*time.Millisecond, time.Second, 8*time.Second))
	}
	if p.Restarts > 0 {
		p.passWithRestarts(w, r, time.Minute)
	}
	for j.end = len(w.emitted); j.isWaiting(); {
		p.pass(w, r, 5*time.Second)
	}
	j.checkDelays()
	j.checkRequestsInOutage()
	j.checkDisabled()

	w.receiver.set(func() { clear(w.receiver.byNode); clear(w.receiver.byEvent) })
	for _, node := range w.nodes() {
		node.stream.Enable("hook")
	}
	j.checkNothingIsLost()
	j.checkRepeats()
}

func (p plan) fillBacklog(w *world, r *rand.Rand) {
	places := r.Perm(p.Backlog)
	first := oneOf(r, 0, r.IntN(p.Backlog-p.BadCount+1))
	for i := range p.Backlog {
		isBad := places[i] < p.BadCount
		if p.BadRun {
			isBad = i >= first && i < first+p.BadCount
		}
		a := accepts
		if isBad {
			a = oneOf(r, p.Bad...)
		}
		w.emit(oneOf(r, w.nodes()...), a, invitation.EventCallEnded)
		time.Sleep(time.Millisecond / 4)
	}
}

// pass lets time pass. A busy world has calls meanwhile, but fewer in a long outage, to save processor time.
func (p plan) pass(w *world, r *rand.Rand, d time.Duration) {
	step := time.Second
	if d > 5*time.Minute {
		step = 10 * time.Second
	}
	for ; p.Busy && d >= step; d -= step {
		for _, node := range w.nodes() {
			w.emit(node, accepts, oneOf(r, pushedCall, wholeCall, wholeCall[:1], wholeCall[:1])...)
		}
		time.Sleep(step)
	}
	time.Sleep(d)
}

// passWithRestarts restarts some nodes. A node that has started with a slip has a call, and is then mended.
func (p plan) passWithRestarts(w *world, r *rand.Rand, d time.Duration) {
	part := d / time.Duration(p.Restarts+1)
	for range p.Restarts {
		p.pass(w, r, part)
		node := w.restart(oneOf(r, w.nodes()...), r.IntN(3) == 0, oneOf(r, noSlip, withoutID, otherCluster, shortAge))
		if node.slip != noSlip {
			time.Sleep(time.Second)
			w.emit(node, accepts, wholeCall...)
			p.pass(w, r, oneOf(r, time.Second, 15*time.Second))
			w.restart(node, r.IntN(3) == 0, noSlip)
		}
	}
	p.pass(w, r, part)
}
