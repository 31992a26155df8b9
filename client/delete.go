package client

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// DeleteCalls deletes up to [invitation.MaxDeletedCalls] calls from the missed and recent calls, for all devices of the
// user. It ignores ids that are not in these lists, and waits and fails like [Client.MarkMissedCallsSeen].
func (c *Client) DeleteCalls(ctx context.Context, ids ...invitation.ID) error {
	if len(ids) == 0 {
		return nil
	}
	return c.deleteCalls(ctx, invitation.Deletion{IDs: ids})
}

// ClearCallLog is [Client.DeleteCalls] for all calls up to a time. Pass Ended of the newest call that you show.
func (c *Client) ClearCallLog(ctx context.Context, until time.Time) error {
	if until.UnixMilli() <= 0 {
		return nil
	}
	return c.deleteCalls(ctx, invitation.Deletion{Until: until})
}

func (c *Client) deleteCalls(ctx context.Context, d invitation.Deletion) error {
	_, err := queryUntilAvailable[wire.Missed](ctx, c, wire.MissedQuery{Delete: &d})
	return err
}
