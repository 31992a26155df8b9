package donotdisturb

import (
	"context"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file keeps do-not-disturb in the store, so that it outlasts a restart of all nodes. Requests and calls use only
// the table in memory. A row has the version of its entry, so the later change wins whenever a row and an entry are
// merged.

// Store is the part of *sqlstore.Store for do-not-disturb.
type Store interface {
	PutDoNotDisturb(ctx context.Context, changes []sqlstore.DoNotDisturb) error
	ListDoNotDisturb(ctx context.Context, after invitation.User, limit int) ([]sqlstore.DoNotDisturb, error)
}

// saver converts between the table and the store.
type saver struct {
	*Users
	self   string
	store  Store
	loaded bool // reconcile has succeeded once
}

// SaveIn sets the store and u.Saver. Call it before the node receives requests. self is the node's name.
func (u *Users) SaveIn(in Store, self string) {
	s := &saver{Users: u, self: self, store: in}
	u.Saver = replication.NewSaver(2*maxUsers, s.write, s.reconcile)
}

func (s *saver) write(ctx context.Context, batch []replica.Entry[string]) error {
	rows := make([]sqlstore.DoNotDisturb, len(batch))
	for i, e := range batch {
		rows[i] = sqlstore.DoNotDisturb{User: invitation.User(e.Key), Changed: time.Unix(0, int64(e.Version))}
		if !e.Deleted {
			rows[i].Until, rows[i].Response = e.Expires, e.Value
		}
	}
	return s.store.PutDoNotDisturb(ctx, rows)
}

// reconcile merges the rows into the table, and queues the entries that are newer than their rows. On its first run it
// loads the rows of all users, because the members may not have found each other yet. The table then hands the entries
// over to their holders.
func (s *saver) reconcile(ctx context.Context) error {
	saved := map[string]uint64{} // the versions of the rows
	for after := invitation.User(""); ; {
		reading, cancel := context.WithTimeout(ctx, replication.SaveTimeout)
		rows, err := s.store.ListDoNotDisturb(reading, after, replication.SaveBatch)
		cancel()
		if err != nil {
			return err
		}
		for _, row := range rows {
			e := replica.Entry[string]{
				Key: string(row.User), Value: row.Response, Version: uint64(row.Changed.UnixNano()),
				Expires: time.Now().Add(time.Until(row.Until)), // with a monotonic reading, like the other entries
			}
			known, ok := s.table.Lookup(e.Key)
			if ok && known.Deleted && known.Version > e.Version {
				s.Saver.Save(&known)
			}
			if !s.loaded || slices.Contains(s.holders(&e), s.self) {
				s.table.Import(e)
			}
			saved[e.Key], after = e.Version, row.User
		}
		if len(rows) < replication.SaveBatch {
			break
		}
	}
	s.loaded = true
	for _, e := range s.table.Select(func(e *replica.Entry[string]) bool {
		version, ok := saved[e.Key]
		return !ok || e.Version > version
	}) {
		s.Saver.Save(&e)
	}
	return nil
}
