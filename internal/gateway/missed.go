package gateway

import (
	"context"
	"slices"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

func (g *Gateway) deleteTask(user invitation.User, device invitation.Device, q wire.MissedQuery) task {
	badIDs := len(q.Delete.IDs) > invitation.MaxDeletedCalls || slices.Contains(q.Delete.IDs, invitation.ID{})
	return task{
		name: "deleting calls", empty: wire.Missed{}, enabled: g.config.DeleteCalls != nil,
		invalid: badIDs || !q.MarkSeen.IsZero(), timeout: changeTimeout,
		run: func(ctx context.Context) wire.Reply {
			if g.config.DeleteCalls(ctx, user, device, *q.Delete) != nil {
				return wire.Reply{Error: invitation.Unavailable}
			}
			return wire.Reply{Body: wire.Missed{}}
		},
	}
}

func (g *Gateway) missed(
	ctx context.Context, user invitation.User, device invitation.Device, q wire.MissedQuery,
) wire.Reply {
	if !q.MarkSeen.IsZero() && g.config.MarkSeen(ctx, user, q.MarkSeen) != nil {
		return wire.Reply{Error: invitation.Unavailable}
	}
	hook := g.config.Missed
	if q.ByUser && g.config.Unanswered != nil {
		hook = g.config.Unanswered
	}
	found, err := hook(ctx, user, device)
	if err != nil {
		return wire.Reply{Error: invitation.Unavailable}
	}
	if q.ByUser { // the slice belongs to the hook
		found = slices.DeleteFunc(slices.Clone(found), invitation.MissedCall.AnsweredElsewhere)
	}
	return wire.Reply{Body: wire.Missed{Calls: found[:min(len(found), invitation.MaxMissedCalls)]}}
}
