package storage

import (
	"context"
	"errors"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// Register registers the handlers of the API's HistoryService. All nodes share the database, so the node that receives
// a request handles it. members returns the names of all nodes.
func (s *Storage) Register(nodes *rpc.Nodes, members func() []string) {
	s.nodes, s.members = nodes, members
	rpc.Handle(nodes, rpc.ListHistory, s.listHistory, rpc.ReadOnly)
	rpc.Handle(nodes, rpc.EraseUser, s.eraseUser)
	rpc.Handle(nodes, rpc.EraseUserHere, s.eraseUserHere, rpc.Idempotent)
}

func (s *Storage) listHistory(ctx context.Context, r *apipb.ListHistoryRequest) (*apipb.ListHistoryResponse, error) {
	if !s.KeepsHistory() {
		return nil, apierror.New(connect.CodeFailedPrecondition, "this node keeps no history: set %s",
			setting.Name("HistoryRetention"))
	}
	id, _ := invitation.ParseID(r.GetInvitationId()) // it is valid or empty
	records, next, err := s.page(ctx, sqlstore.Query{
		User: invitation.User(r.GetUser()), Side: invitation.Side(r.GetSide()), Unanswered: r.GetUnanswered(),
		Since: rpc.TimeOf(r.GetSinceTimeMs()), Until: rpc.TimeOf(r.GetUntilTimeMs()), Limit: int(r.GetPageSize()),
		UserPrefix: r.GetUserPrefix(), ID: id, Tag: r.GetTag(),
	}, r.GetPageToken())
	if errors.Is(err, invitation.InvalidArgument) {
		return nil, apierror.Call(invitation.InvalidArgument, "page_token: want the next_page_token of the page before")
	}
	if err != nil {
		return nil, s.unavailable(err)
	}
	out := &apipb.ListHistoryResponse{NextPageToken: next, UserPrefix: r.GetUserPrefix()}
	for i := range records {
		out.Records = append(out.Records, recordMessage(&records[i], invitation.User(r.GetUser())))
	}
	return out, nil
}

// unavailable logs an error of the store, and returns the API's error for it, which names no host or file.
func (s *Storage) unavailable(err error) error {
	s.config.Logger.Warn("API request failed in the store", "error", err)
	if refusal := refusalIn(err); refusal != nil {
		return apierror.Unavailable("%v", refusal)
	}
	return apierror.Unavailable("the database did not answer: retry")
}

func recordMessage(r *sqlstore.Record, user invitation.User) *apipb.HistoryRecord {
	out := &apipb.HistoryRecord{
		Invitation: &apipb.Invitation{
			Id: r.ID.String(), Uuid: r.ID.UUID(), Caller: string(r.Caller), CallerDevice: string(r.CallerDevice),
			Callee: string(r.Callee), CalleeDevice: string(r.CalleeDevice), ChannelId: r.ChannelID, Group: r.Group,
			Stage: apipb.Stage_STAGE_ENDED, Outcome: apipb.Outcome(r.Outcome), Reason: clientpb.Reason(r.Reason),
			LocalState: clientpb.LocalInvitationState(r.Local), LocalError: clientpb.LocalInvitationError(r.LocalCode),
			SentTimeMs: rpc.TimeMs(r.Sent), EndedTimeMs: rpc.TimeMs(r.Ended), Video: r.Video, Missed: r.Unanswered,
			Team: r.Team, Tag: r.Tag, Address: string(r.Address),
			CallerName: r.CallerProfile.Name, CallerPicture: r.CallerProfile.Picture,
			CalleeName: r.CalleeProfile.Name, CalleePicture: r.CalleeProfile.Picture,
		},
		Unanswered: r.Unanswered, RingMs: rpc.DurationMs(r.Ring), Merged: r.Merged, Members: wire.MemberMessages(r.Members),
		CallerQuality: wire.QualityMessage(r.CallerQuality), CalleeQuality: wire.QualityMessage(r.CalleeQuality),
		CallerMediaMs: optionalMs(r.CallerMediaTime), CalleeMediaMs: optionalMs(r.CalleeMediaTime),
	}
	if !r.CallID.IsZero() {
		out.CallId = r.CallID.String()
		out.CallerTalkMs, out.CalleeTalkMs = rpc.DurationMs(r.CallerTalk), rpc.DurationMs(r.CalleeTalk)
	}
	if !r.RecordID.IsZero() {
		out.RecordId = r.RecordID.String()
	}
	switch user {
	case "": // must not match an erased caller or callee
	case r.Caller:
		out.Side = clientpb.Side_SIDE_CALLER
	case r.Callee:
		out.Side = clientpb.Side_SIDE_CALLEE
	}
	if c := r.Call; c != nil {
		out.Call = &apipb.EndedCall{
			TalkMs: rpc.DurationMs(c.Talk), Reason: clientpb.CallEndReason(c.Reason), EndedBy: clientpb.Side(c.By),
			EndedTimeMs: rpc.TimeMs(r.CallEnded), UnconfirmedMs: rpc.DurationMs(r.Unconfirmed), TimeLimit: c.TimeLimit,
			Estimated: r.Estimated || c.Reason == invitation.CallLost, // older nodes have not marked a loss
			NoMedia:   c.NoMedia,
		}
		if r.Media != protocol.MediaResultUnknown {
			out.Call.Media = r.Media.String()
		}
	}
	return out
}

func optionalMs(d *time.Duration) *uint32 {
	if d == nil {
		return nil
	}
	return new(rpc.DurationMs(*d))
}
