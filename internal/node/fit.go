package node

import (
	"github.com/ringfleet/ringfleet/gateway"
	"github.com/ringfleet/ringfleet/invitation/session"
)

// framesPerCall is how many frames about one invitation a device may have to send or receive in a burst, for example
// after it has reconnected. These frames are the request for its report, the repeated request, queries, and the views
// of the handshake.
const framesPerCall = 8

// fitGateway raises the limits of a connection, so that one device can have as many calls as a user may have. It
// changes only limits that have their default values.
func fitGateway(g *gateway.Config, users session.Config) {
	calls := users.MaxIncoming + users.MaxOutgoing
	defaults := gateway.Config{}.WithDefaults()
	for _, limit := range []struct {
		value           *int
		standard, needs int
	}{
		{&g.Backlog, defaults.Backlog, framesPerCall * calls},
		{&g.FrameBurst, defaults.FrameBurst, framesPerCall * calls},
		{&g.FrameRate, defaults.FrameRate, calls / 2},
	} {
		if *limit.value == 0 || *limit.value == limit.standard {
			*limit.value = max(limit.standard, limit.needs)
		}
	}
}
