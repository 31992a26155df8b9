package gateway

import (
	"context"

	"github.com/ringfleet/ringfleet/invitation"
)

// ConnectionEvent tells [Config.OnConnection] that a device has logged in, or that its connection has ended.
type ConnectionEvent struct {
	User   invitation.User
	Device invitation.Device
	// Session is the Session of the connection's auth.Identity.
	Session string
	// Connection is the same in both events of a connection, and unique on this node. A device that reconnects can have
	// two connections for a while, and their events can come in any order.
	Connection uint64
	// Connected is true after the login, and false after the end.
	Connected bool
	// End is the reason for which the node has closed the connection. It is 0 if the connection was lost.
	End invitation.End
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
