package sqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/pseudonym"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file has what the tables of hang-ups, time limits and logouts have in common. Their column ordered_at goes by
// the clock of the database.

// orderTable is one of these tables.
type orderTable struct {
	name       string
	columns    string // separated by ", "
	onConflict string // the stored row has the alias o
}

func (t orderTable) upsert() string {
	return `INSERT INTO ` + t.name + ` AS o (` + t.columns + `) VALUES {rows} ` + t.onConflict
}

// pseudonymize replaces the values in a row that could name an erased user.
func (t orderTable) pseudonymize(user invitation.User, values []any) {
	for i, column := range strings.Split(t.columns, ", ") {
		switch column {
		case "user_id":
			values[i] = string(pseudonym.User(user))
		case "user_hash": // with the hash of the user, Expire would delete the row
			values[i] = hashOf(pseudonym.User(user))
		case "device":
			device := invitation.Device(fmt.Sprintf("%s", values[i])) // a driver may return a string or bytes
			values[i] = string(pseudonym.Device(user, device))
		case "end_text":
			values[i] = ""
		}
	}
}

// erase moves a user's rows to the user's pseudonym. Deleting them would let a phone that is offline resume its login
// and its call after a restart of all nodes.
func (t orderTable) erase(ctx context.Context, tx *sql.Tx, d Dialect, user invitation.User) error {
	deleted, err := collect(ctx, tx, func(rows *sql.Rows) ([]any, error) {
		values := make([]any, strings.Count(t.columns, ",")+1)
		targets := make([]any, len(values))
		for i := range values {
			targets[i] = &values[i]
		}
		return values, rows.Scan(targets...)
	}, `DELETE FROM `+t.name+` WHERE user_id = $1 RETURNING `+t.columns, string(user))
	if err != nil {
		return err
	}
	var rows batch[int]
	for i, values := range deleted {
		t.pseudonymize(user, values)
		rows.add(i, values...)
	}
	return rows.write(ctx, tx, d, t.upsert())
}

// orderRow is a row for one of these tables.
type orderRow struct {
	user   invitation.User
	key    string    // the rest of the primary key
	at     time.Time // by the clock of this process
	values []any     // all columns but ordered_at, which is the last
}

// putOrderRows writes rows in one transaction. A row gets a pseudonym if its user was erased after the order. It is
// skipped if the order is so old that the store may have forgotten such an erasure.
func (s *Store) putOrderRows(ctx context.Context, table orderTable, all []orderRow) error {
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
		// The renamed rows have their own statement, because the other rows may include a copy with the same pseudonym.
		var unchanged, renamed batch[[2]string]
		for _, r := range all {
			key := [2]string{string(r.user), r.key}
			orderedAt := clock.Add(r.at.Sub(now)).UnixMilli()
			values := append(slices.Clone(r.values), orderedAt)
			if erased.covers(r.user, r.at.UnixMilli()) {
				table.pseudonymize(r.user, values)
				renamed.add(key, values...)
			} else {
				unchanged.add(key, values...)
			}
		}
		if err := renamed.write(ctx, tx, s.config.Dialect, table.upsert()); err != nil {
			return err
		}
		return unchanged.write(ctx, tx, s.config.Dialect, table.upsert())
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
