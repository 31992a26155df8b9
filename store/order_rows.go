package store

import (
	"cmp"
	"context"
	"database/sql"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// This file has what the tables of hang-ups, time limits and logouts have in common. Their column ordered_at goes by
// the clock of the database.

// orderRow is a row for one of these tables.
type orderRow struct {
	user   invitation.User
	key    string    // the rest of the primary key
	at     time.Time // by the clock of this process
	values []any     // all columns but ordered_at, which is the last
}

// putOrderRows runs an upsert for the rows in one transaction. It skips a row if its user was erased after the order,
// or if the order is so old that the store may have forgotten such an erasure.
func (s *Store) putOrderRows(ctx context.Context, all []orderRow, upsert string) error {
	clock, err := s.clock(ctx, opOrders)
	if err != nil {
		return err
	}
	now := time.Now()
	all = slices.DeleteFunc(all, func(r orderRow) bool { return now.Sub(r.at) > maxDelay })
	if len(all) == 0 {
		return nil
	}
	oldest := slices.MinFunc(all, func(a, b orderRow) int { return a.at.Compare(b.at) })
	// Transactions that lock their rows in the same order cannot deadlock.
	slices.SortFunc(all, func(a, b orderRow) int {
		return cmp.Or(cmp.Compare(a.user, b.user), cmp.Compare(a.key, b.key))
	})
	return s.write(ctx, opOrders, "", func(tx *sql.Tx) error {
		erased, err := s.erasedSince(ctx, tx, oldest.at.UnixMilli())
		if err != nil {
			return err
		}
		var rows batch[[2]string]
		for _, r := range all {
			if !erased.covers(r.user, r.at.UnixMilli()) {
				orderedAt := clock.Add(r.at.Sub(now)).UnixMilli()
				rows.add([2]string{string(r.user), r.key}, append(r.values, orderedAt)...)
			}
		}
		return rows.write(ctx, tx, s.config.Dialect, upsert)
	})
}

// readOrderRows returns at most limit rows that are younger than maxAge, the newest first. scan receives a function
// that converts ordered_at to the clock of this process. Its result is never in the future.
func readOrderRows[T any](
	ctx context.Context, s *Store, query string, maxAge time.Duration, limit int,
	scan func(*sql.Rows, func(int64) time.Time) (T, error),
) (all []T, err error) {
	now := time.Now()
	clock, err := s.clock(ctx, opOrders)
	if err != nil {
		return nil, err
	}
	local := func(at int64) time.Time { return now.Add(min(time.UnixMilli(at).Sub(clock), 0)) }
	scanRow := func(rows *sql.Rows) (T, error) { return scan(rows, local) }
	query += ` WHERE ordered_at > $1 ORDER BY ordered_at DESC LIMIT $2`
	err = s.do(ctx, opOrders, "", func() error {
		all, err = collect(ctx, s.config.DB, scanRow, query, clock.Add(-maxAge).UnixMilli(), max(limit, 0))
		return err
	})
	return all, err
}

// orderedBeforeErasure returns the condition for the rows that an erasure by an earlier version has left in a table.
func orderedBeforeErasure(table string) string {
	return `EXISTS (SELECT 1 FROM ringfleet_erasures AS e
		WHERE e.user_hash = ` + table + `.user_hash AND e.erased_at >= ordered_at)`
}

// clock returns the time on the machine of the database.
func (s *Store) clock(ctx context.Context, op operation) (time.Time, error) {
	if s.config.Dialect == SQLite {
		return time.Now(), nil
	}
	var us int64
	err := s.do(ctx, op, "", func() error {
		return s.config.DB.QueryRowContext(ctx, `SELECT (extract(epoch FROM now()) * 1000000)::bigint`).Scan(&us)
	})
	return time.UnixMicro(us), err
}
