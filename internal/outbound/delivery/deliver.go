package delivery

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime/debug"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// This file makes a delivery, and applies its result to the events. A failed list is cut into shorter lists, and those
// into single events, until only the events remain that the receiver fails on.

// parts is the number of shorter lists into which a failed list is cut.
const parts = 10

// wholeTries is the number of failures after which a list is cut. A rejection or a timeout cuts it at once.
const wholeTries = 2

// The values of entry.failures. Below tryInPart it counts the failures of whole lists. The store keeps the values, so
// they must not change.
const (
	tryInPart = 20
	tryAlone  = 21
	firstSolo = 22 // the event has failed alone once; each further failure adds 1
)

// isSuspect reports whether the event's list was cut, because the receiver may fail on this event.
func (e *entry) isSuspect() bool { return e.failures >= tryInPart }

func (n *sender) deliver(ctx context.Context, d *delivery) {
	err := n.callSink(ctx, d.events)
	if refusal, ok := errors.AsType[*events.RetryError](err); ok {
		d.isAtFault = n.blamesEvents(ctx, d, refusal)
	}
	n.finish(ctx, d, err)
}

// finish applies the result of a delivery.
func (n *sender) finish(ctx context.Context, d *delivery, err error) {
	defer n.wakeUp()
	n.mu.Lock()
	defer n.unlock()
	n.count(d, -1)
	switch now := time.Now(); {
	case err == nil:
		n.succeed(d, now)
	case ctx.Err() == nil:
		n.fail(d, err, now)
	}
	if d.queue != n.queue {
		n.page.notify()
	}
}

// callSink makes one delivery. A panic of the sink counts as a failed delivery.
func (n *sender) callSink(ctx context.Context, batch []outgoing) (err error) {
	defer func() {
		if fault := recover(); fault != nil {
			n.log.Error("panic in a sink of events", "panic", fault, "stack", string(debug.Stack()))
			err = errors.New("events: panic in the sink")
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, n.config.Timeout)
	defer cancel()
	if sink, ok := n.config.Sink.(eventSink); ok {
		events := make([]*protocol.Event, len(batch))
		for i, e := range batch {
			events[i] = e.event
		}
		return sink.DeliverEvents(ctx, events)
	}
	encoded := make([]events.Encoded, len(batch))
	for i, e := range batch {
		encoded[i] = n.stream.config.encodeLate(e.event, e.spent)
	}
	return n.config.Sink.Deliver(ctx, encoded) //nolint:wrapcheck // it is logged with the name of the sink
}

// succeed removes the events of a delivery. The caller holds mu, as for all functions below.
func (n *sender) succeed(d *delivery, now time.Time) {
	if n.health.isOutOfReach(now) { // the events have waited for the receiver, and not because of their own failures
		n.queue.retryAll(now)
	}
	n.health.succeeded(now)
	n.pace.answered(d)
	if d.wakes { // the receiver may have room for the next order, too
		n.wakeAt = now
	}
	n.merging.succeeded(&n.health, d, n.pace.isActive(now), now)
	n.counts.delivered += uint64(len(d.batch))
	if d.queue == n.queue {
		n.failing = false
	}
	for _, e := range d.batch {
		d.queue.remove(e, now)
		if e.saved != nil {
			n.page.delivered = append(n.page.delivered, e.saved.Key)
			continue
		}
		if e.row != nil {
			n.setRow(e, rowDelivered)
		}
		if !e.moved {
			n.finished = append(n.finished, e.queued)
		}
	}
}

// failure is what an error says about the events of a delivery.
type failure struct {
	rejected bool // the receiver works, and does not accept one of the events
	refused  bool // the receiver has said "slower", which says nothing about the events
	timedOut bool
}

func isRejection(err error) bool {
	return errors.Is(err, events.ErrRejected) || errors.Is(err, events.ErrGone)
}

func (n *sender) fail(d *delivery, err error, now time.Time) {
	n.counts.retried += uint64(len(d.batch))
	f := n.noteFailure(d, err, now)
	n.warn(d, f, err, now)
	d.listDelay = n.wait(1)
	d.keepsTurn = f.refused && now.Before(n.health.after(n.pace.refusingSince, turnTime))
	for _, e := range d.batch {
		delay := n.blame(e, d, f, now)
		hasOwnRetry := len(d.batch) == 1 && e.failedAlone
		switch {
		case e.moved:
			d.queue.remove(e, now)
		case e.saved != nil && hasOwnRetry:
			n.page.postpone(e, n.storeDelay(e, d, f), now)
		default:
			d.queue.retry(e, now.Add(delay), now)
		}
	}
	switch {
	case d.keepsTurn && !d.isOutOfTurn:
		d.queue.putFirst(d.batch)
		n.last.new, n.last.backlog = !d.isNew, d.queue == n.queue
	case d.isMerged:
		d.queue.putFirst(d.batch) // otherwise each success would send the next good events behind all bad ones
	}
	if d.queue == n.queue {
		n.failing = true
		n.saveSoon()
	}
}

// warn logs each kind of failure at most once in the time Longest, so that rejected events do not hide an outage.
func (n *sender) warn(d *delivery, f failure, err error, now time.Time) {
	kind := warning{f, d.isAgain}
	if now.Before(n.warnAt[kind]) {
		return
	}
	n.warnAt[kind] = now.Add(n.config.Longest)
	log := n.log
	if e := d.batch[0].event; len(d.batch) == 1 {
		log = log.With("event", events.ID(e.Kind, e.ID))
	}
	log.Warn("delivery of events failed, retrying", "events", len(d.batch), "error", err)
}

// warning is a kind of failure in the log.
type warning struct {
	failure
	isAgain bool
}

// noteFailure updates what is believed about the receiver.
func (n *sender) noteFailure(d *delivery, err error, now time.Time) (f failure) {
	h := &n.health
	h.missed(d)
	if retry, ok := errors.AsType[*events.RetryError](err); ok {
		f.refused = !d.isAtFault
		h.retryAfter = latest(h.retryAfter, now.Add(min(retry.After, n.queue.maxAge)))
	}
	f.rejected, f.timedOut = isRejection(err), errors.Is(err, context.DeadlineExceeded)
	switch {
	case f.rejected:
		h.answered(now)
		n.pace.answered(d)
	case f.refused:
		h.unanswered(now)
		n.pace.refused(d, now)
	default:
		h.failed(d, now)
	}
	if errors.Is(err, events.ErrGone) && h.gotGone(d, now) {
		n.log.Error("sink disabled: its receiver is gone. Events stay queued until they are too old. "+
			"To resume, POST /events/enable?sink=NAME to the admin address of each node", "error", err)
	}
	if d.isMerged {
		n.merging.failed(h, f, now)
	}
	return f
}

// blame notes a failure in one of the events of a delivery, and returns the time until its next attempt.
func (n *sender) blame(e *entry, d *delivery, f failure, now time.Time) time.Duration {
	h := &n.health
	othersGetThrough := e.answers != h.answers
	if f.refused {
		e.refusedAt = now
	}
	if f.refused && !d.keepsTurn && othersGetThrough {
		e.answers = h.answers
		e.refusals++
	}
	switch {
	case d.keepsTurn && !e.failedAlone:
		return 0
	case d.isMerged && len(d.batch) > 1:
		return 0 // the event still waits for an attempt of its own
	}
	e.attempts++
	e.answers, e.chain.hasNews = h.answers, false
	mayBeMishap := !f.rejected && !f.timedOut && !f.refused
	staysWhole := mayBeMishap && !d.isBlameless && e.failures+1 < wholeTries
	switch {
	case f.refused && len(d.batch) > 1:
		return d.listDelay
	case staysWhole:
		e.failures++
		return d.listDelay
	case len(d.batch) > 1:
		e.refusals = min(e.refusals, maxRefusals/2) // most of the list is not to blame
		e.failures = min(max(e.failures+1, tryInPart), tryAlone)
		if len(d.batch) <= parts {
			e.failures = tryAlone
		}
		if f.rejected {
			return 0
		}
		return d.listDelay
	}
	e.failedAlone = true
	isUnexplained := !e.isSuspect() && !othersGetThrough
	mayBeOutage := d.isBlameless || isUnexplained || f.refused
	if f.rejected || !mayBeOutage {
		e.failures = max(e.failures+1, firstSolo)
	}
	return n.wait(e.attempts)
}

// wait returns the time until the next attempt of an event in the queue.
func (n *sender) wait(attempts int) time.Duration {
	d := min(n.config.First<<min(attempts-1, 20), n.config.Longest)
	return d/2 + rand.N(d/2+1)
}

// storeDelay returns the time until the next attempt of an event in the backlog.
func (n *sender) storeDelay(e *entry, d *delivery, f failure) time.Duration {
	mayBeOutage := d.isBlameless && !f.rejected
	if f.refused || mayBeOutage || e.failures < firstSolo {
		return n.config.First // it only goes to the end of the line, because another node may reach the receiver
	}
	return min(n.config.Longest<<min(e.failures-firstSolo, 20), n.longestInStore())
}

func (n *sender) longestInStore() time.Duration { return 10 * n.config.Longest }
