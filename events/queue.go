package events

import (
	"container/heap"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// queued is an event in the queues of some sinks.
type queued struct {
	event *invitation.Event
	since time.Time // when it was first queued
	left  int32     // sinks that have not finished with it; guarded by Stream.mu
	// done has the bit of each sink that no longer needs the event, in the order of Config.Sinks. The bit of the last sink
	// to finish is never set, because an empty list in Undelivered.Sinks would mean all sinks.
	done atomic.Uint64
}

// entry is an event in the queue of one sink.
type entry struct {
	*queued
	chain      *chain
	prev, next *entry // in the order in which they were queued
	row        *row   // nil: the event was not passed to the backlog
	inFlight   bool   // a delivery is under way
	moved      bool   // another node took the event over while it was in flight, so it is not retried here
}

// chain is the queued events of one invitation for a sink, in order. Only the first may be in flight.
type chain struct {
	id       invitation.ID
	entries  []*entry
	attempts int       // failed deliveries of the first event
	single   bool      // deliver the first event alone, because the receiver rejected it in a batch
	at       time.Time // while in queue.waiting: when to retry the first event
	index    int       // in queue.waiting; -1: not there
	ready    bool      // it is in queue.ready
}

// queue has the undelivered events of one sink. It is not safe for concurrent use.
type queue struct {
	limit  int
	maxAge time.Duration
	drop   func(e *entry, cause dropCause)

	chains         map[invitation.ID]*chain
	oldest, newest *entry // both ends of a list of all entries
	unsaved        *entry // the first entry that was not considered for the backlog; nil: none
	count          int
	ready          []*chain // may have empty chains
	emptyChains    int      // how many chains of ready are empty
	waiting        waiting
}

func newQueue(limit int, maxAge time.Duration, drop func(*entry, dropCause)) *queue {
	return &queue{limit: limit, maxAge: maxAge, drop: drop, chains: map[invitation.ID]*chain{}}
}

// add queues an event. Over the limit it drops the oldest one that is not in flight.
func (q *queue) add(e *queued, now time.Time) {
	n := &entry{queued: e, prev: q.newest}
	if q.newest == nil {
		q.oldest = n
	} else {
		q.newest.next = n
	}
	q.newest = n
	if q.unsaved == nil {
		q.unsaved = n
	}
	q.count++
	c := q.chains[e.event.ID]
	if c == nil {
		c = &chain{id: e.event.ID, index: -1}
		q.chains[c.id] = c
	}
	n.chain = c
	c.insert(n)
	if len(c.entries) == 1 {
		q.makeReady(c)
	}
	for q.count > q.limit && q.dropOldest(causeFull) {
	}
	q.expire(now)
}

// insert inserts an entry in the order of the events' times, because an event from another node may be older than the
// queued events.
func (c *chain) insert(n *entry) {
	i := len(c.entries)
	for i > 0 && n.event.At < c.entries[i-1].event.At && !c.entries[i-1].inFlight {
		i--
	}
	c.entries = append(c.entries, nil)
	copy(c.entries[i+1:], c.entries[i:])
	c.entries[i] = n
}

func (q *queue) makeReady(c *chain) {
	if !c.ready {
		c.ready = true
		q.ready = append(q.ready, c)
	}
}

// dropOldest drops the oldest event that is not in flight, and reports whether there was one.
func (q *queue) dropOldest(cause dropCause) bool {
	for e := q.oldest; e != nil; e = e.next {
		if !e.inFlight {
			q.remove(e)
			q.drop(e, cause)
			return true
		}
	}
	return false
}

// expire drops events that are too old.
func (q *queue) expire(now time.Time) {
	for q.oldest != nil && !q.oldest.inFlight && now.Sub(q.oldest.since) >= q.maxAge {
		q.dropOldest(causeAge)
	}
}

// remove removes an entry.
func (q *queue) remove(e *entry) {
	if q.unsaved == e {
		q.unsaved = e.next
	}
	if e.prev == nil {
		q.oldest = e.next
	} else {
		e.prev.next = e.next
	}
	if e.next == nil {
		q.newest = e.prev
	} else {
		e.next.prev = e.prev
	}
	q.count--
	e.prev, e.next = nil, nil // else a reference to e would keep all later entries in memory
	c := e.chain
	for i, other := range c.entries {
		if other == e {
			c.entries = slices.Delete(c.entries, i, i+1)
			if i == 0 {
				c.attempts, c.single = 0, false
			}
			break
		}
	}
	if len(c.entries) == 0 {
		delete(q.chains, c.id)
		if c.index >= 0 {
			heap.Remove(&q.waiting, c.index)
		}
		if c.ready {
			q.emptyChains++
			q.compact()
		}
	}
}

// minEmpty is the number of empty chains at which compact removes them.
const minEmpty = 1_024

// compact removes the empty chains from ready when they are the majority. nextBatch removes them as well, but does not
// run while a sink is disabled or paused.
func (q *queue) compact() {
	if q.emptyChains < minEmpty || 2*q.emptyChains < len(q.ready) {
		return
	}
	q.ready = slices.DeleteFunc(q.ready, func(c *chain) bool { return len(c.entries) == 0 })
	q.emptyChains = 0
}

// nextBatch returns up to limit events to deliver, one for each invitation, and marks them as in flight.
func (q *queue) nextBatch(now time.Time, limit int) (batch []*entry) {
	q.expire(now)
	for len(q.waiting) > 0 && !q.waiting[0].at.After(now) {
		q.makeReady(heap.Pop(&q.waiting).(*chain))
	}
	size := 0
	for len(batch) < limit && len(q.ready) > 0 && size < maxBatchBytes {
		c := q.ready[0]
		if len(c.entries) > 0 && q.isTooOld(c.entries[0], now) {
			e := c.entries[0]
			cause := causeAge
			if e.isExpiredOrder(now) { // nothing is lost, so no alert is due
				cause = causeStale
			}
			q.remove(e)
			q.drop(e, cause)
			continue
		}
		if len(c.entries) > 0 && c.single && len(batch) > 0 {
			break
		}
		q.ready[0] = nil
		q.ready = q.ready[1:]
		c.ready = false
		if len(c.entries) == 0 {
			q.emptyChains--
			continue
		}
		e := c.entries[0]
		e.inFlight = true
		batch = append(batch, e)
		size += sizeOf(e.event)
		if c.single {
			break
		}
	}
	return batch
}

func (q *queue) isTooOld(e *entry, now time.Time) bool {
	return now.Sub(e.since) >= q.maxAge || e.isExpiredOrder(now)
}

// sizeOf estimates the size of an encoded event.
func sizeOf(e *invitation.Event) int {
	size := len(e.Content) + len(e.Response) + eventBytes
	for _, p := range [...]invitation.Profile{e.CallerProfile, e.CalleeProfile} {
		size += len(p.Name) + len(p.Picture)
	}
	return size
}

// delivered removes acknowledged events, and makes the next one of each invitation ready.
func (q *queue) delivered(batch []*entry) {
	for _, e := range batch {
		c := e.chain
		q.remove(e)
		if len(c.entries) > 0 {
			q.makeReady(c)
		}
	}
}

// failed schedules the retry of a batch. The function wait returns the delay of each event from its number of attempts.
// If single is set, the events are retried one by one.
func (q *queue) failed(batch []*entry, now time.Time, single bool, wait func(attempts int) time.Duration) {
	for _, e := range batch {
		c := e.chain
		if e.moved {
			q.remove(e)
			if len(c.entries) > 0 {
				q.makeReady(c)
			}
			continue
		}
		e.inFlight = false
		c.attempts++
		c.single = c.single || single
		c.at = now.Add(wait(c.attempts))
		heap.Push(&q.waiting, c)
	}
}

// export passes some events to add, and removes them. Those that are in flight stay until their delivery has ended.
func (q *queue) export(match func(*invitation.Event) bool, add func(*queued)) {
	var next *entry
	for e := q.oldest; e != nil; e = next {
		next = e.next
		if e.moved || !match(e.event) {
			continue
		}
		add(e.queued)
		if e.inFlight {
			e.moved = true
		} else {
			q.remove(e)
		}
	}
}

// nextTime returns when nextBatch will return events. The zero time means that it will return none before the next add.
func (q *queue) nextTime(now time.Time) time.Time {
	switch {
	case len(q.ready) > 0:
		return now
	case len(q.waiting) > 0:
		return q.waiting[0].at
	}
	return time.Time{}
}

// nextExpiry returns when the oldest event expires; the zero time if there is none, or if it is in flight.
func (q *queue) nextExpiry() time.Time {
	if e := q.oldest; e != nil && !e.inFlight {
		return e.since.Add(q.maxAge)
	}
	return time.Time{}
}

// waiting is a heap of chains by the time of their retry.
type waiting []*chain

func (w waiting) Len() int           { return len(w) }
func (w waiting) Less(i, j int) bool { return w[i].at.Before(w[j].at) }
func (w waiting) Swap(i, j int) {
	w[i], w[j] = w[j], w[i]
	w[i].index, w[j].index = i, j
}

func (w *waiting) Push(x any) {
	c := x.(*chain)
	c.index = len(*w)
	*w = append(*w, c)
}

func (w *waiting) Pop() any {
	c := (*w)[len(*w)-1]
	(*w)[len(*w)-1] = nil
	*w = (*w)[:len(*w)-1]
	c.index = -1
	return c
}
