package eventsource

import (
	"context"
	"time"
)

const (
	// lookupDrainTime bounds how long a stopping node waits for its lookups. They may fail for 5 s after the node has
	// given up its shards, and then need a retry.
	lookupDrainTime = 8 * time.Second
	lookupPoll      = 20 * time.Millisecond
)

// schedule runs a lookup after a delay. A lookup asks the cluster whether an event is due.
func (s *Source) schedule(delay time.Duration, lookUp func()) {
	s.lookups.Add(1)
	time.AfterFunc(delay, func() {
		defer s.lookups.Add(-1)
		lookUp()
	})
}

// awaitLookups waits for the pending lookups, because the node stops and no other node would make them.
func (s *Source) awaitLookups(ctx context.Context) {
	ctx, cancel := limited(ctx, lookupDrainTime)
	defer cancel()
	for s.pendingLookups() > 0 {
		select {
		case <-ctx.Done():
			s.config.Logger.Warn("group_ended may be missing: lookups left at shutdown", "lookups", s.pendingLookups(),
				"unsent_calls", s.questions.count())
			return
		case <-time.After(lookupPoll):
		}
	}
}

// pendingLookups counts the questions first, because a lookup is counted before it removes its question.
func (s *Source) pendingLookups() int { return s.questions.count() + int(s.lookups.Load()) }
