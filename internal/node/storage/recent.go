package storage

import (
	"context"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/store"
)

// Recent returns a page of a user's calls for a device. It implements gateway.Config.History.
func (s *Storage) Recent(ctx context.Context, user invitation.User, token string) (invitation.HistoryPage, error) {
	records, next, err := s.page(ctx, store.Query{User: user, Limit: invitation.MaxPastCalls}, token)
	page := invitation.HistoryPage{Next: next}
	for _, r := range records {
		c := invitation.PastCall{
			ID: r.ID, Side: invitation.Caller, Peer: r.Callee, ChannelID: r.ChannelID, Group: r.Group,
			Accepted: r.Outcome == invitation.Accepted, Reason: r.Reason, Ended: r.Ended,
		}
		if r.Callee == user {
			c.Side, c.Peer, c.Missed = invitation.Callee, r.Caller, r.Unanswered
		}
		if r.Call != nil {
			c.Talk = r.Call.Talk
		}
		page.Calls = append(page.Calls, c)
	}
	return page, err
}
