package gateway

import (
	"context"
	"errors"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

func (g *Gateway) history(ctx context.Context, user invitation.User, q wire.HistoryQuery) wire.Reply {
	switch page, err := g.config.History(ctx, user, q.Token); {
	case err == nil:
		return wire.Reply{Body: wire.History{Page: page}}
	case errors.Is(err, invitation.InvalidArgument):
		return wire.Reply{Error: invitation.InvalidArgument}
	}
	return wire.Reply{Error: invitation.Unavailable}
}
