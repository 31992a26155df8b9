package sqlstore

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"time"
)

// prepare inspects the database, and applies the migrations that it lacks. It writes nothing unless the inspection has
// passed.
func (s *Store) prepare(ctx context.Context) error {
	db := s.config.DB
	if s.config.ReadOnly != nil {
		db = s.config.ReadOnly
	}
	applied, err := s.inspect(ctx, db)
	if err != nil && !refused(err) && db != s.config.DB {
		applied, err = s.inspect(ctx, s.config.DB) // only a writer can recover from a crash while the file was created
	}
	if err != nil {
		return err
	}
	if err := s.enableWAL(ctx); err != nil {
		return err
	}
	if applied < len(s.migrations) {
		if err := s.transact(ctx, func(tx *sql.Tx) error { return s.migrate(ctx, tx) }); err != nil {
			return asDamage(err)
		}
	}
	return s.settleOwner(ctx)
}

// inspect returns the number of migrations that the database has, or why the store cannot use it.
func (s *Store) inspect(ctx context.Context, db *sql.DB) (applied int, err error) {
	if s.config.Dialect == SQLite {
		var result string
		if err := db.QueryRowContext(ctx, `PRAGMA quick_check(1)`).Scan(&result); err != nil {
			return 0, asDamage(err)
		}
		if result != "ok" {
			return 0, fmt.Errorf("%w: %s", ErrDamaged, strings.ReplaceAll(result, "\n", " "))
		}
	} else {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, inspectTimeout)
		defer cancel()
	}
	if applied, err = s.applied(ctx, db); err == nil && applied >= ownerFormat {
		_, err = s.checkOwner(ctx, db)
	}
	if err != nil || applied < len(s.migrations) {
		return applied, err
	}
	return applied, probe(ctx, db)
}

// applied returns the number of migrations that the database has. The error is ErrNewer if this version knows too few.
// It is errVanished if the store has seen tables and now finds none. A restore may be in progress then, and it would
// fail on tables that the store has created again.
func (s *Store) applied(ctx context.Context, q querier) (int, error) {
	var tables, applied, minReader int
	err := q.QueryRowContext(ctx, s.config.Dialect.countMigrationTables()).Scan(&tables)
	if err == nil && tables > 0 {
		err = q.QueryRowContext(ctx,
			`SELECT coalesce(max(number), 0), coalesce(max(min_reader), 0) FROM ringfleet_migrations`,
		).Scan(&applied, &minReader)
	}
	if err == nil && applied == 0 && s.hadTables.Load() {
		return 0, errVanished
	}
	if err == nil && minReader > len(s.migrations) {
		err = fmt.Errorf("%w: it needs format %d, and this version has format %d", ErrNewer, minReader, len(s.migrations))
	}
	return applied, asDamage(err)
}

func probe(ctx context.Context, q querier) error {
	for _, query := range probes {
		if _, err := collect(ctx, q, func(*sql.Rows) (struct{}, error) { return struct{}{}, nil }, query); err != nil {
			return asDamage(err)
		}
	}
	return nil
}

// asDamage wraps ErrDamaged around an error that shows damage.
func asDamage(err error) error {
	if isDamage(err) && !refused(err) {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return err
}

// enableWAL switches an SQLite file to its write-ahead log, with which readers do not wait for writers. The switch
// ignores the busy timeout, so nodes that start at once have to retry.
func (s *Store) enableWAL(ctx context.Context) error {
	if s.config.Dialect != SQLite {
		return nil
	}
	for {
		if _, err := s.config.DB.ExecContext(ctx, `PRAGMA journal_mode = WAL`); !isConflict(err) {
			return err
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// migrate applies the missing migrations. Nodes that start at once take turns, and the later nodes find nothing to do.
func (s *Store) migrate(ctx context.Context, tx *sql.Tx) error {
	if err := s.config.Dialect.acquire(ctx, tx, migrationLock); err != nil {
		return err
	}
	applied, err := s.applied(ctx, tx)
	if err != nil {
		return err
	}
	for number := applied + 1; number <= len(s.migrations); number++ {
		m := s.migrations[number-1]
		for _, statement := range m.statements {
			if _, err := tx.ExecContext(ctx, s.config.Dialect.expand(statement)); err != nil {
				return fmt.Errorf("migration %d: %w", number, err)
			}
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES ($1, $2, $3)`,
			number, m.minReader, time.Now().UnixMilli())
		if err != nil {
			return err
		}
	}
	return probe(ctx, tx)
}
