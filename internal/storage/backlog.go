package storage

import (
	"context"
	"math"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
)

// Members are the processes that share the backlogs.
type Members interface {
	saved.Members
	// Steady reports whether this process can rely on Running to tell which events no process holds.
	Steady() bool
}

var (
	_ saved.Turns    = backlog{}
	_ saved.Attempts = backlog{}
)

// backlog implements saved.Backlog.
type backlog struct {
	sqlstore.Backlog
	Members
	storage *Storage
}

// Backlog returns the backlog of a sink. The node must keep a history.
func (s *Storage) Backlog(sink string, members Members) saved.Backlog {
	b := backlog{s.config.Store.Backlog(saved.Line{Cluster: s.config.Cluster, Sink: sink}), members, s}
	return s.withSpool(b, sink)
}

// BacklogAge returns how long a saved event may wait. Until the store has answered, that is at least the default,
// because the node's setting may be a typo.
func (s *Storage) BacklogAge() time.Duration {
	if bounds := s.bounds.Load(); bounds != nil {
		return bounds.Age
	}
	return max(s.config.Events.MaxAge, saved.DefaultAge)
}

// Add implements saved.Backlog.
func (b backlog) Add(ctx context.Context, events []saved.Event) error {
	return b.Backlog.Add(ctx, events, b.Self(), b.storage.BacklogAge())
}

// Release implements saved.Backlog.
func (b backlog) Release(ctx context.Context, keys []saved.Key, delay time.Duration) error {
	return b.Backlog.Release(ctx, keys, b.dueAfter(delay))
}

func (b backlog) dueAfter(delay time.Duration) time.Time {
	if delay == 0 {
		return time.UnixMilli(0)
	}
	return b.storage.config.WallClock().Add(delay)
}

// Postpone implements saved.Attempts. It needs one statement for all events with the same failures and delay.
func (b backlog) Postpone(ctx context.Context, retries []saved.Retry) error {
	groups := map[saved.Retry][]saved.Key{}
	for _, r := range retries {
		group := saved.Retry{Failures: r.Failures, Delay: r.Delay}
		groups[group] = append(groups[group], r.Key)
	}
	for group, keys := range groups {
		if err := b.Backlog.Postpone(ctx, keys, b.dueAfter(group.Delay), group.Failures); err != nil {
			return err
		}
	}
	return nil
}

// bounds returns the bounds that apply, with the retention. They drop nothing until the store has answered.
func (b backlog) bounds() saved.Bounds {
	bounds := b.storage.bounds.Load()
	if bounds == nil {
		return saved.Bounds{Events: math.MaxInt32, Age: math.MaxInt64}
	}
	return saved.Bounds{Events: bounds.Events, Age: min(bounds.Age, time.Duration(b.storage.keep.Load()))}
}

// Due implements saved.Backlog.
func (b backlog) Due(ctx context.Context, limit int) ([]saved.Event, error) {
	if !b.Steady() {
		return nil, nil
	}
	now := b.storage.config.WallClock()
	return b.Backlog.Due(ctx, now, now.Add(-b.bounds().Age), b.Running(), limit)
}

// Newest implements saved.Attempts.
func (b backlog) Newest(ctx context.Context, limit int) ([]saved.Event, error) {
	if !b.Steady() {
		return nil, nil
	}
	return b.Backlog.Newest(ctx, b.storage.config.WallClock().Add(-b.bounds().Age), b.Running(), limit)
}

// Nodes implements saved.Turns.
func (b backlog) Nodes() int { return len(b.Running()) }

// TakeTurn implements saved.Turns.
func (b backlog) TakeTurn(ctx context.Context) (bool, error) {
	return b.Backlog.TakeTurn(ctx, time.Now(), b.Self(), b.Running())
}

// EndTurn implements saved.Turns.
func (b backlog) EndTurn(ctx context.Context) error { return b.Backlog.EndTurn(ctx, b.Self()) }

// Trim implements saved.Backlog.
func (b backlog) Trim(ctx context.Context) (saved.Size, error) {
	return b.Backlog.Trim(ctx, b.storage.config.WallClock(), b.bounds())
}
