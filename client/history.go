package client

import (
	"context"
	"errors"
	"fmt"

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
	return queryUntilAvailable(ctx, c, func(link Link) (invitation.HistoryPage, error) {
		asked, ok := link.(HistoryLink)
		if !ok {
			return invitation.HistoryPage{}, fmt.Errorf("client: history by a %T: %w", link, errors.ErrUnsupported)
		}
		return asked.History(ctx, token)
	})
}

// History implements [HistoryLink].
func (l *socket) History(ctx context.Context, token string) (invitation.HistoryPage, error) {
	answer, err := l.query(ctx, l.hasHistory.Load(), func(id uint64) wire.ClientFrame {
		return wire.ClientFrame{History: &wire.HistoryQuery{RequestID: id, Token: token}}
	})
	if err != nil {
		return invitation.HistoryPage{}, err
	}
	found := answer.History
	if found == nil {
		return invitation.HistoryPage{}, errWrongAnswer
	}
	return found.Page, callError(found.Error, found.RetryAfter, nil)
}
