package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// PresenceLink is a [Link] that can query which users are online. The links of a [WebSocket] and of a node in the same
// program can.
type PresenceLink interface {
	Link
	// Presence returns which of the users are online, without those that the connection's user may not invite. It may
	// block until ctx is done, and is safe for concurrent use. The error is an [invitation.CallError], or wraps one; any
	// other means that the connection was lost.
	Presence(ctx context.Context, users []invitation.User) (map[invitation.User]invitation.Presence, error)
}

// Presence asks which of the users, at most [invitation.MaxPresenceUsers], are online: which have a device connected
// now.
//
//	presence, err := c.Presence(ctx, "bob", "carol")
//	if presence["bob"] == invitation.PresenceOnline { … }
//
// The answer comes within about a second, or 6 s if the node must ask a slow back end who may invite whom.
// Users that this client's user may not invite are missing in it. Those whose
// node did not answer are [invitation.PresenceUnknown]; an invitation may still reach them, as it may reach a user who
// comes online while it waits.
//
// While the client has no connection Presence waits for the next one, until ctx is done. The error is INVALID_ARGUMENT
// for no users, too many, or a malformed id; LIMIT_EXCEEDED for queries that come too often, and UNAVAILABLE for a node
// that is too busy, both as a [RetryError]; [errors.ErrUnsupported] for a node that does not answer such queries.
func (c *Client) Presence(
	ctx context.Context, users ...invitation.User,
) (map[invitation.User]invitation.Presence, error) {
	if !invitation.ValidPresenceQuery(users) {
		return nil, fmt.Errorf("client: presence of %d users: want 1 to %d valid ids: %w",
			len(users), invitation.MaxPresenceUsers, invitation.InvalidArgument)
	}
	return queryNode(ctx, c, func(link Link) (map[invitation.User]invitation.Presence, error) {
		asked, ok := link.(PresenceLink)
		if !ok {
			return nil, fmt.Errorf("client: presence by a %T: %w", link, errors.ErrUnsupported)
		}
		return asked.Presence(ctx, users)
	})
}

// Presence implements [PresenceLink].
func (l *socket) Presence(
	ctx context.Context, users []invitation.User,
) (map[invitation.User]invitation.Presence, error) {
	limit := int(l.maxPresence.Load())
	if len(users) > limit && limit > 0 {
		return nil, fmt.Errorf("client: presence of %d users: the node accepts %d: %w", len(users), limit,
			invitation.InvalidArgument)
	}
	answer, err := l.query(ctx, limit > 0, func(id uint64) wire.ClientFrame {
		return wire.ClientFrame{Presence: &wire.PresenceQuery{RequestID: id, Users: users}}
	})
	if err != nil {
		return nil, err
	}
	found := answer.Presence
	if found == nil {
		return nil, errWrongAnswer
	}
	return found.Users, callError(found.Error, found.RetryAfter, nil)
}
