package sqlstore

import (
	"context"
	"database/sql"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// LogoutLifetime is how long a [Logout] waits for a device that is offline.
const LogoutLifetime = 30 * 24 * time.Hour

// Logout says that the back end has ended logins of a user. Nodes read logouts when they start, so use the API to end a
// login while nodes run. An erased user has hashes in place of ids, as in [Order].
type Logout struct {
	User    invitation.User
	Device  invitation.Device // "": all devices; with a slash it names a session that has ended
	Through uint64            // the highest login number that has ended
	At      time.Time         // as in [Order]
}

const logoutColumns = `user_id, device, last_login, ordered_at`

var logoutTable = orderTable{
	name:    "ringfleet_logouts",
	columns: "user_hash, " + logoutColumns,
	onConflict: `ON CONFLICT (user_id, device) DO UPDATE
		SET last_login = excluded.last_login, ordered_at = excluded.ordered_at
		WHERE o.last_login < excluded.last_login`,
}

// PutLogouts stores logouts in one transaction. It skips a logout if the store has a later logout for the same devices,
// or if it is more than a day old.
func (s *Store) PutLogouts(ctx context.Context, logouts []Logout) error {
	rows := make([]orderRow, len(logouts))
	for i, l := range logouts {
		rows[i] = orderRow{
			user: l.User, key: string(l.Device), at: l.At,
			values: []any{hashOf(l.User), string(l.User), string(l.Device), int64(l.Through)},
		}
	}
	return s.putOrderRows(ctx, logoutTable, rows)
}

// Logouts returns at most limit logouts that are younger than [LogoutLifetime], the newest first.
func (s *Store) Logouts(ctx context.Context, limit int) ([]Logout, error) {
	scan := func(rows *sql.Rows, local func(int64) time.Time) (l Logout, err error) {
		var at int64
		err = rows.Scan(&l.User, &l.Device, &l.Through, &at)
		l.At = local(at)
		return l, err
	}
	return readOrderRows(ctx, s, `SELECT `+logoutColumns+` FROM ringfleet_logouts`, LogoutLifetime, limit, scan)
}
