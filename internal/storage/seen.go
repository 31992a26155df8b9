package storage

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// MarkSeen is Store.MarkSeen. It does nothing without a history, and fails at once during an outage.
func (s *Storage) MarkSeen(ctx context.Context, user invitation.User, until time.Time) error {
	if !s.KeepsHistory() {
		return nil
	}
	if err := s.failure.Load(); err != nil {
		return *err
	}
	return s.config.Store.MarkSeen(ctx, user, until)
}

// SeenUntil is Store.SeenUntil. It returns the zero time without a history, and fails at once during an outage.
func (s *Storage) SeenUntil(ctx context.Context, user invitation.User) (time.Time, error) {
	if !s.KeepsHistory() {
		return time.Time{}, nil
	}
	if err := s.failure.Load(); err != nil {
		return time.Time{}, *err
	}
	ctx, cancel := context.WithTimeout(ctx, missedTimeout)
	defer cancel()
	return s.config.Store.SeenUntil(ctx, user)
}
