package replica

import (
	"container/list"
	"context"
	"slices"
	"time"
)

const (
	// windowBytes bounds the entries that a node has not acknowledged, so that a backlog does not delay calls on the
	// link.
	windowBytes = 512 << 10
	// handOverEntries is a further bound for the entries that a change of members moves. Calls wait on the link while
	// the receiver merges these entries. For a distant node the bound is one entry for
	// each handOverPace of the round trip, if that is more.
	handOverEntries = 512
	handOverPace    = 25 * time.Microsecond
	// entryBytes is the size of an encoded entry without its key and value.
	entryBytes = 32
	// firstRetry is how long a node may take to acknowledge. It doubles up to maxDoublings times while the node is
	// silent.
	firstRetry   = 700 * time.Millisecond
	maxDoublings = 3
	// flushPoll is how often Flush checks its progress.
	flushPoll = 20 * time.Millisecond
)

// outbox has the entries that one node has not acknowledged.
type outbox[V any] struct {
	node      string
	waiting   list.List // of *transfer[V]
	sent      list.List // of *transfer[V], the oldest first
	sentBytes int
	// handingOver counts the transfers in sent that this node has not written.
	handingOver int
	roundTrip   time.Duration // the shortest time until an acknowledgement; 0: unknown
	nextBatch   time.Time     // the earliest time of the next batch
	full        bool          // entries wait because the window is full
	timeouts    int           // since the last acknowledgement
}

// transfer is a record on its way to one node.
type transfer[V any] struct {
	record  *record[V]
	box     *outbox[V]
	element *list.Element
	size    int       // its share of outbox.sentBytes while it is in flight
	sentAt  time.Time // zero: it is in outbox.waiting
	written bool      // this node has just written the entry, and does not hand it over
}

// cancel takes a transfer out of its outbox.
func (p *transfer[V]) cancel() {
	if p.sentAt.IsZero() {
		p.box.waiting.Remove(p.element)
	} else {
		p.box.sent.Remove(p.element)
		p.box.sentBytes -= p.size
		if !p.written {
			p.box.handingOver--
		}
	}
	p.element, p.sentAt = nil, time.Time{}
}

func (p *transfer[V]) markSent(size int, now time.Time) {
	p.cancel()
	p.element, p.size, p.sentAt = p.box.sent.PushBack(p), size, now
	p.box.sentBytes += p.size
	if !p.written {
		p.box.handingOver++
	}
	p.record.shared = true
}

// sendMode is why and when a record is sent.
type sendMode uint8

const (
	sendHandOver sendMode = iota // with the next batch, because a holder may lack it
	sendWritten                  // with the next batch, because this node has written it
	sendNow                      // at once, by the goroutine that has written it
)

// enqueue starts the transfer of a record to a node, unless it is this node or the transfer is in progress.
func (t *Table[V]) enqueue(r *record[V], node string, mode sendMode, now time.Time) {
	if node == t.config.Self || slices.ContainsFunc(r.pending, func(p *transfer[V]) bool { return p.box.node == node }) {
		return
	}
	box := t.outboxes[node]
	if box == nil {
		box = &outbox[V]{node: node}
		t.outboxes[node] = box
	}
	p := &transfer[V]{record: r, box: box, written: mode != sendHandOver}
	p.element = box.waiting.PushBack(p)
	r.pending = append(r.pending, p)
	if mode == sendNow {
		p.markSent(0, now) // not counted in the window, or a steady stream would block the batches
		t.wakeBy(now.Add(box.timeout()))
	} else if !box.full {
		t.wakeBy(later(box.nextBatch, now))
	}
}

// enqueueExcept starts the transfers of a record to the holders that do not have it.
func (t *Table[V]) enqueueExcept(r *record[V], has func(node string) bool, now time.Time) {
	for _, node := range r.holders {
		if !has(node) {
			t.enqueue(r, node, sendHandOver, now)
		}
	}
}

// cancelIf ends the transfers of a record for which match returns true, and reports whether there was one.
func (t *Table[V]) cancelIf(r *record[V], match func(*transfer[V]) bool) bool {
	before := len(r.pending)
	r.pending = slices.DeleteFunc(r.pending, func(p *transfer[V]) bool {
		if !match(p) {
			return false
		}
		p.cancel()
		return true
	})
	if len(r.pending) == before {
		return false
	}
	if len(r.pending) == 0 {
		r.pending = nil
	}
	r.wake()
	return true
}

// Acknowledge notes that a node has entries.
func (t *Table[V]) Acknowledge(node string, acks []Ack) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	box := t.outboxes[node]
	if box == nil {
		return
	}
	box.timeouts = 0
	box.measureRoundTrip(now)
	for _, ack := range acks {
		r := t.byKey[ack.Key]
		if r == nil || ack.Version != r.Version {
			continue
		}
		if t.cancelIf(r, func(p *transfer[V]) bool { return p.box == box }) {
			r.copied = r.copied || t.config.Suffices == nil || t.config.Suffices(node, r.holders)
			t.reschedule(r, now)
		}
	}
	if box.full {
		t.wakeBy(now)
	}
}

// wakeBy makes sure that tick runs at this time or earlier.
func (t *Table[V]) wakeBy(at time.Time) {
	if !t.closed && (t.wakeAt.IsZero() || at.Before(t.wakeAt)) {
		t.wakeAt = at
		t.timer.Reset(time.Until(at))
	}
}

// tick removes expired entries, and sends the batches that are due.
func (t *Table[V]) tick() {
	t.ticking.Lock()
	defer t.ticking.Unlock()
	for node, entries := range t.dueBatches(time.Now()) {
		t.config.Send(node, entries)
	}
}

func (t *Table[V]) dueBatches(now time.Time) map[string][]Entry[V] {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil
	}
	t.wakeAt = time.Time{}
	t.expire(now)
	for _, h := range []records[V]{t.values, t.tombstones} {
		if len(h) > 0 {
			t.wakeBy(later(h[0].due, now.Add(expiryStep)))
		}
	}
	batches := map[string][]Entry[V]{}
	for node, box := range t.outboxes {
		box.requeueOverdue(now)
		if box.waiting.Len() > 0 && (box.full || !box.nextBatch.After(now)) {
			if batch := t.takeBatch(box, now); len(batch) > 0 {
				batches[node] = batch
			}
		}
		t.planNext(box, now)
	}
	return batches
}

// planNext sets the timer for an outbox, or removes the outbox if it is idle.
func (t *Table[V]) planNext(box *outbox[V], now time.Time) {
	box.full = box.full && box.waiting.Len() > 0
	if oldest := box.sent.Front(); oldest != nil {
		t.wakeBy(oldest.Value.(*transfer[V]).sentAt.Add(box.timeout()))
	}
	switch {
	case box.waiting.Len() > 0 && !box.full:
		t.wakeBy(box.nextBatch)
	case box.waiting.Len()+box.sent.Len() == 0 && !box.nextBatch.After(now):
		delete(t.outboxes, box.node)
	}
}

// measureRoundTrip takes an acknowledgement for the answer to the oldest transfer.
func (b *outbox[V]) measureRoundTrip(now time.Time) {
	oldest := b.sent.Front()
	if oldest == nil {
		return
	}
	if took := now.Sub(oldest.Value.(*transfer[V]).sentAt); b.roundTrip == 0 || took < b.roundTrip {
		b.roundTrip = took
	}
}

func (b *outbox[V]) timeout() time.Duration { return firstRetry << min(b.timeouts, maxDoublings) }

// requeueOverdue puts the transfers that were not acknowledged in time in front of those that wait.
func (b *outbox[V]) requeueOverdue(now time.Time) {
	var last *list.Element
	for b.sent.Len() > 0 {
		p := b.sent.Front().Value.(*transfer[V])
		if now.Sub(p.sentAt) < b.timeout() {
			break
		}
		if p.cancel(); last == nil {
			p.element = b.waiting.PushFront(p)
		} else {
			p.element = b.waiting.InsertAfter(p, last)
		}
		last = p.element
	}
	if last != nil {
		b.timeouts++
	}
}

// takeBatch returns the waiting entries that fit into the window, and marks them as sent.
func (t *Table[V]) takeBatch(box *outbox[V], now time.Time) (batch []Entry[V]) {
	for box.waiting.Len() > 0 && box.sentBytes < windowBytes {
		p := box.waiting.Front().Value.(*transfer[V])
		if !p.written && box.handingOver >= max(handOverEntries, int(box.roundTrip/handOverPace)) {
			break
		}
		size := entryBytes + len(p.record.Key)
		if t.config.Size != nil && !p.record.Deleted {
			size += t.config.Size(p.record.Value)
		}
		p.markSent(size, now)
		batch = append(batch, p.record.Entry)
	}
	box.full, box.nextBatch = box.waiting.Len() > 0, now.Add(t.config.Interval)
	return batch
}

// Await waits until another node has the entry of a key, or no other node needs it; see [Config.Suffices]. The error
// is the cause of ctx.
func (t *Table[V]) Await(ctx context.Context, key string) error {
	for {
		t.mu.Lock()
		r := t.byKey[key]
		if r == nil || r.copied || len(r.pending) == 0 {
			t.mu.Unlock()
			return nil
		}
		if r.waiter == nil {
			r.waiter = make(chan struct{})
		}
		changed := r.waiter
		t.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// Pending reports whether a holder has yet to acknowledge the entry of a key.
func (t *Table[V]) Pending(key string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.byKey[key]
	return r != nil && len(r.pending) > 0
}

// Flush sends the waiting entries at once, and waits until they are acknowledged. It does not wait for later changes of
// the table, nor for the nodes for which awaited returns false. If ctx is done first, it returns the number of entries
// that are left.
func (t *Table[V]) Flush(ctx context.Context, awaited func(node string) bool) (left int) {
	t.mu.Lock()
	open := slices.Concat(t.values, t.tombstones)
	for _, box := range t.outboxes {
		box.nextBatch = time.Time{}
	}
	t.wakeBy(time.Now())
	t.mu.Unlock()
	done := func(r *record[V]) bool {
		t.mu.Lock()
		defer t.mu.Unlock()
		return !slices.ContainsFunc(r.pending, func(p *transfer[V]) bool { return awaited(p.box.node) })
	}
	ticker := time.NewTicker(flushPoll)
	defer ticker.Stop()
	for {
		// A scan of all records at each poll would keep the lock from the link, which needs it for acknowledgements.
		for len(open) > 0 && done(open[0]) {
			open = open[1:]
		}
		if len(open) == 0 {
			return 0
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return len(slices.DeleteFunc(open, done))
		}
	}
}
