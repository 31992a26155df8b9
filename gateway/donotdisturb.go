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

// DoNotDisturb replaces the user's do-not-disturb with set, unless set is nil, and returns the state after that. It
// takes 3 s at most.
//
// The errors are as for [Local.Missed], and InvalidArgument for a response that is too long or malformed. After
// Unavailable a set may or may not have taken effect.
func (l *Local) DoNotDisturb(ctx context.Context, set *invitation.Busy) (invitation.Busy, error) {
	answer, err := requestLocal[wire.DoNotDisturbState](ctx, l, wire.DoNotDisturb{Set: set})
	return answer.State, err
}

func (g *Gateway) doNotDisturb(ctx context.Context, user invitation.User, q wire.DoNotDisturb) wire.Reply {
	switch state, err := g.config.DoNotDisturb(ctx, user, q.Set); {
	case err == nil:
		return wire.Reply{Body: wire.DoNotDisturbState{State: state}}
	case errors.Is(err, invitation.LimitExceeded):
		return wire.Reply{Error: invitation.LimitExceeded, RetryAfter: fullRetryAfter}
	}
	return wire.Reply{Error: invitation.Unavailable}
}
