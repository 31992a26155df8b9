package apiserver

import (
	"context"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// members implements MemberService.
type members struct{ *Server }

// targetOfCall returns the owner of a user, and checks the id of that user's call. It replaces a UUID by the id.
func targetOfCall(user string, id *string) (Target, error) {
	parsed, err := ParseID(*id)
	if err != nil {
		return Target{}, invalid("call_id: want %d characters of 0-9 and a-v, or an invitation's uuid", invitation.IDLength)
	}
	*id = parsed.String()
	return targetOfUser("user", user)
}

// ListMembers implements apipbconnect.MemberServiceHandler.
func (s members) ListMembers(
	ctx context.Context, r *connect.Request[apipb.ListMembersRequest],
) (*connect.Response[apipb.ListMembersResponse], error) {
	to, err := targetOfCall(r.Msg.GetUser(), &r.Msg.CallId)
	if err != nil {
		return nil, err
	}
	return do[apipb.ListMembersResponse](ctx, s.Server, to, rpc.ListMembers, r)
}

// AddMember implements apipbconnect.MemberServiceHandler.
func (s members) AddMember(
	ctx context.Context, r *connect.Request[apipb.AddMemberRequest],
) (*connect.Response[apipb.AddMemberResponse], error) {
	to, err := targetOfCall(r.Msg.GetUser(), &r.Msg.CallId)
	if err != nil {
		return nil, err
	}
	if err := invitation.User(r.Msg.GetMember()).Check(); err != nil {
		return nil, invalid("member: %v", err)
	}
	if r.Msg.GetMember() == r.Msg.GetUser() {
		return nil, invalid("member: is the same as user, who must be in the call already")
	}
	if err := checkSend(rpc.SendOf(r.Msg)); err != nil {
		return nil, err
	}
	return do[apipb.AddMemberResponse](ctx, s.Server, to, rpc.AddMember, r)
}

// RemoveMember implements apipbconnect.MemberServiceHandler.
func (s members) RemoveMember(
	ctx context.Context, r *connect.Request[apipb.RemoveMemberRequest],
) (*connect.Response[apipb.RemoveMemberResponse], error) {
	to, err := targetOfCall(r.Msg.GetUser(), &r.Msg.CallId)
	if err != nil {
		return nil, err
	}
	if err := invitation.User(r.Msg.GetMember()).Check(); err != nil {
		return nil, invalid("member: %v", err)
	}
	if !invitation.ValidText(r.Msg.GetText(), invitation.MaxEndText) {
		return nil, invalid("text: want at most %d bytes of UTF-8", invitation.MaxEndText)
	}
	return do[apipb.RemoveMemberResponse](ctx, s.Server, to, rpc.RemoveMember, r)
}
