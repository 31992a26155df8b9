package gateway

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// queryHistory answers a query in its own goroutine. over is the time by which the frame exceeds the rate limit.
func (c *conn) queryHistory(q *wire.HistoryQuery, over time.Duration) {
	if over <= 0 {
		over = c.g.admission.countQuery(c.g.now(), c.user)
	}
	answer := wire.History{RequestID: q.RequestID}
	if answer.Error, answer.RetryAfter = c.g.beginQuery(c.g.config.History != nil, over); answer.Error != invitation.OK {
		c.send(wire.ServerFrame{History: &answer})
		return
	}
	go func() {
		answer.Page, answer.Error = c.g.history(context.Background(), c.user, q.Token)
		if answer.Error == invitation.Unavailable {
			answer.RetryAfter = c.g.config.RetryAfter
		}
		c.send(wire.ServerFrame{History: &answer})
	}()
}

// History returns a page of the user's history: the first for an empty token. It takes about a second at most.
//
// The errors are as for [Local.Missed], and InvalidArgument for a malformed token.
func (l *Local) History(ctx context.Context, token string) (invitation.HistoryPage, error) {
	if err := l.err(); err != nil {
		return invitation.HistoryPage{}, err
	}
	if l.g.config.History == nil {
		return invitation.HistoryPage{}, fmt.Errorf("gateway: history: %w", errors.ErrUnsupported)
	}
	over := time.Duration(0)
	if rate := l.g.config.LocalRate; rate > 0 {
		over = l.countCall(rate)
	}
	if code, _ := l.g.beginQuery(true, over); code != invitation.OK {
		return invitation.HistoryPage{}, code
	}
	page, code := l.g.history(ctx, l.user, token)
	return page, code.Err()
}

// history calls the hook for a query that beginQuery has accepted.
func (g *Gateway) history(
	ctx context.Context, user invitation.User, token string,
) (page invitation.HistoryPage, code invitation.CallError) {
	defer g.queries.Add(-1)
	ctx, cancel := context.WithTimeout(ctx, presenceTimeout)
	defer cancel()
	code = invitation.Unavailable
	g.recoverHooks(func() {
		switch found, err := g.config.History(ctx, user, token); {
		case err == nil:
			page, code = found, invitation.OK
		case errors.Is(err, invitation.InvalidArgument):
			code = invitation.InvalidArgument
		}
	})
	return page, code
}
