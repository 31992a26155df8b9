package users

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/node/orders"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// The API's EndCalls runs at the owner of its user, and meets a call in one of four places:
//
//   - A send that may-invite is deciding finds the remembered order afterwards (end_sends.go).
//   - An invitation is canceled on its node (end_rings.go).
//   - An answered call is ended at the homes of the user's devices (this file).
//   - An answered call without such a home gets the remembered order from the directory (call.Enforce).
//
// A call may advance during the request. So the request remembers its order first, and then follows the call's stages.

// leastEndTime is how long a request takes at least. A node knows the time of an order only to within the delay of one
// message, and must not stop a call that the back end places right after the response.
const leastEndTime = 20 * time.Millisecond

// answeredCall is a call that has to end at the homes of one of its users.
type answeredCall struct {
	user invitation.User
	id   invitation.ID
}

// endAtAnyStage handles [rpc.EndCalls]. After an error in one step it still does the other steps.
func (u *Users) endAtAnyStage(ctx context.Context, r *apipb.EndCallsRequest) (*apipb.EndCallsResponse, error) {
	if len(u.Peers.Lacking(cluster.FeatureEndCalls)) > 0 {
		return nil, apierror.New(connect.CodeFailedPrecondition, "not all nodes of the cluster are upgraded")
	}
	user, out := invitation.User(r.GetUser()), new(apipb.EndCallsResponse)
	end, err := parseEnd(ctx, r)
	if end == nil {
		return out, err
	}
	awaitCopy, earliestResponse := u.Orders.PutEnd(user, *end), time.Now().Add(leastEndTime)

	rings, findErr := u.findRings(ctx, user, end)
	calls, callsErr := u.endAnswered(ctx, user, end)
	isNamed := func(r ring) bool { return r.id == end.ID }
	if end.Tag == "" && !slices.ContainsFunc(rings, isNamed) {
		rings = append(rings, ring{id: end.ID}) // any node may be deciding its send, or an add to that call
	}
	stopped, stopErr := u.stopRings(ctx, user, end, rings)
	if len(rings) > 0 && callsErr == nil { // an invitation may have become a call meanwhile
		var late []*apipb.Call
		late, callsErr = u.endAnswered(ctx, user, end)
		calls = append(calls, late...)
	}
	ofAPI, historyErr := u.callsOfAPI(ctx, user, end)
	if found := len(calls) + len(stopped.canceled) + len(ofAPI); end.Tag == "" && found > 0 {
		historyErr = nil // an id names only one call
	}
	u.endElsewhere(ctx, end.Text, slices.Concat(stopped.accepted, otherMembers(user, calls), ofAPI))

	awaitCopy(ctx)
	sleep.For(ctx, time.Until(earliestResponse))
	out.Calls, out.CanceledInvitationIds = calls, stopped.canceled
	return out, cmp.Or(findErr, callsErr, stopErr, historyErr)
}

// parseEnd returns the order of a request. It returns nil after an error, and if the request can match no call.
func parseEnd(ctx context.Context, r *apipb.EndCallsRequest) (*orders.End, error) {
	if err := checkInTime(ctx); err != nil {
		return nil, err
	}
	if r.GetTag() != "" {
		return &orders.End{Tag: r.GetTag(), Text: r.GetText()}, nil
	}
	id, err := parseID(r.GetInvitationId())
	if err != nil || id.IsZero() {
		return nil, err
	}
	return &orders.End{ID: id, Text: r.GetText()}, nil
}

// endAnswered ends the answered calls of an order at the homes of a user's devices. It remembers their ids, because an
// order for a tag spares a call that was answered just before it, if that call returns with a ticket.
func (u *Users) endAnswered(ctx context.Context, user invitation.User, end *orders.End) ([]*apipb.Call, error) {
	r := &peerpb.DeviceCallsRequest{WithTag: end.Tag, Text: end.Text, Everybody: true}
	if end.Tag == "" {
		r.InvitationId = end.ID[:]
	}
	calls, err := u.atDevices(ctx, rpc.HangUpHere, user, "", r)
	for _, c := range calls {
		if id, _ := invitation.ParseID(callID(c)); !id.IsZero() && id != end.ID {
			defer u.Orders.PutEnd(user, orders.End{ID: id, Text: end.Text})(ctx)
		}
	}
	return calls, err
}

// endAnsweredForPeer handles [rpc.EndAnswered].
func (u *Users) endAnsweredForPeer(ctx context.Context, r *apipb.EndCallsRequest) (*apipb.EndCallsResponse, error) {
	user, out := invitation.User(r.GetUser()), new(apipb.EndCallsResponse)
	end, err := parseEnd(ctx, r)
	if end == nil {
		return out, err
	}
	awaitCopy := u.Orders.PutEnd(user, *end)
	// The owner of a user sends that user's adds. The note is all that matters, and it is made even after an error.
	_, _, _ = u.Homes.StopInvitation(ctx, homes.Stop{ID: end.ID, User: user, Named: true})
	out.Calls, err = u.endAnswered(ctx, user, end)
	awaitCopy(ctx)
	return out, err
}

// endElsewhere ends calls at the owners of their users. A failure is no error, because an owner remembers the order
// even if a home does not answer, and because a repeated request would no longer find these calls.
func (u *Users) endElsewhere(ctx context.Context, text string, calls []answeredCall) {
	var requests sync.WaitGroup
	for i, c := range calls {
		if slices.Contains(calls[:i], c) {
			continue
		}
		requests.Go(func() {
			_, _ = u.Remote.Follow(ctx, invitation.ShardOf(c.user), rpc.EndAnswered,
				&apipb.EndCallsRequest{User: string(c.user), InvitationId: c.id.String(), Text: text})
		})
	}
	requests.Wait()
}

// otherMembers returns the other users of calls. Their own orders keep them out after the loss of their homes, and stop
// the adds for which they have asked.
func otherMembers(user invitation.User, calls []*apipb.Call) (members []answeredCall) {
	for _, c := range calls {
		id, _ := invitation.ParseID(callID(c))
		for _, member := range rpc.Seated(user, c) {
			if member != user {
				members = append(members, answeredCall{member, id})
			}
		}
	}
	return members
}

// callsOfAPI returns the other sides of the calls that the API has placed or accepted for a user. No device of the user
// has such a call, so only its outcome and the history name it. If the history does not answer, it returns the calls of
// the recent outcomes together with an error.
func (u *Users) callsOfAPI(
	ctx context.Context, user invitation.User, end *orders.End,
) (calls []answeredCall, err error) {
	accepted := func(o *outcomes.Outcome) bool {
		ids := []invitation.ID{o.ID}
		if dialed, err := invitation.ParseID(o.Group); err == nil && o.Address != "" {
			ids = append(ids, dialed)
		}
		return o.Outcome == invitation.Accepted && o.Roster == nil && matches(end, o.Tag, ids...)
	}
	recent := u.Outcomes.List(accepted, user, outcomes.Point{}, outcomes.DefaultPerUser)
	older, err := u.OpenRecords(ctx, user, end.Tag, end.ID)
	if err != nil {
		err = apierror.New(connect.CodeUnavailable,
			"the history does not answer, so an older call of the API may go on; the other steps are done")
	}
	for _, o := range append(recent, older...) {
		switch {
		case o.Caller == user && o.CallerDevice == invitation.Agent:
			calls = append(calls, answeredCall{o.Callee, o.ID})
		case o.Callee == user && o.CalleeDevice == invitation.Agent:
			calls = append(calls, answeredCall{o.Caller, o.ID})
		}
	}
	return calls, err
}

// matches reports whether an order is for a call with a tag and with any of the ids.
func matches(end *orders.End, tag string, ids ...invitation.ID) bool {
	if end.Tag != "" {
		return end.Tag == tag
	}
	return slices.Contains(ids, end.ID)
}
