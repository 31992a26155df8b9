package events

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/saved"
	"github.com/ringfleet/ringfleet/invitation"
)

// dropCause is why an event was not delivered.
type dropCause uint8

const (
	causeFull     dropCause = 0 // the queue was full
	causeAge      dropCause = 1 // it was too old
	causeBurst    dropCause = 2 // events were emitted faster than they could be queued
	causeStale    dropCause = 3 // another node has taken over the invitation, or a wake order has outlasted its call
	causeShutdown dropCause = 4 // the node has stopped
	causes                  = 5
)

// String returns the name, as used in metrics.
func (c dropCause) String() string {
	return [causes]string{"full", "age", "burst", "stale", "shutdown"}[c]
}

// sender delivers events to one sink.
type sender struct {
	config SinkConfig
	stream *Stream
	bit    uint64 // of this sink in queued.done
	kinds  uint16 // a bit for each kind of event that the sink receives
	log    *slog.Logger
	wake   chan struct{} // has room for one
	slots  chan struct{} // has an element for each delivery in progress, from the queue or the backlog

	overdue chan struct{} // wakes keepSaving; has room for one

	mu               sync.Mutex
	queue            *queue
	finished         []*queued // delivered or dropped; unlock passes them to Stream.finish
	inFlight         int
	failures         int       // failed deliveries since the last success
	pausedUntil      time.Time // after failures, no delivery from the queue starts before this time
	retryAfter       time.Time // the receiver has asked for no delivery before this time, not even from the backlog
	fullBatchesUntil time.Time // before this time only full batches are delivered
	disabled         bool
	counts           counts
	burst            burst

	backlog     saved.Backlog // nil: there is none. It is set once, before the goroutines start that use it
	changed     []*row        // the rows whose state the backlog lacks
	backlogSize saved.Size    // zero unless this node leads
}

// counts has the statistics of a sink's events.
type counts struct {
	delivered, retried uint64
	dropped            [causes]uint64
}

// burst is a period in which events are dropped. It has one warning at its start and one at its end.
type burst struct {
	dropped uint64
	last    time.Time
}

// burstEnds is the time without a drop after which a burst is over.
const burstEnds = 10 * time.Second

func newSender(s *Stream, config SinkConfig) *sender {
	n := &sender{config: config, stream: s, log: s.config.Logger.With("sink", config.Name), wake: make(chan struct{}, 1)}
	n.slots = make(chan struct{}, config.Parallel)
	n.overdue = make(chan struct{}, 1)
	for _, k := range config.Kinds {
		n.kinds |= 1 << k
	}
	if len(config.Kinds) == 0 {
		n.kinds = 1<<invitation.EventKinds - 1
	}
	n.queue = newQueue(s.config.Queue, s.config.MaxAge, n.drop)
	return n
}

// wants reports whether the sink receives an event. An event that closes the notification of a sent event goes only to
// sinks that receive sent events.
func (n *sender) wants(e *invitation.Event) bool {
	return n.gets(e.Kind) && (!e.SentOnly || n.gets(invitation.EventSent))
}

// needs reports whether the sink receives an event, and has not received it from another node.
func (n *sender) needs(q *queued) bool { return n.wants(q.event) && q.done.Load()&n.bit == 0 }

func (n *sender) gets(kind invitation.EventKind) bool { return n.kinds>>kind&1 != 0 }

// add queues events.
func (n *sender) add(events []*queued) {
	now := time.Now()
	n.mu.Lock()
	for _, e := range events {
		if n.needs(e) {
			n.queue.add(e, now)
		}
	}
	if n.failures > 0 {
		n.saveSoon()
	}
	n.unlock()
	n.wakeUp()
}

// unlock unlocks mu, and then passes finished to the stream.
func (n *sender) unlock() {
	finished := n.finished
	n.finished = nil
	n.mu.Unlock()
	n.stream.finish(finished, n.bit)
}

func (n *sender) wakeUp() {
	select {
	case n.wake <- struct{}{}:
	default:
	}
}

// drop handles an event that leaves the queue undelivered. The caller holds mu.
func (n *sender) drop(e *entry, cause dropCause) {
	if n.release(e) {
		return
	}
	n.finished = append(n.finished, e.queued)
	n.counts.dropped[cause]++
	if n.burst.dropped == 0 {
		n.log.Warn("dropping events, the oldest first", "cause", cause.String(), "queued", n.queue.count)
	}
	n.burst.dropped++
	n.burst.last = time.Now()
}

// batchInterval is the least time between two batches that are not full. A request costs more than its events, so later
// events wait for the next batch.
const batchInterval = 40 * time.Millisecond

// run starts deliveries until ctx is done, and then waits for them.
func (n *sender) run(ctx context.Context) {
	var deliveries sync.WaitGroup
	defer deliveries.Wait()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		now := time.Now()
		n.mu.Lock()
		for n.mayDeliver(now) {
			batch := n.queue.nextBatch(now, n.config.Batch)
			if len(batch) == 0 {
				break
			}
			if len(batch) < n.config.Batch {
				n.fullBatchesUntil = now.Add(batchInterval)
			}
			n.inFlight++
			events := n.outgoingOf(batch, now)
			deliveries.Go(func() { n.deliver(ctx, batch, events) })
		}
		n.queue.expire(now)
		n.endBurst(now)
		at := n.next(now)
		n.unlock()
		if at.IsZero() {
			timer.Stop()
		} else {
			timer.Reset(max(time.Until(at), 0))
		}
		select {
		case <-ctx.Done():
		case <-n.wake:
		case <-timer.C:
		}
	}
}

// mayDeliver reports whether another delivery from the queue may start. The caller holds mu.
func (n *sender) mayDeliver(now time.Time) bool {
	if n.inFlight >= n.maxInFlight() || n.refuses(now) || now.Before(n.pausedUntil) {
		return false
	}
	return !now.Before(n.fullBatchesUntil) || len(n.queue.ready) >= n.config.Batch
}

// refuses reports whether the receiver has said that it wants no request now. The caller holds mu.
func (n *sender) refuses(now time.Time) bool { return n.disabled || now.Before(n.retryAfter) }

// maxInFlight returns how many deliveries may be in progress. Each failure halves the number.
func (n *sender) maxInFlight() int { return max(n.config.Parallel>>min(n.failures, 16), 1) }

// next returns when run must continue, unless it is woken earlier. The zero time means never.
func (n *sender) next(now time.Time) time.Time {
	var at time.Time
	if !n.disabled && n.inFlight < n.maxInFlight() { // otherwise enable or the end of a delivery wakes run
		at = n.queue.nextTime(now)
		for _, not := range []time.Time{n.pausedUntil, n.retryAfter, n.fullBatchesUntil} {
			if !at.IsZero() && at.Before(not) {
				at = not
			}
		}
	}
	if due := n.queue.nextExpiry(); at.IsZero() || !due.IsZero() && due.Before(at) {
		at = due
	}
	if n.burst.dropped > 0 {
		if ends := n.burst.last.Add(burstEnds); at.IsZero() || ends.Before(at) {
			at = ends
		}
	}
	return at
}

func (n *sender) endBurst(now time.Time) {
	if n.burst.dropped == 0 || now.Sub(n.burst.last) < burstEnds {
		return
	}
	n.log.Warn("events were dropped", "events", n.burst.dropped)
	n.burst = burst{}
}

// deliver delivers a batch.
func (n *sender) deliver(ctx context.Context, batch []*entry, events []outgoing) {
	err := n.callSink(ctx, events)
	defer n.wakeUp()
	n.mu.Lock()
	defer n.unlock()
	n.inFlight--
	if err == nil {
		n.failures = 0
		n.counts.delivered += uint64(len(batch))
		n.queue.delivered(batch)
		for _, e := range batch {
			if e.row != nil {
				n.setRow(e, rowDelivered)
			}
			if !e.moved {
				n.finished = append(n.finished, e.queued)
			}
		}
		return
	}
	if ctx.Err() == nil {
		n.fail(batch, err)
	}
}

// callSink makes one delivery. A panic of the sink counts as a failed delivery.
func (n *sender) callSink(ctx context.Context, batch []outgoing) (err error) {
	n.slots <- struct{}{}
	defer func() { <-n.slots }()
	defer func() {
		if fault := recover(); fault != nil {
			n.log.Error("panic in a sink of events", "panic", fault, "stack", string(debug.Stack()))
			err = errors.New("events: panic in the sink")
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, n.config.Timeout)
	defer cancel()
	if sink, ok := n.config.Sink.(eventSink); ok {
		events := make([]*invitation.Event, len(batch))
		for i, e := range batch {
			events[i] = e.event
		}
		return sink.DeliverEvents(ctx, events)
	}
	encoded := make([]Encoded, len(batch))
	for i, e := range batch {
		encoded[i] = n.stream.config.encodeLate(e.event, e.spent)
	}
	return n.config.Sink.Deliver(ctx, encoded) //nolint:wrapcheck // it is logged with the name of the sink
}

// fail schedules the retry of a batch.
func (n *sender) fail(batch []*entry, err error) {
	now := time.Now()
	n.failures++
	n.counts.retried += uint64(len(batch))
	if n.failures == 1 {
		n.log.Warn("delivery of events failed, retrying", "events", len(batch), "error", err)
	}
	rejected := errors.Is(err, ErrRejected)
	askedToWait := n.obeyRetryAfter(err)
	if n.failures >= pauseAfter && !rejected && !askedToWait {
		n.pausedUntil = now.Add(n.wait(n.failures - pauseAfter + 1))
	}
	n.disableIfGone(err)
	n.queue.failed(batch, now, rejected && len(batch) > 1, n.wait)
	n.saveSoon()
}

// obeyRetryAfter holds all deliveries back if an error asks for that, and reports whether it does. The caller holds mu.
func (n *sender) obeyRetryAfter(err error) bool {
	retry, ok := errors.AsType[*RetryError](err)
	if ok {
		n.retryAfter = time.Now().Add(min(retry.After, n.queue.maxAge))
	}
	return ok
}

// disableIfGone disables the sink if an error says that its receiver wants no more events. The caller holds mu.
func (n *sender) disableIfGone(err error) {
	if errors.Is(err, ErrGone) {
		n.disabled = true
		n.log.Error("sink disabled: its receiver is gone. Events stay queued until they are too old. "+
			"To resume, POST /events/enable?sink=NAME to the admin address of each node", "error", err)
	}
}

// pauseAfter is the number of consecutive failures after which the sink pauses.
const pauseAfter = 4

// wait returns the time until the next attempt.
func (n *sender) wait(attempts int) time.Duration {
	d := min(n.config.First<<min(attempts-1, 20), n.config.Longest)
	return d/2 + rand.N(d/2+1)
}

// enable enables a disabled sink, and reports whether it was disabled.
func (n *sender) enable() bool {
	n.mu.Lock()
	was := n.disabled
	n.disabled, n.failures = false, 0
	n.pausedUntil, n.retryAfter = time.Time{}, time.Time{}
	n.mu.Unlock()
	n.wakeUp()
	return was
}

// forget drops all events except outcomes, because other nodes have taken over the invitations. Outcomes are kept,
// because they are correct no matter which node delivers them.
func (n *sender) forget() {
	n.mu.Lock()
	var all []*entry
	for e := n.queue.oldest; e != nil; e = e.next {
		all = append(all, e)
	}
	n.dropStale(all)
	n.unlock()
}

// forgetInvitation is forget for one invitation.
func (n *sender) forgetInvitation(id invitation.ID) {
	n.mu.Lock()
	if c := n.queue.chains[id]; c != nil {
		n.dropStale(slices.Clone(c.entries))
	}
	n.unlock()
}

func (n *sender) dropStale(entries []*entry) {
	for _, e := range slices.Backward(entries) {
		if !e.inFlight && !isFinal(e.event) {
			n.queue.remove(e)
			n.drop(e, causeStale)
		}
	}
}
