package users

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// setCallLimit handles [rpc.SetCallLimit].
func (u *Users) setCallLimit(ctx context.Context, r *apipb.SetCallLimitRequest) (*apipb.SetCallLimitResponse, error) {
	id, err := parseID(r.GetInvitationId())
	if err != nil {
		return nil, err
	}
	user := invitation.User(r.GetUser())
	request := &peerpb.DeviceCallsRequest{InvitationId: id[:], MaxTalkMs: r.GetMaxTalkMs()}
	for _, known := range u.Orders.LimitsOf(user) { // all of them, because a guest's call has two ids
		request.AfterVersion = max(request.GetAfterVersion(), known.Limit.Version)
	}
	calls, err := u.atDevices(ctx, rpc.LimitCallHere, user, "", request)
	if err != nil {
		return nil, err
	}
	if len(calls) == 0 {
		return nil, noSuchCall()
	}
	calls[0].MaxTalkMs = r.GetMaxTalkMs()
	return &apipb.SetCallLimitResponse{Call: calls[0]}, nil
}

// limitCallHere handles [rpc.LimitCallHere]. It remembers the limit for all users in the call, because a home asks for
// the orders of the other users, and any of them may leave.
func (u *Users) limitCallHere(ctx context.Context, r *peerpb.DeviceCallsRequest) (*apipb.HangUpResponse, error) {
	maxTalk := time.Duration(r.GetMaxTalkMs()) * time.Millisecond
	return u.changeCalls(ctx, r, func(d facts.Device, c *call.Summary) (bool, error) {
		limit, err := u.Homes.OrderLimit(ctx, d, c.ID, maxTalk, r.GetAfterVersion())
		if limit == nil {
			return false, err
		}
		members := rpc.Seated(d.User, u.callMessage(d.Name, *c))
		awaitCopy := u.Orders.PutLimit(members, limit)
		awaitCopy(ctx)
		return true, nil
	})
}
