package node

import (
	"context"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
)

// directions implements gateway.Directions.
type directions struct{ node *Node }

// Supported implements gateway.Directions.
func (d directions) Supported() bool {
	return len(d.node.peers.Lacking(cluster.FeatureDirections)) == 0
}

// Keys implements gateway.Directions.
func (d directions) Keys() ticket.Keys { return d.node.homes.TicketKeys() }

// Timers implements gateway.Directions.
func (d directions) Timers() invitation.Timers { return d.node.config.Session.WithDefaults().Timers }

// CanWake implements gateway.Directions.
func (d directions) CanWake(ctx context.Context, user invitation.User) bool {
	return d.node.pushes.CanWake(ctx, user)
}

// Admit implements gateway.Directions. The invitation takes a place, and gets an event if it never begins.
func (d directions) Admit(
	ctx context.Context, q invitation.Question, granted invitation.Decision,
) (invitation.Decision, error) {
	n := d.node
	if dialed, err := invitation.ParseID(q.Group); err == nil {
		n.events.Redirected(dialed)
	}
	admit := n.places.Enforce(func(context.Context, invitation.Question) (invitation.Decision, error) {
		n.handlers.Decided(&q, granted)
		return granted, nil
	})
	return n.decideWith(ctx, q, admit)
}
