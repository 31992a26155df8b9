package client

import (
	"context"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// RecentCalls returns a page of the calls from and to the user, on all devices, the newest first. Pass "" for the first
// page, and the Next of a page for the older calls.
//
// The error is [errors.ErrUnsupported] if the node keeps no history (--history-retention), and INVALID_ARGUMENT for a
// malformed token. While the node's database is down, and while the client has no connection, RecentCalls waits until
// ctx is done. LIMIT_EXCEEDED, for queries that come too often, is a [RetryError].
func (c *Client) RecentCalls(ctx context.Context, token string) (invitation.HistoryPage, error) {
	answer, err := queryUntilAvailable[wire.History](ctx, c, wire.HistoryQuery{Token: token})
	return answer.Page, err
}
