// Package drafts saves the calls in progress of a node that has a history. So a call gets its record and its events
// even if all its nodes stop and no device returns. All of that runs in the background, and no call waits for it. Design:
// docs/contributors/adr/0022-saved-events.md.
package drafts

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
)

const (
	// tick is the interval at which new calls are saved. A call waits for the second tick after its answer, because its
	// homes need a moment to agree.
	tick = time.Second
	// roundInterval is how often the drafts of all calls are checked.
	roundInterval = time.Minute
	// recheckInterval is how often a call is checked whose talk time has stopped. If a missing device returns, its whole
	// absence becomes talk at once.
	recheckInterval = 3 * time.Second
	// retryInterval is the time after a failure until the next round.
	retryInterval = 10 * time.Second
	// requestTimeout bounds the work on one batch.
	requestTimeout = 30 * time.Second
	// lastRoundTime bounds the round of a node that stops.
	lastRoundTime = 5 * time.Second
	// maxWatched bounds the devices that wait for their first save, which is reached only while the store is down.
	maxWatched = 1 << 20
)

// Config is what [New] needs. All of it is required.
type Config struct {
	Store   sqlstore.Drafts
	Homes   *homes.Host
	Members saved.Members
	// SameName means that an earlier process may have had this process's name in Members.
	SameName bool
	// NotSaving returns the members that do not save their calls. On those a call could go on or end unnoticed.
	NotSaving  func() []string
	ReturnTime time.Duration // see [call.Config.ReturnTime]

	Event      func(*call.Draft) *protocol.Event
	Sinks      func(*protocol.Event) []string
	BacklogAge time.Duration
	// Settled is called with each end that only a draft has reported.
	Settled func(*protocol.Event)

	WallClock func() time.Time
	Logger    *slog.Logger
}

// Saver saves the calls of a node. Make it with [New]. A nil Saver does nothing.
type Saver struct {
	config  Config
	epoch   time.Time // see written
	stop    context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex
	changed map[facts.Device]struct{} // since the last tick

	// One goroutine at a time uses the remaining fields.
	watched     map[facts.Device][]written // the devices that may have calls
	paused      map[facts.Device]struct{}  // the devices with a draft whose talk time has stopped
	heartbeatAt time.Time
	steadySince time.Time // no round has failed or been late since then; zero: the last round has
	settleDue   bool      // abandoned drafts may be waiting
	disowned    bool      // the rows of an earlier process no longer look like this process's rows
	suspended   bool      // at the last round, some member did not save its calls
}

// New returns a saver. It does not use the store before [Saver.Start].
func New(config Config) *Saver {
	return &Saver{
		config: config, epoch: time.Now(), watched: map[facts.Device][]written{}, paused: map[facts.Device]struct{}{},
	}
}

// Start starts the background work, which runs until [Saver.Close].
func (s *Saver) Start() {
	if s == nil {
		return
	}
	ctx, stop := context.WithCancel(context.Background())
	s.stop = stop
	s.running.Go(func() { s.run(ctx) })
}

// Changed notes that a device has entered a call, or that its call has become a group. It does not block.
func (s *Saver) Changed(d facts.Device) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = map[facts.Device]struct{}{}
	}
	s.changed[d] = struct{}{}
}

// takeChanged begins to watch the devices that were passed to Changed, and returns them.
func (s *Saver) takeChanged() []facts.Device {
	s.mu.Lock()
	changed := s.changed
	s.changed = nil
	s.mu.Unlock()
	for d := range changed {
		if _, known := s.watched[d]; !known && len(s.watched) < maxWatched {
			s.watched[d] = nil
		}
	}
	return slices.Collect(maps.Keys(changed))
}

func (s *Saver) run(ctx context.Context) {
	var waiting []facts.Device
	var roundAt, recheckAt time.Time
	var failure error
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(tick):
		}
		due := waiting
		waiting = s.takeChanged()
		var err error
		switch {
		case !time.Now().Before(roundAt):
			roundAt = time.Now().Add(roundInterval)
			err = s.round(ctx)
		case failure != nil: // the next round has these devices, too
			continue
		case !time.Now().Before(recheckAt):
			recheckAt = time.Now().Add(recheckInterval)
			if err = s.save(ctx, due, nil); err == nil {
				err = s.save(ctx, slices.Collect(maps.Keys(s.paused)), nil)
			}
		default:
			err = s.save(ctx, due, nil)
		}
		if err != nil {
			roundAt, s.steadySince = time.Now().Add(retryInterval), time.Time{}
		}
		if err != nil && failure == nil && ctx.Err() == nil {
			s.config.Logger.Warn("failed to save the calls in progress, retrying", "error", err)
		}
		failure = err
		s.settleSome(ctx)
	}
}

// Close stops the background work, and saves all calls once more. Call it after the devices were disconnected.
func (s *Saver) Close(ctx context.Context) {
	if s == nil || s.stop == nil {
		return
	}
	s.stop()
	s.running.Wait()
	if s.takeChanged(); len(s.watched) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lastRoundTime)
	defer cancel()
	if err := s.round(ctx); err != nil {
		s.config.Logger.Warn("calls in progress not saved at shutdown", "error", err)
	}
}
