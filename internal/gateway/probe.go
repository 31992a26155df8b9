package gateway

import "time"

// probe calls done after a probe has passed through the same queues as a client's message: the queue of a poller in the
// kernel, and the actors' queue. It does not block. After Shutdown, done may never be called.
func (g *Gateway) probe(done func()) {
	polled := done
	if s := g.config.Scheduler; s != nil {
		polled = func() { s.Enqueue(done) }
	}
	g.pollMu.Lock()
	g.probes++
	sent := len(g.pollers) > 0 && g.pollers[g.probes%uint(len(g.pollers))].probe(polled)
	g.pollMu.Unlock()
	if !sent {
		polled()
	}
}

// awaitQueues waits until one poller and the actors have handled their earlier input, but for at most maxWait.
func (g *Gateway) awaitQueues(maxWait time.Duration) {
	passed, timeout := make(chan struct{}), time.NewTimer(maxWait)
	defer timeout.Stop()
	g.probe(func() { close(passed) })
	select {
	case <-passed:
	case <-timeout.C:
	}
}
