package rpc

import (
	"context"
	"math"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// This file has the rules for API requests that two nodes share: the node that checks a back end's request, and the
// node that handles it.

// MaxPage is the largest size of a page.
const MaxPage = 100

// Terms returns the terms of a request, with the id, and InvalidArgument if they are not valid.
func Terms(r *apipb.SendInvitationRequest) (protocol.Terms, invitation.CallError) {
	terms := protocol.Terms{
		Caller: invitation.User(r.GetCaller()), Device: invitation.Agent, Callee: invitation.User(r.GetCallee()),
		Content: r.GetContent(), ChannelID: r.GetChannelId(), Timers: Timers(r.GetTimers()), Tag: r.GetTag(),
	}
	if !terms.Caller.Valid() || !invitation.ValidKey(r.GetKey()) {
		return terms, invitation.InvalidArgument
	}
	terms.ID = invitation.NewID(terms.Caller, invitation.Agent, r.GetKey())
	return terms, terms.Check()
}

// SendOf returns the part of an add's invitation that does not depend on the call.
func SendOf(r *apipb.AddMemberRequest) *apipb.SendInvitationRequest {
	return &apipb.SendInvitationRequest{
		Caller: r.GetUser(), Callee: r.GetMember(), Key: r.GetKey(), Content: r.GetContent(), Timers: r.GetTimers(),
		Important: r.GetImportant(),
	}
}

// KeyOf returns the key of an add's invitation. It must not find an invitation of SendInvitation, or an add to another call.
func KeyOf(r *apipb.AddMemberRequest) string {
	return "add-" + invitation.NewID(invitation.User(r.GetCallId()), invitation.Agent, r.GetKey()).String()
}

// Outcome returns what the call log needs of an invitation that has ended. The id is zero if it is malformed.
func Outcome(i *apipb.Invitation) *outcomes.Outcome {
	id, _ := invitation.ParseID(i.GetId())
	o := &outcomes.Outcome{
		ID: id, Caller: invitation.User(i.GetCaller()), CalleeDevice: invitation.Device(i.GetCalleeDevice()),
		ChannelID: i.GetChannelId(), Group: i.GetGroup(), Outcome: invitation.Outcome(i.GetOutcome()),
		Reason: invitation.Reason(i.GetReason()), Ended: int64(i.GetEndedTimeMs()) * 1_000,
		Unattended: i.GetMissed(), Video: i.GetVideo(), Team: i.GetTeam(),
		CallerProfile: invitation.Profile{Name: i.GetCallerName(), Picture: i.GetCallerPicture()},
		CalleeProfile: invitation.Profile{Name: i.GetCalleeName(), Picture: i.GetCalleePicture()},
	}
	if members := wire.ParseMembers(i.GetMembers()); members != nil {
		o.Roster = &invitation.Roster{Members: *members}
	}
	if o.Team || o.Roster != nil { // only these can be attended, and the oldest nodes never set missed
		o.SetMissed(i.GetMissed())
	}
	return o
}

// InvitationID parses the invitation_id of a request. The error is an API error.
func InvitationID(r interface{ GetInvitationId() string }) (invitation.ID, error) {
	id, err := invitation.ParseID(r.GetInvitationId())
	if err != nil {
		return id, apierror.Call(invitation.InvalidArgument, "%s", err.Error())
	}
	return id, nil
}

// TimeMs converts a time to milliseconds since 1970. An earlier time, such as the zero time, becomes 0.
func TimeMs(t time.Time) uint64 { return uint64(max(t.UnixMilli(), 0)) }

// DurationMs converts a duration to whole milliseconds, rounded down and limited to the range of the result.
func DurationMs(d time.Duration) uint32 { return uint32(min(max(d.Milliseconds(), 0), math.MaxUint32)) }

// Timers converts the timers of a request.
func Timers(t *clientpb.Timers) invitation.Timers {
	ms := func(n uint32) time.Duration { return time.Duration(n) * time.Millisecond }
	return invitation.Timers{
		NoResponse: ms(t.GetNoResponseMs()), Expire: ms(t.GetExpireMs()), AcceptWindow: ms(t.GetAcceptWindowMs()),
		Grace: ms(t.GetGraceMs()), Linger: ms(t.GetLingerMs()),
	}
}

// TimersOf returns the timers of a device's add.
func TimersOf(r *peerpb.DeviceAdd) *clientpb.Timers {
	return &clientpb.Timers{
		NoResponseMs: r.GetNoResponseMs(), ExpireMs: r.GetExpireMs(), AcceptWindowMs: r.GetAcceptWindowMs(),
		GraceMs: r.GetGraceMs(), LingerMs: r.GetLingerMs(),
	}
}

// WaitToPoll waits for 50 ms, the interval for polling an invitation that is about to end. If ctx is done first, it
// returns the cause.
func WaitToPoll(ctx context.Context) error {
	select {
	case <-time.After(50 * time.Millisecond):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// TimeOf converts milliseconds since 1970. 0 is the zero time.
func TimeOf(ms uint64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(int64(min(ms, math.MaxInt64/1_000)))
}
