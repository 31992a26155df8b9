package store

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

const (
	// deleteBatch is how many rows one transaction deletes, so that other writers wait only briefly.
	deleteBatch = 1_000
	// maxDelay is how long the store remembers that a user was erased, or has turned do-not-disturb off. A write that was
	// queued for longer can bring the old data back.
	maxDelay = 24 * time.Hour
)

// Erased counts what [Store.EraseUser] has removed.
type Erased struct {
	Records       int
	Registrations int
}

// EraseUser removes a user's registrations, do-not-disturb and records. The records are then missing from the other
// users' history, too. Events and changes that are older than the time `now`, but arrive later, are ignored. After an
// error the removal may be incomplete, so call EraseUser again.
//
// Running nodes keep the do-not-disturb in memory; the API's EraseUser also turns that off.
func (s *Store) EraseUser(ctx context.Context, user invitation.User, now time.Time) (erased Erased, err error) {
	err = s.write(ctx, opErase, func(tx *sql.Tx) error {
		if err := s.config.Dialect.acquire(ctx, tx, erasureLock); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO ringfleet_erasures AS e (user_hash, erased_at) VALUES ($1, $2)
			ON CONFLICT (user_hash) DO UPDATE SET erased_at = $2 WHERE e.erased_at < $2`, hashOf(user), now.UnixMilli())
		if err != nil {
			return err
		}
		if _, err = tx.ExecContext(ctx, `DELETE FROM ringfleet_do_not_disturb WHERE user_id = $1`, string(user)); err != nil {
			return err
		}
		erased.Registrations, err = affected(ctx, tx, `DELETE FROM ringfleet_registrations WHERE user_id = $1`, string(user))
		return err
	})
	if err != nil {
		return Erased{}, err
	}
	for _, where := range []string{"caller = $1", "callee = $1"} {
		n, err := s.deleteAll(ctx, opErase, "ringfleet_history", historyKey, where, string(user))
		if erased.Records += n; err != nil {
			return erased, err
		}
	}
	return erased, nil
}

const historyKey = "invitation, caller, callee"

// Expire removes what is no longer needed at the time now: registrations after [push.Lifetime], and records after
// retention. With a retention of 0 it removes no records. A node calls it every ten minutes.
func (s *Store) Expire(ctx context.Context, now time.Time, retention time.Duration) error {
	type rule struct {
		table, key, where string
		args              []any
	}
	nowMs, settled := now.UnixMilli(), now.Add(-maxDelay)
	rules := []rule{
		{"ringfleet_registrations", "id", "registered_at < $1", []any{now.Add(-push.Lifetime).UnixMilli()}},
		{"ringfleet_do_not_disturb", "user_id", "until_at < $1 AND changed_ns < $2", []any{nowMs, settled.UnixNano()}},
		{"ringfleet_erasures", "user_hash", "erased_at < $1", []any{settled.UnixMilli()}},
	}
	if retention > 0 {
		rules = append(rules, rule{"ringfleet_history", historyKey, "ended_at < $1", []any{now.Add(-retention).UnixMilli()}})
	}
	for _, r := range rules {
		if _, err := s.deleteAll(ctx, opExpire, r.table, r.key, r.where, r.args...); err != nil {
			return err
		}
	}
	return nil
}

// deleteAll deletes the matching rows of a table in batches, and returns their number.
func (s *Store) deleteAll(ctx context.Context, op operation, table, key, where string, args ...any) (int, error) {
	statement := fmt.Sprintf(`DELETE FROM %[1]s WHERE (%[2]s) IN (SELECT %[2]s FROM %[1]s WHERE %[3]s LIMIT %[4]d)`,
		table, key, where, deleteBatch)
	if key != historyKey { // a row may be renewed meanwhile, and PostgreSQL then evaluates only the outer condition again
		statement += " AND " + where
	}
	for total := 0; ; {
		var n int
		err := s.write(ctx, op, func(tx *sql.Tx) (err error) {
			n, err = affected(ctx, tx, statement, args...)
			return err
		})
		if err != nil {
			return total, err
		}
		if total += n; n == 0 {
			return total, nil
		}
	}
}

// erasures has the times at which users were erased, by the hash of the user.
type erasures map[string]int64

// erasedSince returns the erasures from a time on. No further user is erased until tx ends.
func (s *Store) erasedSince(ctx context.Context, tx *sql.Tx, since int64) (erasures, error) {
	if err := s.config.Dialect.acquire(ctx, tx, sharedErasureLock); err != nil {
		return nil, err
	}
	found := erasures{}
	_, err := collect(ctx, tx, func(rows *sql.Rows) (none struct{}, err error) {
		var hash string
		var at int64
		err = rows.Scan(&hash, &at)
		found[hash] = at
		return none, err
	}, `SELECT user_hash, erased_at FROM ringfleet_erasures WHERE erased_at >= $1`, since)
	return found, err
}

// covers reports whether a user was erased at or after a time.
func (e erasures) covers(user invitation.User, at int64) bool {
	if len(e) == 0 {
		return false
	}
	erased, ok := e[hashOf(user)]
	return ok && at <= erased
}

func hashOf(user invitation.User) string {
	sum := sha256.Sum256([]byte(user))
	return hex.EncodeToString(sum[:])
}
