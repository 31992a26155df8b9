package node

import (
	"context"
	"errors"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/node/askback"
	"github.com/ringfleet/ringfleet/internal/node/meetings"
	"github.com/ringfleet/ringfleet/internal/node/places"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// hookOf returns the program's hook Decide or MayInvite, or nil if it has neither.
func hookOf(c *gateway.Config) askback.Hook {
	if c.MayInvite == nil {
		return c.Decide
	}
	return func(ctx context.Context, q invitation.Question) (invitation.Decision, error) {
		allow, err := c.MayInvite(ctx, q.Caller, q.Callee)
		return invitation.Decision{Allow: allow}, err
	}
}

// withAskBack returns the settings of the gateway, in which package askback stands in for the program's hook.
func (n *Node) withAskBack(c gateway.Config) gateway.Config {
	if hookOf(&c) != nil {
		c.MayInvite = nil
		c.Decide, c.Directions = n.decide, directions{n}
	}
	return c
}

func (n *Node) decide(ctx context.Context, q invitation.Question) (invitation.Decision, error) {
	return n.decideWith(ctx, q, n.hooks.Decide)
}

// decideWith asks a hook, and makes sure that a call which it does not refuse gets an event.
func (n *Node) decideWith(ctx context.Context, q invitation.Question, hook askback.Hook) (invitation.Decision, error) {
	refused, tag, done := false, "", n.events.Asking(&q)
	defer func() { done(refused, tag) }() // the hook may panic after it has reserved something
	d, err := hook(ctx, q)
	tag = d.Tag
	if err == nil {
		refused = !d.Allow
	} else if refusal, ok := errors.AsType[*invitation.Refusal](err); ok {
		// In these two cases the hook has not refused the main question.
		refused = refusal.Cause != invitation.PlacesTaken && !errors.Is(err, meetings.ErrPairRefused)
	}
	return d, err
}

// startAskBack needs the handlers of the API.
func (n *Node) startAskBack() {
	c := &n.config
	if hook := hookOf(&c.Gateway); hook != nil {
		hook = meetings.Enforce(meetings.Config{Hook: hook, AllowUndecided: c.Gateway.AllowUndecided, Logger: c.Logger})
		n.places = n.newPlaces()
		n.hooks = askback.New(askback.Config{
			Self: c.Name, Boot: c.Boot, Hook: n.places.Enforce(hook), Nodes: n.remote, OriginOf: n.handlers.OriginOf,
			Decided: n.handlers.Decided,
		})
	}
}

func (n *Node) newPlaces() *places.Places {
	c := &n.config
	config := places.Config{
		Nodes: placeLookups{n}, AllowUndecided: c.Gateway.AllowUndecided, WallClock: c.WallClock, Logger: c.Logger,
		Cluster: c.HistoryOwner, Running: savingMembers{n}.Running, Life: n.running,
		StoreIsDown: func() bool { return n.storage.Status().Error != "" },
	}
	if n.storage.KeepsHistory() {
		config.Store = c.Store
	}
	return places.New(config)
}

// placeLookups implements places.Nodes.
type placeLookups struct{ node *Node }

// Calls implements places.Nodes.
func (l placeLookups) Calls(ctx context.Context, user invitation.User) (*apipb.ListUserCallsResponse, error) {
	return l.node.users.Calls(ctx, user)
}

// HangUp implements places.Nodes.
func (l placeLookups) HangUp(ctx context.Context, user invitation.User, id invitation.ID) error {
	request := &apipb.HangUpRequest{User: string(user), InvitationId: id.String()}
	_, err := l.node.remote.Follow(ctx, invitation.ShardOf(user), rpc.HangUp, request)
	return err
}

// Progress implements places.Nodes.
func (l placeLookups) Progress(ctx context.Context, id invitation.ID, reused bool) (places.Progress, error) {
	n := l.node
	if reused {
		switch known, err := n.users.LatestInvitation(ctx, id); {
		case err != nil:
			return places.Progress{}, err
		case known != nil:
			ended := known.View.Stage == protocol.Ended
			return places.Progress{
				Ended: ended, Accepted: ended && known.View.Outcome == invitation.Accepted,
				EndedAt: n.config.WallClock().Add(-n.homes.Now().Sub(known.Reached)),
			}, nil
		}
	}
	request := &apipb.GetInvitationRequest{InvitationId: id.String()}
	response, err := n.remote.DoAtOwner(ctx, id.Shard(), rpc.GetInvitation, request)
	answer, _ := response.(*apipb.GetInvitationResponse)
	found := answer.GetInvitation()
	return places.Progress{
		Ended: found.GetStage() == apipb.Stage_STAGE_ENDED, Accepted: found.GetOutcome() == apipb.Outcome_OUTCOME_ACCEPTED,
		EndedAt: time.UnixMilli(int64(found.GetEndedTimeMs())),
	}, err
}

// TrySend is the optional method of gateway.Backend. It costs a message to the home, which is worthwhile only if each
// question takes a place, or if it causes an event.
func (b backend) TrySend(user invitation.User, device invitation.Device, send *protocol.Call) protocol.Answer {
	if !b.node.events.ReportsUnsent() && !b.node.places.Used() {
		return protocol.Answer{}
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return b.node.homes.TrySend(ctx, facts.Device{User: user, Name: device}, send)
}
