package agent

import (
	"context"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/busycause"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

func (h *Handlers) getInvitation(
	ctx context.Context, r *apipb.GetInvitationRequest,
) (*apipb.GetInvitationResponse, error) {
	id, err := rpc.InvitationID(r)
	if err != nil {
		return nil, err
	}
	found, err := h.find(ctx, id)
	if err != nil {
		return nil, err
	}
	return &apipb.GetInvitationResponse{Invitation: found}, nil
}

func (h *Handlers) getOutcome(_ context.Context, r *apipb.GetInvitationRequest) (*apipb.GetInvitationResponse, error) {
	id, err := rpc.InvitationID(r)
	if err != nil {
		return nil, err
	}
	response := new(apipb.GetInvitationResponse)
	if o, ok := h.config.Outcomes.Find(id); ok {
		response.Invitation = outcomeOf(&o)
	}
	return response, nil
}

// find returns an invitation whose caller is a user of this node.
func (h *Handlers) find(ctx context.Context, id invitation.ID) (*apipb.Invitation, error) {
	found, err := h.findHere(ctx, id)
	if connect.CodeOf(err) != connect.CodeNotFound || h.config.Users.Forgotten(id) {
		return found, err
	}
	if known, err := h.config.Users.Search(ctx, id); known != nil || err != nil {
		return h.live(known, err)
	}
	return h.findHere(ctx, id) // it may have ended meanwhile
}

// findHere returns an invitation of this node, or one whose outcome this node has.
func (h *Handlers) findHere(ctx context.Context, id invitation.ID) (*apipb.Invitation, error) {
	if known, err := h.config.Users.Invitation(ctx, id); known != nil || err != nil {
		return h.live(known, err)
	}
	if o, ok := h.config.Outcomes.Find(id); ok {
		return outcomeOf(&o), nil
	}
	if h.config.Users.Forgotten(id) {
		return nil, apierror.Call(invitation.NotFound, "the invitation is over, and its outcome has expired")
	}
	return nil, apierror.Call(invitation.NotFound, "there is no such invitation, or its outcome has expired")
}

// live returns an invitation that the homes still have.
func (h *Handlers) live(known *peerwire.KnownInvitation, err error) (*apipb.Invitation, error) {
	if err != nil {
		return nil, err
	}
	wall, now, view := h.config.WallClock(), h.config.Users.Now(), &known.View
	found := invitationOf(view, now)
	found.Content, found.Response = view.Terms.Content, view.Response
	if known.Sent != 0 {
		found.SentTimeMs = wallTime(wall, now, known.Sent)
	}
	if view.Stage == protocol.Ringing && known.Reached != 0 {
		found.RangTimeMs = wallTime(wall, now, known.Reached)
	}
	if view.Stage == protocol.Ended {
		found.EndedTimeMs = wallTime(wall, now, known.Reached)
		if o, ok := h.config.Outcomes.Find(view.Terms.ID); ok && o.Outcome == view.Outcome {
			found.Missed = o.Missed() // the view lacks an accept that a cancel has overtaken
		}
	}
	return found, nil
}

// wallTime converts a time of the node's monotonic clock to Unix milliseconds.
func wallTime(wall time.Time, now, at mono.Time) uint64 {
	return rpc.TimeMs(wall.Add(-now.Sub(at)))
}

// invitationOf converts a view, without content and response.
func invitationOf(v *protocol.View, now mono.Time) *apipb.Invitation {
	state, code, reason := v.Local()
	out := &apipb.Invitation{
		Id: v.Terms.ID.String(), Uuid: v.Terms.ID.UUID(), Caller: string(v.Terms.Caller),
		CallerDevice: string(v.Terms.CallerDevice()), Callee: string(v.Terms.Callee), CalleeDevice: string(v.Chosen),
		Stage: apipb.Stage(v.Stage) + 1, LocalState: clientpb.LocalInvitationState(state),
		LocalError: clientpb.LocalInvitationError(code), Reason: clientpb.Reason(reason), Outcome: apipb.Outcome(v.Outcome),
		ChannelId: v.Terms.ChannelID, CalleeOffline: v.CalleeOffline, Group: v.Terms.Group, Tag: v.Terms.Tag,
		Address:    string(v.Terms.Direction.OrZero().Address),
		CallerName: v.Terms.Profile.Name, CallerPicture: v.Terms.Profile.Picture,
		CalleeName: v.CalleeProfile.Name, CalleePicture: v.CalleeProfile.Picture,
		Video: v.Terms.Video, Missed: v.Stage == protocol.Ended && outcomes.MissedView(v), Team: outcomes.IsTeam(v.Terms),
	}
	if r := outcomes.RosterOf(v.Terms); r != nil && v.Stage != protocol.Ended {
		out.CallId = r.ID.String()
	}
	if v.Stage != protocol.Ended && v.Deadline > now {
		out.RemainingMs = rpc.DurationMs(v.Deadline.Sub(now))
	}
	return out
}

func outcomeOf(o *outcomes.Outcome) *apipb.Invitation {
	out := &apipb.Invitation{
		Id: o.ID.String(), Uuid: o.ID.UUID(), Caller: string(o.Caller), CallerDevice: string(o.CallerDevice),
		Callee: string(o.Callee), CalleeDevice: string(o.CalleeDevice), Stage: apipb.Stage_STAGE_ENDED,
		LocalState: clientpb.LocalInvitationState(o.Local), LocalError: clientpb.LocalInvitationError(o.Code),
		Reason: clientpb.Reason(o.Reason), Outcome: apipb.Outcome(o.Outcome), ChannelId: o.ChannelID, Group: o.Group,
		EndedTimeMs: uint64(max(o.Ended/1_000, 0)), RangTimeMs: uint64(max(o.Rang/1_000, 0)),
		Video: o.Video, Missed: o.Missed(), Team: o.Team, Members: wire.MemberMessages(o.Members()), Tag: o.Tag,
		Address:    string(o.Address),
		CallerName: o.CallerProfile.Name, CallerPicture: o.CallerProfile.Picture,
		CalleeName: o.CalleeProfile.Name, CalleePicture: o.CalleeProfile.Picture,
	}
	if o.Sent != 0 {
		out.SentTimeMs = uint64(max(o.Sent/1_000, 0))
	}
	return out
}

func (h *Handlers) getUser(ctx context.Context, r *apipb.GetUserRequest) (*apipb.GetUserResponse, error) {
	user := &apipb.User{User: r.GetUser(), Node: h.config.Self.Name()}
	known, err := h.config.Users.User(ctx, invitation.User(r.GetUser()))
	if err != nil {
		return nil, err
	}
	user.DoNotDisturb = h.config.Busy.State(invitation.User(r.GetUser()))
	user.BusyDevices = h.config.Busy.Devices(invitation.User(r.GetUser()))
	addBusyCauses(user, known.Devices)
	for _, device := range known.Devices {
		switch {
		case device.LoggedOut:
		case device.Name == Device:
			if device.Connected {
				user.AgentNode = device.Node
			}
		default:
			user.Devices = append(user.Devices, &apipb.Device{
				Device: string(device.Name), Connected: device.Connected, Node: device.Node,
			})
		}
	}
	slices.SortFunc(user.Devices, func(a, b *apipb.Device) int { return strings.Compare(a.Device, b.Device) })
	for i := range known.Invitations {
		switch v := &known.Invitations[i].View; {
		case v.Stage == protocol.Ended:
		case string(v.Terms.Caller) == r.GetUser():
			user.Outgoing++
		default:
			user.Incoming++
		}
	}
	return &apipb.GetUserResponse{User: user}, nil
}

// addBusyCauses names the causes that the homes of the busy devices report. If a home is gone or reports none, the
// causes that the directory can tell stay.
func addBusyCauses(user *apipb.User, devices []peerwire.KnownDevice) {
	if b := user.GetDoNotDisturb(); b != nil {
		b.Causes = []string{busycause.DoNotDisturb}
	}
	for _, b := range user.GetBusyDevices() {
		i := slices.IndexFunc(devices, func(d peerwire.KnownDevice) bool { return string(d.Name) == b.GetDevice() })
		if i < 0 {
			continue
		}
		var causes []string
		for _, id := range devices[i].BusyCalls {
			causes, b.CallIds = []string{busycause.Call}, append(b.CallIds, id.String())
		}
		if devices[i].SaysBusy {
			causes = append(causes, busycause.Setting)
		}
		if causes != nil {
			b.Causes = causes
		}
	}
}

func (h *Handlers) listInvitations(
	ctx context.Context, r *apipb.ListUserInvitationsRequest,
) (*apipb.ListUserInvitationsResponse, error) {
	after, err := invitationToken.id(r.GetPageToken())
	if err != nil {
		return nil, err
	}
	size := pageSize(r.GetPageSize())
	known, err := h.config.Users.UserPage(ctx, invitation.User(r.GetUser()), after, size+1) // one more shows a next page
	if err != nil {
		return nil, err
	}
	now, out := h.config.Users.Now(), &apipb.ListUserInvitationsResponse{}
	for i := range known.Invitations { // in the order of their ids
		v := &known.Invitations[i].View
		id := v.Terms.ID
		if !after.IsZero() && id.Compare(after) <= 0 {
			continue
		}
		if len(out.Invitations) == size {
			out.NextPageToken = invitationToken.make(last(out.Invitations), 0)
			break
		}
		side := clientpb.Side_SIDE_CALLEE
		if string(v.Terms.Caller) == r.GetUser() {
			side = clientpb.Side_SIDE_CALLER
		}
		out.Invitations = append(out.Invitations, &apipb.UserInvitation{Side: side, Invitation: invitationOf(v, now)})
	}
	return out, nil
}

func (h *Handlers) listOutcomes(
	_ context.Context, r *apipb.ListUserOutcomesRequest,
) (*apipb.ListUserOutcomesResponse, error) {
	before, err := outcomeToken.point(r.GetPageToken())
	if err != nil {
		return nil, err
	}
	size, out := pageSize(r.GetPageSize()), &apipb.ListUserOutcomesResponse{}
	found := h.config.Outcomes.List(outcomeFilter(r), invitation.User(r.GetUser()), before, size+1)
	for i := range found {
		if i == size {
			point := outcomes.PointOf(&found[i-1])
			out.NextPageToken = outcomeToken.make(point.ID, point.Ended)
			break
		}
		out.Outcomes = append(out.Outcomes, &apipb.UserInvitation{
			Side: clientpb.Side(found[i].Side), Invitation: outcomeOf(&found[i]),
		})
	}
	return out, nil
}

// listMissed handles [rpc.ListMissed].
func (h *Handlers) listMissed(
	_ context.Context, r *apipb.ListUserOutcomesRequest,
) (*apipb.ListUserOutcomesResponse, error) {
	out := &apipb.ListUserOutcomesResponse{}
	for _, o := range h.config.Outcomes.ListMissed(outcomeFilter(r), invitation.User(r.GetUser())) {
		out.Outcomes = append(out.Outcomes, &apipb.UserInvitation{Side: clientpb.Side(o.Side), Invitation: outcomeOf(&o)})
	}
	return out, nil
}

func outcomeFilter(r *apipb.ListUserOutcomesRequest) func(*outcomes.Outcome) bool {
	device := invitation.Device(r.GetMissedBy())
	return func(o *outcomes.Outcome) bool {
		if device != "" && !o.MissedBy(device) {
			return false
		}
		return !r.GetUnanswered() || o.Unanswered()
	}
}
