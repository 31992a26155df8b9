package storage

import (
	"context"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

// MarkDeleted stores a deletion for the ids that have a record of the user, and for the calls in memory, whose records
// may come later. It returns all these calls. It stores nothing without a history, and fails at once during an outage.
func (s *Storage) MarkDeleted(
	ctx context.Context, user invitation.User, d invitation.Deletion, inMemory []sqlstore.Position,
) ([]sqlstore.Position, error) {
	if !s.KeepsHistory() {
		return inMemory, nil
	}
	if err := s.failure.Load(); err != nil {
		return nil, *err
	}
	calls, err := s.config.Store.FindCalls(ctx, user, d.IDs)
	if err != nil {
		return nil, err
	}
	calls = append(calls, inMemory...)
	return calls, s.config.Store.MarkDeleted(ctx, user, calls, d.Until)
}
