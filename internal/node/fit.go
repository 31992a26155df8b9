package node

import (
	"github.com/ringfleet/ringfleet/gateway"
	"github.com/ringfleet/ringfleet/invitation/session"
)

// fitGateway raises the limits of a connection, so that one device can have as many calls as a user may have. It
// changes only limits that have their default values.
func fitGateway(g *gateway.Config, users session.Config) {
	calls := users.MaxIncoming + users.MaxOutgoing
	defaults := gateway.Config{}.WithDefaults()
	for _, limit := range []struct {
		value           *int
		standard, needs int
	}{
		{&g.Backlog, defaults.Backlog, gateway.FramesPerCall * calls},
		{&g.FrameBurst, defaults.FrameBurst, gateway.FramesPerCall * calls},
		{&g.FrameRate, defaults.FrameRate, calls / 2},
	} {
		if *limit.value == 0 || *limit.value == limit.standard {
			*limit.value = max(limit.standard, limit.needs)
		}
	}
}
