package gateway

import (
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
)

// loginQueues paces the logins of a node.
//
// A client that understands Queued frames waits twice. It waits in checks until its login is authenticated, in the
// order of arrival, because anybody can claim anything before that. Then it waits in attaches, by its rank, until the
// backend has time for it. checks is faster than attaches, so most logins wait where their rank counts.
//
// All other clients wait in untold for a few seconds at most, and so does each TLS handshake.
type loginQueues struct {
	untold, checks, attaches turnQueue

	callees callees
	bytes   atomic.Int64 // of the Login frames in checks and attaches
}

const (
	// A batch of untold has this many turns for each processor. With TLS they are about 5 ms of work.
	untoldPerProcessor = 8
	// A batch of attaches has this many turns for each processor. They are about 5 ms of work in the cluster.
	attachesPerProcessor = 32
	// checksPerAttach is how many tokens the gateway may check for each device that it attaches.
	checksPerAttach = 4
	// maxBatchPause limits the wait for a probe, so that devices can still log in while an actor blocks.
	maxBatchPause = time.Second
	// maxLoginLag is the lag of other nodes above which attaches slow down. It is well below the delay at which new calls
	// are rejected.
	maxLoginLag = 40 * time.Millisecond
	// maxLagPause limits the pause for a lag, because the measurement may be old. Batches at this interval still leave
	// most of the CPU time for the queues to empty.
	maxLagPause = 250 * time.Millisecond
)

// startLoginQueues sets the pace of the queues.
func (g *Gateway) startLoginQueues(processors int) {
	start := func(q *turnQueue, perProcessor int) {
		q.batch, q.left = perProcessor*processors, perProcessor*processors
		q.awaitQueues = func() { g.awaitQueues(maxBatchPause) }
	}
	q := &g.logins
	start(&q.untold, untoldPerProcessor)
	start(&q.checks, checksPerAttach*attachesPerProcessor)
	start(&q.attaches, attachesPerProcessor)

	var checked ratelimit.Bucket // guarded by the mutex of checks
	checkLimit := ratelimit.Limit{PerSecond: checksPerAttach * float64(g.config.LoginRate), Burst: g.config.LoginRate}
	q.checks.count = func() time.Duration { return checked.Take(time.Duration(g.now()), 1, checkLimit) }
	q.attaches.count = func() time.Duration { return g.admission.countQueuedLogin(g.now()) }
	q.attaches.pause = func() time.Duration {
		if lag := g.backend.Lag(); lag > maxLoginLag {
			return min(lag/2, maxLagPause)
		}
		return 0
	}
}

// LoginsWait reports whether any login waits. [Gateway.Called] can then give an idle device a better place, even if
// that device connects later.
func (g *Gateway) LoginsWait() bool {
	return !g.logins.attaches.isEmpty() || !g.logins.checks.isEmpty()
}

// lengths returns the number of waiting connections for each value of the metric's label "place".
func (q *loginQueues) lengths() map[string]int {
	return map[string]int{
		"untold":          q.untold.len(rankIdle),
		"unauthenticated": q.checks.len(rankIdle),
		"call":            q.attaches.len(rankCall),
		"active":          q.attaches.len(rankActive),
		"idle":            q.attaches.len(rankIdle),
	}
}
