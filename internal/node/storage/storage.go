// Package storage connects a node to its store. It watches the database, removes expired rows, and writes and reads the
// history of calls. All of that runs in the background. No call, login or readiness check waits for it.
package storage

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet/internal/rpc"
	"github.com/ringfleet/ringfleet/push"
	"github.com/ringfleet/ringfleet/store"
)

const (
	checkInterval = 2 * time.Second
	checkTimeout  = 5 * time.Second
	// remindInterval is how often the log repeats that the store is down.
	remindInterval = time.Minute
	// expireInterval is the mean time between two removals of expired rows, and the timeout of each removal.
	expireInterval = 10 * time.Minute
)

// Config is what [New] needs.
type Config struct {
	Store     *store.Store  // nil: there is none
	Retention time.Duration // how long the history is kept; 0 if the node keeps none
	PushStore push.Store    // for erasing users, because it may differ from Store; may be nil
	WallClock func() time.Time
	Logger    *slog.Logger
}

// Storage is a node's use of its store. Make it with [New]. It also works without a store.
type Storage struct {
	config  Config
	nodes   *rpc.Nodes
	up      atomic.Bool           // the last check has passed
	failure atomic.Pointer[error] // the error of the last check; nil if it passed or none has run
	stop    context.CancelFunc
	running sync.WaitGroup
}

// New returns the storage of a node. It does not use the database before [Storage.Start].
func New(config Config) *Storage { return &Storage{config: config, stop: func() {}} }

// Start starts the background work, which runs until [Storage.Close].
func (s *Storage) Start() {
	if s.config.Store == nil {
		return
	}
	ctx, stop := context.WithCancel(context.Background())
	s.stop = stop
	s.running.Go(func() { s.watch(ctx) })
	s.running.Go(func() { s.expire(ctx) })
}

// Close stops the background work. It leaves the store open.
func (s *Storage) Close() {
	s.stop()
	s.running.Wait()
}

// watch checks the database, and logs each change of its state.
func (s *Storage) watch(ctx context.Context) {
	var logged time.Time // when the last failure was logged
	for {
		checking, cancel := context.WithTimeout(ctx, checkTimeout)
		err := s.config.Store.Check(checking)
		cancel()
		if err != nil {
			s.failure.Store(&err)
		} else {
			s.failure.Store(nil)
		}
		switch wasUp := s.up.Swap(err == nil); {
		case ctx.Err() != nil:
			return
		case err == nil && !wasUp:
			s.config.Logger.Info("store available")
		case err == nil, !wasUp && time.Since(logged) < remindInterval:
		case errors.Is(err, store.ErrDamaged), errors.Is(err, store.ErrNewer):
			s.config.Logger.Error("store refused: calls go on without it", "error", err)
			logged = time.Now()
		default:
			s.config.Logger.Warn("store unavailable: calls go on without it, retrying", "error", err)
			logged = time.Now()
		}
		if !sleep(ctx, checkInterval) {
			return
		}
	}
}

// expire removes expired rows. The intervals are random, so that the nodes of a cluster rarely do it at once.
func (s *Storage) expire(ctx context.Context) {
	for wait := rand.N(time.Minute); sleep(ctx, wait); wait = expireInterval/2 + rand.N(expireInterval) {
		expiring, cancel := context.WithTimeout(ctx, expireInterval)
		err := s.config.Store.Expire(expiring, s.config.WallClock(), s.config.Retention)
		cancel()
		if err != nil && s.up.Load() && ctx.Err() == nil {
			s.config.Logger.Warn("failed to remove expired rows from the store", "error", err)
		}
	}
}

// sleep waits for d, and reports whether ctx is still active.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// Collectors returns the metrics; none without a store.
func (s *Storage) Collectors() []prometheus.Collector {
	if s.config.Store == nil {
		return nil
	}
	return []prometheus.Collector{
		s.config.Store.Collector(),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "ringfleet_store_up",
			Help: "1 if the store has passed its last check; 0 if it is unreachable, damaged, or needs a newer version.",
		}, func() float64 {
			if s.up.Load() {
				return 1
			}
			return 0
		}),
	}
}
