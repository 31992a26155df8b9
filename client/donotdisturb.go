package client

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// SetDoNotDisturb refuses new invitations to the user for a time of at most 49 days; 0 ends that. Calls are refused as
// with [Client.SetBusy], but the state belongs to the user. It outlasts this client, and every device of the user and
// the back end can read, replace and end it.
//
//	err := c.SetDoNotDisturb(ctx, 8*time.Hour, "back tomorrow")
//
// SetDoNotDisturb returns when the change is in effect. After a node was lost, and while the client has no connection,
// it waits until ctx is done; then the change may or may not have taken effect. The error is INVALID_ARGUMENT for a
// response that [RemoteInvitation.Accept] would reject, and LIMIT_EXCEEDED as a [RetryError] for too many requests.
func (c *Client) SetDoNotDisturb(ctx context.Context, d time.Duration, response string) error {
	if err := checkResponse(response); err != nil {
		return err
	}
	_, err := c.doNotDisturb(ctx, &invitation.Busy{For: max(d, 0), Response: response})
	return err
}

// DoNotDisturb returns the time that is left of the user's do-not-disturb, and its response. The zero value means that
// it is off. It waits and fails like [Client.SetDoNotDisturb].
func (c *Client) DoNotDisturb(ctx context.Context) (invitation.Busy, error) {
	return c.doNotDisturb(ctx, nil)
}

func (c *Client) doNotDisturb(ctx context.Context, set *invitation.Busy) (invitation.Busy, error) {
	answer, err := queryUntilAvailable[wire.DoNotDisturbState](ctx, c, wire.DoNotDisturb{Set: set})
	return answer.State, err
}
