package orders

import (
	"context"

	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
)

// saver converts between a table and the store.
type saver[T any] struct {
	table *table[T]
	put   func(context.Context, []T) error
	load  func(ctx context.Context, limit int) ([]T, error)
}

func (t *table[T]) saveWith(put func(context.Context, []T) error, load func(context.Context, int) ([]T, error)) {
	s := saver[T]{t, put, load}
	t.saver = replication.NewSaver(maxOrders, s.write, s.reconcile)
}

func (s saver[T]) write(ctx context.Context, batch []replica.Entry[*T]) error {
	rows := make([]T, len(batch))
	for i := range batch {
		rows[i] = *batch[i].Value
	}
	return s.put(ctx, rows)
}

// reconcile merges the rows into the table, and queues the entries that are newer than their rows. It loads the rows of
// all users, because the members may not have found each other yet. The table then hands them over to their holders.
func (s saver[T]) reconcile(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, replication.SaveTimeout)
	defer cancel()
	rows, err := s.load(ctx, maxOrders)
	if err != nil {
		return err
	}
	t := s.table
	saved := map[string]*T{}
	for _, row := range rows {
		e := t.entryOf(&row)
		saved[e.Key] = &row
		if known, ok := t.replicas.Get(e.Key); ok && t.compare(known.Value, &row) >= 0 {
			continue
		}
		e.Version = t.replicas.NextVersion()
		t.replicas.Import(e)
	}
	for _, e := range t.replicas.Select(func(e *replica.Entry[*T]) bool { return t.unsaved(e.Value, saved[e.Key]) }) {
		t.saver.Save(&e)
	}
	return nil
}

// unsaved reports whether an order is newer than its row, which may be nil.
func (k *kind[T]) unsaved(o, row *T) bool {
	if row == nil {
		return true
	}
	if k.matchesRow != nil && k.matchesRow(o, row) {
		return false
	}
	return k.compare(o, row) > 0
}
