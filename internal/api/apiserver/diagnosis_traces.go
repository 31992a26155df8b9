package apiserver

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/api/explain"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// This file adds the traces of attempts and pushes to an explanation.

// sameCallMs is how long before an invitation was sent a trace with its id still belongs to it. An older trace is about
// an earlier call, whose key the caller has used again.
const sameCallMs = 60_000

// belongsTo reports whether a trace with the given id, callee and time is about an invitation.
func belongsTo(i *apipb.Invitation, id, callee string, timeMs uint64) bool {
	return id == i.GetId() && callee == i.GetCallee() && timeMs+sameCallMs >= i.GetSentTimeMs()
}

// attempts returns the traces of the attempts from and to a user, or only those with q.id. It may return nil.
func (q *inquiry) attempts(ctx context.Context, user string) *peerpb.AttemptList {
	return ask[peerpb.AttemptList](ctx, q, "the stopped calls", Target{Here: true}, rpc.ListAttempts,
		&peerpb.AttemptQuery{User: user, InvitationId: q.id, SinceTimeMs: q.since, UntilTimeMs: q.until})
}

// stoppedCallee returns the user to explain if q.id names only a stopped attempt, and otherwise "".
func (q *inquiry) stoppedCallee(ctx context.Context) string {
	if _, err := invitation.ParseID(q.id); err != nil {
		return ""
	}
	for _, a := range q.attempts(ctx, "").GetAttempts() {
		if !a.GetUnacknowledged() {
			return cmp.Or(a.GetCallee(), a.GetCaller())
		}
	}
	return ""
}

// addAttempts adds each attempt to the report of its invitation, or else to the stopped calls.
func (q *inquiry) addAttempts(ctx context.Context, user string, out *apipb.ExplainResponse) {
	list := q.attempts(ctx, user)
	reports := slices.Concat(out.GetCalls(), out.GetOutgoingCalls(), out.GetFailedOutgoingCalls())
	omitted := false
	for _, a := range list.GetAttempts() {
		known := slices.IndexFunc(reports, func(r *apipb.CallReport) bool {
			i := r.GetInvitation()
			isLaterCall := i.GetEndedTimeMs() != 0 && a.GetTimeMs() > i.GetEndedTimeMs()+sameCallMs
			return belongsTo(i, a.GetInvitationId(), a.GetCallee(), a.GetTimeMs()) && !isLaterCall
		})
		stopped := &out.StoppedOutgoingCalls
		if a.GetCallee() == user {
			stopped = &out.StoppedCalls
		}
		switch {
		case known >= 0:
			explain.AddAttempt(reports[known], a)
		case a.GetUnacknowledged():
		case len(*stopped) < q.limit():
			*stopped = append(*stopped, explain.Stopped(a))
		default:
			omitted = true
		}
	}
	if omitted {
		q.missing = append(q.missing, "This answer lacks earlier stopped calls: ask about a day or a time.")
	}
	q.missing = append(q.missing, explain.Incomplete(list, time.Now())...)
}

// reports explains invitations. It adds the stored push records to the records from the nodes' memory.
func (q *inquiry) reports(
	ctx context.Context, calls []*apipb.Invitation, recent []*apipb.PushRecord,
) (reports []*apipb.CallReport) {
	if len(calls) == 0 {
		return nil
	}
	query := new(peerpb.SavedPushQuery)
	for _, i := range calls {
		query.InvitationIds = append(query.InvitationIds, i.GetId())
	}
	saved := ask[apipb.ListPushesResponse](ctx, q, "the stored pushes", Target{Here: true}, rpc.ListSavedPushes, query)
	all := slices.Concat(recent, saved.GetPushes())
	slices.SortStableFunc(all, func(a, b *apipb.PushRecord) int { return cmp.Compare(a.GetTimeMs(), b.GetTimeMs()) })
	for _, i := range calls {
		var own []*apipb.PushRecord
		for _, p := range all {
			isSame := func(other *apipb.PushRecord) bool { return proto.Equal(p, other) }
			if belongsTo(i, p.GetInvitationId(), p.GetUser(), p.GetTimeMs()) && !slices.ContainsFunc(own, isSame) {
				own = append(own, p)
			}
		}
		i.Content, i.Response = "", ""
		reports = append(reports, explain.Report(i, own))
	}
	return reports
}
