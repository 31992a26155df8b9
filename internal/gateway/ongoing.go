package gateway

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// handOverTime is how long the calls of a restarted app may take to arrive from its earlier node.
const handOverTime = 500 * time.Millisecond

func (g *Gateway) ongoingCalls(ctx context.Context, user invitation.User) wire.Reply {
	calls, err := g.config.OngoingCalls(ctx, user)
	if err != nil {
		return wire.Reply{Error: invitation.Unavailable}
	}
	return wire.Reply{Body: wire.OngoingCalls{Calls: calls}}
}
