package drafts

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/saved"
)

const (
	// lateHeartbeat is the age at which a heartbeat no longer shows that a node saves its calls.
	lateHeartbeat = 3 * roundInterval
	// steadyTime is how long a node waits after its start, or after an outage of the store, before it takes any call for
	// abandoned. Meanwhile devices reconnect, and the history catches up.
	steadyTime = 2 * roundInterval
)

// settleSome turns abandoned drafts into events after each round. It stops after a tick, so that new calls are saved in
// time, and then goes on with its next call.
func (s *Saver) settleSome(ctx context.Context) {
	for until := time.Now().Add(tick); s.settleDue && time.Now().Before(until); {
		var err error
		if s.settleDue, err = s.settleBatch(ctx); err != nil && ctx.Err() == nil {
			s.config.Logger.Warn("failed to record abandoned calls, retrying", "error", err)
		}
	}
}

func (s *Saver) settleBatch(ctx context.Context) (more bool, err error) {
	c := &s.config
	if s.steadySince.IsZero() || time.Since(s.steadySince) < steadyTime || !c.Members.Leads() {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	// A member that cannot reach the store may have any of the calls.
	if all, err := c.Store.AllSeen(ctx, c.Members.Running(), lateHeartbeat); !all {
		return false, err
	}
	ended, more, err := c.Store.Settle(ctx, saved.Settlement{
		Wait: c.ReturnTime + roundInterval, Now: c.WallClock(), Sinks: c.Sinks, Age: c.BacklogAge,
	})
	for _, e := range ended {
		c.Settled(e)
	}
	if len(ended) > 0 {
		c.Logger.Info("recorded estimates for calls whose devices have not returned", "events", len(ended))
	}
	return more, err
}
