package users

import (
	"context"
	"errors"

	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// acknowledge handles [rpc.Acknowledge]: it passes the request to the nodes that have the invitation.
// A member without the API and without links in events announces no locations, so its invitations stay unchanged.
func (u *Users) acknowledge(ctx context.Context, r *apipb.GetInvitationRequest) (*emptypb.Empty, error) {
	id, err := rpc.InvitationID(r)
	if err != nil {
		return nil, err
	}
	u.Homes.Acknowledge(id)
	for _, node := range u.Locations.of(id) {
		_, failed := u.Remote.DoAt(ctx, node, rpc.AcknowledgeHere, r)
		err = errors.Join(err, failed)
	}
	return new(emptypb.Empty), err
}

// acknowledgeHere handles [rpc.AcknowledgeHere].
func (u *Users) acknowledgeHere(_ context.Context, r *apipb.GetInvitationRequest) (*emptypb.Empty, error) {
	id, err := rpc.InvitationID(r)
	if err != nil {
		return nil, err
	}
	u.Homes.Acknowledge(id)
	return new(emptypb.Empty), nil
}
