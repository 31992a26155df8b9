package busy

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/replica"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/store"
)

// This file keeps do-not-disturb in the store, so that it outlasts a restart of all nodes. Requests and calls use only
// the table in memory. A row has the version of its entry, so the later change wins whenever a row and an entry are
// merged.

const (
	saveBatch   = 200
	saveTimeout = 10 * time.Second // the timeout of one batch
	saveRetry   = 2 * time.Second
	// maxUnsaved bounds the changes that wait for the database. reconcile later finds the changes that exceeded this
	// bound.
	maxUnsaved = 2 * maxUsers
)

// Store is the part of *store.Store for do-not-disturb.
type Store interface {
	PutDoNotDisturb(ctx context.Context, changes []store.DoNotDisturb) error
	ListDoNotDisturb(ctx context.Context, after invitation.User, limit int) ([]store.DoNotDisturb, error)
}

// saver writes the changes of this node to the store. A nil saver does nothing.
type saver struct {
	*Users
	self    string
	store   Store
	logger  *slog.Logger
	wake    chan struct{}      // has a capacity of one
	stop    context.CancelFunc // nil before Start
	running sync.WaitGroup
	loaded  bool // reconcile has succeeded once; only run uses it

	mu      sync.Mutex
	unsaved map[invitation.User]store.DoNotDisturb
	suspect bool // the table and the rows may differ in entries that are not in unsaved
}

// SaveIn sets the store. Call it before the node receives requests. self is the node's name.
func (u *Users) SaveIn(s Store, self string, logger *slog.Logger) {
	u.saver = &saver{
		Users: u, self: self, store: s, logger: logger, wake: make(chan struct{}, 1),
		unsaved: map[invitation.User]store.DoNotDisturb{}, suspect: true,
	}
}

// Start loads do-not-disturb from the store, if there is one, and saves its changes until [Users.Close]. It does not
// wait. Call it when the link is open.
func (u *Users) Start() {
	if s := u.saver; s != nil {
		ctx, stop := context.WithCancel(context.Background())
		s.stop = stop
		s.running.Go(func() { s.run(ctx) })
	}
}

// Lost is called when members have left or were lost. Those members may not have saved their last changes, so this node
// must save its copies of them.
func (u *Users) Lost() {
	if s := u.saver; s != nil {
		s.setSuspect(true)
		s.wakeUp()
	}
}

// Close makes a last attempt to save the changes, for two seconds at most.
func (u *Users) Close(ctx context.Context) {
	s := u.saver
	if s == nil || s.stop == nil {
		return
	}
	s.stop()
	s.running.Wait()
	ctx, cancel := context.WithTimeout(ctx, saveRetry)
	defer cancel()
	if err := s.flush(ctx); err != nil {
		s.logger.Warn("do-not-disturb not saved at shutdown", "error", err)
	}
}

// save queues an entry whose version is already set.
func (s *saver) save(e *replica.Entry[string]) {
	if s == nil {
		return
	}
	row := store.DoNotDisturb{User: invitation.User(e.Key), Changed: time.Unix(0, int64(e.Version))}
	if !e.Deleted {
		row.Until, row.Response = e.Expires, e.Value
	}
	s.mu.Lock()
	switch known, ok := s.unsaved[row.User]; {
	case !ok && len(s.unsaved) >= maxUnsaved:
		s.suspect = true
	case !ok || known.Changed.Before(row.Changed):
		s.unsaved[row.User] = row
	}
	s.mu.Unlock()
	s.wakeUp()
}

func (s *saver) wakeUp() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (s *saver) setSuspect(suspect bool) (was bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	was, s.suspect = s.suspect, suspect
	return was
}

// run saves and reconciles until ctx is done. It does not log errors, because the store counts them, and package
// storage logs outages.
func (s *saver) run(ctx context.Context) {
	for {
		err := s.flush(ctx)
		if err == nil && s.setSuspect(false) {
			if err = s.reconcile(ctx); err != nil {
				s.setSuspect(true)
			}
		}
		wake, retry := s.wake, (<-chan time.Time)(nil)
		if err != nil {
			wake, retry = nil, time.After(saveRetry)
		}
		select {
		case <-ctx.Done():
			return
		case <-wake:
		case <-retry:
		}
	}
}

// flush writes the queued changes.
func (s *saver) flush(ctx context.Context) error {
	for batch := s.nextBatch(); len(batch) > 0; batch = s.nextBatch() {
		writing, cancel := context.WithTimeout(ctx, saveTimeout)
		err := s.store.PutDoNotDisturb(writing, batch)
		cancel()
		if err != nil {
			return err
		}
		s.mu.Lock()
		for _, row := range batch {
			if s.unsaved[row.User].Changed.Equal(row.Changed) {
				delete(s.unsaved, row.User)
			}
		}
		s.mu.Unlock()
	}
	return nil
}

func (s *saver) nextBatch() (batch []store.DoNotDisturb) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, row := range s.unsaved {
		if batch = append(batch, row); len(batch) == saveBatch {
			break
		}
	}
	return batch
}

// reconcile merges the rows into the table, and queues the entries that are newer than their rows. On its first run it
// loads the rows of all users, because the members may not have found each other yet. The table then hands the entries
// over to their holders.
func (s *saver) reconcile(ctx context.Context) error {
	saved := map[string]uint64{} // the versions of the rows
	for after := invitation.User(""); ; {
		reading, cancel := context.WithTimeout(ctx, saveTimeout)
		rows, err := s.store.ListDoNotDisturb(reading, after, saveBatch)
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
				s.save(&known)
			}
			if !s.loaded || slices.Contains(s.holders(&e), s.self) {
				s.table.Import(e, func(string) bool { return false })
			}
			saved[e.Key], after = e.Version, row.User
		}
		if len(rows) < saveBatch {
			break
		}
	}
	s.loaded = true
	for _, e := range s.table.Select(func(e *replica.Entry[string]) bool {
		version, ok := saved[e.Key]
		return !ok || e.Version > version
	}) {
		s.save(&e)
	}
	return nil
}
