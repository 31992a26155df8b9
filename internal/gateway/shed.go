package gateway

import (
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// A shedder measures the node's queueing delay, and rejects new sends while that is too long. A call costs ten times as
// much as its rejection, so without this a node that gets twice as much work as it can handle would finish hardly any
// call in time. Messages of calls that have begun are never rejected.
//
// It measures the delay with [Gateway.probe]. It has one probe at a time, and only while clients send invitations.
type shedder struct {
	limit time.Duration // the highest acceptable delay; 0 or less: no limit
	send  func()        // sends a probe, after which probeReturned is called

	probing    atomic.Bool  // a probe is under way
	sentAt     atomic.Int64 // when the last probe was sent
	returnedAt atomic.Int64 // when the last probe returned
	delay      atomic.Int64 // of the last probe that returned
	lateSince  atomic.Int64 // since when every probe was over the limit; 0: the last probe was in time
	shedUntil  atomic.Int64 // until this time, sends are rejected without waiting for shedAfter

	rejected atomic.Uint64
}

const (
	// probeEvery is the time between two probes.
	probeEvery = 10 * time.Millisecond
	// shedAfter is how long the delay has to be over the limit before sends are rejected. A garbage collection or a short
	// burst is not an overload.
	shedAfter = 100 * time.Millisecond
	// recently is how long a measured delay stays valid. For the same time after a rejection, further sends are rejected
	// without waiting for shedAfter.
	recently = time.Second
)

// rejects reports whether to reject a new send. It sends a probe if one is due.
func (s *shedder) rejects(now mono.Time) bool {
	over := s.overloaded(now)
	if over {
		s.rejected.Add(1)
	}
	return over
}

// overloaded is like rejects, but does not count a rejection.
func (s *shedder) overloaded(now mono.Time) bool {
	if s.limit <= 0 {
		return false
	}
	if began := mono.Time(s.sentAt.Load()); now >= began.Add(probeEvery) && s.probing.CompareAndSwap(false, true) {
		s.sentAt.Store(int64(now))
		s.send()
	}
	if s.currentDelay(now) <= s.limit {
		return false
	}
	if now > mono.Time(s.shedUntil.Load()) {
		since := s.lateSince.Load()
		if since == 0 {
			since = s.sentAt.Load()
		}
		if now < mono.Time(since).Add(shedAfter) {
			return false
		}
	}
	s.shedUntil.Store(int64(now.Add(recently)))
	return true
}

// currentDelay returns the delay of the last probe if that probe was recent. If the current probe has been in flight
// for longer, it returns that time instead.
func (s *shedder) currentDelay(now mono.Time) time.Duration {
	var found, waits time.Duration
	came, began := mono.Time(s.returnedAt.Load()), mono.Time(s.sentAt.Load())
	if now < came.Add(recently) {
		found = time.Duration(s.delay.Load())
	}
	if came < began {
		waits = now.Sub(began)
	}
	return max(found, waits)
}

// probeReturned records the delay of a probe.
func (s *shedder) probeReturned(now mono.Time) {
	began := s.sentAt.Load()
	delay := now.Sub(mono.Time(began))
	switch {
	case delay <= s.limit:
		s.lateSince.Store(0)
	case s.lateSince.Load() == 0:
		s.lateSince.Store(began)
	}
	s.delay.Store(int64(delay))
	s.returnedAt.Store(int64(now))
	s.probing.Store(false)
}

// Busy reports whether to reject a request with UNAVAILABLE, because it is a new send and the queueing delay exceeds
// Config.MaxDelay. A repeated send is never rejected, because the first one may have been accepted. Call it once for
// each request, because it counts rejections. Call it also for requests that do not come from a connection of this
// gateway.
func (g *Gateway) Busy(call *protocol.Call) bool {
	if call.Request != protocol.Send || call.Resumed != nil {
		return false
	}
	if g.backendLate(call.Callee) {
		g.shed.rejected.Add(1)
		return true
	}
	return g.shed.rejects(g.now())
}

// backendLate reports whether the backend is too far behind for a new call. A round trip passes the queues of two
// nodes.
func (g *Gateway) backendLate(callee invitation.User) bool {
	return g.shed.limit > 0 && g.backend.Delay(callee) > 2*g.shed.limit
}

// Overloaded reports whether new sends are rejected now. A backend uses it to hold back repeated sends of invitations
// that nobody else knows, because [Gateway.Busy] lets all repeated sends pass.
func (g *Gateway) Overloaded() bool { return g.shed.overloaded(g.now()) || g.backendLate("") }

// startShedding sets how the shedder sends its probes.
func (g *Gateway) startShedding() {
	returned := func() { g.shed.probeReturned(g.now()) }
	g.shed.limit = g.config.MaxDelay
	g.shed.send = func() { g.probe(returned) }
}
