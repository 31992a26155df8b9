package sqlstore

import (
	"context"
	"time"
)

// turnTime is how long a turn lasts unless its process renews it. It covers the delivery of one page.
const turnTime = 30 * time.Second

// TakeTurn takes or renews the turn to deliver the backlog. It returns false if another running process has the turn.
// A turn from the far future is void, so that a wrong clock can cause repeated events, but cannot block the backlog.
func (b Backlog) TakeTurn(ctx context.Context, now time.Time, self string, running []string) (bool, error) {
	args := arguments{
		b.line.Cluster, b.line.Sink, self, now.UnixMilli(), now.Add(-turnTime).UnixMilli(), now.Add(turnTime).UnixMilli(),
	}
	statement := `INSERT INTO ringfleet_turns AS turn (cluster_name, sink, run, taken_at) VALUES ($1, $2, $3, $4)
		ON CONFLICT (cluster_name, sink) DO UPDATE SET run = excluded.run, taken_at = excluded.taken_at
		WHERE turn.run = excluded.run OR turn.taken_at NOT BETWEEN $5 AND $6
			OR turn.run NOT IN (` + args.addTexts(running) + `)`
	changed, err := b.store.execute(ctx, opBacklog, "", statement, args...)
	return changed > 0, err
}

// EndTurn lets other processes deliver the backlog.
func (b Backlog) EndTurn(ctx context.Context, self string) error {
	_, err := b.store.execute(ctx, opBacklog, "", `DELETE FROM ringfleet_turns WHERE `+inLine+` AND run = $3`,
		b.line.Cluster, b.line.Sink, self)
	return err
}
