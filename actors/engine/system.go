package engine

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/sys/timingwheel"
)

// Options configure a [System]. The zero value is a working default.
type Options struct {
	// Logger gets panics, and the messages of protoactor. By default nothing is logged.
	Logger *slog.Logger
	// Clock is the node's time. The default is NewClock. Another clock must run at the same speed, because the wheel
	// sleeps by the process's own time.
	Clock Clock
	// Workers is how many goroutines run the actors. The default is 4 × GOMAXPROCS.
	Workers int
	// Backlog is how many actors may wait for a worker before Stats.Overflow counts them. Once half of that number are
	// waiting, deadlines are postponed. The default is 16,384.
	Backlog int
	// Flush sends the messages that the actors have queued; see [System.WillFlush]. A goroutine that runs actors calls it
	// before it goes idle, and periodically while it runs. It must not block. The default does nothing.
	Flush func()
	// Tick is the resolution of deadlines. The default is 25 ms.
	Tick time.Duration
	// Stall is called when the process was suspended for at least StallAfter, before the deadlines that fell into the
	// pause expire. The default does nothing.
	Stall func(standstill time.Duration)
	// StallAfter is the shortest pause for which Stall is called. It must be several ticks long. The default is 3 s.
	StallAfter time.Duration
}

const (
	workersPerCPU  = 4
	defaultBacklog = 16_384
	defaultTick    = 25 * time.Millisecond
	defaultStall   = 3 * time.Second
)

// System has the actors of one node: protoactor's actor system, the workers that run the actors, and the wheel of their
// deadlines. Systems of one process share nothing. Create one with [New], then its directories with [NewDirectory].
type System struct {
	actors *actor.ActorSystem
	root   *actor.RootContext // spawns the actors under the supervisor, sends to them and stops them
	logger *slog.Logger
	clock  Clock
	pool   *pool
	wheel  *timingwheel.Wheel[Context]
	panics atomic.Uint64
	live   atomic.Int64  // actors that have not stopped
	empty  chan struct{} // signals, while stopping, that live has reached 0

	mu          sync.Mutex
	directories []directory
	stopping    atomic.Bool
	stopped     chan struct{}
}

// directory is a [Directory] of any key type.
type directory interface{ close() }

// New starts a system. It runs Options.Workers + 2 goroutines until [System.Stop]. It takes a few milliseconds.
func New(options Options) *System {
	s := &System{
		logger: options.Logger, clock: options.Clock, empty: make(chan struct{}, 1), stopped: make(chan struct{}),
	}
	if s.logger == nil {
		s.logger = slog.New(slog.DiscardHandler)
	}
	if s.clock == nil {
		s.clock = NewClock()
	}
	if options.Workers == 0 {
		options.Workers = workersPerCPU * runtime.GOMAXPROCS(0)
	}
	if options.Backlog == 0 {
		options.Backlog = defaultBacklog
	}
	if options.Tick == 0 {
		options.Tick = defaultTick
	}
	if options.Flush == nil {
		options.Flush = func() {}
	}
	if options.Stall == nil {
		options.Stall = func(time.Duration) {}
	}
	if options.StallAfter == 0 {
		options.StallAfter = defaultStall
	}
	s.actors = newActorSystem(s.logger)
	s.root = newRoot(s.actors, s.newSupervisor())
	s.pool = newPool(options.Workers, options.Backlog, func() { s.Contain("flush", options.Flush) })
	s.wheel = timingwheel.New(timingwheel.Config[Context]{
		Now: s.clock.Now, Tick: options.Tick, Expire: (*Context).expire, Between: s.pool.backlogged,
		Stall: func(d time.Duration) { s.Contain("stall", func() { options.Stall(d) }) }, StallAfter: options.StallAfter,
		LongPause: defaultStall,
	})
	return s
}

// Now returns the system's time.
func (s *System) Now() mono.Time { return s.clock.Now() }

// PausedAt returns the time at which the process was last suspended for 3 s or longer, or 0 if it never was. It knows
// of the pause even if Options.Stall has not been called yet.
func (s *System) PausedAt(now mono.Time) mono.Time { return s.wheel.PausedAt(now) }

// DeliverAndRun calls deliver, which may send messages to actors, and then runs actors on this goroutine for a while,
// because that is cheaper than waking a worker. An actor must not call it.
func (s *System) DeliverAndRun(deliver func()) { s.pool.help(deliver) }

// Enqueue calls f after all actors that currently wait for a worker have run, for example to measure how long that
// takes. Enqueue does not block. After Stop, f may never be called.
func (s *System) Enqueue(f func()) { s.pool.submit(funcTask(func() { s.Contain("enqueue", f) })) }

// Contain calls f on this goroutine, and logs and counts a panic of f like a panic of an actor. It is for work outside
// the actors whose panic must not end the process. where names that work in the log.
func (s *System) Contain(where string, f func()) {
	defer s.recoverPanic(where)
	f()
}

// WillFlush reports whether Options.Flush will be called soon, because a goroutine runs actors. That Flush will send
// everything that was queued before the call of WillFlush.
func (s *System) WillFlush() bool { return s.pool.willFlush() }

// ActorSystem returns protoactor's system, in which all actors of the directories are spawned. Its event stream reports
// each decision of the supervisor as an *actor.SupervisorEvent.
func (s *System) ActorSystem() *actor.ActorSystem { return s.actors }

// addDirectory registers a directory for Stop.
func (s *System) addDirectory(d directory) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.directories = append(s.directories, d)
	if s.stopping.Load() {
		d.close()
	}
}

// Stop ends the system: the directories accept no more messages, each actor finishes its current message and stops,
// waiting messages are dropped and counted, and all goroutines end. It returns an error if that takes longer than ctx
// allows; the stop then continues when the actors have finished. Calling it again waits again. An actor must not call
// it.
func (s *System) Stop(ctx context.Context) error {
	s.mu.Lock()
	if !s.stopping.Swap(true) {
		for _, d := range s.directories {
			d.close()
		}
		go s.finish()
	}
	s.mu.Unlock()
	select {
	case <-s.stopped:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("engine: %d actors have not stopped: %w", s.live.Load(), ctx.Err())
	}
}

// finish waits for the actors, then stops wheel, workers and protoactor.
func (s *System) finish() {
	for s.live.Load() != 0 {
		<-s.empty
	}
	s.wheel.Stop()
	s.pool.stop()
	s.actors.Shutdown()
	close(s.stopped)
}

// actorStopped counts an actor that has stopped.
func (s *System) actorStopped() {
	if s.live.Add(-1) == 0 && s.stopping.Load() {
		select {
		case s.empty <- struct{}{}:
		default:
		}
	}
}

// recoverPanic recovers from a panic of a callback. Call it deferred.
func (s *System) recoverPanic(where string) {
	if recovered := recover(); recovered != nil {
		s.reportPanic(where, recovered, debug.Stack())
	}
}

func (s *System) reportPanic(where string, recovered any, stack []byte) {
	s.panics.Add(1)
	s.logger.Error("panic in an actor", "where", where, "panic", recovered, "stack", string(stack))
}

// Stats are the counts of a system.
type Stats struct {
	Live     int    // actors of all directories
	Timers   int    // armed deadlines
	Panics   uint64 // panics of behaviors, callbacks and directories since the start
	Queued   int    // actors that wait for a worker
	Overflow uint64 // how many times an actor had to wait behind Options.Backlog others

	TimersSet uint64 // how many times a deadline was set or moved
	Ticks     uint64 // how many deadlines have expired
}

// Stats returns the counts.
func (s *System) Stats() Stats {
	timers := s.wheel.Totals()
	return Stats{
		Live: int(s.live.Load()), Timers: s.wheel.Armed(), Panics: s.panics.Load(),
		Queued: s.pool.queue.len(), Overflow: s.pool.overflow.Load(), TimersSet: timers.Set, Ticks: timers.Fired,
	}
}
