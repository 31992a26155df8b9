package gateway

import (
	"context"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// Missed returns the calls that the device has missed, the newest first, at most [invitation.MaxMissedCalls]. It takes
// about a second at most.
//
// The error is an invitation.CallError. It is LimitExceeded above Config.LocalRate. It is Unavailable if the node is
// overloaded or another node was just lost, and the caller should then retry after a second. It is
// [errors.ErrUnsupported] without Config.Missed. Once the connection has ended it is the error of [Local.Say].
func (l *Local) Missed(ctx context.Context) ([]invitation.MissedCall, error) {
	answer, err := requestLocal[wire.Missed](ctx, l, wire.MissedQuery{})
	return answer.Calls, err
}

// Unanswered is [Local.Missed] for only the calls that the user did not answer on any device.
func (l *Local) Unanswered(ctx context.Context) ([]invitation.MissedCall, error) {
	answer, err := requestLocal[wire.Missed](ctx, l, wire.MissedQuery{ByUser: true})
	return answer.Calls, err
}

// MarkMissedSeen marks the missed calls that ended up to a time as seen, for all devices of the user. It takes 3 s at
// most. The errors are as for [Local.Missed].
func (l *Local) MarkMissedSeen(ctx context.Context, until time.Time) error {
	_, err := requestLocal[wire.Missed](ctx, l, wire.MissedQuery{ByUser: true, MarkSeen: until})
	return err
}

// DeleteCalls deletes calls from the missed and recent calls, for all devices of the user. It takes 3 s at most. The
// errors are as for [Local.Missed], and InvalidArgument for too many ids or a zero id.
func (l *Local) DeleteCalls(ctx context.Context, d invitation.Deletion) error {
	_, err := requestLocal[wire.Missed](ctx, l, wire.MissedQuery{Delete: &d})
	return err
}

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
