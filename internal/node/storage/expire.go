package storage

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/days"
	"github.com/ringfleet/ringfleet/store"
)

const (
	// expireInterval is the mean time between two removals of expired rows, and the timeout of each removal.
	expireInterval = 10 * time.Minute
	// retentionTimeout bounds the request for the retention, which precedes each removal.
	retentionTimeout = 30 * time.Second
)

// expireSoon starts a removal as soon as no other removal runs.
func (s *Storage) expireSoon() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// expire removes expired rows. The intervals are random, so that the nodes of a cluster rarely do it at once.
func (s *Storage) expire(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
		case <-time.After(expireInterval/2 + rand.N(expireInterval)):
		}
		now, keep, err := s.settleRetention(ctx)
		if err == nil {
			expiring, cancel := context.WithTimeout(ctx, expireInterval)
			err = s.config.Store.Expire(expiring, now, keep)
			cancel()
		}
		if err != nil && s.up.Load() && ctx.Err() == nil {
			s.config.Logger.Warn("failed to remove expired rows from the store", "error", err)
		}
	}
}

// confirmed reports whether Confirm names the node's cluster and its retention, in any unit.
func (c *Config) confirmed() bool {
	text, ours := strings.CutPrefix(c.Confirm, c.Cluster+":")
	retention, err := days.Parse(text)
	return ours && err == nil && retention == c.Retention
}

// settleRetention compares this node's retention with the retention that the store remembers, and warns if they differ.
// It returns the arguments for Store.Expire.
func (s *Storage) settleRetention(ctx context.Context) (now time.Time, keep time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, retentionTimeout)
	defer cancel()
	c := &s.config
	if now, err = c.Store.CapTime(ctx, c.WallClock()); err != nil || !s.KeepsHistory() {
		return now, 0, err
	}
	// A confirmation names what it confirms, so that it does not cover a later mistake if it stays in the settings.
	confirmation := c.Cluster + ":" + days.Format(c.Retention)
	stored, err := c.Store.RequestRetention(ctx, now, store.RetentionRequest{
		Cluster: c.Cluster, Retention: c.Retention, Confirmed: c.confirmed(),
	})
	if err != nil {
		return now, 0, err
	}
	keep = max(stored.Keep, c.Retention)
	s.keep.Store(int64(keep))
	foreign, shortened := stored.Cluster != c.Cluster, stored.Shorter != 0
	s.unconfirmed.Store(foreign || shortened)
	if foreign {
		s.visible.Store(int64(keep))
		c.Logger.Warn("store belongs to another cluster: its history retention stays as it is",
			"store", c.Store.Name(), "owner", stored.Cluster, "retention", days.Words(stored.Keep),
			"hint", "correct --store, or take the database over with --history-confirm "+confirmation)
		return now, keep, nil
	}
	s.visible.Store(int64(c.Retention))
	if shortened {
		c.Logger.Warn("history retention was shortened: older calls are hidden, and will be deleted",
			"from", days.Words(stored.Keep), "to", days.Words(c.Retention),
			"deletion", stored.ShorterAt.UTC().Format(time.RFC3339),
			"hint", fmt.Sprintf("to keep them, set --history-retention %s; to delete them now, add --history-confirm %s",
				days.Format(stored.Keep), confirmation))
	}
	return now, keep, nil
}
