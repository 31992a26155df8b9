package rpc

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// This file has the rules for requests of the API that two nodes need: the node that checks a request of a back end,
// and the node that handles it.

// MaxPage is the largest size of a page.
const MaxPage = 100

// Terms returns the terms of a request, with the id, and InvalidArgument if they are not valid.
func Terms(r *apipb.SendInvitationRequest) (invitation.Terms, invitation.CallError) {
	terms := invitation.Terms{
		Caller: invitation.User(r.GetCaller()), Device: invitation.Agent, Callee: invitation.User(r.GetCallee()),
		Content: r.GetContent(), ChannelID: r.GetChannelId(), Timers: Timers(r.GetTimers()),
	}
	if !terms.Caller.Valid() || !invitation.ValidKey(r.GetKey()) {
		return terms, invitation.InvalidArgument
	}
	terms.ID = invitation.NewID(terms.Caller, invitation.Agent, r.GetKey())
	return terms, terms.Check()
}

// Timers converts the timers of a request.
func Timers(t *clientpb.Timers) invitation.Timers {
	ms := func(n uint32) time.Duration { return time.Duration(n) * time.Millisecond }
	return invitation.Timers{
		NoResponse: ms(t.GetNoResponseMs()), Expire: ms(t.GetExpireMs()), AcceptWindow: ms(t.GetAcceptWindowMs()),
		Grace: ms(t.GetGraceMs()), Linger: ms(t.GetLingerMs()),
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
