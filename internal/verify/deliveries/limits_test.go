package deliveries_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// limitedBound is the delay of a new event behind a rate limit, according to docs/backends/events.md.
	limitedBound = 5 * time.Second
	// callGap gives 40 events a second.
	callGap = 3 * time.Second / 40
)

// limitPlan has a receiver behind a rate limit, which may have been down before.
type limitPlan struct {
	Limiter limiter
	Takes   time.Duration
	Outage  answer // accepts: there is none
	Backlog int
}

// TestSearchLimits plays random plans with rate limits.
func TestSearchLimits(t *testing.T) {
	for seed := *from; seed < *from+*count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(seed, 2))
			p := limitPlan{
				Limiter: limiter{
					Kind: oneOf(r, nginx, roundsDown, sendsUnixTime), PerSecond: oneOf(r, 2, 2, 5, 20), Burst: oneOf(r, 0, 0, 5),
				},
				Takes:  oneOf(r, time.Millisecond, 20*time.Millisecond, 50*time.Millisecond),
				Outage: oneOf(r, accepts, accepts, refuses, http.StatusServiceUnavailable),
			}
			if p.Outage != accepts {
				p.Backlog = oneOf(r, 50, 2_000)
			}
			t.Logf("%+v", p)
			inBubble(t, 1, 100, p.Takes, p.play)
		})
	}
}

func (p limitPlan) play(w *world) {
	node := w.nodes()[0]
	w.receiver.set(func() { w.receiver.limiter = p.Limiter })
	if p.Outage != accepts {
		w.setOutage(p.Outage)
		for range p.Backlog {
			w.emit(node, accepts, callEnded)
		}
		time.Sleep(time.Minute)
		w.setOutage(accepts)
		// Full lists need this time at two thirds of the limit.
		w.wantAllWithin(waitingBound + time.Duration(p.Backlog)*15*time.Millisecond/time.Duration(p.Limiter.PerSecond))
	}

	waiting := len(w.emitted)
	w.receiver.set(func() { w.receiver.limiter.taken, w.receiver.limiter.refused = 0, 0 })
	for range 400 {
		w.emit(node, accepts, wholeCall...)
		time.Sleep(callGap)
	}
	w.wantAllWithin(limitedBound)
	for _, e := range w.emitted[waiting:] {
		if got, _ := w.receiver.arrivalOf(e.id); got.at.Sub(e.at) > limitedBound {
			w.t.Fatalf("%v has arrived after %v", e.event.Kind, got.at.Sub(e.at))
		}
	}
	w.receiver.set(func() {
		if l := w.receiver.limiter; l.refused > l.taken {
			w.t.Errorf("the limit has refused %d requests, and has taken only %d", l.refused, l.taken)
		}
	})
}

// wantAllWithin waits for a time, and then expects all events at the receiver, except for the bad events.
func (w *world) wantAllWithin(d time.Duration) {
	w.t.Helper()
	time.Sleep(d)
	missing := 0
	for _, e := range w.emitted {
		if _, arrived := w.receiver.arrivalOf(e.id); !arrived && e.answer == accepts {
			missing++
		}
	}
	if missing > 0 {
		w.t.Errorf("%d of %d events have not arrived within %v", missing, len(w.emitted), d)
	}
}

func TestThreeNodesShareARateLimit(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, 100, 5*time.Millisecond, func(w *world) {
		w.receiver.set(func() { w.receiver.limiter = limiter{Kind: nginx, PerSecond: 5} })
		for call := range 800 {
			w.emit(w.nodes()[call%3], accepts, wholeCall...)
			time.Sleep(callGap)
		}
		w.wantAllWithin(waitingBound)
	})
}

// The bad event uses up the limit, so no check gets through.
func TestABadEventBehindARateLimit(t *testing.T) {
	t.Parallel()
	for _, bad := range []answer{http.StatusServiceUnavailable, http.StatusInternalServerError, http.StatusBadRequest} {
		t.Run(bad.String(), func(t *testing.T) {
			inBubble(t, 1, 100, 5*time.Millisecond, func(w *world) {
				w.receiver.set(func() { w.receiver.limiter = limiter{Kind: nginx, PerSecond: 2} })
				for call := range 1_200 {
					a := accepts
					if call == 100 {
						a = bad
					}
					w.emit(w.nodes()[0], a, callEnded)
					time.Sleep(callGap)
				}
				bound := waitingBound
				if bad == http.StatusServiceUnavailable { // the node cannot tell its refusals from the limit's
					bound = mendedBound
				}
				w.wantAllWithin(bound)
			})
		})
	}
}

// One of five servers behind a load balancer answers 503. Any request may get through, so the node must not slow down.
func TestRandomRefusalsAreNoRateLimit(t *testing.T) {
	t.Parallel()
	for _, perStep := range []int{1, 50} {
		inBubble(t, 1, 100, 5*time.Millisecond, func(w *world) {
			w.receiver.set(func() { w.receiver.refusedShare = 0.2 })
			for range 600 {
				for range perStep {
					w.emit(w.nodes()[0], accepts, invitation.EventSent)
				}
				time.Sleep(100 * time.Millisecond)
			}
			w.wantAllWithin(newBound)
			prompt := 0
			for _, e := range w.emitted {
				if got, _ := w.receiver.arrivalOf(e.id); got.at.Sub(e.at) <= 250*time.Millisecond {
					prompt++
				}
			}
			if prompt < len(w.emitted)/2 {
				t.Errorf("only %d of %d events have arrived promptly", prompt, len(w.emitted))
			}
		})
	}
}

// A stream that has only the subject of call_ended rejects all other events.
func TestAReceiverThatTakesOnlyBills(t *testing.T) {
	t.Parallel()
	inBubble(t, 1, 100, time.Millisecond, func(w *world) {
		for range 150 {
			w.emit(w.nodes()[0], accepts, wholeCall...)
			w.receiver.set(func() {
				for _, e := range w.emitted[len(w.emitted)-3:][:2] {
					e.answer, w.receiver.byEvent[e.id] = http.StatusBadRequest, http.StatusBadRequest
				}
			})
			time.Sleep(callGap)
		}
		w.wantAllWithin(newBound)
	})
}

// The node has learned a gap of a second, which the receiver no longer needs.
func TestOrdersToWakePhonesDoNotWaitForEachOther(t *testing.T) {
	t.Parallel()
	inBubble(t, 1, 1, 5*time.Millisecond, func(w *world) {
		node := w.nodes()[0]
		w.receiver.set(func() { w.receiver.limiter = limiter{Kind: nginx, PerSecond: 1} })
		for range 30 {
			w.emit(node, accepts, callEnded)
		}
		time.Sleep(20 * time.Second)
		w.receiver.set(func() { w.receiver.limiter = limiter{} })
		waiting := len(w.emitted)
		for range 5 {
			w.emit(node, accepts, invitation.EventCalleeOffline)
		}
		time.Sleep(wakeBound)
		for i, e := range w.emitted[waiting:] {
			if _, arrived := w.receiver.arrivalOf(e.id); !arrived {
				t.Errorf("order %d has not arrived within %v", i, wakeBound)
			}
		}
	})
}
