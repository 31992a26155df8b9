package users

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// This file connects the invitations of AddMember and of the frame Add to the homes of a call's members.

// prepareTime is how long an add waits for a home that has not heard from the other members yet.
const prepareTime = 2 * time.Second

// PrepareAdd implements agent.Users.
func (u *Users) PrepareAdd(ctx context.Context, r *apipb.AddMemberRequest) (*ticket.Group, error) {
	c, err := u.findCall(ctx, r.GetUser(), r.GetCallId(), false)
	if err != nil {
		return nil, err
	}
	id, err := parseID(c.GetInvitationId())
	if err != nil {
		return nil, err
	}
	for until := time.Now().Add(prepareTime); ; {
		responses, err := u.askDevices(ctx, rpc.PrepareAddHere, invitation.User(r.GetUser()),
			invitation.Device(c.GetDevice()), &peerpb.DeviceCallsRequest{InvitationId: id[:], Member: r.GetMember()})
		if err != nil {
			return nil, err
		}
		why := invitation.NodeRecovering
		for _, response := range responses {
			if prepared, ok := response.(*peerpb.PreparedAdd); ok {
				if g := ticket.ParseGroup(string(prepared.GetCallGroup())); g != nil {
					return g, nil
				}
				why = invitation.Cause(prepared.GetCause())
			}
		}
		if why != invitation.NodeRecovering || time.Now().After(until) || rpc.WaitToPoll(ctx) != nil {
			return nil, refusedAdd(why)
		}
	}
}

func refusedAdd(why invitation.Cause) error {
	return apierror.Refused(why.CallError(), 0, why.Refusal(), "the add")
}

// prepareAddHere handles [rpc.PrepareAddHere].
func (u *Users) prepareAddHere(ctx context.Context, r *peerpb.DeviceCallsRequest) (*peerpb.PreparedAdd, error) {
	byAgent := &protocol.Addition{For: protocol.Adder{Device: invitation.Agent}}
	send := &protocol.Call{Request: protocol.Send, Callee: invitation.User(r.GetMember()), Adds: byAgent}
	copy(send.Adds.To[:], r.GetInvitationId())
	a, why, err := u.PrepareDeviceAdd(ctx, deviceOf(r.GetDevice()), send)
	if a == nil {
		return &peerpb.PreparedAdd{Cause: string(why)}, err
	}
	return &peerpb.PreparedAdd{CallGroup: []byte(a.Seats)}, nil
}

// ExpectGuest implements agent.Users.
func (u *Users) ExpectGuest(
	ctx context.Context, member invitation.User, terms *protocol.Terms, wait time.Duration, ring call.Ring,
) (*apipb.Call, error) {
	response, err := u.Remote.DoAtOwner(ctx, invitation.ShardOf(member), rpc.ExpectGuest, &peerpb.DeviceCallsRequest{
		Device: &peerpb.DeviceName{User: string(member)}, InvitationId: terms.Adds.Roster.ID[:], WaitMs: rpc.DurationMs(wait),
		Member: string(terms.Callee), GuestInvitationId: terms.ID[:], CallGroup: []byte(terms.Adds.Seats),
		Adder: peerwire.AdderMessage(terms.Adds.For), Ring: []byte(ring.Record), RingMs: rpc.DurationMs(ring.For),
		MemberName: ring.Name, RingIsOver: ring.Over, NoWait: true,
	})
	if found, _ := response.(*apipb.HangUpResponse); len(found.GetCalls()) > 0 {
		return found.GetCalls()[0], nil
	}
	if err == nil && u.Peers.LostWithin(u.CallGrace) { // the member's device may bring the call back
		err = errRegistering
	}
	return nil, err
}

// expectGuest handles [rpc.ExpectGuest].
func (u *Users) expectGuest(ctx context.Context, r *peerpb.DeviceCallsRequest) (*apipb.HangUpResponse, error) {
	member := deviceOf(r.GetDevice()).User
	calls, err := u.atDevices(ctx, rpc.ExpectGuestHere, member, "", r)
	hasNoHome := len(calls) == 0 && len(u.Homes.Places(member)) == 0
	if hasNoHome && u.Peers.StartedWithin(u.CallGrace) {
		return nil, errRegistering // the member's device may bring the call back from before the start
	}
	return &apipb.HangUpResponse{Calls: calls}, err
}

// expectGuestHere handles [rpc.ExpectGuestHere].
func (u *Users) expectGuestHere(ctx context.Context, r *peerpb.DeviceCallsRequest) (*apipb.HangUpResponse, error) {
	g, guest := ticket.ParseGroup(string(r.GetCallGroup())), invitation.User(r.GetMember())
	if g == nil || len(r.GetGuestInvitationId()) != len(invitation.ID{}) {
		return nil, apierror.Call(invitation.InvalidArgument, "the invitation of a guest is malformed")
	}
	id, wait := invitation.ID(r.GetGuestInvitationId()), time.Duration(r.GetWaitMs())*time.Millisecond
	adds := g.Addition(guest)
	adds.For = peerwire.AdderOf(r.GetAdder())
	if wait == 0 { // the user may have left the call, and still make the others wait
		_, err := u.Homes.ExpectGuest(ctx, deviceOf(r.GetDevice()), id, guest, adds, 0)
		return new(apipb.HangUpResponse), err
	}
	ring := call.Ring{Record: string(r.GetRing()), For: time.Duration(r.GetRingMs()) * time.Millisecond}
	ring.Short, ring.Name = withoutContent(r.GetRing()), r.GetMemberName()
	ring.Over = r.GetRingIsOver()
	return u.changeCalls(ctx, r, func(d facts.Device, _ *call.Summary) (bool, error) {
		return u.Homes.HoldRing(ctx, d, id, guest, adds, wait, ring)
	})
}

// withoutContent returns the short form of a ring's record, or "" if it has none.
func withoutContent(record []byte) string {
	var m peerpb.AgentCall
	if proto.Unmarshal(record, &m) != nil || m.GetContent() == "" {
		return ""
	}
	m.Content = ""
	short, _ := proto.Marshal(&m) // it has just been decoded
	return string(short)
}

// SeeksCaller implements agent.Users.
func (u *Users) SeeksCaller(ctx context.Context, callee invitation.User, id invitation.ID) (bool, error) {
	response, err := u.Remote.DoAtOwner(ctx, invitation.ShardOf(callee), rpc.SeeksCaller, &peerpb.DeviceCallsRequest{
		Device: &peerpb.DeviceName{User: string(callee)}, InvitationId: id[:],
	})
	seeks, _ := response.(*wrapperspb.BoolValue)
	return seeks.GetValue(), err
}

// seeksCaller handles [rpc.SeeksCaller].
func (u *Users) seeksCaller(ctx context.Context, r *peerpb.DeviceCallsRequest) (*wrapperspb.BoolValue, error) {
	responses, err := u.askDevices(ctx, rpc.SeeksCallerHere, deviceOf(r.GetDevice()).User, "", r)
	for _, response := range responses {
		if seeks, _ := response.(*wrapperspb.BoolValue); seeks.GetValue() {
			return seeks, nil
		}
	}
	return wrapperspb.Bool(false), err
}

// seeksCallerHere handles [rpc.SeeksCallerHere].
func (u *Users) seeksCallerHere(ctx context.Context, r *peerpb.DeviceCallsRequest) (*wrapperspb.BoolValue, error) {
	var id invitation.ID
	copy(id[:], r.GetInvitationId())
	seeks, err := u.Homes.SeeksCaller(ctx, deviceOf(r.GetDevice()), id)
	return wrapperspb.Bool(seeks), err
}

// EndCallOfTwo implements agent.Users.
func (u *Users) EndCallOfTwo(ctx context.Context, user, peer invitation.User, except invitation.ID) error {
	calls, err := u.callsAtHomes(ctx, user, &peerpb.DeviceCallsRequest{})
	for _, c := range calls {
		ofTwo := slices.Equal(rpc.Seated(user, c), []invitation.User{user, peer})
		if id, _ := invitation.ParseID(callID(c)); ofTwo && id != except && !id.IsZero() {
			_, failed := u.order(ctx, user, call.Order{ID: id, Reason: invitation.CallHungUp})
			err = cmp.Or(err, failed)
		}
	}
	return err
}
