package node

import (
	"context"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// This file passes a device's Add to the node that sends invitations on behalf of its user.

// Add is the optional method of gateway.Backend for adds.
func (b backend) Add(
	ctx context.Context, user invitation.User, device invitation.Device, add *protocol.Add,
	prepared *protocol.Addition, why invitation.Cause,
) (*protocol.Notice, error) {
	n := b.node
	if add.Cancel {
		if err := n.homes.WithdrawAdd(ctx, facts.Device{User: user, Name: device}, add); err != nil {
			return nil, err
		}
	}
	r := &peerpb.DeviceAdd{
		User: string(user), Member: string(add.User), Key: add.Key, Content: add.Content, Cancel: add.Cancel,
		Adder:        &peerpb.Adder{Device: string(device), Transfer: add.Transfer, Consulted: add.Consulted || add.Transfer},
		NoResponseMs: rpc.DurationMs(add.Timers.NoResponse), ExpireMs: rpc.DurationMs(add.Timers.Expire),
		AcceptWindowMs: rpc.DurationMs(add.Timers.AcceptWindow), GraceMs: rpc.DurationMs(add.Timers.Grace),
		LingerMs: rpc.DurationMs(add.Timers.Linger), Cause: string(why), CallId: add.To[:],
	}
	r.Adder.Returns = add.Transfer
	r.TakeBack = add.TakeBack
	if why == "" && prepared != nil {
		r.CallGroup = []byte(prepared.Seats)
		adder := facts.Device{User: user, Name: device}
		r.Picture = prepared.Alias.OrZero().Picture
		if prepared.Alias == nil {
			r.Picture = n.homes.Profile(ctx, adder).Picture
		}
		if found, _ := n.homes.Device(ctx, adder); found != nil {
			r.Session = found.Session
		}
		limits := n.homes.Limits(ctx, adder)
		r.SendRate, r.SendBurst = limits.SendRate, uint32(limits.SendBurst)
		r.MaxOutgoing, r.PairRate = uint32(limits.MaxOutgoing), uint32(limits.PairRate)
	}
	response, err := n.remote.Follow(ctx, invitation.ShardOf(user), rpc.AddForDevice, r)
	answer, _ := response.(*apipb.AddMemberResponse)
	if detail, ok := apierror.Detail(err); ok && detail.GetCode() != 0 {
		return nil, addError{detail, err}
	}
	return callerNotice(answer.GetInvitation()), err
}

// callerNotice returns what an AddState says about an invitation, or nil for nil.
func callerNotice(i *apipb.Invitation) *protocol.Notice {
	id, err := invitation.ParseID(i.GetId())
	if err != nil {
		return nil
	}
	return &protocol.Notice{
		ID: id, Side: invitation.Caller, Peer: invitation.User(i.GetCallee()), Response: i.GetResponse(),
		Local: invitation.LocalState(i.GetLocalState()), Code: uint8(i.GetLocalError()),
		Reason: invitation.Reason(i.GetReason()),
	}
}

// addError is an error of the API in the form that the gateway sends to a device.
type addError struct {
	detail *apipb.ErrorDetail
	err    error // it has the text
}

func (e addError) Error() string { return invitation.CallError(e.detail.GetCode()).Error() }

func (e addError) Unwrap() []error {
	why := &invitation.Refusal{Cause: invitation.Cause(e.detail.GetCause())}
	_, why.Message, _ = strings.Cut(e.err.Error(), apierror.WasRefused)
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

// remindOfRing implements homes.CallOptions.Remind. The home repeats a reminder that is lost.
func (n *Node) remindOfRing(m *call.Reminder) {
	r := &peerpb.RingReminder{Ring: []byte(m.Record), RingMs: rpc.DurationMs(m.For), Cancel: m.Cancel}
	for _, user := range m.Members {
		r.Members = append(r.Members, string(user))
	}
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), rpc.Timeout)
		defer cancel()
		_, _ = n.remote.DoAtOwner(ctx, m.ID.Shard(), rpc.RemindOfRing, r)
	}()
}
