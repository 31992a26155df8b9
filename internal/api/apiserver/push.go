package apiserver

import (
	"context"
	"strings"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

var _ apipbconnect.PushServiceHandler = pushes{}

// pushes implements PushService. The node that receives a request handles it, because all nodes share the store.
type pushes struct{ *Server }

// PutRegistration implements apipbconnect.PushServiceHandler.
func (s pushes) PutRegistration(
	ctx context.Context, r *connect.Request[apipb.PutRegistrationRequest],
) (*connect.Response[apipb.PutRegistrationResponse], error) {
	if _, err := targetOfUser("user", r.Msg.GetUser()); err != nil {
		return nil, err
	}
	if err := checkDevice(r.Msg.GetDevice()); err != nil {
		return nil, err
	}
	if err := auth.CheckSession(r.Msg.GetSession()); err != nil {
		return nil, invalid("session: %v", err)
	}
	return do[apipb.PutRegistrationResponse](ctx, s.Server, Target{Here: true}, rpc.PutRegistration, r)
}

// ListRegistrations implements apipbconnect.PushServiceHandler.
func (s pushes) ListRegistrations(
	ctx context.Context, r *connect.Request[apipb.ListRegistrationsRequest],
) (*connect.Response[apipb.ListRegistrationsResponse], error) {
	if _, err := targetOfUser("user", r.Msg.GetUser()); err != nil {
		return nil, err
	}
	return do[apipb.ListRegistrationsResponse](ctx, s.Server, Target{Here: true}, rpc.ListRegistrations, r)
}

// DeleteRegistrations implements apipbconnect.PushServiceHandler.
func (s pushes) DeleteRegistrations(
	ctx context.Context, r *connect.Request[apipb.DeleteRegistrationsRequest],
) (*connect.Response[apipb.DeleteRegistrationsResponse], error) {
	if _, err := targetOfUser("user", r.Msg.GetUser()); err != nil {
		return nil, err
	}
	if err := checkRegistrationID(r.Msg.GetRegistrationId()); err != nil {
		return nil, err
	}
	if device := r.Msg.GetDevice(); device != "" {
		if r.Msg.GetRegistrationId() != "" {
			return nil, invalid("device and registration_id: want at most one of them")
		}
		if err := checkDevice(device); err != nil {
			return nil, err
		}
	}
	return do[apipb.DeleteRegistrationsResponse](ctx, s.Server, Target{Here: true}, rpc.DeleteRegistrations, r)
}

// TestPush implements apipbconnect.PushServiceHandler.
func (s pushes) TestPush(
	ctx context.Context, r *connect.Request[apipb.TestPushRequest],
) (*connect.Response[apipb.TestPushResponse], error) {
	if _, err := targetOfUser("user", r.Msg.GetUser()); err != nil {
		return nil, err
	}
	if err := checkRegistrationID(r.Msg.GetRegistrationId()); err != nil {
		return nil, err
	}
	return do[apipb.TestPushResponse](ctx, s.Server, Target{Here: true}, rpc.TestPush, r)
}

// ListPushes implements apipbconnect.PushServiceHandler.
func (s pushes) ListPushes(
	ctx context.Context, r *connect.Request[apipb.ListPushesRequest],
) (*connect.Response[apipb.ListPushesResponse], error) {
	if r.Msg.GetUser() == "" && r.Msg.GetInvitationId() == "" {
		return nil, invalid("user and invitation_id: want one of them, or both")
	}
	if r.Msg.GetUser() != "" {
		if _, err := targetOfUser("user", r.Msg.GetUser()); err != nil {
			return nil, err
		}
	}
	if r.Msg.GetInvitationId() != "" {
		if _, err := targetOfInvitation(&r.Msg.InvitationId); err != nil {
			return nil, err
		}
	}
	return do[apipb.ListPushesResponse](ctx, s.Server, Target{Here: true}, rpc.ListPushes, r)
}

func checkDevice(name string) error {
	if !invitation.Device(name).Valid() {
		return invalid("device: want a device id, 1 to %d letters, digits, spaces and most punctuation",
			invitation.MaxDevice)
	}
	return nil
}

// checkRegistrationID checks an optional id. The error does not repeat the value, which may be a token by mistake.
func checkRegistrationID(id string) error {
	if id != "" && (len(id) != 32 || strings.Trim(id, "0123456789abcdef") != "") {
		return invalid("registration_id: want 32 hexadecimal digits, as ListRegistrations returns them")
	}
	return nil
}
