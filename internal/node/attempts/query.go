package attempts

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

const (
	// maxListed is how many attempts from a user, and how many to that user, each node and the store return. It is one
	// more than an explanation shows, so that the explanation can say that there are more.
	maxListed = rpc.MaxPage + 1
	// maxPushes bounds the push records of one answer.
	maxPushes = 2_000
	// listTimeout bounds the wait for the other nodes and the store.
	listTimeout = time.Second
)

// Members are the nodes of the cluster.
type Members interface {
	Names() []string
	ChangedWithin(d time.Duration) bool
}

// Register registers the handlers of the queries.
func (l *Log) Register(remote *rpc.Nodes, members Members) {
	rpc.Handle(remote, rpc.ListAttemptsHere, l.listHere, rpc.ReadOnly)
	rpc.Handle(remote, rpc.ListSavedPushes, l.listPushes, rpc.ReadOnly)
	rpc.Handle(remote, rpc.ListAttempts, func(ctx context.Context, q *peerpb.AttemptQuery) (*peerpb.AttemptList, error) {
		return l.list(ctx, remote, members, q), nil
	})
}

// list merges the answers of all nodes and of the store.
func (l *Log) list(
	ctx context.Context, remote *rpc.Nodes, members Members, q *peerpb.AttemptQuery,
) *peerpb.AttemptList {
	asking, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	nodes := members.Names()
	parts := make([]*peerpb.AttemptList, len(nodes)+1)
	var group sync.WaitGroup
	for i, name := range nodes {
		group.Go(func() {
			response, err := remote.DoAt(asking, name, rpc.ListAttemptsHere, q)
			if parts[i], _ = response.(*peerpb.AttemptList); err != nil || parts[i] == nil {
				parts[i] = &peerpb.AttemptList{UnreachedNodes: []string{name}}
			}
		})
	}
	parts[len(nodes)] = l.listSaved(asking, q)
	group.Wait()

	oldest, since := l.config.WallClock().Add(-l.retention()), q.GetSinceTimeMs()
	out := &peerpb.AttemptList{
		HasHistory: l.config.Store != nil, MembersChanged: members.ChangedWithin(keepTime),
		Expired: since != 0 && since < rpc.TimeMs(oldest),
	}
	var dropped uint64
	for _, part := range parts {
		proto.Merge(out, part)
		dropped = max(dropped, part.GetDroppedUntilTimeMs())
	}
	if out.DroppedUntilTimeMs = dropped; dropped < max(since, rpc.TimeMs(oldest)) {
		out.DroppedUntilTimeMs = 0
	}
	slices.SortFunc(out.Attempts, func(a, b *peerpb.Attempt) int {
		return cmp.Or(
			cmp.Compare(b.GetTimeMs(), a.GetTimeMs()), cmp.Compare(a.GetInvitationId(), b.GetInvitationId()),
			cmp.Compare(a.GetCallee(), b.GetCallee()), cmp.Compare(a.GetCause(), b.GetCause()),
			cmp.Compare(a.GetError(), b.GetError()),
		)
	})
	out.Attempts = slices.CompactFunc(out.Attempts, func(a, b *peerpb.Attempt) bool { return proto.Equal(a, b) })
	l.dropErased(ctx, out)
	return out
}

// dropErased removes the traces of erased users. A node that was cut off during an erasure still has them in its memory.
func (l *Log) dropErased(ctx context.Context, list *peerpb.AttemptList) {
	if l.config.Store == nil || list.GetStoreDown() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	var users []invitation.User
	for _, trace := range list.GetAttempts() {
		users = append(users, invitation.User(trace.GetCaller()), invitation.User(trace.GetCallee()))
	}
	erased, err := l.config.Store.ErasedAt(ctx, users)
	list.StoreDown = err != nil
	list.Attempts = slices.DeleteFunc(list.GetAttempts(), func(trace *peerpb.Attempt) bool {
		caller, callee := invitation.User(trace.GetCaller()), invitation.User(trace.GetCallee())
		return !timeOf(trace).After(erased[caller]) || !timeOf(trace).After(erased[callee])
	})
}

// everybodySince returns from when on a gap that may concern any user matters for a query. One caller can cause such a
// gap, so it must not mark all answers until it expires.
func (l *Log) everybodySince(q *peerpb.AttemptQuery) time.Time {
	if q.GetSinceTimeMs() != 0 {
		return rpc.TimeOf(q.GetSinceTimeMs())
	}
	return l.config.WallClock().Add(-keepTime)
}

// listHere answers from this node's memory.
func (l *Log) listHere(_ context.Context, q *peerpb.AttemptQuery) (*peerpb.AttemptList, error) {
	out := new(peerpb.AttemptList)
	age := time.Since(l.started)
	if age < keepTime && q.GetSinceTimeMs() <= rpc.TimeMs(l.config.WallClock().Add(-age)) {
		out.StartedNodes = []string{l.config.Self}
	}
	if l.config.Store == nil {
		out.DroppedUntilTimeMs = rpc.TimeMs(l.config.PushesDropped())
	}
	slot := sqlstore.SlotOf(invitation.User(q.GetUser()))

	l.mu.Lock()
	defer l.mu.Unlock()
	l.expire()
	if l.unsaved.failing {
		out.UnsavedNodes = []string{l.config.Self}
	}
	out.DroppedUntilTimeMs = max(out.DroppedUntilTimeMs, rpc.TimeMs(l.gaps[slot]))
	if until := l.gaps[sqlstore.EverySlot]; !until.Before(l.everybodySince(q)) {
		out.DroppedUntilTimeMs = max(out.DroppedUntilTimeMs, rpc.TimeMs(until))
	}
	others := 0 // the attempts of the user as a caller are bounded anyway
	for e := l.kept.Back(); e != nil; e = e.Prev() {
		trace := attemptIn(e)
		if !matches(q, trace) {
			continue
		}
		isOwn := trace.GetCaller() == q.GetUser()
		if !isOwn {
			others++
		}
		if isOwn || others <= maxListed {
			out.Attempts = append(out.Attempts, trace)
		}
	}
	return out, nil
}

func matches(q *peerpb.AttemptQuery, trace *peerpb.Attempt) bool {
	if id := q.GetInvitationId(); id != "" {
		return trace.GetInvitationId() == id
	}
	tooLate := q.GetUntilTimeMs() != 0 && trace.GetTimeMs() >= q.GetUntilTimeMs()
	return names(trace, q.GetUser()) && trace.GetTimeMs() >= q.GetSinceTimeMs() && !tooLate
}

// listSaved answers from the store.
func (l *Log) listSaved(ctx context.Context, q *peerpb.AttemptQuery) *peerpb.AttemptList {
	out := new(peerpb.AttemptList)
	if l.config.Store == nil {
		return out
	}
	for _, query := range storeQueries(q) {
		found, err := read[peerpb.Attempt](ctx, l.config.Store, query)
		if out.Attempts = append(out.Attempts, found...); err != nil {
			out.StoreDown = true
			return out
		}
	}
	gap, err := l.config.Store.TraceGap(ctx, invitation.User(q.GetUser()), l.everybodySince(q))
	out.DroppedUntilTimeMs, out.StoreDown = rpc.TimeMs(gap), err != nil
	return out
}

func storeQueries(q *peerpb.AttemptQuery) []sqlstore.TraceQuery {
	from := sqlstore.TraceQuery{Kind: sqlstore.TraceAttempt, Limit: maxListed}
	if id := q.GetInvitationId(); id != "" {
		from.Invitations = []string{id}
		return []sqlstore.TraceQuery{from}
	}
	from.Since, from.Until = rpc.TimeOf(q.GetSinceTimeMs()), rpc.TimeOf(q.GetUntilTimeMs())
	to := from
	from.Caller, to.Callee = invitation.User(q.GetUser()), invitation.User(q.GetUser())
	return []sqlstore.TraceQuery{from, to}
}

// listPushes returns the stored push records of some invitations, the oldest first.
func (l *Log) listPushes(ctx context.Context, q *peerpb.SavedPushQuery) (*apipb.ListPushesResponse, error) {
	if l.config.Store == nil || len(q.GetInvitationIds()) == 0 {
		return new(apipb.ListPushesResponse), nil
	}
	found, err := read[apipb.PushRecord](ctx, l.config.Store, sqlstore.TraceQuery{
		Kind: sqlstore.TracePush, Invitations: q.GetInvitationIds(), Limit: maxPushes,
	})
	if err != nil {
		return nil, apierror.Unavailable("the database did not answer")
	}
	slices.Reverse(found)
	return &apipb.ListPushesResponse{Pushes: found}, nil
}

// read returns the decoded traces of a query.
func read[T any, M interface {
	*T
	proto.Message
}](ctx context.Context, store Store, q sqlstore.TraceQuery) (found []*T, err error) {
	rows, err := store.Traces(ctx, q)
	for _, data := range rows {
		one := new(T)
		if err := proto.Unmarshal(data, M(one)); err != nil {
			return found, err
		}
		found = append(found, one)
	}
	return found, err
}
