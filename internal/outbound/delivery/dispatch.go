package delivery

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

// This file starts the deliveries of a sink. New events and waiting events take turns, and the waiting events never get
// all parallel deliveries. They come from the queue, or from a page of the backlog.

// batchInterval is the least time between two batches of new events that are not full. A request costs more than its
// events, so later events wait for the next batch.
const batchInterval = 40 * time.Millisecond

// delivery is one request to the sink.
type delivery struct {
	queue  *queue // the sender's queue, or the queue of its page
	batch  []*entry
	events []outgoing

	isNew   bool // it has new events, or orders to wake a phone
	wakes   bool // it has such an order
	isAgain bool // its events have failed alone before, or are merged
	// isBlameless means that a failure counts against none of the events, because the receiver may be down.
	isBlameless bool
	isMerged    bool // see merging
	// isOutOfTurn means that it has not waited for the pace. It is a check, or it has an order to wake a phone.
	isOutOfTurn    bool
	followsRefusal bool // the receiver has refused a request, and has answered no later request

	startedAt time.Time
	answers   uint64 // health.answers at its start

	// These fields are set by a failure.
	isAtFault bool // it was refused because of its events; see check.go
	// keepsTurn means that it was refused, and is repeated before any other delivery. Otherwise a rate limit could always
	// refuse the same events. It keeps its turn only briefly, because it may have a bad event.
	keepsTurn bool
	listDelay time.Duration // until the next attempt. It is the same for all events, so that they stay together
}

// load counts the deliveries in progress. Each field after the first counts a part of them.
type load struct{ all, waiting, backlog, again int }

// turns says who was served last, so that the other side goes first next time.
type turns struct{ new, backlog, newest bool }

// run starts deliveries until ctx is done, and then waits for them.
func (n *sender) run(ctx context.Context) {
	var deliveries sync.WaitGroup
	defer deliveries.Wait()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		n.mu.Lock()
		now := time.Now()
		n.queue.refresh(now)
		n.page.queue.refresh(now)
		for d := n.nextDelivery(now); d != nil; d = n.nextDelivery(now) {
			n.start(d, now)
			deliveries.Go(func() { n.deliver(ctx, d) })
		}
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

// start notes the start of a delivery. The caller holds mu, as for all functions below.
func (n *sender) start(d *delivery, now time.Time) {
	d.events = outgoingOf(d.batch, now)
	d.startedAt, d.answers = now, n.health.answers
	n.wakeAt = n.health.after(now, urgentProbeGap)
	if !d.isOutOfTurn {
		n.pace.started(d, now)
	}
	n.count(d, 1)
}

// count adds a delivery to the load, or subtracts it.
func (n *sender) count(d *delivery, change int) {
	n.load.all += change
	if !d.isNew {
		n.load.waiting += change
	}
	if d.queue != n.queue {
		n.load.backlog += change
	}
	if d.isAgain {
		n.load.again += change
	}
}

// nextDelivery returns a delivery that may start now, or nil.
func (n *sender) nextDelivery(now time.Time) (d *delivery) {
	if n.load.all >= n.config.Parallel || n.health.wantsNothing(now) {
		return nil
	}
	if n.pace.holds(n.hasFullList(), now) {
		return n.nextWake(now)
	}
	if n.last.new && !n.health.isDown {
		d = n.nextWaiting(now)
	}
	if d == nil {
		d = n.nextNew(now)
	}
	if d == nil {
		d = n.nextWaiting(now)
	}
	if d == nil {
		return nil
	}
	if n.last.new = d.isNew; d.isNew {
		n.newAt = now
	}
	return d
}

// hasFullList reports whether enough events are due to fill a list, and no request is in progress.
func (n *sender) hasFullList() bool {
	if n.config.Batch == 1 || n.load.all > 0 {
		return false
	}
	waiting := max(n.queue.lines[lineWaiting].length, n.page.queue.lines[lineWaiting].length)
	return max(n.queue.countNew(), waiting) >= n.config.Batch
}

// nextWake returns a delivery with orders to wake a phone, which do not wait for the end of a long pause.
func (n *sender) nextWake(now time.Time) *delivery {
	if n.queue.lines[lineUrgent].length == 0 || now.Before(n.wakeAt) {
		return nil
	}
	d := n.nextNew(now)
	if d != nil {
		d.isOutOfTurn, d.followsRefusal = true, n.pace.pause > 0
	}
	return d
}

func (n *sender) nextNew(now time.Time) *delivery {
	if n.health.isDown {
		return n.nextNewProbe(now)
	}
	q := n.queue
	isFull := q.countNew() >= n.config.Batch
	if !isFull && now.Before(n.fullBatchesUntil) {
		return nil
	}
	wakes := q.lines[lineUrgent].length > 0
	batch := q.take(pick{lines: []lineName{lineUrgent, lineNew}, limit: n.config.Batch}, now)
	if len(batch) == 0 {
		return nil
	}
	if len(batch) < n.config.Batch {
		n.fullBatchesUntil = now.Add(batchInterval)
	}
	return &delivery{queue: q, batch: batch, isNew: true, wakes: wakes}
}

func (n *sender) nextNewProbe(now time.Time) *delivery {
	for name, at := range [...]time.Time{lineUrgent: n.health.urgentProbeAt, lineNew: n.health.newProbeAt} {
		if now.Before(at) {
			continue
		}
		if batch := n.queue.take(pick{lines: []lineName{lineName(name)}, limit: 1, newest: true}, now); len(batch) > 0 {
			n.health.probed(lineName(name), now)
			wakes := lineName(name) == lineUrgent
			return &delivery{queue: n.queue, batch: batch, isNew: true, wakes: wakes, isBlameless: true}
		}
	}
	return nil
}

// maxWaiting returns how many deliveries of waiting events may be in progress. It leaves half of the deliveries to new
// events, or one while there are none.
func (n *sender) maxWaiting(now time.Time) int {
	if now.Sub(n.newAt) < n.config.Longest {
		return max(n.config.Parallel/2, 1)
	}
	return max(n.config.Parallel-1, 1)
}

// nextWaiting serves the queue and the page in turns.
func (n *sender) nextWaiting(now time.Time) *delivery {
	if n.load.waiting >= n.maxWaiting(now) {
		return nil
	}
	if !n.health.isUp(now) && now.Before(n.health.waitingProbeAt) {
		return nil
	}
	pageHasRoom := n.page.isOpen && n.load.backlog < max(n.config.Parallel/2, 1)
	for _, fromPage := range [...]bool{!n.last.backlog, n.last.backlog} {
		q := n.queue
		if fromPage {
			q = n.page.queue
		}
		if fromPage && !pageHasRoom {
			continue
		}
		if d := n.takeWaiting(q, now); d != nil {
			n.last.backlog = fromPage
			return d
		}
	}
	return nil
}

// takeWaiting finishes the search in a failed list before it begins the next list. The events of the latest failed list
// go first, because they may be new.
func (n *sender) takeWaiting(q *queue, now time.Time) *delivery {
	if !n.health.isUp(now) {
		return n.takeProbe(q, now)
	}
	// The events that have failed alone get few deliveries, because each of them may hang.
	mayRetry := n.load.again < max(n.config.Parallel/4, 1)
	whole := pick{lines: []lineName{lineWaiting}, limit: n.config.Batch}
	// Under a rate limit, full lists make the most of the few requests. But they must not get all of them.
	if n.pace.isActive(now) && rand.N(3) > 0 {
		if d := takeFirst(q, now, whole); d != nil {
			return d
		}
	}
	if n.merging.isActive(now) {
		if mayRetry {
			merged := pick{lines: []lineName{lineSingles, lineParts, lineAgain}, limit: n.config.Batch}
			if batch := q.take(merged, now); len(batch) > 0 {
				return &delivery{queue: q, batch: batch, isAgain: true, isMerged: true}
			}
		}
		return takeFirst(q, now, whole)
	}
	single := pick{lines: []lineName{lineSingles}, limit: 1, newest: true}
	part := pick{lines: []lineName{lineParts}, limit: max(n.config.Batch/parts, 1), newest: true}
	d := takeFirst(q, now, single, part, whole)
	if d == nil && mayRetry {
		d = takeFirst(q, now, pick{lines: []lineName{lineAgain}, limit: 1})
	}
	return d
}

// takeProbe uses both ends of the waiting events in turns, so that a run of bad events does not hide all others.
func (n *sender) takeProbe(q *queue, now time.Time) *delivery {
	unproven := pick{lines: []lineName{lineSingles, lineParts, lineWaiting}, limit: 1, newest: !n.last.newest}
	d := takeFirst(q, now, unproven, pick{lines: []lineName{lineAgain}, limit: 1})
	if d != nil {
		d.isBlameless, n.last.newest = true, !n.last.newest
		n.health.probed(lineWaiting, now)
	}
	return d
}

// takeFirst returns a delivery for the first pick that finds events, or nil.
func takeFirst(q *queue, now time.Time, picks ...pick) *delivery {
	for _, p := range picks {
		if batch := q.take(p, now); len(batch) > 0 {
			return &delivery{queue: q, batch: batch, isAgain: batch[0].failedAlone}
		}
	}
	return nil
}

// next returns when run must continue, unless it is woken earlier. The zero time means never.
func (n *sender) next(now time.Time) (at time.Time) {
	consider := func(times ...time.Time) {
		for _, t := range times {
			isEarlier := at.IsZero() || t.Before(at)
			if t.After(now) && isEarlier {
				at = t
			}
		}
	}
	if h := &n.health; n.queue.count+n.page.queue.count > 0 && !h.disabled {
		consider(h.retryAfter, h.urgentProbeAt, h.newProbeAt, h.waitingProbeAt, n.pace.nextAt, n.wakeAt)
		consider(n.fullBatchesUntil, n.queue.nextRetry(), n.page.queue.nextRetry())
	}
	consider(n.queue.nextExpiry())
	if n.burst.dropped > 0 {
		consider(n.burst.last.Add(burstEnds))
	}
	return at
}
