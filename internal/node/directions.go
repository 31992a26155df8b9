package node

import (
	"context"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/node/grants"
	"github.com/ringfleet/ringfleet/invitation"
)

// directions implements gateway.Directions.
type directions struct{ node *Node }

// Supported implements gateway.Directions.
func (d directions) Supported() bool {
	return len(d.node.peers.Lacking(cluster.FeatureDirections)) == 0
}

// Seal implements gateway.Directions.
func (d directions) Seal(q *invitation.Question, g *gateway.Grant) string {
	return grants.Seal(d.node.homes.TicketKeys(), q, g)
}

// Open implements gateway.Directions.
func (d directions) Open(user invitation.User, device invitation.Device, send *protocol.Call) *gateway.Grant {
	return grants.Open(d.node.homes.TicketKeys(), user, device, send)
}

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
