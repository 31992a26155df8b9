package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/saved"
)

const boundsColumns = `age_ms, lower_age_ms, lower_age_at, events, lower_events, lower_events_at`

// RequestBounds is for package ringfleet. It is like [Store.RequestRetention], for the bounds of a cluster's backlogs.
func (s *Store) RequestBounds(
	ctx context.Context, now time.Time, want saved.BoundsRequest,
) (b saved.GuardedBounds, err error) {
	want.Age = max(want.Age.Truncate(time.Millisecond), time.Millisecond)
	err = s.write(ctx, opExpire, "", func(tx *sql.Tx) error {
		if err := s.config.Dialect.acquire(ctx, tx, retentionLock); err != nil {
			return err
		}
		stored, err := readBounds(ctx, tx, want.Cluster)
		if errors.Is(err, sql.ErrNoRows) {
			stored, err = firstBounds(ctx, tx, want)
		}
		if err != nil {
			return err
		}
		b.Age = stored.Age.After(want.Age, want.AgeConfirmed, now)
		b.Events = stored.Events.After(want.Events, want.EventsConfirmed, now)
		_, err = tx.ExecContext(ctx, `INSERT INTO ringfleet_bounds (cluster_name, `+boundsColumns+`)
			VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT (cluster_name) DO UPDATE
			SET age_ms = $2, lower_age_ms = $3, lower_age_at = $4, events = $5, lower_events = $6, lower_events_at = $7`,
			want.Cluster, b.Age.Keep.Milliseconds(), b.Age.Lower.Milliseconds(), toMillis(b.Age.LowerAt),
			b.Events.Keep, b.Events.Lower, toMillis(b.Events.LowerAt))
		return err
	})
	return b, err
}

func readBounds(ctx context.Context, tx *sql.Tx, cluster string) (b saved.GuardedBounds, err error) {
	var age, lowerAge, ageAt, eventsAt int64
	err = tx.QueryRowContext(ctx, `SELECT `+boundsColumns+` FROM ringfleet_bounds WHERE cluster_name = $1`, cluster).
		Scan(&age, &lowerAge, &ageAt, &b.Events.Keep, &b.Events.Lower, &eventsAt)
	b.Age.Keep, b.Age.Lower = time.Duration(age)*time.Millisecond, time.Duration(lowerAge)*time.Millisecond
	b.Age.LowerAt, b.Events.LowerAt = fromMillis(ageAt), fromMillis(eventsAt)
	return b, err
}

// firstBounds returns the state of a database that remembers no bounds. It may have events from before format 9, and
// the result keeps all of them.
func firstBounds(ctx context.Context, tx *sql.Tx, want saved.BoundsRequest) (b saved.GuardedBounds, err error) {
	var age int64
	var events int
	err = tx.QueryRowContext(ctx, `SELECT coalesce(max(age_ms), 0), coalesce(max(events), 0) FROM (
			SELECT max(expires_at - event_at) AS age_ms, count(*) AS events FROM ringfleet_backlog
			WHERE cluster_name = $1 GROUP BY sink
		) AS backlogs`, want.Cluster).Scan(&age, &events)
	b.Age.Keep = time.Duration(age) * time.Millisecond
	if events > want.Events {
		b.Events.Keep = max(events, saved.DefaultEvents)
	}
	return b, err
}

// extendBacklogs postpones the expiry of the events that were saved with a lower age than their cluster has now. It is
// not part of RequestBounds, because a node that has not yet seen the new age still saves such events. It changes only
// the rows that expire within an hour, and in batches, so that other writers wait only briefly.
func (s *Store) extendBacklogs(ctx context.Context, now time.Time) error {
	const expiry = `event_at + (SELECT age_ms FROM ringfleet_bounds AS b WHERE b.cluster_name = e.cluster_name)`
	const statement = `UPDATE ringfleet_backlog AS e SET expires_at = ` + expiry + ` WHERE (` + backlogKey + `) IN (
		SELECT ` + backlogKey + ` FROM ringfleet_backlog AS e WHERE expires_at < $1 AND expires_at < ` + expiry + ` LIMIT $2)`
	for {
		n, err := s.execute(ctx, opExpire, "", statement, now.Add(time.Hour).UnixMilli(), deleteBatch)
		if n == 0 || err != nil {
			return err
		}
	}
}

// Backlogs is for package ringfleet. It returns the names of the backlogs that have events.
func (s *Store) Backlogs(ctx context.Context) (lines []saved.Line, err error) {
	scan := func(rows *sql.Rows) (l saved.Line, err error) {
		err = rows.Scan(&l.Cluster, &l.Sink)
		return l, err
	}
	err = s.do(ctx, opExpire, "", func() error {
		lines, err = collect(ctx, s.config.DB, scan, `SELECT DISTINCT cluster_name, sink FROM ringfleet_backlog`)
		return err
	})
	return lines, err
}
