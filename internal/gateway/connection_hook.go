package gateway

import (
	"context"

	"github.com/ringfleet/ringfleet/invitation"
)

// ConnectionEvent is the argument of [Config.OnConnection]. The type of this name in package ringfleet explains the
// fields.
type ConnectionEvent struct {
	User       invitation.User
	Device     invitation.Device
	Session    string
	Connection uint64
	Connected  bool
	End        invitation.End
}

// reportLocked calls Config.OnConnection for a device that was welcomed. Holding mu keeps the two events in order.
func (c *conn) reportLocked(connected bool) {
	g := c.g
	if g.config.OnConnection == nil || !c.welcomed {
		return
	}
	e := ConnectionEvent{
		User: c.user, Device: c.device, Session: c.token.sessionID(), Connection: c.id, Connected: connected, End: c.end,
	}
	g.reports.start(c.id, func() {
		ctx, cancel := context.WithTimeout(context.Background(), g.config.HookTimeout)
		defer cancel()
		g.contain("panic in OnConnection", func() { g.config.OnConnection(ctx, e) })
	})
}

// awaitReports lets the program learn of the last disconnects before it exits. It waits for one HookTimeout at most,
// because the rest of the node's shutdown must not suffer from a hook that hangs.
func (g *Gateway) awaitReports(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, g.config.HookTimeout)
	defer cancel()
	for _, done := range append(g.reports.running(), g.closings.running()...) {
		select {
		case <-done:
		case <-ctx.Done():
			return
		}
	}
}
