package sqlstore

import (
	"context"
	"database/sql"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// DoNotDisturb is the last change of a user's do-not-disturb. Calls read the nodes' memory, so use the API's
// SetUserBusy to change it while nodes run.
type DoNotDisturb struct {
	User invitation.User
	// Until is when it expires, to the millisecond. It is zero if it was turned off.
	Until time.Time
	// Response is what callers receive.
	Response string
	// Changed orders the changes of one user, to the nanosecond.
	Changed time.Time
}

const doNotDisturbColumns = `user_id, until_at, response, changed_ns`

// PutDoNotDisturb stores changes in one transaction. It skips a change if the store has a later change for the
// user, or if the user was erased after the change.
func (s *Store) PutDoNotDisturb(ctx context.Context, changes []DoNotDisturb) error {
	if len(changes) == 0 {
		return nil
	}
	// Transactions that lock their rows in the same order cannot deadlock.
	changes = slices.SortedFunc(slices.Values(changes), func(a, b DoNotDisturb) int {
		return strings.Compare(string(a.User), string(b.User))
	})
	oldest := slices.MinFunc(changes, func(a, b DoNotDisturb) int { return a.Changed.Compare(b.Changed) })
	return s.write(ctx, opDoNotDisturb, "", func(tx *sql.Tx) error {
		erased, err := s.erasedSince(ctx, tx, oldest.Changed.UnixMilli())
		if err != nil {
			return err
		}
		var rows batch[invitation.User]
		for _, c := range changes {
			if !erased.covers(c.User, c.Changed.UnixMilli()) {
				rows.add(c.User, string(c.User), toMillis(c.Until), storable(c.Response), c.Changed.UnixNano())
			}
		}
		return rows.write(ctx, tx, s.config.Dialect, `INSERT INTO ringfleet_do_not_disturb AS d (`+doNotDisturbColumns+`)
			VALUES {rows} ON CONFLICT (user_id) DO UPDATE
			SET until_at = excluded.until_at, response = excluded.response, changed_ns = excluded.changed_ns
			WHERE d.changed_ns < excluded.changed_ns`)
	})
}

// ListDoNotDisturb returns at most limit users whose do-not-disturb is on, in the order of their ids, beginning with
// the first id that is greater than `after`.
func (s *Store) ListDoNotDisturb(
	ctx context.Context, after invitation.User, limit int,
) (all []DoNotDisturb, err error) {
	err = s.do(ctx, opDoNotDisturb, "", func() error {
		all, err = collect(ctx, s.config.DB, scanDoNotDisturb, `SELECT `+doNotDisturbColumns+`
			FROM ringfleet_do_not_disturb WHERE user_id > $1 AND until_at > $2 ORDER BY user_id LIMIT $3`,
			string(after), time.Now().UnixMilli(), max(limit, 0))
		return err
	})
	return all, err
}

func scanDoNotDisturb(rows *sql.Rows) (d DoNotDisturb, err error) {
	var until, changed int64
	err = rows.Scan(&d.User, &until, &d.Response, &changed)
	d.Until, d.Changed = fromMillis(until), time.Unix(0, changed)
	return d, err
}
