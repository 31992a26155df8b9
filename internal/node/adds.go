package node

import (
	"context"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/rpc"
	"github.com/ringfleet/ringfleet/internal/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// This file passes a device's Add to the node that sends invitations on behalf of its user.

// takesAdds reports whether the node announces the frame Add. It needs all nodes, because any of them may resume the
// invitation, or have the home of its callee.
func (n *Node) takesAdds() bool { return n.peers.AllSupport(cluster.FeatureAdds) }

// Add is the optional method of gateway.Backend for adds.
func (b backend) Add(
	ctx context.Context, user invitation.User, device invitation.Device, add *invitation.Add,
	prepared *invitation.Addition, why invitation.Cause,
) (*invitation.Notice, error) {
	n := b.node
	if !n.takesAdds() { // an older node has joined since the Welcome
		why = invitation.GroupsUnsupported
	}
	r := &peerpb.DeviceAdd{
		User: string(user), Member: string(add.User), Key: add.Key, Content: add.Content, Cancel: add.Cancel,
		Adder:        &peerpb.Adder{Device: string(device), Transfer: add.Transfer, Consulted: add.Consulted || add.Transfer},
		NoResponseMs: rpc.DurationMs(add.Timers.NoResponse), ExpireMs: rpc.DurationMs(add.Timers.Expire),
		AcceptWindowMs: rpc.DurationMs(add.Timers.AcceptWindow), GraceMs: rpc.DurationMs(add.Timers.Grace),
		LingerMs: rpc.DurationMs(add.Timers.Linger), Cause: string(why), CallId: add.To[:],
	}
	if why == "" && prepared != nil {
		r.CallGroup = []byte(prepared.Seats)
		r.Picture = n.homes.Profile(ctx, facts.Device{User: user, Name: device}).Picture
	}
	response, err := n.remote.Follow(ctx, invitation.ShardOf(user), rpc.AddForDevice, r)
	if detail, ok := apierror.Detail(err); ok && detail.GetCode() != 0 {
		return nil, addError{detail, err}
	}
	if err != nil && why == invitation.GroupsUnsupported { // the owner does not know the method
		return nil, addError{&apipb.ErrorDetail{Code: apierror.Code(why.CallError()), Cause: string(why)}, nil}
	}
	answer, _ := response.(*apipb.AddMemberResponse)
	return callerNotice(answer.GetInvitation()), err
}

// callerNotice returns what an AddState says about an invitation, or nil for nil.
func callerNotice(i *apipb.Invitation) *invitation.Notice {
	id, err := invitation.ParseID(i.GetId())
	if err != nil {
		return nil
	}
	return &invitation.Notice{
		ID: id, Side: invitation.Caller, Peer: invitation.User(i.GetCallee()), Response: i.GetResponse(),
		Local: invitation.LocalState(i.GetLocalState()), Code: uint8(i.GetLocalError()),
		Reason: invitation.Reason(i.GetReason()),
	}
}

// addError is an error of the API in the form that the gateway sends to a device.
type addError struct {
	detail *apipb.ErrorDetail
	err    error // it has the text; nil: the text of the cause applies
}

func (e addError) Error() string { return invitation.CallError(e.detail.GetCode()).Error() }

func (e addError) Unwrap() []error {
	why := &invitation.Refusal{Cause: invitation.Cause(e.detail.GetCause())}
	if e.err != nil {
		_, why.Message, _ = strings.Cut(e.err.Error(), apierror.WasRefused)
	}
	return []error{invitation.CallError(e.detail.GetCode()), why}
}

func (e addError) RetryAfter() time.Duration {
	return time.Duration(e.detail.GetRetryAfterMs()) * time.Millisecond
}

// cancelRing implements homes.CallOptions.CancelRing. If the request is lost, the invitation's sender notices by itself
// that the ring is not wanted, or the ring expires.
func (n *Node) cancelRing(id invitation.ID) {
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), rpc.Timeout)
		defer cancel()
		_, _ = n.remote.Follow(ctx, id.Shard(), rpc.CancelInvitation,
			&apipb.CancelInvitationRequest{InvitationId: id.String(), AnyDevice: true})
	}()
}
