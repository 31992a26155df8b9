package sqlstore

import (
	"context"
	"database/sql"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// Order says that the back end has ended calls of a user. Nodes read orders when they start, so use the API to end a
// call while nodes run.
//
// If the user was erased after the order, the store has hashes in place of User and Device, and no Text.
type Order struct {
	User      invitation.User
	Device    invitation.Device // "": all devices
	ID        invitation.ID     // zero: all calls that were answered before the order
	LoggedOut bool              // the back end has ended the session; otherwise it has hung up
	Text      string
	// At is the time of the order by the clock of this process. The row has it by the clock of the database, so that nodes
	// with different clocks agree on the order's age. Each conversion can make it earlier by one round trip.
	At time.Time
}

const (
	orderColumns = `user_id, device, invitation, logged_out, end_text, ordered_at`
	// orderKeep is how long an order is stored. It is longer than the ticket of a call is valid.
	orderKeep = 2 * invitation.MaxAbsence
)

var hangUpTable = orderTable{
	name:    "ringfleet_orders",
	columns: orderColumns,
	onConflict: `ON CONFLICT (user_id, device, invitation) DO UPDATE
		SET logged_out = excluded.logged_out, end_text = excluded.end_text, ordered_at = excluded.ordered_at
		WHERE o.ordered_at < excluded.ordered_at`,
}

// PutOrders stores orders in one transaction. It skips an order if the store has a later order for the same calls.
func (s *Store) PutOrders(ctx context.Context, orders []Order) error {
	rows := make([]orderRow, len(orders))
	for i, o := range orders {
		rows[i] = orderRow{
			user: o.User, key: string(o.Device) + "\n" + o.ID.String(), at: o.At,
			values: []any{string(o.User), string(o.Device), o.ID.String(), o.LoggedOut, storable(o.Text)},
		}
	}
	return s.putOrderRows(ctx, hangUpTable, rows)
}

// Orders returns at most limit orders of the last hour, the newest first. If the database's clock was set back, an
// order counts as given now, because an order from the future would end calls that have not begun yet.
func (s *Store) Orders(ctx context.Context, limit int) (all []Order, err error) {
	scan := func(rows *sql.Rows, local func(int64) time.Time) (o Order, err error) {
		var id string
		var at int64
		if err = rows.Scan(&o.User, &o.Device, &id, &o.LoggedOut, &o.Text, &at); err == nil && id != o.ID.String() {
			o.ID, err = invitation.ParseID(id)
		}
		o.At = local(at)
		return o, err
	}
	return readOrderRows(ctx, s, `SELECT `+orderColumns+` FROM ringfleet_orders`, orderKeep, limit, scan)
}
