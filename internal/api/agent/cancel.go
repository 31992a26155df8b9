package agent

import (
	"context"
	"slices"

	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// cancelOfDevice cancels an invitation of one of the caller's own devices, as if the device had done so, and returns
// the invitation once it has an outcome.
func (h *Handlers) cancelOfDevice(
	ctx context.Context, id invitation.ID, found *apipb.Invitation,
) (*apipb.Invitation, error) {
	user, name := invitation.User(found.GetCaller()), invitation.Device(found.GetCallerDevice())
	known, err := h.config.Users.User(ctx, user)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(known.Devices, func(d peerwire.KnownDevice) bool {
		return d.Name == name && d.Connected && !d.LoggedOut
	})
	if i < 0 {
		return nil, apierror.Unavailable("the device that sent it is not connected: unless it reconnects, the invitation " +
			"ends within the grace")
	}
	if err := h.config.Users.Cancel(ctx, user, &known.Devices[i], id); err != nil {
		return nil, err
	}
	for {
		found, err := h.find(ctx, id)
		switch {
		case err != nil:
			return nil, err
		case wasCanceled(found):
			return found, nil
		case found.GetStage() == apipb.Stage_STAGE_ENDED, found.GetStage() == apipb.Stage_STAGE_CONFIRMED:
			return nil, apierror.Call(invitation.AlreadyEnd, "it was answered before it could be canceled")
		}
		if err := rpc.WaitToPoll(ctx); err != nil {
			return nil, err
		}
	}
}
