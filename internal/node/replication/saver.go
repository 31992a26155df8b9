package replication

import (
	"context"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/peer/replica"
)

const (
	// SaveBatch is the number of entries that are written or read at once.
	SaveBatch = 200
	// SaveTimeout is the timeout of one batch.
	SaveTimeout = 10 * time.Second
	saveRetry   = 2 * time.Second
)

// Saver writes the changes of a table to the store, so that they outlast a restart of all nodes. No request waits for
// it. A nil Saver does nothing.
type Saver[V any] struct {
	limit     int
	write     func(context.Context, []replica.Entry[V]) error
	reconcile func(context.Context) error
	wake      chan struct{}      // has a capacity of one
	stop      context.CancelFunc // nil before Start
	running   sync.WaitGroup

	mu      sync.Mutex
	unsaved map[string]replica.Entry[V]
	suspect bool // the table and the rows may differ in entries that are not in unsaved
	loading bool // reconcile is running
}

// NewSaver returns a Saver that queues up to limit changes. reconcile must merge the stored rows into the table, and
// save the entries that the store lacks. It is called at the start, after [Saver.Lost], and after the queue was full.
func NewSaver[V any](
	limit int, write func(context.Context, []replica.Entry[V]) error, reconcile func(context.Context) error,
) *Saver[V] {
	return &Saver[V]{
		limit: limit, write: write, reconcile: reconcile, wake: make(chan struct{}, 1),
		unsaved: map[string]replica.Entry[V]{}, suspect: true,
	}
}

// Start loads the rows, and saves changes until [Saver.Close]. It does not wait. Call it when the link is open.
func (s *Saver[V]) Start() {
	if s != nil {
		ctx, stop := context.WithCancel(context.Background())
		s.stop = stop
		s.running.Go(func() { s.run(ctx) })
	}
}

// Lost is called when members have left or were lost. Those members may not have saved their last changes, so this node
// must save its copies of them.
func (s *Saver[V]) Lost() {
	if s == nil {
		return
	}
	s.mu.Lock()
	s.suspect = true
	s.mu.Unlock()
	s.wakeUp()
}

// Close makes a last attempt to save the changes, for two seconds at most.
func (s *Saver[V]) Close(ctx context.Context) error {
	if s == nil || s.stop == nil {
		return nil
	}
	s.stop()
	s.running.Wait()
	ctx, cancel := context.WithTimeout(ctx, saveRetry)
	defer cancel()
	return s.flush(ctx)
}

// Save queues an entry whose version is already set.
func (s *Saver[V]) Save(e *replica.Entry[V]) {
	if s == nil {
		return
	}
	s.mu.Lock()
	switch known, ok := s.unsaved[e.Key]; {
	case !ok && len(s.unsaved) >= s.limit:
		s.suspect = true
	case !ok || known.Version < e.Version:
		s.unsaved[e.Key] = *e
	}
	s.mu.Unlock()
	s.wakeUp()
}

func (s *Saver[V]) wakeUp() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Loaded reports whether the table has all rows of the store, as far as this node can tell.
func (s *Saver[V]) Loaded() bool {
	if s == nil {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.suspect && !s.loading
}

// reconcileIfSuspect calls reconcile if the table and the rows may differ.
func (s *Saver[V]) reconcileIfSuspect(ctx context.Context) error {
	s.mu.Lock()
	needed := s.suspect
	s.loading, s.suspect = needed, false
	s.mu.Unlock()
	if !needed {
		return nil
	}
	err := s.reconcile(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loading, s.suspect = false, s.suspect || err != nil
	return err
}

// run saves and reconciles until ctx is done. It does not log errors, because the store counts them, and package
// storage logs outages.
func (s *Saver[V]) run(ctx context.Context) {
	for {
		err := s.flush(ctx)
		if err == nil {
			err = s.reconcileIfSuspect(ctx)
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
func (s *Saver[V]) flush(ctx context.Context) error {
	for batch := s.nextBatch(); len(batch) > 0; batch = s.nextBatch() {
		writing, cancel := context.WithTimeout(ctx, SaveTimeout)
		err := s.write(writing, batch)
		cancel()
		if err != nil {
			return err
		}
		s.mu.Lock()
		for _, e := range batch {
			if s.unsaved[e.Key].Version == e.Version {
				delete(s.unsaved, e.Key)
			}
		}
		s.mu.Unlock()
	}
	return nil
}

func (s *Saver[V]) nextBatch() (batch []replica.Entry[V]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.unsaved {
		if batch = append(batch, e); len(batch) == SaveBatch {
			break
		}
	}
	return batch
}
