package storage

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

// The methods of this file require that the node keeps a history.

// AddTraces is [sqlstore.Store.AddTraces].
func (s *Storage) AddTraces(ctx context.Context, traces []sqlstore.Trace, gaps sqlstore.Gaps) error {
	return s.config.Store.AddTraces(ctx, traces, gaps)
}

// Traces is like [sqlstore.Store.Traces], but omits the expired traces, and fails at once while the store is down.
func (s *Storage) Traces(ctx context.Context, q sqlstore.TraceQuery) ([][]byte, error) {
	period, err := s.admit(sqlstore.Query{Since: q.Since})
	if err != nil {
		return nil, err
	}
	q.Since = period.Since
	return s.config.Store.Traces(ctx, q)
}

// TraceGap is [sqlstore.Store.TraceGap].
func (s *Storage) TraceGap(ctx context.Context, user invitation.User, everybodySince time.Time) (time.Time, error) {
	return s.config.Store.TraceGap(ctx, user, everybodySince)
}

// ErasedAt is [sqlstore.Store.ErasedAt].
func (s *Storage) ErasedAt(ctx context.Context, users []invitation.User) (map[invitation.User]time.Time, error) {
	return s.config.Store.ErasedAt(ctx, users)
}

// Retention returns the age from which queries omit a record or a trace.
func (s *Storage) Retention() time.Duration { return time.Duration(s.visible.Load()) }
