package users

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// listCalls handles [rpc.ListUserCalls].
func (u *Users) listCalls(ctx context.Context, r *apipb.ListUserCallsRequest) (*apipb.ListUserCallsResponse, error) {
	user := invitation.User(r.GetUser())
	places := u.Homes.Places(user)
	calls, err := u.callsAtHomes(ctx, user, &peerpb.DeviceCallsRequest{})
	if err == nil && !slices.Equal(places, u.Homes.Places(user)) { // a device has connected elsewhere meanwhile
		calls, err = u.callsAtHomes(ctx, user, &peerpb.DeviceCallsRequest{NoWait: true})
	}
	out := &apipb.ListUserCallsResponse{Calls: calls}
	for _, c := range u.Homes.JoinableCalls(user) {
		seated := func(o *apipb.Call) bool { return o.GetOngoing().GetRoster().GetCallId() == c.ID.String() }
		if !slices.ContainsFunc(calls, seated) {
			out.Joinable = append(out.Joinable, wire.OngoingCallMessage(&c))
		}
	}
	return out, err
}

// earlierHomeTimeout is short, because a device often leaves a node that does not answer.
const earlierHomeTimeout = 250 * time.Millisecond

// callsAtHomes returns the calls at the homes of a user's devices. An app that is restarted on another node may ask for
// its calls before its earlier home has passed them on. That home is asked first, because it keeps a call until the
// later home has it.
func (u *Users) callsAtHomes(
	ctx context.Context, user invitation.User, r *peerpb.DeviceCallsRequest,
) ([]*apipb.Call, error) {
	var moving []*apipb.Call
	short, cancel := context.WithTimeout(ctx, earlierHomeTimeout)
	defer cancel()
	for _, d := range u.Homes.EarlierHomes(user) {
		response, _ := u.Remote.DoAt(short, d.Place.Node.Name(), rpc.ListCallsHere, &peerpb.DeviceCallsRequest{
			Device: &peerpb.DeviceName{User: string(user), Device: string(d.Name)}, NoWait: true,
		})
		found, _ := response.(*apipb.ListUserCallsResponse)
		moving = append(moving, found.GetCalls()...)
	}
	calls, err := u.atDevices(ctx, rpc.ListCallsHere, user, "", r)
	for _, c := range moving {
		arrived := slices.ContainsFunc(calls, func(o *apipb.Call) bool { return callID(o) == callID(c) })
		if !arrived && c.GetOngoing() != nil {
			calls = append(calls, c)
		}
	}
	return calls, err
}

// Calls returns the calls of any user.
func (u *Users) Calls(ctx context.Context, user invitation.User) (*apipb.ListUserCallsResponse, error) {
	response, err := u.Remote.DoAtOwner(ctx, invitation.ShardOf(user), rpc.ListUserCalls,
		&apipb.ListUserCallsRequest{User: string(user)})
	list, _ := response.(*apipb.ListUserCallsResponse)
	return list, err
}

// OngoingCalls implements gateway.Config.OngoingCalls.
func (u *Users) OngoingCalls(ctx context.Context, user invitation.User) ([]invitation.OngoingCall, error) {
	list, err := u.Calls(ctx, user)
	if err != nil {
		return nil, err
	}
	var calls []invitation.OngoingCall
	var listed []*clientpb.OngoingCall
	for _, m := range list.GetCalls() {
		listed = append(listed, m.GetOngoing())
	}
	for _, m := range append(listed, list.GetJoinable()...) {
		c, err := wire.ParseOngoingCall(m)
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
	if r.GetEverybody() {
		return u.endForAll(ctx, r)
	}
	order := call.Order{Reason: invitation.CallHungUp, Text: r.GetText()}
	if r.GetInvitationId() != "" {
		var err error
		if order.ID, err = parseID(r.GetInvitationId()); err != nil {
			return nil, err
		}
		if order.ID.IsZero() { // no call has this id, and in an order it would stand for all calls
			return &apipb.HangUpResponse{}, nil
		}
	}
	user := invitation.User(r.GetUser())
	before := u.namedCalls(ctx, user, order.ID)
	calls, err := u.order(ctx, user, order)
	if len(calls) == 0 { // another member's home may have learned of the remembered order first, and ended the call
		calls = before
	}
	return &apipb.HangUpResponse{Calls: calls}, err
}

// namedCallsTimeout is short, because a home that does not answer must not keep an order from being remembered.
const namedCallsTimeout = 250 * time.Millisecond

// namedCalls returns a user's group call with an id, once for each device that has it. It returns nil after an error.
func (u *Users) namedCalls(ctx context.Context, user invitation.User, id invitation.ID) []*apipb.Call {
	if id.IsZero() {
		return nil
	}
	short, cancel := context.WithTimeout(ctx, namedCallsTimeout)
	defer cancel()
	calls, _ := u.atDevices(short, rpc.ListCallsHere, user, "", &peerpb.DeviceCallsRequest{NoWait: true})
	return slices.DeleteFunc(calls, func(c *apipb.Call) bool {
		named := callID(c) == id.String() || c.GetInvitationId() == id.String()
		return !named || c.GetRoster() == nil
	})
}

// EndCalls implements agent.Users.
func (u *Users) EndCalls(ctx context.Context, user invitation.User, device invitation.Device) error {
	_, err := u.order(ctx, user, call.Order{Device: device, Reason: invitation.CallLoggedOut})
	return err
}

// order ends calls at the homes of a user's devices, and remembers the order for the calls that have no home now.
func (u *Users) order(ctx context.Context, user invitation.User, o call.Order) ([]*apipb.Call, error) {
	if err := checkInTime(ctx); err != nil {
		return nil, err
	}
	awaitCopy := u.Orders.Put(user, o)
	r := &peerpb.DeviceCallsRequest{Text: o.Text, LoggedOut: o.Reason == invitation.CallLoggedOut}
	if !o.ID.IsZero() {
		r.InvitationId = o.ID[:]
	}
	calls, err := u.atDevices(ctx, rpc.HangUpHere, user, o.Device, r)
	for _, c := range calls { // the other members of a group do not know the id of this user's invitation
		if id, _ := invitation.ParseID(callID(c)); !o.ID.IsZero() && !id.IsZero() && id != o.ID {
			o.ID = id
			awaitCopy = u.Orders.Put(user, o)
		}
	}
	if err == nil {
		awaitCopy(ctx)
	}
	return calls, err
}

// checkInTime rejects an order whose request has timed out, for example during a pause of this node. The user may be in
// another call by now.
func checkInTime(ctx context.Context) error {
	if ctx.Err() != nil {
		return apierror.Unavailable("the request timed out before it was handled: retry")
	}
	return nil
}

func noSuchCall() error {
	return apierror.Call(invitation.NotFound, "the user has no such call: it was not answered yet, it has ended, "+
		"or the user's device has not reconnected after the loss of its node; in that case name another user")
}

func parseID(text string) (invitation.ID, error) {
	id, err := invitation.ParseID(text)
	if err != nil {
		return id, apierror.Call(invitation.InvalidArgument, "invitation_id: %v", err)
	}
	return id, nil
}

// atDevices is askDevices for a method that responds with calls. It returns them sorted by device.
func (u *Users) atDevices(
	ctx context.Context, method string, user invitation.User, only invitation.Device, r *peerpb.DeviceCallsRequest,
) (calls []*apipb.Call, err error) {
	responses, err := u.askDevices(ctx, method, user, only, r)
	for _, response := range responses {
		if found, ok := response.(interface{ GetCalls() []*apipb.Call }); ok {
			calls = append(calls, found.GetCalls()...)
		}
	}
	slices.SortStableFunc(calls, func(a, b *apipb.Call) int { return cmp.Compare(a.GetDevice(), b.GetDevice()) })
	return calls, err
}

// askDevices sends a request about calls to the homes of a user in this node's part of the directory. If only is not
// "", it asks only the home of that device. It asks the homes at the same time, so that their waits do not add up.
func (u *Users) askDevices(
	ctx context.Context, method string, user invitation.User, only invitation.Device, r *peerpb.DeviceCallsRequest,
) (responses []proto.Message, err error) {
	devices, err := u.devicesToAsk(ctx, method, user)
	if err != nil {
		return nil, err
	}
	responses = make([]proto.Message, len(devices))
	failures := make([]error, len(devices))
	var requests sync.WaitGroup
	for i, d := range devices {
		node := cmp.Or(d.Node, u.Self)
		otherDevice := only != "" && only != d.Name
		lost := node != u.Self && !u.Peers.Has(node)
		if otherDevice || lost {
			continue
		}
		request := proto.CloneOf(r)
		request.Device = &peerpb.DeviceName{User: string(user), Device: string(d.Name)}
		requests.Go(func() { responses[i], failures[i] = u.Remote.DoAt(ctx, node, method, request) })
	}
	requests.Wait()
	if err := cmp.Or(failures...); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(responses, func(m proto.Message) bool { return m == nil }), nil
}

// devicesToAsk returns the names and nodes of a user's devices. The renewal of a ring takes them from the directory if
// it can, because a second round trip to a slow node would exceed its timeout.
func (u *Users) devicesToAsk(
	ctx context.Context, method string, user invitation.User,
) (devices []peerwire.KnownDevice, err error) {
	renews := method == rpc.ExpectGuestHere
	if renews && u.Homes.Presence(user) != invitation.PresenceUnknown && u.Homes.AwaitDevices(ctx, user) {
		for _, p := range u.Homes.Places(user) {
			devices = append(devices, peerwire.KnownDevice{Name: p.Name, Node: p.Place.Node.Name()})
		}
		return devices, nil
	}
	known, err := u.User(ctx, user)
	if err != nil {
		return nil, err
	}
	return known.Devices, nil
}

// listCallsHere handles [rpc.ListCallsHere].
func (u *Users) listCallsHere(ctx context.Context, r *peerpb.DeviceCallsRequest) (*apipb.ListUserCallsResponse, error) {
	if err := u.visitCalls(ctx, r, reportDue, func(*call.Summary, bool) error { return nil }); err != nil {
		return nil, err
	}
	device := deviceOf(r.GetDevice())
	calls, err := u.Homes.Calls(ctx, device) // a call may have changed during the wait for another call
	out := new(apipb.ListUserCallsResponse)
	for _, c := range calls {
		if !c.Starting && (!c.Dormant || r.GetWithDormant()) {
			out.Calls = append(out.Calls, u.callMessage(device.Name, c))
		}
	}
	return out, err
}

// hangUpHere handles [rpc.HangUpHere]. The response also has the calls that have ended during the wait for their
// report, because another member's home can learn of the remembered order first.
func (u *Users) hangUpHere(ctx context.Context, r *peerpb.DeviceCallsRequest) (*apipb.HangUpResponse, error) {
	device, out := deviceOf(r.GetDevice()), new(apipb.HangUpResponse)
	ownReportDue := func(c *call.Summary) bool { return c.Starting && c.ReportDue }
	err := u.visitCalls(ctx, r, ownReportDue, func(c *call.Summary, awaited bool) error {
		found, err := u.endCall(ctx, r, c)
		if found || awaited {
			out.Calls = append(out.Calls, u.callMessage(device.Name, *c))
		}
		return err
	})
	return out, err
}

// endCall ends one call in the way that r asks for, and reports whether the device was in that call.
func (u *Users) endCall(ctx context.Context, r *peerpb.DeviceCallsRequest, c *call.Summary) (bool, error) {
	d, reason := deviceOf(r.GetDevice()), invitation.CallHungUp
	if r.GetLoggedOut() {
		reason = invitation.CallLoggedOut
	}
	if c.Roster != nil && r.GetEverybody() {
		return u.Homes.EndForAll(ctx, d, c.ID, r.GetText())
	}
	if c.Roster != nil && len(r.GetInvitationId()) > 0 {
		return u.Homes.RemoveMember(ctx, d, c.ID, d.User, r.GetText())
	}
	return u.Homes.EndCall(ctx, d, &call.Order{ID: c.ID, Reason: reason, Text: r.GetText()})
}

// changeCalls changes the calls that r selects, and returns them as they were before.
func (u *Users) changeCalls(
	ctx context.Context, r *peerpb.DeviceCallsRequest, change func(facts.Device, *call.Summary) (found bool, err error),
) (*apipb.HangUpResponse, error) {
	device, out := deviceOf(r.GetDevice()), new(apipb.HangUpResponse)
	err := u.visitCalls(ctx, r, reportDue, func(c *call.Summary, _ bool) error {
		found, err := change(device, c)
		if found {
			out.Calls = append(out.Calls, u.callMessage(device.Name, *c))
		}
		return err
	})
	return out, err
}

func (u *Users) callMessage(device invitation.Device, c call.Summary) *apipb.Call {
	m := &apipb.Call{
		InvitationId: c.ID.String(), Side: clientpb.Side(c.Side), Device: string(device), Connected: c.Connected,
		Peer: string(c.Peer.User), PeerDevice: string(c.Peer.Name), PeerConnected: c.PeerConnected,
		PeerUnsupported: c.Unsupported, TalkMs: rpc.DurationMs(c.Talk), MaxTalkMs: rpc.DurationMs(c.MaxTalk),
		Hold: c.Hold, PeerHold: c.PeerHold, Media: clientpb.Media(c.Media), PeerMedia: clientpb.Media(c.PeerMedia),
		Muted: c.Inputs.Muted, PeerMuted: c.PeerInputs.Muted,
		CameraOff: c.Inputs.CameraOff, PeerCameraOff: c.PeerInputs.CameraOff,
		MicrophoneSilence:     clientpb.MicrophoneSilence(c.Inputs.MicrophoneSilence),
		PeerMicrophoneSilence: clientpb.MicrophoneSilence(c.PeerInputs.MicrophoneSilence),
		Quality:               wire.QualityMessage(c.Quality), PeerQuality: wire.QualityMessage(c.PeerQuality),
		Roster: wire.RosterMessage(c.Roster), Tag: c.Tag,
	}
	if u.HasRooms {
		m.Room = c.Room
	}
	if c.Ongoing != nil {
		m.Ongoing = wire.OngoingCallMessage(c.Ongoing)
	}
	return m
}
