package storage

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/internal/saved"
	"github.com/ringfleet/ringfleet/store"
)

// backlog implements saved.Backlog.
type backlog struct {
	store.Backlog
	saved.Members
	storage *Storage
	bounds  saved.Bounds
}

// Backlog returns the backlog of a sink. The node must keep a history.
func (s *Storage) Backlog(sink string, bounds saved.Bounds, members saved.Members) saved.Backlog {
	return backlog{s.config.Store.Backlog(saved.Line{Cluster: s.config.Cluster, Sink: sink}), members, s, bounds}
}

// Add implements saved.Backlog.
func (b backlog) Add(ctx context.Context, events []saved.Event) error {
	return b.Backlog.Add(ctx, events, b.Self(), b.bounds.Age)
}

// Release implements saved.Backlog.
func (b backlog) Release(ctx context.Context, keys []saved.Key, delay time.Duration) error {
	return b.Backlog.Release(ctx, keys, b.storage.config.WallClock().Add(delay))
}

// Due implements saved.Backlog. A shorter retention hides events at once, just as it hides records.
func (b backlog) Due(ctx context.Context, limit int) ([]saved.Event, error) {
	now, age := b.storage.config.WallClock(), min(b.bounds.Age, time.Duration(b.storage.visible.Load()))
	return b.Backlog.Due(ctx, now, now.Add(-age), b.Running(), limit)
}

// Trim implements saved.Backlog.
func (b backlog) Trim(ctx context.Context) (saved.Size, error) {
	bounds := b.bounds
	if keep := time.Duration(b.storage.keep.Load()); keep != 0 {
		bounds.Age = min(bounds.Age, keep)
	}
	return b.Backlog.Trim(ctx, b.storage.config.WallClock(), bounds)
}
