package calllog

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/storage"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// A user's mark is the time up to which the user has seen the missed calls. It is kept wherever those calls are kept:
// in the memory of the user's owner and its successors for the linger, and in the history.

const (
	maxMarks     = 100_000
	markInterval = 10 * time.Millisecond
	// clockSlack is how far a mark may be ahead of this node's clock, because another node has timed the call.
	clockSlack = 2 * time.Second
)

// Connect replicates the marks, and registers the handlers. inMemory has this node's outcomes.
func (l *Log) Connect(g *replication.Group, nodes *rpc.Nodes, inMemory *outcomes.Store) {
	l.group, l.nodes, l.outcomes = g, nodes, inMemory
	l.marks, l.deleted = l.newMarks("seen"), l.newMarks("deleted")
	rpc.Handle(nodes, rpc.MarkDeleted, l.markDeletedHere, rpc.Idempotent)
	rpc.Handle(nodes, rpc.FindDeleted, l.findDeletedHere, rpc.Idempotent)
	rpc.Handle(nodes, rpc.RaiseSeen, l.raiseHere, rpc.Idempotent)
	rpc.Handle(nodes, rpc.NoteEntry, l.noteEntry, rpc.Idempotent)
}

// newMarks returns a table whose values only grow.
func (l *Log) newMarks(name string) *replica.Table[int64] {
	return replication.NewTable(l.group, replication.Spec[int64]{
		Name:   name,
		Encode: func(ms int64) ([]byte, error) { return strconv.AppendInt(nil, ms, 10), nil },
		Decode: func(data []byte, _ time.Duration) (int64, error) { return strconv.ParseInt(string(data), 10, 64) },
	}, replica.Config[int64]{
		Max: maxMarks, Interval: markInterval, Order: cmp.Compare[int64],
		Holders: func(e *replica.Entry[int64]) []string { return l.holders(userOf(e.Key)) },
	})
}

// holders returns the nodes that keep a user's mark, the owner first.
func (l *Log) holders(user invitation.User) []string {
	return l.group.Holders(invitation.ShardOf(user), replication.Copies)
}

// owner returns the first of the holders, or this node if it is in no cluster.
func (l *Log) owner(user invitation.User) string {
	if holders := l.holders(user); len(holders) > 0 {
		return holders[0]
	}
	return l.config.Self
}

// raiseHere handles [rpc.RaiseSeen].
func (l *Log) raiseHere(_ context.Context, r *peerpb.SeenMark) (*peerpb.SeenMark, error) {
	known, _ := l.marks.Get(r.GetUser())
	if r.GetUntilMs() > known.Value {
		expires := time.Now().Add(l.config.Linger + clockSlack)
		l.marks.PutNow(replica.Entry[int64]{Key: r.GetUser(), Value: r.GetUntilMs(), Expires: expires})
	}
	return &peerpb.SeenMark{UntilMs: max(known.Value, r.GetUntilMs())}, nil
}

// raise raises a user's mark in memory, and returns it.
func (l *Log) raise(ctx context.Context, user invitation.User, untilMs int64) (time.Time, error) {
	request := &peerpb.SeenMark{User: string(user), UntilMs: untilMs}
	response, err := l.nodes.DoAt(ctx, l.owner(user), rpc.RaiseSeen, request)
	mark, _ := response.(*peerpb.SeenMark)
	return time.UnixMilli(mark.GetUntilMs()), err
}

// MarkSeen implements gateway.Config.MarkSeen.
func (l *Log) MarkSeen(ctx context.Context, user invitation.User, until time.Time) error {
	ms := min(until.UnixMilli(), l.config.WallClock().Add(clockSlack).UnixMilli())
	if _, err := l.raise(ctx, user, ms); err != nil {
		return err
	}
	return l.config.Storage.MarkSeen(ctx, user, time.UnixMilli(ms))
}

// withSeen sets the field Seen in the results of a query. It reads the marks while the query runs, because the query
// may use up the time for the request.
func (l *Log) withSeen(list storage.MissedFunc) storage.MissedFunc {
	return func(ctx context.Context, user invitation.User, device invitation.Device) ([]invitation.MissedCall, error) {
		type mark struct {
			until time.Time
			err   error
		}
		inMemory, inStore := make(chan mark, 1), make(chan mark, 1)
		go func() {
			until, err := l.raise(ctx, user, 0)
			inMemory <- mark{until, err}
		}()
		go func() {
			until, err := l.config.Storage.SeenUntil(ctx, user)
			inStore <- mark{until, err}
		}()
		calls, err := list(ctx, user, device)
		// Wait even if there are no calls, because canceling a statement costs its connection to the database.
		recent, stored := <-inMemory, mark{}
		select {
		case stored = <-inStore:
		case <-ctx.Done():
			stored.err = context.Cause(ctx)
		}
		if err != nil || len(calls) == 0 {
			return calls, err
		}
		if recent.err != nil {
			return nil, recent.err
		}
		// The mark in memory is enough for the calls in memory, which are all that a query finds during an outage.
		oldest := calls[len(calls)-1].Ended
		if stored.err != nil && l.config.WallClock().Sub(oldest) > l.config.Linger+clockSlack {
			return nil, stored.err
		}
		for i := range calls {
			calls[i].Seen = !calls[i].Ended.After(recent.until) || !calls[i].Ended.After(stored.until)
		}
		return calls, nil
	}
}
