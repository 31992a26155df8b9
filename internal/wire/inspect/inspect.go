// Package inspect gives the node, the commands and the test rigs access to the protocol inside a Go client.
package inspect

import (
	"context"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/invitation"
)

// Observation is one step of the protocol, as it happens in a client.
type Observation = clienthook.Observation[*client.LocalInvitation, *client.RemoteInvitation, client.EventKind]

// Observed returns the options with an observer, which sees every step of the protocol, in order. The observer is
// called with the client locked, so it must be quick, and must not call the client or its invitations.
func Observed(observer func(Observation), options client.Options) client.Options {
	clienthook.Observe(&options, observer)
	return options
}

// Query asks the node for the state of an invitation that the client's user has sent or received. The error is
// NOT_FOUND for an invitation that is unknown, or not this user's.
func Query(ctx context.Context, c *client.Client, id invitation.ID) (protocol.Notice, error) {
	return clienthook.Query(ctx, c, id)
}

// SetAddition makes an invitation lead into a group call, with terms that a node has prepared. After Send it returns
// ALREADY_SENT and changes nothing.
func SetAddition(l *client.LocalInvitation, a *protocol.Addition) error {
	return clienthook.SetAddition(l, a)
}

// CancelAsAnswered cancels an invitation with the reason ANSWERED_ELSEWHERE, so that it is not a missed call. It does
// not wait, and does nothing after the end or after a confirm.
func CancelAsAnswered(l *client.LocalInvitation) { clienthook.CancelAsAnswered(l) }

// Addition returns what [SetAddition] had set for a saved invitation, or nil.
func Addition(s client.Saved) *protocol.Addition { return *clienthook.SavedAddition(&s) }

// WithAddition returns s for an invitation that leads into a group call.
func WithAddition(a *protocol.Addition, s client.Saved) client.Saved {
	*clienthook.SavedAddition(&s) = a
	return s
}

// Address returns the address with which the node has rejected the last Send of an invitation, or nil.
func Address(l *client.LocalInvitation) *protocol.Address { return clienthook.Address(l) }

// SetGrant makes a group ring for an address. After Send it returns ALREADY_SENT and changes nothing.
func SetGrant(g *client.GroupInvitation, grant string) error { return clienthook.SetGrant(g, grant) }

// Grant returns what [SetGrant] had set for a saved group, or "".
func Grant(s client.Saved) string { return *clienthook.SavedGrant(&s) }

// WithGrant returns s for a group that rings for an address.
func WithGrant(grant string, s client.Saved) client.Saved {
	*clienthook.SavedGrant(&s) = grant
	return s
}
