package client

import (
	"context"
	"fmt"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// Presence asks which of the users are online, which means that they have a connected device now. It takes at most
// [invitation.MaxPresenceUsers] users.
//
//	presence, err := c.Presence(ctx, "bob", "carol")
//	if presence["bob"] == invitation.PresenceOnline { … }
//
// The answer comes within about a second, or 6 s if the node must ask a slow back end who may invite whom. Users that
// this client's user may not invite are missing from the answer. Users whose node did not answer are
// [invitation.PresenceUnknown]. An invitation may still reach them, just as it may reach a user who comes online while
// it waits.
//
// While the client has no connection Presence waits for the next one, until ctx is done. The error is INVALID_ARGUMENT
// for no users, too many, or a malformed id. It is LIMIT_EXCEEDED for too frequent queries and UNAVAILABLE if the node
// is too busy, both as a [RetryError]. It is [errors.ErrUnsupported] if the node does not answer presence queries.
func (c *Client) Presence(
	ctx context.Context, users ...invitation.User,
) (map[invitation.User]invitation.Presence, error) {
	if err := checkPresenceQuery(users); err != nil {
		return nil, err
	}
	answer, err := queryNode[wire.Presence](ctx, c, wire.PresenceQuery{Users: users})
	return answer.Users, err
}

// PresenceDetails is like [Client.Presence], and also says who is in a call or has do-not-disturb. The activity of a
// user is nil unless the nodes run with --presence-activity.
//
//	details, err := c.PresenceDetails(ctx, "bob")
//	if a := details["bob"].Activity; a != nil && a.InCall { … }
func (c *Client) PresenceDetails(
	ctx context.Context, users ...invitation.User,
) (map[invitation.User]invitation.PresenceDetails, error) {
	if err := checkPresenceQuery(users); err != nil {
		return nil, err
	}
	answer, err := queryNode[wire.Presence](ctx, c, wire.PresenceQuery{Users: users, WithActivity: true})
	return answer.Details(), err
}

func checkPresenceQuery(users []invitation.User) error {
	if !invitation.ValidPresenceQuery(users) {
		return fmt.Errorf("client: presence of %d users: want 1 to %d valid ids: %w",
			len(users), invitation.MaxPresenceUsers, invitation.InvalidArgument)
	}
	return nil
}
