package gateway

import (
	"context"
	"errors"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// fullRetryAfter is when to retry if the hook has no room for another user.
const fullRetryAfter = time.Minute

func (g *Gateway) doNotDisturb(ctx context.Context, user invitation.User, q wire.DoNotDisturb) wire.Reply {
	switch state, err := g.config.DoNotDisturb(ctx, user, q.Set); {
	case err == nil:
		return wire.Reply{Body: wire.DoNotDisturbState{State: state}}
	case errors.Is(err, invitation.LimitExceeded):
		return wire.Reply{Error: invitation.LimitExceeded, RetryAfter: fullRetryAfter}
	}
	return wire.Reply{Error: invitation.Unavailable}
}
