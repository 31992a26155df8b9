package users

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/node/orders"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// This file finds and cancels the invitations of an EndCalls; see end.go.

// anyNodeTimeout bounds a request to all nodes, so that a node that is lost does not hold up the calls of other nodes.
const anyNodeTimeout = time.Second

// ring is an invitation that EndCalls must stop.
type ring struct {
	id   invitation.ID
	node string         // "": it is not known
	view *protocol.View // nil: the invitation was not found, and may not exist yet
}

// findRings returns the invitations from and to a user that an order is for, including those that were just accepted.
// After an error it returns what it has found.
func (u *Users) findRings(ctx context.Context, user invitation.User, end *orders.End) ([]ring, error) {
	passed := u.passed.of(user, end)
	known, err := u.User(ctx, user)
	nodes := map[invitation.ID]string{}
	var waiting []query
	for _, c := range u.Homes.Callers(user) {
		nodes[c.ID] = c.Node
		atHome := func(i peerwire.KnownInvitation) bool { return i.View.Terms.ID == c.ID }
		if c.Waiting && !slices.ContainsFunc(known.Invitations, atHome) { // a push may be ringing the user's phone
			waiting = append(waiting, query{c.Node, &peerpb.HomeLookRequest{InvitationId: c.ID[:]}})
		}
	}
	for found, failed := range u.queryConcurrently(ctx, waiting) {
		known.Add(found)
		err = cmp.Or(err, failed)
	}

	var rings []ring
	for i := range known.Invitations {
		v := &known.Invitations[i].View
		failed := v.Stage == protocol.Ended && v.Outcome != invitation.Accepted
		selected := matches(end, v.Terms.Tag, v.Terms.IDs()...) || inNamedTeam(user, end, v.Terms, known)
		if failed || !selected {
			continue
		}
		r := ring{id: v.Terms.ID, node: nodes[v.Terms.ID], view: v}
		sender := slices.IndexFunc(known.Devices, func(d peerwire.KnownDevice) bool { return d.Name == v.Terms.Device })
		if v.Terms.Caller == user && sender >= 0 {
			r.node = cmp.Or(known.Devices[sender].Node, u.Self)
		}
		rings = append(rings, r)
	}
	for _, p := range passed {
		if !slices.ContainsFunc(rings, func(r ring) bool { return r.id == p.id && r.node == p.node }) {
			rings = append(rings, p)
		}
	}
	return rings, err
}

// inNamedTeam reports whether an order names another invitation of the same call from the user to a team.
func inNamedTeam(user invitation.User, end *orders.End, t *protocol.Terms, known *peerwire.Known) bool {
	if t.Caller != user || t.Group == "" {
		return false
	}
	return slices.ContainsFunc(known.Invitations, func(i peerwire.KnownInvitation) bool {
		other := i.View.Terms
		return other.ID == end.ID && other.Caller == user && other.Device == t.Device && other.Group == t.Group
	})
}

// stoppedRings is the result of stopRings.
type stoppedRings struct {
	canceled []string       // the ids, in ascending order
	accepted []answeredCall // the sides of the invitations whose accept was, or may be, faster than the cancel
}

// stopRings cancels invitations from or to a user, all at the same time.
func (u *Users) stopRings(
	ctx context.Context, user invitation.User, end *orders.End, rings []ring,
) (out stoppedRings, err error) {
	results, failures := make([]*peerpb.StoppedInvitation, len(rings)), make([]error, len(rings))
	var requests sync.WaitGroup
	for i, r := range rings {
		request := &peerpb.StopInvitation{InvitationId: r.id[:], User: string(user), Named: r.id == end.ID}
		requests.Go(func() { results[i], failures[i] = u.stopRing(ctx, r, request) })
	}
	requests.Wait()
	for i, r := range rings {
		mayBeAccepted := results[i].GetMayBeAccepted()
		if r.view != nil && !results[i].GetFound() {
			mayBeAccepted = r.view.Stage >= protocol.Accepting
		}
		switch {
		case mayBeAccepted && r.view != nil:
			out.accepted = append(out.accepted, sidesOf(r.view.Terms)...)
		case mayBeAccepted:
			out.accepted = append(out.accepted, answeredCall{user, r.id})
		case results[i].GetCanceled():
			out.canceled = append(out.canceled, r.id.String())
		}
	}
	slices.Sort(out.canceled)
	out.canceled = slices.Compact(out.canceled)
	return out, cmp.Or(failures...)
}

// sidesOf returns the users who have a call with the id of an invitation after its accept. A user who adds a guest
// keeps the id of the earlier call.
func sidesOf(t *protocol.Terms) []answeredCall {
	if t.Adds != nil {
		return []answeredCall{{t.Callee, t.ID}}
	}
	return []answeredCall{{t.Callee, t.ID}, {t.Caller, t.ID}}
}

// stopRing cancels one invitation. If the invitation has left its node, or if that node is not known, stopRing tells
// all nodes, because the caller's device may repeat its send at any of them. The result may be nil.
func (u *Users) stopRing(
	ctx context.Context, r ring, request *peerpb.StopInvitation,
) (result *peerpb.StoppedInvitation, err error) {
	if r.node != "" {
		result, err = u.stopAt(ctx, r.node, request)
		mayHaveMoved := r.view != nil && r.view.Stage != protocol.Ended
		answered := result != nil
		if result.GetFound() {
			return result, nil
		}
		if answered && !mayHaveMoved {
			return result, nil
		}
	}
	ctx, cancel := context.WithTimeout(ctx, anyNodeTimeout)
	defer cancel()
	request = &peerpb.StopInvitation{
		InvitationId: request.GetInvitationId(), User: request.GetUser(), Named: request.GetNamed(), NoWait: true,
	}
	nodes := u.Peers.Names()
	results := make([]*peerpb.StoppedInvitation, len(nodes))
	var requests sync.WaitGroup
	for i, node := range nodes {
		requests.Go(func() { results[i], _ = u.stopAt(ctx, node, request) }) // only the error of r.node matters
	}
	requests.Wait()
	if i := slices.IndexFunc(results, (*peerpb.StoppedInvitation).GetFound); i >= 0 {
		return results[i], nil
	}
	return nil, err
}

// stopAt returns nil after an error, and if the node has left the cluster.
func (u *Users) stopAt(ctx context.Context, node string, r *peerpb.StopInvitation) (*peerpb.StoppedInvitation, error) {
	response, err := u.Remote.DoAt(ctx, node, rpc.StopInvitationHere, r)
	if err != nil {
		return nil, err
	}
	result, _ := response.(*peerpb.StoppedInvitation)
	return result, nil
}

// stopInvitationHere handles [rpc.StopInvitationHere]. The caller's device may have confirmed an accept before it
// learns of the cancel, so the handler waits until the outcome is final, for [call.StartTime] at most.
func (u *Users) stopInvitationHere(ctx context.Context, r *peerpb.StopInvitation) (*peerpb.StoppedInvitation, error) {
	if len(r.GetInvitationId()) != len(invitation.ID{}) {
		return nil, apierror.Call(invitation.InvalidArgument, "the id of an invitation is malformed")
	}
	id, deadline := invitation.ID(r.GetInvitationId()), time.Now().Add(call.StartTime)
	stop := homes.Stop{ID: id, User: invitation.User(r.GetUser()), Named: r.GetNamed()}
	found, wasLive, err := u.Homes.StopInvitation(ctx, stop)
	if !found {
		return &peerpb.StoppedInvitation{}, err
	}
	confirmed := false
	for {
		v, err := u.Homes.Invitation(ctx, id)
		switch {
		case err != nil:
			return nil, err
		case v == nil: // both devices have reported the outcome meanwhile
			return &peerpb.StoppedInvitation{Found: true, Canceled: wasLive, MayBeAccepted: confirmed}, nil
		case v.Final && v.View.Outcome != invitation.Accepted:
			return &peerpb.StoppedInvitation{Found: true, Canceled: wasLive}, nil
		}
		confirmed = v.View.Stage == protocol.Confirmed
		waits := !v.Final && !r.GetNoWait() && time.Now().Before(deadline)
		if !waits || !sleep.For(ctx, startPoll) {
			return &peerpb.StoppedInvitation{Found: true, MayBeAccepted: true}, nil
		}
	}
}
