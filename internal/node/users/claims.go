package users

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/internal/call/ticket"
	"github.com/ringfleet/ringfleet/internal/rpc"
	"github.com/ringfleet/ringfleet/internal/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// This file keeps a device from beginning an open call that is in progress; see call.Claim.

// claimTimeout is how long a send waits for the directory. After that it is tried again, perhaps at a new owner.
const claimTimeout = 2 * time.Second

// PrepareDeviceAdd returns what the invitation of a send with Adds has to carry, or why it cannot be sent. The device
// must be on this node. It fails only when ctx is done.
func (u *Users) PrepareDeviceAdd(
	ctx context.Context, d facts.Device, send *invitation.Call,
) (*invitation.Addition, invitation.Cause, error) {
	a, why, err := u.Homes.PrepareAdd(ctx, d, send)
	if a == nil {
		return nil, why, err
	}
	charter := call.BeginsCall(a)
	if charter == nil || !u.Peers.AllSupport(cluster.FeatureClaims) {
		return a, "", nil
	}
	a, why = u.checkClaim(ctx, charter, send.Callee, a)
	return a, why, nil
}

// checkClaim returns first if no call with the charter is in progress, and otherwise what that call's claim prepares.
func (u *Users) checkClaim(
	ctx context.Context, c *ticket.Charter, callee invitation.User, first *invitation.Addition,
) (*invitation.Addition, invitation.Cause) {
	ctx, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	query := &peerpb.ClaimQuery{CallId: c.ID[:], Caller: string(c.Caller), Guest: string(callee)}
	response, err := u.Remote.DoAtOwner(ctx, invitation.ShardOf(c.Caller), rpc.FindClaim, query)
	prepared, ok := response.(*peerpb.PreparedAdd)
	switch {
	case err != nil || !ok:
		return nil, invitation.NodeRecovering
	case prepared.GetCause() != "":
		return nil, invitation.Cause(prepared.GetCause())
	case len(prepared.GetCallGroup()) == 0:
		return first, ""
	}
	g := ticket.ParseGroup(string(prepared.GetCallGroup()))
	if g == nil {
		return nil, invitation.NodeRecovering
	}
	return g.Addition(callee), ""
}

// findClaim handles [rpc.FindClaim].
func (u *Users) findClaim(_ context.Context, q *peerpb.ClaimQuery) (*peerpb.PreparedAdd, error) {
	if len(q.GetCallId()) != len(invitation.ID{}) {
		return nil, apierror.Call(invitation.InvalidArgument, "the id of a call is malformed")
	}
	charter := &ticket.Charter{ID: invitation.ID(q.GetCallId()), Caller: invitation.User(q.GetCaller())}
	claim, sure := u.Homes.FindClaim(charter)
	switch {
	case !sure:
		return &peerpb.PreparedAdd{Cause: string(invitation.NodeRecovering)}, nil
	case claim == nil:
		return &peerpb.PreparedAdd{}, nil
	}
	a, why := claim.PrepareAdd(invitation.User(q.GetGuest()))
	if a == nil {
		return &peerpb.PreparedAdd{Cause: string(why)}, nil
	}
	return &peerpb.PreparedAdd{CallGroup: []byte(a.Seats)}, nil
}
