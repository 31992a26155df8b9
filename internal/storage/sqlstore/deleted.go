package sqlstore

import (
	"context"
	"database/sql"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// A row of ringfleet_deleted hides the invitation `entry`, which ended at until_at, from one user's devices. If entry
// is "", the row hides all calls of the user up to until_at.

// expiredDeletion keeps a row as long as its record, because a correction may have moved the record's time.
const expiredDeletion = `until_at < $1
	AND NOT EXISTS (SELECT 1 FROM ringfleet_history WHERE invitation = entry LIMIT 1 OFFSET 0)`

const upsertDeletion = `INSERT INTO ringfleet_deleted AS d (user_hash, entry, until_at) VALUES {rows}
	ON CONFLICT (user_hash, entry) DO UPDATE SET until_at = excluded.until_at WHERE d.until_at < excluded.until_at`

// FindCalls returns the positions of the invitations among ids whose caller or callee is the user.
func (s *Store) FindCalls(ctx context.Context, user invitation.User, ids []invitation.ID) (all []Position, err error) {
	if len(ids) == 0 {
		return nil, nil
	}
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = id.String()
	}
	// Each || makes the planner use the primary key instead of reading all calls of the user.
	args := arguments{string(user)}
	query := `SELECT invitation, ended_at FROM ringfleet_history
		WHERE invitation IN (` + args.addTexts(texts) + `) AND (caller || '' = $1 OR callee || '' = $1)`
	err = s.do(ctx, opReadHistory, user, func() (err error) {
		all, err = collect(ctx, s.config.DB, scanPosition, query, args...)
		return err
	})
	return all, err
}

func scanPosition(rows *sql.Rows) (Position, error) {
	var text string
	var ended int64
	if err := rows.Scan(&text, &ended); err != nil {
		return Position{}, err
	}
	id, err := invitation.ParseID(text)
	return Position{fromMillis(ended), id}, err
}

// MarkDeleted hides some calls, and all calls up to a time unless it is zero, from the user's queries with
// [Query.WithoutDeleted]. Each call adds a row even if it has no record yet, so pass only calls that exist.
func (s *Store) MarkDeleted(ctx context.Context, user invitation.User, calls []Position, until time.Time) error {
	if len(calls) == 0 && until.IsZero() {
		return nil
	}
	return s.write(ctx, opMarkSeen, user, func(tx *sql.Tx) error {
		var rows batch[invitation.ID]
		if !until.IsZero() {
			rows.add(invitation.ID{}, hashOf(user), "", toMillis(until))
		}
		for _, c := range calls {
			rows.add(c.ID, hashOf(user), c.ID.String(), toMillis(c.Ended))
		}
		return rows.write(ctx, tx, s.config.Dialect, upsertDeletion)
	})
}

// lowerBound returns an expression for the earliest ended_at. It combines the placeholder `since` with the time up to
// which the user has cleared the log, because SQLite uses only one lower bound in an index.
func (q Query) lowerBound(since string, args *arguments) string {
	if !q.WithoutDeleted {
		return since
	}
	return `coalesce((SELECT until_at + 1 FROM ringfleet_deleted
		WHERE user_hash = ` + args.add(hashOf(q.User)) + ` AND entry = '' AND until_at >= ` + since + `), ` + since + `)`
}

// andNotDeleted returns a further condition that excludes the single calls that the user has deleted, or "". The OFFSET
// has the same purpose as in notErased.
func (q Query) andNotDeleted(args *arguments) string {
	if !q.WithoutDeleted {
		return ""
	}
	return ` AND NOT EXISTS (SELECT 1 FROM ringfleet_deleted
		WHERE user_hash = ` + args.add(hashOf(q.User)) + ` AND entry = invitation LIMIT 1 OFFSET 0)`
}
