package client

import (
	"context"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// HistoryLink is a [Link] that can query its user's history. The links of a [WebSocket] and of a node in the same
// program implement it.
type HistoryLink interface {
	Link
	// History returns the page with this token. It may block until ctx is done, and is safe for concurrent use. The error
	// is an [invitation.CallError], or wraps one; any other error means that the connection was lost.
	History(ctx context.Context, token string) (invitation.HistoryPage, error)
}

// RecentCalls returns a page of the calls from and to the user, on all devices, the newest first. Pass "" for the first
// page, and the Next of a page for the older calls.
//
// The error is [errors.ErrUnsupported] if the node keeps no history (--history-retention), and INVALID_ARGUMENT for a
// malformed token. While the node's database is down, and while the client has no connection, RecentCalls waits until
// ctx is done. LIMIT_EXCEEDED, for queries that come too often, is a [RetryError].
func (c *Client) RecentCalls(ctx context.Context, token string) (invitation.HistoryPage, error) {
	return queryUntilAvailable(ctx, c, func(link HistoryLink) (invitation.HistoryPage, error) {
		return link.History(ctx, token)
	})
}

// History implements [HistoryLink].
func (l *socket) History(ctx context.Context, token string) (invitation.HistoryPage, error) {
	answer, err := requestSocket[wire.History](ctx, l, wire.HistoryQuery{Token: token})
	return answer.Page, err
}
