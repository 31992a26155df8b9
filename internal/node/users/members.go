package users

import (
	"cmp"
	"context"
	"slices"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/internal/rpc"
	"github.com/ringfleet/ringfleet/internal/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// callID returns the id that is the same for all members of a call.
func callID(c *apipb.Call) string { return cmp.Or(c.GetRoster().GetCallId(), c.GetInvitationId()) }

// others returns the other users of a call.
func others(c *apipb.Call) (members []*apipb.MemberStatus) {
	if c.GetRoster() == nil {
		state := seatState(c.GetPeerConnected() || c.GetPeerUnsupported())
		return []*apipb.MemberStatus{{
			User: c.GetPeer(), State: state, Hold: c.GetPeerHold(), Muted: c.GetPeerMuted(), CameraOff: c.GetPeerCameraOff(),
		}}
	}
	for _, m := range c.GetRoster().GetMembers() {
		members = append(members, &apipb.MemberStatus{
			User: m.GetUser(), State: m.GetState(), Hold: m.GetHold(), Muted: m.GetMuted(), CameraOff: m.GetCameraOff(),
		})
	}
	return members
}

func seatState(connected bool) clientpb.MemberState {
	if connected {
		return clientpb.MemberState_MEMBER_STATE_CONNECTED
	}
	return clientpb.MemberState_MEMBER_STATE_RECONNECTING
}

// seated returns a user, followed by the others who have a seat in that user's call.
func seated(user invitation.User, c *apipb.Call) []invitation.User {
	all := []invitation.User{user}
	for _, m := range others(c) {
		if invitation.MemberState(m.GetState()).Seated() {
			all = append(all, invitation.User(m.GetUser()))
		}
	}
	return all
}

// Seats implements livekit.Calls.
func (u *Users) Seats(ctx context.Context, user invitation.User, room string) (all []invitation.User, err error) {
	request := &apipb.ListUserCallsRequest{User: string(user)}
	response, err := u.Remote.DoAtOwner(ctx, invitation.ShardOf(user), rpc.ListSeats, request)
	list, _ := response.(*apipb.ListUserCallsResponse)
	if connect.CodeOf(err) == connect.CodeUnimplemented { // the owner is an older node
		list, err = u.Calls(ctx, user)
	}
	for _, c := range list.GetCalls() {
		if c.GetRoom() == room {
			all = append(all, seated(user, c)...)
		}
	}
	return all, err
}

// listSeats handles [rpc.ListSeats].
func (u *Users) listSeats(ctx context.Context, r *apipb.ListUserCallsRequest) (*apipb.ListUserCallsResponse, error) {
	request := &peerpb.DeviceCallsRequest{WithDormant: true}
	calls, err := u.atDevices(ctx, rpc.ListCallsHere, invitation.User(r.GetUser()), "", request)
	return &apipb.ListUserCallsResponse{Calls: calls}, err
}

// AwaitsRoom implements livekit.Calls.
func (u *Users) AwaitsRoom(ctx context.Context, user invitation.User) (bool, error) {
	list, err := u.Calls(ctx, user)
	lacksRoom := func(c *apipb.Call) bool { return c.GetRoster() != nil && c.GetRoom() == "" }
	return slices.ContainsFunc(list.GetCalls(), lacksRoom), err
}

// findCall returns a call of a user in this node's part of the directory. While the call moves, two devices have it,
// and the connected one wins.
func (u *Users) findCall(ctx context.Context, user, id string, withDormant bool) (found *apipb.Call, err error) {
	request := &peerpb.DeviceCallsRequest{WithDormant: withDormant}
	calls, err := u.atDevices(ctx, rpc.ListCallsHere, invitation.User(user), "", request)
	for _, c := range calls {
		if (id == callID(c) || id == c.GetInvitationId()) && !found.GetConnected() {
			found = c
		}
	}
	if err == nil && found == nil {
		err = noSuchCall()
	}
	return found, err
}

// listMembers handles [rpc.ListMembers].
func (u *Users) listMembers(ctx context.Context, r *apipb.ListMembersRequest) (*apipb.ListMembersResponse, error) {
	c, err := u.findCall(ctx, r.GetUser(), r.GetCallId(), false)
	if err != nil {
		return nil, err
	}
	members := append(others(c), &apipb.MemberStatus{
		User: r.GetUser(), State: seatState(c.GetConnected()),
		Hold: c.GetHold(), Muted: c.GetMuted(), CameraOff: c.GetCameraOff(),
	})
	slices.SortFunc(members, func(a, b *apipb.MemberStatus) int { return cmp.Compare(a.GetUser(), b.GetUser()) })
	return &apipb.ListMembersResponse{
		CallId: callID(c), Open: c.GetRoster().GetOpen(), Room: c.GetRoom(), Members: members,
	}, nil
}

// removeMember handles [rpc.RemoveMember]. The members' homes keep the user out while one of them lasts. The order of a
// hang-up also does so after the loss of all of them.
func (u *Users) removeMember(ctx context.Context, r *apipb.RemoveMemberRequest) (*apipb.RemoveMemberResponse, error) {
	c, err := u.findCall(ctx, r.GetUser(), r.GetCallId(), true)
	if err != nil {
		return nil, err
	}
	id, err := parseID(callID(c))
	if err != nil {
		return nil, err
	}
	changed, err := u.atDevices(ctx, rpc.RemoveMemberHere, invitation.User(r.GetUser()), "",
		&peerpb.DeviceCallsRequest{InvitationId: id[:], Member: r.GetMember(), Text: r.GetText()})
	if err != nil {
		return nil, err
	}
	if len(changed) == 0 {
		return nil, apierror.Call(invitation.NotFound, "member: this user has not been in the call, and does not ring for it")
	}
	_, err = u.Remote.Follow(ctx, invitation.ShardOf(invitation.User(r.GetMember())), rpc.HangUp,
		&apipb.HangUpRequest{User: r.GetMember(), InvitationId: id.String(), Text: r.GetText()})
	return &apipb.RemoveMemberResponse{}, err
}

// removeMemberHere handles [rpc.RemoveMemberHere].
func (u *Users) removeMemberHere(ctx context.Context, r *peerpb.DeviceCallsRequest) (*apipb.HangUpResponse, error) {
	return u.changeCalls(ctx, r, func(d facts.Device, c *call.Summary) (bool, error) {
		return u.Homes.RemoveMember(ctx, d, c.ID, invitation.User(r.GetMember()), r.GetText())
	})
}
