package storage

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"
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
			err = errors.Join(s.warnOfStrandedEvents(expiring), s.config.Store.Expire(expiring, now, keep))
			cancel()
		}
		if err != nil && s.up.Load() && ctx.Err() == nil {
			s.config.Logger.Warn("failed to remove expired rows from the store", "error", err)
		}
	}
}
