package sqlstore

import (
	"context"
	"database/sql"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/ringfleet/ringfleet/invitation"
)

// prefixCondition returns the condition of [Query.UserPrefix].
//
// It avoids LIKE, which has wildcards and ignores case in SQLite. It also avoids a range of ids, because the planner
// might then read all records of these users from their index, and sort them for each page.
func (q Query) prefixCondition(args *arguments) string {
	starts := func(column string) string {
		return fmt.Sprintf("substr(%s, 1, %d) = %s", column, utf8.RuneCountInString(q.UserPrefix), args.add(q.UserPrefix))
	}
	asCaller, asCallee := "FALSE", "FALSE"
	if q.includesOutgoing() {
		asCaller = starts("caller")
	}
	if q.Side != invitation.Caller {
		asCallee = starts("callee")
	}
	return "(" + asCaller + " OR " + asCallee + ")"
}

// Horizon bounds the cost of a query with a [Query.UserPrefix]. It returns the time of the nth newest record of any
// user in the period that Since, Until and After select, or the zero time if that period has fewer records.
//
// Use the result as Since. If the page is then not full, continue with the result as Until.
func (s *Store) Horizon(ctx context.Context, q Query, n int) (horizon time.Time, err error) {
	var args arguments
	query := `SELECT ended_at FROM ringfleet_history WHERE ` + q.periodCondition(&args) +
		` ORDER BY ended_at DESC LIMIT 1 OFFSET ` + args.add(max(n-1, 0))
	err = s.do(ctx, opReadHistory, "", func() error {
		found, err := collect(ctx, s.config.DB, func(rows *sql.Rows) (ms int64, err error) {
			err = rows.Scan(&ms)
			return ms, err
		}, query, args...)
		if len(found) > 0 {
			horizon = time.UnixMilli(found[0])
		}
		return err
	})
	return horizon, err
}
