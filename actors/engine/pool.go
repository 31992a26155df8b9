package engine

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
)

// throughput is how many messages of one actor a worker handles before it turns to the next actor.
const throughput = 64

// task is the work of a worker: a mailbox with messages. A pointer in an interface is scheduled without an allocation,
// unlike the closure of actor.Dispatcher.
type task interface{ run() }

// pool is the dispatcher of all actors of a System: a fixed number of workers that take mailboxes from one queue.
// Scheduling never blocks, so an actor that sends cannot wait for itself. A mailbox is queued at most once, so the live
// actors limit the length of the queue.
//
// Waking a worker costs more than most tasks. So while few tasks wait, they are left to the active goroutines: workers,
// and callers of help. Each of these looks for tasks before it goes idle. If an actor blocks one of them, a watchdog
// wakes another worker.
//
// protoactor's own dispatcher starts a goroutine for each run of a mailbox;
// docs/contributors/adr/0005-protoactor-engine.md shows what that costs.
type pool struct {
	queue         taskQueue
	backlog       int           // see Options.Backlog
	flush         func()        // called by each active goroutine before it goes idle
	wake          chan struct{} // one value for each worker that counts as active but has not woken up yet
	active        atomic.Int32  // workers and callers of help that will look for tasks
	resting       atomic.Int32  // workers that can be woken
	watchdog      *time.Timer   // calls onWatchdog
	watchdogArmed atomic.Bool   // watchdog is running
	quit          chan struct{}
	workers       sync.WaitGroup
	overflow      atomic.Uint64
}

const (
	// tasksPerWorker is how many tasks may wait for each active goroutine before another worker is woken.
	tasksPerWorker = 64
	// flushEvery is the number of tasks after which an active goroutine calls flush even though more tasks are waiting.
	flushEvery = 256
	// helperTasks is how many tasks a caller of help runs before it leaves the rest to the workers.
	helperTasks = 256
	// watchdogDelay limits how long a task can wait for an actor that blocks, or for a thread that the operating system
	// does not run.
	watchdogDelay = 50 * time.Millisecond
)

var _ actor.Dispatcher = (*pool)(nil)

func newPool(workers, backlog int, flush func()) *pool {
	p := &pool{
		backlog: backlog, flush: flush, wake: make(chan struct{}, workers),
		quit: make(chan struct{}),
	}
	p.watchdog = time.AfterFunc(time.Hour, p.onWatchdog)
	p.watchdog.Stop() // until startWatchdog resets it
	p.resting.Store(int32(workers))
	for range workers {
		p.workers.Go(p.work)
	}
	return p
}

func (p *pool) work() {
	for {
		select {
		case <-p.wake:
		case <-p.quit:
			p.run(math.MaxInt)
			return
		}
		p.run(math.MaxInt)
		p.flush()
		p.resting.Add(1)
		p.deactivate()
	}
}

// run runs up to limit waiting tasks.
func (p *pool) run(limit int) {
	for n := range limit {
		t := p.queue.pop()
		if t == nil {
			return
		}
		t.run()
		if (n+1)%flushEvery == 0 {
			p.flush()
		}
	}
}

// deactivate ends the active state of the calling goroutine. It then flushes, because senders may have relied on this
// goroutine's flush while it was active.
func (p *pool) deactivate() {
	p.active.Add(-1)
	p.flush()
	if p.queue.len() > 0 {
		p.ensureWorker()
	}
}

// help calls deliver and then runs tasks on the calling goroutine, which is cheaper than waking a worker.
func (p *pool) help(deliver func()) {
	p.active.Add(1)
	defer p.deactivate()
	deliver()
	p.run(helperTasks)
}

// submit runs t soon. It never blocks.
func (p *pool) submit(t task) {
	if p.queue.push(t) > p.backlog {
		p.overflow.Add(1)
	}
	p.ensureWorker()
}

// ensureWorker makes sure that the waiting tasks will run.
func (p *pool) ensureWorker() {
	if active := p.active.Load(); active == 0 || p.queue.len() > tasksPerWorker*int(active) {
		p.wakeWorker()
	} else {
		p.startWatchdog()
	}
}

// wakeWorker wakes a worker, if one is idle.
func (p *pool) wakeWorker() {
	for n := p.resting.Load(); n > 0; n = p.resting.Load() {
		if p.resting.CompareAndSwap(n, n-1) {
			p.active.Add(1)
			p.wake <- struct{}{}
			return
		}
	}
}

// willFlush reports whether flush will be called soon.
func (p *pool) willFlush() bool {
	if p.active.Load() == 0 {
		return false
	}
	p.startWatchdog()
	return true
}

// startWatchdog arms a timer that wakes a worker if all active goroutines block. It is called whenever a caller leaves
// work to those goroutines.
func (p *pool) startWatchdog() {
	if !p.watchdogArmed.Load() && p.watchdogArmed.CompareAndSwap(false, true) {
		p.watchdog.Reset(watchdogDelay)
	}
}

// onWatchdog wakes a worker for tasks that still wait.
func (p *pool) onWatchdog() {
	p.watchdogArmed.Store(false)
	if p.queue.len() > 0 {
		p.wakeWorker()
	}
	p.flush()
}

// backlogged reports whether more than half of the backlog is in use. Work that is not urgent should then wait.
func (p *pool) backlogged() bool { return p.queue.len() > p.backlog/2 }

// stop ends the workers after they have run the queued tasks. Later tasks may never run, so the caller stops the actors
// first.
func (p *pool) stop() {
	p.watchdog.Stop()
	close(p.quit)
	p.workers.Wait()
}

// Schedule implements actor.Dispatcher.
func (p *pool) Schedule(fn func()) { p.submit(funcTask(fn)) }

// Throughput implements actor.Dispatcher.
func (p *pool) Throughput() int { return throughput }

// funcTask is a function as a task.
type funcTask func()

func (f funcTask) run() { f() }
