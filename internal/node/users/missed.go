package users

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// outcomesMove is how long it may take to move the outcomes of a lost node's users to other nodes.
const outcomesMove = 5 * time.Second

// Missed returns the calls that a device has missed, from the node that has the user in its part of the directory. It
// implements gateway.Config.Missed.
func (u *Users) Missed(
	ctx context.Context, user invitation.User, device invitation.Device,
) ([]invitation.MissedCall, error) {
	return u.missed(ctx, user, device, false)
}

// Unanswered implements gateway.Config.Unanswered.
func (u *Users) Unanswered(
	ctx context.Context, user invitation.User, device invitation.Device,
) ([]invitation.MissedCall, error) {
	return u.missed(ctx, user, device, true)
}

// OutcomesAreMoving reports whether the outcomes of a lost node may not have reached their new owners yet.
func (u *Users) OutcomesAreMoving() bool { return u.Peers.LostWithin(outcomesMove) }

func (u *Users) missed(
	ctx context.Context, user invitation.User, device invitation.Device, unanswered bool,
) ([]invitation.MissedCall, error) {
	request := &apipb.ListUserOutcomesRequest{
		User: string(user), PageSize: invitation.MaxMissedCalls, MissedBy: string(device), Unanswered: unanswered,
	}
	response, err := u.Remote.DoAtOwner(ctx, invitation.ShardOf(user), rpc.ListMissed, request)
	if err != nil {
		return nil, err
	}
	if u.OutcomesAreMoving() { // checked after the request, which may have waited until the loss was noticed
		return nil, errRegistering
	}
	list, _ := response.(*apipb.ListUserOutcomesResponse)
	calls := make([]invitation.MissedCall, 0, len(list.GetOutcomes()))
	for _, o := range list.GetOutcomes() {
		if found := rpc.Outcome(o.GetInvitation()); !found.ID.IsZero() && (!unanswered || found.Missed()) {
			calls = append(calls, found.MissedCall(device))
		}
	}
	return calls, nil
}
