package users

import (
	"cmp"
	"context"
	"slices"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/internal/rpc"
	"github.com/ringfleet/ringfleet/internal/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// listCalls handles [rpc.ListUserCalls].
func (u *Users) listCalls(ctx context.Context, r *apipb.ListUserCallsRequest) (*apipb.ListUserCallsResponse, error) {
	calls, err := u.atDevices(ctx, rpc.ListCallsHere, r.GetUser(), nil, "")
	return &apipb.ListUserCallsResponse{Calls: calls}, err
}

// OngoingCalls implements gateway.Config.OngoingCalls.
func (u *Users) OngoingCalls(ctx context.Context, user invitation.User) ([]invitation.OngoingCall, error) {
	response, err := u.Remote.DoAtOwner(ctx, invitation.ShardOf(user), rpc.ListUserCalls,
		&apipb.ListUserCallsRequest{User: string(user)})
	if err != nil {
		return nil, err
	}
	list, _ := response.(*apipb.ListUserCallsResponse)
	var calls []invitation.OngoingCall
	for _, m := range list.GetCalls() {
		c, err := wire.ParseOngoingCall(m.GetOngoing())
		if err != nil {
			continue // the call is not joinable
		}
		switch i := slices.IndexFunc(calls, func(o invitation.OngoingCall) bool { return o.ID == c.ID }); {
		case i >= 0 && c.Connected: // the call is moving, and the earlier device's home does not know that yet
			calls[i] = *c
		case i < 0 && len(calls) < invitation.MaxOngoingCalls:
			calls = append(calls, *c)
		}
	}
	return calls, nil
}

// hangUp handles [rpc.HangUp].
func (u *Users) hangUp(ctx context.Context, r *apipb.HangUpRequest) (*apipb.HangUpResponse, error) {
	var only []byte
	if r.GetInvitationId() != "" {
		id, err := invitation.ParseID(r.GetInvitationId())
		if err != nil {
			return nil, apierror.Call(invitation.InvalidArgument, "invitation_id: %v", err)
		}
		only = id[:]
	}
	calls, err := u.atDevices(ctx, rpc.HangUpHere, r.GetUser(), only, r.GetText())
	return &apipb.HangUpResponse{Calls: calls}, err
}

// atDevices sends a request about calls to the home of each device of a user in this node's part of the directory, and
// returns the calls in the responses.
func (u *Users) atDevices(ctx context.Context, method, user string, id []byte, text string) ([]*apipb.Call, error) {
	known, err := u.User(ctx, invitation.User(user))
	if err != nil {
		return nil, err
	}
	var calls []*apipb.Call
	for _, d := range known.Devices {
		node := cmp.Or(d.Node, u.Self)
		if !u.Peers.Supports(node, cluster.FeatureCalls) {
			continue
		}
		response, err := u.Remote.DoAt(ctx, node, method, &peerpb.DeviceCallsRequest{
			Device: &peerpb.DeviceName{User: user, Device: string(d.Name)}, InvitationId: id, Text: text,
		})
		if err != nil {
			return nil, err
		}
		if found, ok := response.(interface{ GetCalls() []*apipb.Call }); ok {
			calls = append(calls, found.GetCalls()...)
		}
	}
	slices.SortStableFunc(calls, func(a, b *apipb.Call) int { return cmp.Compare(a.GetDevice(), b.GetDevice()) })
	return calls, nil
}

// listCallsHere handles [rpc.ListCallsHere].
func (u *Users) listCallsHere(ctx context.Context, r *peerpb.DeviceCallsRequest) (*apipb.ListUserCallsResponse, error) {
	device := deviceOf(r.GetDevice())
	calls, err := u.Homes.Calls(ctx, device)
	out := new(apipb.ListUserCallsResponse)
	for _, c := range calls {
		out.Calls = append(out.Calls, callMessage(device.Name, c))
	}
	return out, err
}

// hangUpHere handles [rpc.HangUpHere].
func (u *Users) hangUpHere(ctx context.Context, r *peerpb.DeviceCallsRequest) (*apipb.HangUpResponse, error) {
	device := deviceOf(r.GetDevice())
	calls, err := u.Homes.Calls(ctx, device)
	if err != nil {
		return nil, err
	}
	out := new(apipb.HangUpResponse)
	for _, c := range calls {
		if only := r.GetInvitationId(); len(only) > 0 && !slices.Equal(only, c.ID[:]) {
			continue
		}
		ended, err := u.Homes.HangUp(ctx, device, c.ID, r.GetText())
		if err != nil {
			return nil, err
		}
		if ended {
			out.Calls = append(out.Calls, callMessage(device.Name, c))
		}
	}
	return out, nil
}

func callMessage(device invitation.Device, c call.Summary) *apipb.Call {
	m := &apipb.Call{
		InvitationId: c.ID.String(), Side: clientpb.Side(c.Side), Device: string(device), Connected: c.Connected,
		Peer: string(c.Peer.User), PeerDevice: string(c.Peer.Name), PeerConnected: c.PeerConnected,
		PeerUnsupported: c.Unsupported, TalkMs: rpc.DurationMs(c.Talk), MaxTalkMs: rpc.DurationMs(c.MaxTalk),
		Hold: c.Hold, PeerHold: c.PeerHold, Media: clientpb.Media(c.Media), PeerMedia: clientpb.Media(c.PeerMedia),
	}
	if c.Ongoing != nil {
		m.Ongoing = wire.OngoingCallMessage(c.Ongoing)
	}
	return m
}
