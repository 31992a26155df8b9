package calllog

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/storage"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// A deletion is kept wherever the calls are kept. In the table Log.deleted, the key of a user has the time up to which
// the log is cleared. Each deleted call has a key of its own, so that two nodes never overwrite each other's deletions.

// keySeparator is in no user id.
const keySeparator = "\x00"

func callKey(user, id string) string { return user + keySeparator + id }

func userOf(key string) invitation.User {
	user, _, _ := strings.Cut(key, keySeparator)
	return invitation.User(user)
}

// deletionKept outlasts an outcome in memory, even if a correction has renewed that outcome.
func (l *Log) deletionKept() time.Duration { return 2*l.config.Linger + clockSlack }

// Delete implements gateway.Config.DeleteCalls. It marks only calls that the user has, so invented ids take no room.
func (l *Log) Delete(ctx context.Context, user invitation.User, device invitation.Device, d invitation.Deletion) error {
	now := l.config.WallClock()
	if d.Until.After(now) { // a device whose clock is ahead must not hide the next calls
		d.Until = now
	}
	calls, err := l.findInMemory(ctx, user, device, d.IDs)
	if err != nil {
		return err
	}
	calls, err = l.config.Storage.MarkDeleted(ctx, user, d, calls)
	if err != nil || len(l.inMemory) == 0 {
		return err
	}
	request := &peerpb.DeletedCalls{User: string(user), UntilMs: max(d.Until.UnixMilli(), 0)}
	for _, c := range calls {
		if now.Sub(c.Ended) < l.deletionKept() {
			request.Ids = append(request.Ids, c.ID.String())
		}
	}
	_, err = l.askOwner(ctx, rpc.MarkDeleted, request)
	return err
}

// findInMemory returns the user's missed calls among ids. A call may be in the result twice.
func (l *Log) findInMemory(
	ctx context.Context, user invitation.User, device invitation.Device, ids []invitation.ID,
) (found []sqlstore.Position, err error) {
	if len(ids) == 0 {
		return nil, nil
	}
	for _, list := range l.inMemory {
		calls, err := list(ctx, user, device)
		if err != nil {
			return nil, err
		}
		for _, c := range calls {
			if slices.Contains(ids, c.ID) {
				found = append(found, sqlstore.Position{Ended: c.Ended, ID: c.ID})
			}
		}
	}
	return found, nil
}

// askOwner sends a request to the owner of its user.
func (l *Log) askOwner(ctx context.Context, method string, r *peerpb.DeletedCalls) (*peerpb.DeletedCalls, error) {
	response, err := l.nodes.DoAt(ctx, l.owner(invitation.User(r.GetUser())), method, r)
	deleted, _ := response.(*peerpb.DeletedCalls)
	return deleted, err
}

// markDeletedHere handles [rpc.MarkDeleted].
func (l *Log) markDeletedHere(_ context.Context, r *peerpb.DeletedCalls) (*peerpb.DeletedCalls, error) {
	expires := time.Now().Add(l.deletionKept())
	for _, id := range r.GetIds() {
		l.deleted.Put(replica.Entry[int64]{Key: callKey(r.GetUser(), id), Expires: expires})
	}
	if r.GetUntilMs() > 0 {
		l.deleted.Put(replica.Entry[int64]{Key: r.GetUser(), Value: r.GetUntilMs(), Expires: expires})
	}
	return &peerpb.DeletedCalls{}, nil
}

// findDeletedHere handles [rpc.FindDeleted].
func (l *Log) findDeletedHere(_ context.Context, r *peerpb.DeletedCalls) (*peerpb.DeletedCalls, error) {
	cleared, _ := l.deleted.Get(r.GetUser())
	found := &peerpb.DeletedCalls{UntilMs: cleared.Value}
	for _, id := range r.GetIds() {
		if _, ok := l.deleted.Get(callKey(r.GetUser(), id)); ok {
			found.Ids = append(found.Ids, id)
		}
	}
	return found, nil
}

// withoutDeleted filters a query of the nodes' memory. The history filters its own results.
func (l *Log) withoutDeleted(list storage.MissedFunc) storage.MissedFunc {
	return func(ctx context.Context, user invitation.User, device invitation.Device) ([]invitation.MissedCall, error) {
		calls, err := list(ctx, user, device)
		if err != nil || len(calls) == 0 {
			return calls, err
		}
		request := &peerpb.DeletedCalls{User: string(user)}
		for _, c := range calls {
			request.Ids = append(request.Ids, c.ID.String())
		}
		deleted, err := l.askOwner(ctx, rpc.FindDeleted, request)
		if err != nil {
			return nil, err
		}
		return slices.DeleteFunc(calls, func(c invitation.MissedCall) bool {
			return c.Ended.UnixMilli() <= deleted.GetUntilMs() || slices.Contains(deleted.GetIds(), c.ID.String())
		}), nil
	}
}
