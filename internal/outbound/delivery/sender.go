package delivery

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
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
	config events.SinkConfig
	stream *Stream
	bit    uint64 // of this sink in queued.done
	kinds  uint16 // a bit for each kind of event that the sink receives
	log    *slog.Logger
	wake   chan struct{} // has room for one

	overdue chan struct{} // wakes keepSaving; has room for one

	mu               sync.Mutex
	queue            *queue
	page             page
	finished         []*queued // delivered or dropped; unlock passes them to Stream.finish
	health           health
	pace             pace
	merging          merging
	load             load
	last             turns
	failing          bool      // the last delivery from the queue has failed
	fullBatchesUntil time.Time // before this time only full batches of new events are delivered
	wakeAt           time.Time // from then on an order to wake a phone need not wait for the pace
	newAt            time.Time // when the last delivery of new events has started
	// Before refusesEventsTill, a refusal in the search for bad events counts as a failure without a check.
	refusesEventsTill time.Time
	warnAt            map[warning]time.Time
	counts            counts
	burst             burst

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

func newSender(s *Stream, config events.SinkConfig) *sender {
	n := &sender{config: config, stream: s, log: s.config.Logger.With("sink", config.Name), wake: make(chan struct{}, 1)}
	n.health = health{first: config.First, longest: config.Longest}
	n.pace = newPace(config.First, config.Longest)
	n.page, n.warnAt = newPage(), map[warning]time.Time{}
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
func (n *sender) wants(e *protocol.Event) bool {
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
			n.queue.add(&entry{queued: e, wakes: n.stream.config.wakes(e.event)}, now)
		}
	}
	if n.failing {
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

func (n *sender) endBurst(now time.Time) {
	if n.burst.dropped == 0 || now.Sub(n.burst.last) < burstEnds {
		return
	}
	n.log.Warn("events were dropped", "events", n.burst.dropped)
	n.burst = burst{}
}

// enable enables a disabled sink.
func (n *sender) enable() {
	n.mu.Lock()
	now := time.Now()
	n.health.enable(now)
	n.pace = newPace(n.config.First, n.config.Longest)
	n.queue.retryAll(now)
	n.failing = false
	n.mu.Unlock()
	n.wakeUp()
}

// forgetInvitation drops the events of an invitation that another node has taken over. Outcomes are kept, because they
// are correct no matter which node delivers them.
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
			n.queue.remove(e, time.Now())
			n.drop(e, causeStale)
		}
	}
}
