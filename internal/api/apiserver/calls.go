package apiserver

import (
	"context"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

var _ apipbconnect.CallServiceHandler = calls{}

// calls implements CallService and CallLimitService.
type calls struct{ *Server }

// ListUserCalls implements apipbconnect.CallServiceHandler.
func (s calls) ListUserCalls(
	ctx context.Context, r *connect.Request[apipb.ListUserCallsRequest],
) (*connect.Response[apipb.ListUserCallsResponse], error) {
	to, err := targetOfUser("user", r.Msg.GetUser())
	if err != nil {
		return nil, err
	}
	return do[apipb.ListUserCallsResponse](ctx, s.Server, to, rpc.ListUserCalls, r)
}

// HangUp implements apipbconnect.CallServiceHandler.
func (s calls) HangUp(
	ctx context.Context, r *connect.Request[apipb.HangUpRequest],
) (*connect.Response[apipb.HangUpResponse], error) {
	to, err := targetOfUser("user", r.Msg.GetUser())
	if err != nil {
		return nil, err
	}
	if r.Msg.GetInvitationId() != "" {
		id, err := parseIDField(r.Msg.GetInvitationId())
		if err != nil {
			return nil, err
		}
		r.Msg.InvitationId = id.String()
	}
	if !invitation.ValidText(r.Msg.GetText(), invitation.MaxEndText) {
		return nil, invalid("text: want at most %d bytes of UTF-8", invitation.MaxEndText)
	}
	switch {
	case !r.Msg.GetEverybody():
	case r.Msg.GetInvitationId() == "":
		return nil, invalid("invitation_id: is required with everybody")
	case !s.config.EndsForAll():
		return nil, apierror.New(connect.CodeFailedPrecondition, "everybody: not all nodes of the cluster are upgraded")
	}
	return do[apipb.HangUpResponse](ctx, s.Server, to, rpc.HangUp, r)
}

// EndCalls implements apipbconnect.CallServiceHandler.
func (s calls) EndCalls(
	ctx context.Context, r *connect.Request[apipb.EndCallsRequest],
) (*connect.Response[apipb.EndCallsResponse], error) {
	to, err := targetOfUser("user", r.Msg.GetUser())
	if err != nil {
		return nil, err
	}
	hasID, hasTag := r.Msg.GetInvitationId() != "", r.Msg.GetTag() != ""
	switch {
	case hasID == hasTag:
		return nil, invalid("want either invitation_id or tag")
	case !invitation.ValidText(r.Msg.GetTag(), invitation.MaxTag):
		return nil, invalidTag()
	case !invitation.ValidText(r.Msg.GetText(), invitation.MaxEndText):
		return nil, invalid("text: want at most %d bytes of UTF-8", invitation.MaxEndText)
	case hasID:
		id, err := parseIDField(r.Msg.GetInvitationId())
		if err != nil {
			return nil, err
		}
		r.Msg.InvitationId = id.String()
	}
	return do[apipb.EndCallsResponse](ctx, s.Server, to, rpc.EndCalls, r)
}

// SetCallLimit implements apipbconnect.CallLimitServiceHandler.
func (s calls) SetCallLimit(
	ctx context.Context, r *connect.Request[apipb.SetCallLimitRequest],
) (*connect.Response[apipb.SetCallLimitResponse], error) {
	to, err := targetOfUser("user", r.Msg.GetUser())
	if err != nil {
		return nil, err
	}
	id, err := parseIDField(r.Msg.GetInvitationId())
	if err != nil {
		return nil, err
	}
	r.Msg.InvitationId = id.String()
	if most := invitation.MaxTimeLimit.Milliseconds(); r.Msg.MaxTalkMs == nil || int64(r.Msg.GetMaxTalkMs()) > most {
		return nil, invalid("max_talk_ms: want 1 to %d (30 days), or 0 to remove the limit", most)
	}
	return do[apipb.SetCallLimitResponse](ctx, s.Server, to, rpc.SetCallLimit, r)
}
