package gateway

import (
	"context"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// drainStep is the time between two batches of disconnects.
const drainStep = 50 * time.Millisecond

// StopAccepting rejects new connections. Existing connections stay open.
func (g *Gateway) StopAccepting() { g.draining.Store(true) }

// StartAccepting undoes StopAccepting. It must not be called after Shutdown.
func (g *Gateway) StartAccepting() { g.draining.Store(false) }

// DrainRate returns Config.DrainRate, or its default.
func (g *Gateway) DrainRate() int { return g.config.DrainRate }

// EndAll closes the existing connections as Shutdown does, but does not wait until the last one has closed.
func (g *Gateway) EndAll(ctx context.Context) error { return g.drain(ctx) }

// End closes one connection as Shutdown does. It does not block.
func (g *Gateway) End(conn uint64) {
	g.Deliver(conn, protocol.Down{Ending: new(g.shutdownEnding())})
}

// EndSlowly closes the existing connections at an even rate, within the given time. It closes at least leastRate
// connections a second. When ctx is done it leaves the remaining connections open, and returns the cause.
func (g *Gateway) EndSlowly(ctx context.Context, within time.Duration, leastRate int) error {
	list := g.conns.all()
	return g.endAtRate(ctx, list, max(float64(len(list))/within.Seconds(), float64(leastRate)))
}

// Shutdown rejects new connections, closes the existing ones with invitation.EndShutdown, and returns when the last one
// has closed. It spreads the disconnects over time (Config.DrainTime and DrainRate), because all clients reconnect to
// the other nodes. For this it uses at most two thirds of the time until the deadline of ctx. When ctx is done it drops
// the remaining connections and returns the cause. A second call waits as well.
func (g *Gateway) Shutdown(ctx context.Context) error {
	g.draining.Store(true)
	err := g.drain(ctx)
	if err == nil {
		err = g.waitEmpty(ctx)
	}
	for _, c := range g.conns.all() { // there are none left, unless ctx is done
		c.abort()
	}
	if g.visibility != nil {
		g.visibility.Close()
	}
	g.awaitReports(ctx)
	g.pollMu.Lock()
	defer g.pollMu.Unlock()
	for _, p := range g.pollers {
		p.stop()
	}
	g.pollers, g.noPoll = nil, true
	return err
}

// drain closes the connections batch by batch.
func (g *Gateway) drain(ctx context.Context) error {
	list := slices.DeleteFunc(g.conns.all(), receiver.ending)
	rate := float64(g.config.DrainRate)
	if spread := g.config.DrainTime.Seconds(); spread > 0 {
		rate = min(rate, float64(len(list))/spread)
	}
	if deadline, ok := ctx.Deadline(); ok {
		left := max(time.Until(deadline)*2/3, drainStep)
		rate = max(rate, float64(len(list))/left.Seconds())
	}
	return g.endAtRate(ctx, list, rate)
}

// endAtRate closes some connections, rate of them in each second.
func (g *Gateway) endAtRate(ctx context.Context, list []receiver, rate float64) error {
	batch := max(rate*drainStep.Seconds(), 1)
	ending := g.shutdownEnding()
	ticker := time.NewTicker(drainStep)
	defer ticker.Stop()
	for step, done := 1, 0; ; step++ {
		// The total is rounded, because a rounded batch could almost double the duration.
		due := min(int(float64(step)*batch), len(list))
		for _, c := range list[done:due] {
			c.deliver(protocol.Down{Ending: &ending})
		}
		if done = due; done == len(list) {
			return nil
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-ticker.C:
		}
	}
}

func (g *Gateway) shutdownEnding() protocol.Ending {
	return protocol.Ending{End: invitation.EndShutdown, RetryAfter: g.config.RetryAfter}
}

// waitEmpty waits until the last connection has closed.
func (g *Gateway) waitEmpty(ctx context.Context) error {
	g.emptyMu.Lock()
	if g.empty == nil {
		g.empty = make(chan struct{})
	}
	empty := g.empty
	g.emptyMu.Unlock()
	g.checkEmpty()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-empty:
		return nil
	}
}

// checkEmpty wakes waitEmpty after the last connection has closed.
func (g *Gateway) checkEmpty() {
	if !g.draining.Load() || g.admission.sockets.Load()+g.admission.local.Load() > 0 {
		return
	}
	g.emptyMu.Lock()
	defer g.emptyMu.Unlock()
	if g.empty != nil {
		select {
		case <-g.empty:
		default:
			close(g.empty)
		}
	}
}
