package apiserver

import (
	"context"
	"fmt"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

var (
	_ apipbconnect.InvitationServiceHandler = invitations{}
	_ apipbconnect.AnswerServiceHandler     = answers{}
	_ apipbconnect.UserServiceHandler       = users{}
	_ apipbconnect.ClusterServiceHandler    = nodes{}
)

// do sends a request to its target, and returns the response.
func do[Out any, In any, I interface {
	*In
	proto.Message
}](ctx context.Context, s *Server, to Target, method string, r *connect.Request[In]) (*connect.Response[Out], error) {
	answer, err := s.config.Backend.Do(ctx, to, method, I(r.Msg))
	if err != nil {
		return nil, err
	}
	out, ok := any(answer).(*Out)
	if !ok {
		return nil, apierror.New(connect.CodeInternal, "a fault of the node: it answered with a %T", answer)
	}
	return connect.NewResponse(out), nil
}

func invalid(format string, args ...any) error {
	return apierror.Call(invitation.InvalidArgument, "%s", fmt.Sprintf(format, args...))
}

// targetOfUser returns the owner of a user, and checks the id.
func targetOfUser(field, user string) (Target, error) {
	if err := invitation.User(user).Check(); err != nil {
		return Target{}, invalid("%s: %v", field, err)
	}
	return Target{Shard: invitation.ShardOf(invitation.User(user))}, nil
}

// ParseID parses an invitation's id in its own text form, or as a UUID.
func ParseID(text string) (invitation.ID, error) {
	if id, err := invitation.ParseUUID(text); err == nil {
		return id, nil
	}
	return invitation.ParseID(text)
}

// parseIDField is [ParseID] with the error for the field invitation_id of a request.
func parseIDField(text string) (invitation.ID, error) {
	id, err := ParseID(text)
	if err != nil {
		return id, invalid("invitation_id: want %d characters of 0-9 and a-v, or the invitation's uuid", invitation.IDLength)
	}
	return id, nil
}

// targetOfInvitation returns the owner of an invitation. It replaces a UUID by the id, so that handlers get only ids.
func targetOfInvitation(id *string) (Target, error) {
	parsed, err := parseIDField(*id)
	if err != nil {
		return Target{}, err
	}
	*id = parsed.String()
	return Target{Shard: parsed.Shard()}, nil
}

// targetOfPage returns the owner of a user, and checks the size of a page.
func targetOfPage(user string, size uint32) (Target, error) {
	if size > rpc.MaxPage {
		return Target{}, invalid("page_size: want 1 to %d, or 0 for the default", rpc.MaxPage)
	}
	return targetOfUser("user", user)
}

// invitations implements InvitationService.
type invitations struct{ *Server }

// GetInvitation implements apipbconnect.InvitationServiceHandler.
func (s invitations) GetInvitation(
	ctx context.Context, r *connect.Request[apipb.GetInvitationRequest],
) (*connect.Response[apipb.GetInvitationResponse], error) {
	to, err := targetOfInvitation(&r.Msg.InvitationId)
	if err != nil {
		return nil, err
	}
	return do[apipb.GetInvitationResponse](ctx, s.Server, to, rpc.GetInvitation, r)
}

// SendInvitation implements apipbconnect.InvitationServiceHandler.
func (s invitations) SendInvitation(
	ctx context.Context, r *connect.Request[apipb.SendInvitationRequest],
) (*connect.Response[apipb.SendInvitationResponse], error) {
	to, err := targetOfUser("caller", r.Msg.GetCaller())
	if err != nil {
		return nil, err
	}
	if err := checkSend(r.Msg); err != nil {
		return nil, err
	}
	return do[apipb.SendInvitationResponse](ctx, s.Server, to, rpc.SendInvitation, r)
}

// checkSend returns an error that names the wrong field of a send.
func checkSend(r *apipb.SendInvitationRequest) error {
	callee := invitation.User(r.GetCallee())
	_, err := rpc.Terms(r)
	switch {
	case !callee.Valid():
		return invalid("callee: %v", callee.Check())
	case r.GetCallee() == r.GetCaller():
		return invalid("callee: is the caller")
	case !invitation.ValidKey(r.GetKey()):
		return invalid("key: want 1 to %d letters, digits, spaces and most punctuation, unique for each call",
			invitation.MaxKey)
	case !invitation.ValidText(r.GetContent(), invitation.MaxContent):
		return invalid("content: %s", invitation.TextRefusal(invitation.ContentText, r.GetContent()).Message)
	case !invitation.ValidText(r.GetChannelId(), invitation.MaxChannel):
		return invalid("channel_id: %s", invitation.TextRefusal(invitation.ChannelText, r.GetChannelId()).Message)
	case !invitation.ValidText(r.GetTag(), invitation.MaxTag):
		return invalidTag()
	case err != invitation.OK:
		return invalid("timers: want 0 or %d to %d ms each", invitation.MinTimer.Milliseconds(),
			invitation.MaxTimer.Milliseconds())
	}
	return nil
}

func invalidTag() error {
	return invalid("tag: want at most %d bytes of UTF-8, without U+0000", invitation.MaxTag)
}

// CancelInvitation implements apipbconnect.InvitationServiceHandler.
func (s invitations) CancelInvitation(
	ctx context.Context, r *connect.Request[apipb.CancelInvitationRequest],
) (*connect.Response[apipb.CancelInvitationResponse], error) {
	to, err := targetOfInvitation(&r.Msg.InvitationId)
	if err != nil {
		return nil, err
	}
	return do[apipb.CancelInvitationResponse](ctx, s.Server, to, rpc.CancelInvitation, r)
}

// users implements UserService.
type users struct{ *Server }

// GetUser implements apipbconnect.UserServiceHandler.
func (s users) GetUser(
	ctx context.Context, r *connect.Request[apipb.GetUserRequest],
) (*connect.Response[apipb.GetUserResponse], error) {
	to, err := targetOfUser("user", r.Msg.GetUser())
	if err != nil {
		return nil, err
	}
	return do[apipb.GetUserResponse](ctx, s.Server, to, rpc.GetUser, r)
}

// ListUserInvitations implements apipbconnect.UserServiceHandler.
func (s users) ListUserInvitations(
	ctx context.Context, r *connect.Request[apipb.ListUserInvitationsRequest],
) (*connect.Response[apipb.ListUserInvitationsResponse], error) {
	to, err := targetOfPage(r.Msg.GetUser(), r.Msg.GetPageSize())
	if err != nil {
		return nil, err
	}
	return do[apipb.ListUserInvitationsResponse](ctx, s.Server, to, rpc.ListUserInvitations, r)
}

// ListUserOutcomes implements apipbconnect.UserServiceHandler.
func (s users) ListUserOutcomes(
	ctx context.Context, r *connect.Request[apipb.ListUserOutcomesRequest],
) (*connect.Response[apipb.ListUserOutcomesResponse], error) {
	to, err := targetOfPage(r.Msg.GetUser(), r.Msg.GetPageSize())
	if err != nil {
		return nil, err
	}
	if device := r.Msg.GetMissedBy(); device != "" && !invitation.Device(device).Valid() {
		return nil, invalid("missed_by: want a device id, 1 to %d letters, digits, spaces and most punctuation",
			invitation.MaxDevice)
	}
	return do[apipb.ListUserOutcomesResponse](ctx, s.Server, to, rpc.ListUserOutcomes, r)
}

// EndSession implements apipbconnect.UserServiceHandler.
func (s users) EndSession(
	ctx context.Context, r *connect.Request[apipb.EndSessionRequest],
) (*connect.Response[apipb.EndSessionResponse], error) {
	to, method, err := RouteEndSession(r.Msg)
	if err != nil {
		return nil, err
	}
	return do[apipb.EndSessionResponse](ctx, s.Server, to, method, r)
}

// RouteEndSession checks a request, and returns the node and the method that handle it.
func RouteEndSession(r *apipb.EndSessionRequest) (to Target, method string, err error) {
	session := r.GetSession()
	switch {
	case session == nil:
		to, err = targetOfUser("user", r.GetUser())
		return to, rpc.EndSession, err
	case r.GetUser() != "":
		return to, "", invalid("user and session are both set: for one session, name the user only in session.user")
	case session.GetId() == "" || auth.CheckSession(session.GetId()) != nil:
		return to, "", invalid("session.id: want 1 to %d bytes of UTF-8", auth.MaxSession)
	}
	to, err = targetOfUser("session.user", session.GetUser())
	return to, rpc.EndOneSession, err
}

// EndDevice implements apipbconnect.UserServiceHandler.
func (s users) EndDevice(
	ctx context.Context, r *connect.Request[apipb.EndDeviceRequest],
) (*connect.Response[apipb.EndDeviceResponse], error) {
	to, err := targetOfUser("user", r.Msg.GetUser())
	if err != nil {
		return nil, err
	}
	if err := checkDevice(r.Msg.GetDevice()); err != nil {
		return nil, err
	}
	return do[apipb.EndDeviceResponse](ctx, s.Server, to, rpc.EndDevice, r)
}

// nodes implements ClusterService.
type nodes struct{ *Server }

// GetCluster implements apipbconnect.ClusterServiceHandler.
func (s nodes) GetCluster(
	context.Context, *connect.Request[apipb.GetClusterRequest],
) (*connect.Response[apipb.GetClusterResponse], error) {
	cluster, _ := s.config.Backend.Cluster()
	return connect.NewResponse(&apipb.GetClusterResponse{Cluster: cluster}), nil
}

// WatchCluster implements apipbconnect.ClusterServiceHandler.
func (s nodes) WatchCluster(
	ctx context.Context, r *connect.Request[apipb.WatchClusterRequest],
	stream *connect.ServerStream[apipb.WatchClusterResponse],
) error {
	if err := readable(r.Msg); err != nil {
		return err
	}
	for {
		cluster, changed := s.config.Backend.Cluster()
		err := withWriteDeadline(ctx, func() error { return stream.Send(&apipb.WatchClusterResponse{Cluster: cluster}) })
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-s.config.Backend.Stopped():
			return apierror.Unavailable("the node is shutting down: watch another one")
		case <-changed:
		}
	}
}

// GetNode implements apipbconnect.ClusterServiceHandler.
func (s nodes) GetNode(
	ctx context.Context, r *connect.Request[apipb.GetNodeRequest],
) (*connect.Response[apipb.GetNodeResponse], error) {
	to, err := targetOfNode(r.Msg.GetNode())
	if err != nil {
		return nil, err
	}
	response, err := do[apipb.GetNodeResponse](ctx, s.Server, to, rpc.GetNode, r)
	if err != nil {
		return nil, err
	}
	if node := response.Msg.GetNode(); node != nil && !s.fromOperator(ctx, r.Header()) {
		node.Warnings = nil
	}
	return response, nil
}

// DrainNode implements apipbconnect.ClusterServiceHandler.
func (s nodes) DrainNode(
	ctx context.Context, r *connect.Request[apipb.DrainNodeRequest],
) (*connect.Response[apipb.DrainNodeResponse], error) {
	to, err := targetOfNode(r.Msg.GetNode())
	if err != nil {
		return nil, err
	}
	return do[apipb.DrainNodeResponse](ctx, s.Server, to, rpc.DrainNode, r)
}

func targetOfNode(name string) (Target, error) {
	if !invitation.Device(name).Valid() {
		return Target{}, invalid("node: want the name of a node")
	}
	return Target{Node: name}, nil
}
