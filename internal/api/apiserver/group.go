package apiserver

import (
	"context"
	"slices"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

var _ apipbconnect.GroupServiceHandler = groups{}

// groups implements GroupService.
type groups struct{ *Server }

// maxCallees is the greatest number of callees in a request.
const maxCallees = 1_000

// SendGroup implements apipbconnect.GroupServiceHandler.
func (s groups) SendGroup(
	ctx context.Context, r *connect.Request[apipb.SendGroupRequest],
) (*connect.Response[apipb.SendGroupResponse], error) {
	m := r.Msg
	to, err := targetOfGroup(m.GetCaller(), m.GetKey(), m.GetCallees())
	if err != nil {
		return nil, err
	}
	first := slices.IndexFunc(m.GetCallees(), func(callee string) bool { return callee != m.GetCaller() })
	if first < 0 { // the caller is left out, like a duplicate
		return nil, invalid("callees: want 1 to %d other than the caller", maxCallees)
	}
	err = checkSend(&apipb.SendInvitationRequest{
		Caller: m.GetCaller(), Key: m.GetKey(), Callee: m.GetCallees()[first], Content: m.GetContent(),
		ChannelId: m.GetChannelId(), Timers: m.GetTimers(), Tag: m.GetTag(),
	})
	if err != nil {
		return nil, err
	}
	return do[apipb.SendGroupResponse](ctx, s.Server, to, rpc.SendGroup, r)
}

// GetGroup implements apipbconnect.GroupServiceHandler.
func (s groups) GetGroup(
	ctx context.Context, r *connect.Request[apipb.GetGroupRequest],
) (*connect.Response[apipb.GetGroupResponse], error) {
	to, err := targetOfGroup(r.Msg.GetCaller(), r.Msg.GetKey(), nil)
	if err != nil {
		return nil, err
	}
	return do[apipb.GetGroupResponse](ctx, s.Server, to, rpc.GetGroup, r)
}

// ChangeGroup implements apipbconnect.GroupServiceHandler.
func (s groups) ChangeGroup(
	ctx context.Context, r *connect.Request[apipb.ChangeGroupRequest],
) (*connect.Response[apipb.ChangeGroupResponse], error) {
	to, err := targetOfGroup(r.Msg.GetCaller(), r.Msg.GetKey(), r.Msg.GetAdd())
	if err != nil {
		return nil, err
	}
	return do[apipb.ChangeGroupResponse](ctx, s.Server, to, rpc.ChangeGroup, r)
}

// CancelGroup implements apipbconnect.GroupServiceHandler.
func (s groups) CancelGroup(
	ctx context.Context, r *connect.Request[apipb.CancelGroupRequest],
) (*connect.Response[apipb.CancelGroupResponse], error) {
	to, err := targetOfGroup(r.Msg.GetCaller(), r.Msg.GetKey(), nil)
	if err != nil {
		return nil, err
	}
	return do[apipb.CancelGroupResponse](ctx, s.Server, to, rpc.CancelGroup, r)
}

// targetOfGroup returns the target for a group's caller, and checks the callees.
func targetOfGroup(caller, key string, callees []string) (Target, error) {
	to, err := targetOfUser("caller", caller)
	switch {
	case err != nil:
		return to, err
	case !invitation.ValidKey(key):
		return to, invalid("key: want 1 to %d letters, digits, spaces and most punctuation, unique for each call",
			invitation.MaxKey)
	case len(callees) > maxCallees:
		return to, invalid("%d callees: want at most %d", len(callees), maxCallees)
	}
	for _, callee := range callees {
		if err := invitation.User(callee).Check(); err != nil {
			return to, invalid("a callee: %v", err)
		}
	}
	return to, nil
}
