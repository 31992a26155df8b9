package gateway

import (
	"context"
	"errors"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// History returns a page of the user's history: the first for an empty token. It takes 3 s at most.
//
// The errors are as for [Local.Missed], and InvalidArgument for a malformed token.
func (l *Local) History(ctx context.Context, token string) (invitation.HistoryPage, error) {
	answer, err := requestLocal[wire.History](ctx, l, wire.HistoryQuery{Token: token})
	return answer.Page, err
}

func (g *Gateway) history(ctx context.Context, user invitation.User, q wire.HistoryQuery) wire.Reply {
	switch page, err := g.config.History(ctx, user, q.Token); {
	case err == nil:
		return wire.Reply{Body: wire.History{Page: page}}
	case errors.Is(err, invitation.InvalidArgument):
		return wire.Reply{Error: invitation.InvalidArgument}
	}
	return wire.Reply{Error: invitation.Unavailable}
}
