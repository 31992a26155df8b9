package orders

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/store"
)

// saver converts between the table and the store.
type saver struct {
	*Orders
	store *store.Store
}

// SaveIn sets the store and s.Saver. Call it before the node receives requests.
func (s *Orders) SaveIn(in *store.Store) {
	v := saver{s, in}
	s.Saver = replication.NewSaver(maxOrders, v.write, v.reconcile)
}

func (s saver) write(ctx context.Context, batch []entry) error {
	rows := make([]store.Order, len(batch))
	for i := range batch {
		rows[i] = *batch[i].Value
	}
	return s.store.PutOrders(ctx, rows)
}

// reconcile merges the rows into the table, and queues the entries that are newer than their rows. It loads the rows of
// all users, because the members may not have found each other yet. The table then hands them over to their holders.
func (s saver) reconcile(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, replication.SaveTimeout)
	defer cancel()
	rows, err := s.store.Orders(ctx, maxOrders)
	if err != nil {
		return err
	}
	saved := map[string]time.Time{}
	for _, row := range rows {
		e := entryOf(&row)
		e.Version, saved[e.Key] = s.table.NextVersion(), row.At
		s.table.Import(e, func(string) bool { return false })
	}
	for _, e := range s.table.Select(func(e *entry) bool { return e.Value.At.Sub(saved[e.Key]) > margin }) {
		s.Saver.Save(&e)
	}
	return nil
}
