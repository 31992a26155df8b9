package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/ringfleet/ringfleet/invitation"
)

// Dialect is a kind of database. Both dialects have the same tables, and run the same statements on them.
type Dialect uint8

// The dialects.
const (
	// SQLite needs connections that begin their transactions with BEGIN IMMEDIATE, and have a busy timeout.
	SQLite Dialect = 1
	// PostgreSQL has its tables in the first schema of the connection's search_path.
	PostgreSQL Dialect = 2
)

// expand replaces the types in a migration. A {key} is text that is compared by its bytes, so that an index does not
// depend on the locale of the server. {bytewise} compares other text in that way.
//
// {unless present} is for a column of a table that the restore of an earlier format leaves in place. Only PostgreSQL
// needs it, because a restore of SQLite replaces the whole file.
func (d Dialect) expand(statement string) string {
	if d == SQLite {
		statement = strings.ReplaceAll(statement, "{unless present}", "")
		return strings.NewReplacer("{key}", "TEXT", "{bytes}", "BLOB", "{bytewise}", "").Replace(statement)
	}
	statement = strings.ReplaceAll(statement, "{unless present}", "IF NOT EXISTS")
	return strings.NewReplacer("{key}", `TEXT COLLATE "C"`, "{bytes}", "BYTEA", "{bytewise}", `COLLATE "C"`).
		Replace(statement)
}

// in returns the operator IN with a subquery, in a form that looks up each result in an index. PostgreSQL might turn a
// plain IN into a join that reads all rows.
func (d Dialect) in(subquery string) string {
	if d == SQLite {
		return "IN (" + subquery + ")"
	}
	return "= ANY (ARRAY(" + subquery + "))"
}

// txOptions overrides a server's default isolation, because a statement that runs after a lock was acquired must see
// what the lock's previous holder has committed.
func (d Dialect) txOptions() *sql.TxOptions {
	if d == SQLite {
		return nil
	}
	return &sql.TxOptions{Isolation: sql.LevelReadCommitted}
}

// countMigrationTables returns a query whose result is 1 if the table of migrations exists, else 0.
func (d Dialect) countMigrationTables() string {
	if d == SQLite {
		return `SELECT count(*) FROM sqlite_master WHERE name = 'ringfleet_migrations'`
	}
	// to_regclass would read a cache, which can miss a table that was created while this transaction waited for a lock.
	return `SELECT count(*) FROM pg_catalog.pg_tables
		WHERE schemaname = current_schema() AND tablename = 'ringfleet_migrations'`
}

// A lock is an advisory lock of PostgreSQL. All versions must use the same numbers.
type lock struct {
	class, key int32
	shared     bool
	urgent     bool // new calls wait for it
}

const lockClass = 0x72696e00

var (
	migrationLock = lock{class: lockClass}
	// A transaction that records an erasure holds erasureLock exclusively. Transactions that look for erasures share it.
	erasureLock       = lock{class: lockClass + 1}
	sharedErasureLock = lock{class: lockClass + 1, shared: true}
	retentionLock     = lock{class: lockClass + 3}
	// A transaction that revises records shares revisionLock and holds their subjectLock, or holds revisionLock alone.
	revisionLock       = lock{class: lockClass + 4}
	sharedRevisionLock = lock{class: lockClass + 4, shared: true}
)

func userLock(user invitation.User) lock { return namedLock(lockClass+2, string(user)) }

// subjectLock is the lock of a team or a group call.
func subjectLock(name string) lock { return namedLock(lockClass+5, name) }

// placesLock is the lock of a key's places.
func placesLock(key string) lock {
	l := namedLock(lockClass+6, key)
	l.urgent = true
	return l
}

func namedLock(class int32, name string) lock {
	h := fnv.New32a()
	_, _ = h.Write([]byte(name)) // never fails
	return lock{class: class, key: int32(h.Sum32())}
}

// acquire takes locks in the given order, and holds them until the transaction ends. The server aborts the transaction
// if this node then stops responding. In SQLite every transaction has the whole database locked already.
func (d Dialect) acquire(ctx context.Context, tx *sql.Tx, locks ...lock) error {
	if d == SQLite || len(locks) == 0 {
		return nil
	}
	var args arguments
	idle := "15s"
	if locks[0].urgent {
		idle = "2s" // a frozen node can have two transactions for a key, and they get the lock one after the other
	}
	calls := []string{`SELECT set_config('idle_in_transaction_session_timeout', '` + idle + `', true)`}
	for _, l := range locks {
		function := "pg_advisory_xact_lock"
		if l.shared {
			function += "_shared"
		}
		calls = append(calls, function+"("+args.add(l.class)+"::int, "+args.add(l.key)+"::int)")
	}
	_, err := tx.ExecContext(ctx, strings.Join(calls, ", "), args...)
	return err
}

// The primary result codes of SQLite.
const (
	sqliteError    = 1 // for example a missing table
	sqliteBusy     = 5
	sqliteReadOnly = 8
	sqliteIOError  = 10
	sqliteCorrupt  = 11
	sqliteFull     = 13
	sqliteNotADB   = 26
)

// sqliteCode returns the primary result code of an error of SQLite, else 0.
func sqliteCode(err error) int {
	var coded interface{ Code() int }
	if errors.As(err, &coded) {
		return coded.Code() & 0xff
	}
	return 0
}

// sqlState returns the SQLSTATE of an error of PostgreSQL, else "".
func sqlState(err error) string {
	var stated interface{ SQLState() string }
	if errors.As(err, &stated) {
		return stated.SQLState()
	}
	return ""
}

// isConflict reports whether another transaction caused the error: SQLite's lock timed out, or there was a deadlock or
// a serialization failure.
func isConflict(err error) bool {
	return sqliteCode(err) == sqliteBusy || sqlState(err) == "40P01" || sqlState(err) == "40001"
}

func isStandby(err error) bool { return sqlState(err) == "25006" }

// isRejectedWrite reports whether a write has failed because of a full disk, an I/O error or a missing permission.
func isRejectedWrite(err error) bool {
	return slices.Contains([]int{sqliteFull, sqliteIOError, sqliteReadOnly}, sqliteCode(err)) ||
		slices.Contains([]string{"53100", "58030", "42501"}, sqlState(err))
}

func isCorruptFile(err error) bool {
	return sqliteCode(err) == sqliteCorrupt || sqliteCode(err) == sqliteNotADB
}

// isDamage reports whether an error shows that the database does not match its recorded migrations. It assumes that the
// failed statement itself is correct.
func isDamage(err error) bool {
	switch sqlState(err) {
	case "42P01", "42703", "42P07", "XX001", "XX002": // no such table or column, the table exists, corrupt data or index
		return true
	}
	return isCorruptFile(err) || sqliteCode(err) == sqliteError
}
