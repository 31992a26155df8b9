package store

import (
	"cmp"
	"context"
	"database/sql"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// Order says that the back end has ended calls of a user. Nodes read orders when they start, so use the API to end a
// call while nodes run.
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

// PutOrders stores orders in one transaction. It skips an order if the store has a later order for the same calls, or
// if the user was erased after the order.
func (s *Store) PutOrders(ctx context.Context, orders []Order) error {
	clock, err := s.clock(ctx, opOrders)
	if err != nil {
		return err
	}
	now := time.Now()
	// Transactions that lock their rows in the same order cannot deadlock.
	orders = slices.SortedFunc(slices.Values(orders), func(a, b Order) int {
		return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.Device, b.Device), a.ID.Compare(b.ID))
	})
	return s.write(ctx, opOrders, "", func(tx *sql.Tx) error {
		erased, err := s.erasedSince(ctx, tx, now.Add(-orderKeep).UnixMilli())
		if err != nil {
			return err
		}
		var rows batch[Order]
		for _, o := range orders {
			if !erased.covers(o.User, o.At.UnixMilli()) {
				rows.add(Order{User: o.User, Device: o.Device, ID: o.ID}, string(o.User), string(o.Device), o.ID.String(),
					o.LoggedOut, storable(o.Text), clock.Add(o.At.Sub(now)).UnixMilli())
			}
		}
		return rows.write(ctx, tx, s.config.Dialect, `INSERT INTO ringfleet_orders AS o (`+orderColumns+`)
			VALUES {rows} ON CONFLICT (user_id, device, invitation) DO UPDATE
			SET logged_out = excluded.logged_out, end_text = excluded.end_text, ordered_at = excluded.ordered_at
			WHERE o.ordered_at < excluded.ordered_at`)
	})
}

// Orders returns at most limit orders of the last hour, the newest first. If the database's clock was set back, an
// order counts as given now, because an order from the future would end calls that have not begun yet.
func (s *Store) Orders(ctx context.Context, limit int) (all []Order, err error) {
	now := time.Now()
	clock, err := s.clock(ctx, opOrders)
	if err != nil {
		return nil, err
	}
	scan := func(rows *sql.Rows) (o Order, err error) {
		var id string
		var at int64
		if err = rows.Scan(&o.User, &o.Device, &id, &o.LoggedOut, &o.Text, &at); err == nil && id != o.ID.String() {
			o.ID, err = invitation.ParseID(id)
		}
		o.At = now.Add(min(time.UnixMilli(at).Sub(clock), 0))
		return o, err
	}
	err = s.do(ctx, opOrders, "", func() error {
		all, err = collect(ctx, s.config.DB, scan, `SELECT `+orderColumns+` FROM ringfleet_orders
			WHERE ordered_at > $1 ORDER BY ordered_at DESC LIMIT $2`, clock.Add(-orderKeep).UnixMilli(), max(limit, 0))
		return err
	})
	return all, err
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
