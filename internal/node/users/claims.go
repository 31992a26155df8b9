package users

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// This file asks the directory before an add is sent. That keeps a device from beginning an open call that is in
// progress (see call.Claim), and from ringing a user whom the back end has taken out of the call.

const (
	// directoryTimeout is how long a send waits for the directory. After that it goes on, because the legs of the call ask
	// the directory again after the answer.
	directoryTimeout = 500 * time.Millisecond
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
	if charter := call.BeginsCall(a); charter != nil {
		a, why = u.checkClaim(ctx, charter, send.Callee, a)
		return a, why, nil
	}
	if g := ticket.ParseGroup(a.Seats); g == nil || g.Find(send.Callee) == nil {
		return a, "", nil
	}
	// Unless the call is open, its members do not learn of a HangUp for a user who had already left.
	hangUp := &apipb.HangUpRequest{User: string(send.Callee), InvitationId: a.Roster.ID.String()}
	if _, why = u.askDirectory(ctx, send.Callee, rpc.FindHangUp, hangUp); why == "" {
		return a, "", nil
	}
	_, err = u.Homes.ExpectGuest(ctx, d, invitation.ID{}, send.Callee, a, 0) // the home stops waiting for the callee
	return nil, why, err
}

// checkClaim returns what the claim on a charter prepares. It returns first if it finds no claim.
func (u *Users) checkClaim(
	ctx context.Context, c *ticket.Charter, callee invitation.User, first *protocol.Addition,
) (*protocol.Addition, invitation.Cause) {
	query := &peerpb.ClaimQuery{CallId: c.ID[:], Caller: string(c.Caller), Guest: string(callee)}
	group, why := u.askDirectory(ctx, c.Caller, rpc.FindClaim, query)
	switch {
	case why != "":
		return nil, why
	case group == "":
		return first, ""
	}
	g := ticket.ParseGroup(group)
	if g == nil {
		return nil, invitation.NodeRecovering
	}
	return g.Addition(callee), ""
}

// askDirectory returns the fields of the peerpb.PreparedAdd with which the owner of a user answers a query. Both are
// empty if the owner does not answer within directoryTimeout, unless ctx is done first.
func (u *Users) askDirectory(
	ctx context.Context, user invitation.User, method string, query proto.Message,
) (group string, why invitation.Cause) {
	shard := invitation.ShardOf(user)
	if u.silent.has(shard) {
		return "", ""
	}
	limited, cancel := context.WithTimeout(ctx, directoryTimeout)
	defer cancel()
	response, _ := u.Remote.DoAtOwner(limited, shard, method, query)
	switch {
	case ctx.Err() != nil:
		return "", invitation.NodeRecovering
	case limited.Err() != nil:
		u.silent.add(shard)
	}
	prepared, _ := response.(*peerpb.PreparedAdd)
	return string(prepared.GetCallGroup()), invitation.Cause(prepared.GetCause())
}

// findHangUp handles [rpc.FindHangUp].
func (u *Users) findHangUp(_ context.Context, r *apipb.HangUpRequest) (*peerpb.PreparedAdd, error) {
	id, err := parseID(r.GetInvitationId())
	if err != nil {
		return nil, err
	}
	namesCall := func(o call.Order) bool { return o.ID == id }
	if slices.ContainsFunc(u.Orders.Of(invitation.User(r.GetUser())), namesCall) {
		return &peerpb.PreparedAdd{Cause: string(invitation.MemberRemoved)}, nil
	}
	return &peerpb.PreparedAdd{}, nil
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
