package sqlstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/push"
)

const (
	// deleteBatch is how many rows one transaction deletes, so that other writers wait only briefly.
	deleteBatch = 1_000
	// deleteTimeout bounds one batch, so that a hung connection does not hold up other deletions for long.
	deleteTimeout = 30 * time.Second
	historyKey    = "invitation, caller, callee"

	// trimLead is the time that a node gets to drop an expired event from its backlog, and to count it.
	trimLead = time.Minute
	// minDraftKeep keeps a very short retention from deleting the drafts of calls in progress.
	minDraftKeep = 10 * time.Minute
	// expiredDraft is the condition that no node has had a draft's call since the time $1.
	expiredDraft = `taken_at < $1 AND closed_at < $1
		AND (closed_at <> 0 OR run NOT IN (SELECT run FROM ringfleet_runs WHERE seen_at >= $1))`
)

// Expire removes what is no longer needed at the time now: registrations after [push.Lifetime], records after
// retention, and the rest of unfinished erasures. With a retention of 0 no record expires. A node calls it every ten
// minutes.
func (s *Store) Expire(ctx context.Context, now time.Time, retention time.Duration) error {
	if err := s.finishErasures(ctx); err != nil {
		return err
	}
	if err := s.extendBacklogs(ctx, now); err != nil {
		return err
	}
	type rule struct {
		table, key, where string
		args              []any
	}
	nowMs, settled := now.UnixMilli(), now.Add(-maxDelay)
	rules := []rule{
		{"ringfleet_registrations", "id", "registered_at < $1", []any{now.Add(-push.Lifetime).UnixMilli()}},
		{"ringfleet_do_not_disturb", "user_id", "until_at < $1 AND changed_ns < $2", []any{nowMs, settled.UnixNano()}},
		{"ringfleet_orders", "user_id, device, invitation", "ordered_at < $1", []any{now.Add(-orderKeep).UnixMilli()}},
		{"ringfleet_call_limits", "user_id, call_id", "ordered_at < $1", []any{now.Add(-orderKeep).UnixMilli()}},
		{"ringfleet_call_limits", "user_id, call_id", orderedBeforeErasure("ringfleet_call_limits"), nil},
		{"ringfleet_logouts", "user_id, device", "ordered_at < $1", []any{now.Add(-LogoutLifetime).UnixMilli()}},
		{"ringfleet_logouts", "user_id, device", orderedBeforeErasure("ringfleet_logouts"), nil},
		{"ringfleet_traces", traceKey, erasedTraceOf("caller_hash"), nil},
		{"ringfleet_traces", traceKey, erasedTraceOf("callee_hash"), nil},
		{"ringfleet_erasures", "user_hash", "erased_at < $1", []any{settled.UnixMilli()}},
		{"ringfleet_places", placeKey, expiredPlace, []any{nowMs}},
		{"ringfleet_place_keys", "key_hash", expiredPlaceKey, []any{now.Add(-placeKeep).UnixMilli()}},
		// Nodes trim and count their own backlogs long before. This rule is for a receiver that no node has any longer.
		{"ringfleet_backlog", backlogKey, "expires_at < $1", []any{settled.UnixMilli()}},
	}
	if retention > 0 {
		oldest := []any{now.Add(-retention).UnixMilli()}
		oldestDraft := []any{now.Add(-max(retention, minDraftKeep)).UnixMilli()}
		rules = append(rules, rule{"ringfleet_history", historyKey, "ended_at < $1", oldest},
			rule{"ringfleet_stays", stayKey, "ended_at < $1", oldest},
			rule{"ringfleet_traces", traceKey, "made_at < $1", oldest},
			rule{"ringfleet_trace_gaps", "slot", "until_at < $1", oldest},
			rule{"ringfleet_seen", "user_hash", "until_at < $1", oldest},
			rule{"ringfleet_deleted", "user_hash, entry", expiredDeletion, oldest},
			rule{"ringfleet_backlog", backlogKey, "event_at < $1", []any{now.Add(-retention - trimLead).UnixMilli()}},
			rule{"ringfleet_drafts", draftKey, expiredDraft, oldestDraft},
			rule{"ringfleet_runs", "cluster_name, run", "seen_at < $1", oldestDraft})
	}
	for _, r := range rules {
		if _, err := s.deleteAll(ctx, opExpire, r.table, r.key, r.where, r.args...); err != nil {
			return err
		}
	}
	if err := s.emptyLog(ctx, opExpire); !errors.Is(err, errLogInUse) { // the next call tries again
		return err
	}
	return nil
}

// CapTime returns now, or the time of the database's server if that is earlier. A node passes the result to
// [Store.Expire], so that one clock that is far ahead deletes nothing early.
func (s *Store) CapTime(ctx context.Context, now time.Time) (time.Time, error) {
	ms := now.UnixMilli()
	if s.config.Dialect == SQLite {
		return now, nil
	}
	err := s.do(ctx, opExpire, "", func() error {
		return s.config.DB.QueryRowContext(ctx, `SELECT least($1, (extract(epoch FROM now()) * 1000)::bigint)`, ms).Scan(&ms)
	})
	return time.UnixMilli(ms), err
}

// deleteAll deletes the matching rows of a table in batches, and returns their number.
func (s *Store) deleteAll(
	ctx context.Context, op operation, table, key, where string, args ...any,
) (total int, err error) {
	statement := fmt.Sprintf(`DELETE FROM %[1]s WHERE (%[2]s) IN (SELECT %[2]s FROM %[1]s WHERE %[3]s LIMIT %[4]d)`,
		table, key, where, deleteBatch)
	if key != historyKey { // a row may be renewed meanwhile, and PostgreSQL then evaluates only the outer condition again
		statement += " AND " + where
	}
	anyLeft := fmt.Sprintf(`SELECT EXISTS (SELECT 1 FROM %s WHERE %s)`, table, where)
	for more := true; more && err == nil; {
		ctx, cancel := context.WithTimeout(ctx, deleteTimeout)
		var n int
		n, err = s.execute(ctx, op, "", statement, args...)
		if total += n; err == nil && n < deleteBatch { // a batch is also short if another node has deleted the same rows
			err = s.do(ctx, op, "", func() error { return s.config.DB.QueryRowContext(ctx, anyLeft, args...).Scan(&more) })
		}
		cancel()
	}
	return total, err
}

var errLogInUse = errors.New("a long read, such as a backup, is using the write-ahead log")

// emptyLog empties the write-ahead log of SQLite, which still has the content of deleted rows. It waits for readers no
// longer than the busy timeout, because writers wait meanwhile.
func (s *Store) emptyLog(ctx context.Context, op operation) error {
	if s.config.Dialect != SQLite {
		return nil
	}
	var busy, pages, copied int
	err := s.do(ctx, op, "", func() error {
		return s.asWriter(ctx, func() error {
			return s.config.DB.QueryRowContext(ctx, `PRAGMA wal_checkpoint(TRUNCATE)`).Scan(&busy, &pages, &copied)
		})
	})
	if busy != 0 {
		return errLogInUse
	}
	return err
}
