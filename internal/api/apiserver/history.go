package apiserver

import (
	"context"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

var _ apipbconnect.HistoryServiceHandler = history{}

// history implements HistoryService.
type history struct{ *Server }

// ListHistory implements apipbconnect.HistoryServiceHandler.
func (s history) ListHistory(
	ctx context.Context, r *connect.Request[apipb.ListHistoryRequest],
) (*connect.Response[apipb.ListHistoryResponse], error) {
	m := r.Msg
	user := invitation.User(m.GetUser())
	prefix := invitation.User(m.GetUserPrefix())
	unknownSide := m.GetSide() < 0 || m.GetSide() > clientpb.Side_SIDE_CALLEE
	sideOfNobody := m.GetSide() != 0 && user == "" && prefix == ""
	switch {
	case user != "" && prefix != "":
		return nil, invalid("user_prefix: want either user or user_prefix, not both")
	case prefix != "" && !prefix.Valid():
		return nil, invalid("user_prefix: %v", prefix.Check())
	case user != "" && !user.Valid():
		return nil, invalid("user: %v", user.Check())
	case !invitation.ValidText(m.GetTag(), invitation.MaxTag):
		return nil, invalidTag()
	case m.GetPageSize() > rpc.MaxPage:
		return nil, invalid("page_size: want 1 to %d, or 0 for the default", rpc.MaxPage)
	case unknownSide || sideOfNobody:
		return nil, invalid("side: want SIDE_CALLER or SIDE_CALLEE together with a user or a user_prefix, or no side")
	case m.GetUntilTimeMs() != 0 && m.GetUntilTimeMs() < m.GetSinceTimeMs():
		return nil, invalid("until_time_ms: is before since_time_ms")
	}
	if m.GetInvitationId() != "" {
		if _, err := targetOfInvitation(&m.InvitationId); err != nil {
			return nil, err
		}
	}
	return do[apipb.ListHistoryResponse](ctx, s.Server, Target{Here: true}, rpc.ListHistory, r)
}

// EraseUser implements apipbconnect.HistoryServiceHandler.
func (s history) EraseUser(
	ctx context.Context, r *connect.Request[apipb.EraseUserRequest],
) (*connect.Response[apipb.EraseUserResponse], error) {
	if err := invitation.User(r.Msg.GetUser()).Check(); err != nil {
		return nil, invalid("user: %v", err)
	}
	return do[apipb.EraseUserResponse](ctx, s.Server, Target{Here: true}, rpc.EraseUser, r)
}
