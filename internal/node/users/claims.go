package users

import (
	"context"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// This file keeps a device from beginning an open call that is in progress; see call.Claim.

const (
	// claimTimeout is how long a send waits for the directory. After that it goes on, because each leg of the call asks
	// the directory again before it gets the room.
	claimTimeout = 500 * time.Millisecond
	// skipTime is how long sends do not ask a part of the directory that has not answered. An open call has a send for
	// each callee, and their waits would add up.
	skipTime = 2 * time.Second
)

// silentShards has the time until which sends do not ask the owner of a shard. The zero value is empty.
type silentShards struct{ until sync.Map }

func (s *silentShards) add(shard invitation.Shard) { s.until.Store(shard, time.Now().Add(skipTime)) }

func (s *silentShards) has(shard invitation.Shard) bool {
	stored, _ := s.until.Load(shard)
	until, _ := stored.(time.Time)
	return time.Now().Before(until)
}

// PrepareDeviceAdd returns what the invitation of a send with Adds has to carry, or why it cannot be sent. The device
// must be on this node. It fails only when ctx is done.
func (u *Users) PrepareDeviceAdd(
	ctx context.Context, d facts.Device, send *protocol.Call,
) (*protocol.Addition, invitation.Cause, error) {
	a, why, err := u.Homes.PrepareAdd(ctx, d, send)
	if a == nil {
		return nil, why, err
	}
	charter := call.BeginsCall(a)
	if charter == nil {
		return a, "", nil
	}
	a, why = u.checkClaim(ctx, charter, send.Callee, a)
	return a, why, nil
}

// checkClaim returns what the claim on a charter prepares. It returns first if it finds no claim.
func (u *Users) checkClaim(
	ctx context.Context, c *ticket.Charter, callee invitation.User, first *protocol.Addition,
) (*protocol.Addition, invitation.Cause) {
	shard := invitation.ShardOf(c.Caller)
	if u.silent.has(shard) {
		return first, ""
	}
	limited, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	query := &peerpb.ClaimQuery{CallId: c.ID[:], Caller: string(c.Caller), Guest: string(callee)}
	response, err := u.Remote.DoAtOwner(limited, shard, rpc.FindClaim, query)
	prepared, ok := response.(*peerpb.PreparedAdd)
	switch {
	case ctx.Err() != nil:
		return nil, invitation.NodeRecovering
	case limited.Err() != nil:
		u.silent.add(shard)
		return first, ""
	case err != nil || !ok:
		return first, ""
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
	claim := u.Homes.FindClaim(charter)
	if claim == nil {
		return &peerpb.PreparedAdd{}, nil
	}
	a, why := claim.PrepareAdd(invitation.User(q.GetGuest()))
	if a == nil {
		return &peerpb.PreparedAdd{Cause: string(why)}, nil
	}
	return &peerpb.PreparedAdd{CallGroup: []byte(a.Seats)}, nil
}
