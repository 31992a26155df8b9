package pushes

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/internal/push/provider"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

const (
	closeTime   = 5 * time.Minute        // how long a close is retried
	lookupRetry = time.Second            // after a failed lookup
	minBackoff  = 500 * time.Millisecond // after the first request that did not reach its provider
	maxBackoff  = 16 * time.Second
	// closeMargin is added to the maximum lifetime of an invitation. If no EventClose has come by then, the invitation has
	// moved to another node.
	closeMargin = 10 * time.Second
)

// A call is the actor that sends the pushes of one invitation. It looks the registrations up again before each retry
// and before the close, because a phone may have signed out or changed hands, and a woken app may have registered under
// another device name. A close does not depend on that lookup, because a phone must stop ringing even while the
// store is down.
type call struct {
	pushes *Pushes
	terms  *invitation.Terms
	// ring is the event that has caused the ring pushes, and end is the event that has caused the close pushes. ring is
	// nil if another node sent the rings.
	ring, end *event
	seen      []invitation.Device
	until     time.Time // when the call stops waiting for an EventClose; zero if it began with one
	ownership

	chosen  bool // targets is complete
	targets []*target

	looking     bool      // a lookup is queued or running
	lookedAt    time.Time // when that lookup was queued
	lookAfter   time.Time // the earliest time of the next lookup, after a lookup has failed
	storeFailed bool      // the last lookup has failed
	left        atomic.Bool
}

// These messages are the results of a call's tasks. Each names its call or target, because a later actor of the same
// invitation may receive them.
type (
	lookedUp struct {
		call *call
		rows []push.Registration
		why  reason // the reason for a failure
	}
	attempted struct {
		target *target
		result result
	}
)

// newCall implements engine.DirectoryOptions.Activate.
func (p *Pushes) newCall(_ invitation.ID, msg any) engine.Behavior {
	switch msg := msg.(type) {
	case *event:
		if msg.kind != invitation.EventRinging || p.config.AllDevices {
			return &call{pushes: p, terms: msg.terms}
		}
	case arrived:
		return &call{pushes: p, terms: msg.terms}
	case correction:
		return &call{pushes: p, terms: msg.terms}
	case orphaned:
		return &call{pushes: p, terms: msg.end.terms}
	}
	return nil
}

// Receive implements engine.Behavior.
func (c *call) Receive(ctx *engine.Context, msg any) {
	now := time.Now()
	switch msg := msg.(type) {
	case *event:
		c.onEvent(msg, now)
	case arrived:
		c.extend(msg.event)
		c.moved, c.entitled = true, true
		c.beginCheck(now)
	case departed:
		if c.end == nil {
			c.save("")
			c.abandon(moved)
			c.leave(ctx)
			return
		}
	case orphaned:
		c.onOrphaned(msg, now)
	case correction:
		c.onCorrection(msg.event, now)
	case lookedUp:
		if msg.call == c {
			c.onLookup(msg, now)
		}
	case attempted:
		if slices.Contains(c.targets, msg.target) {
			c.onAttempt(msg.target, msg.result, now)
		}
	}
	c.expire(now)
	next, active := c.advance(now)
	c.save(c.pushes.config.Self)
	switch {
	case !next.IsZero():
		ctx.Arm(ctx.Now().Add(next.Sub(now)))
	case active:
		ctx.Arm(0)
	default:
		c.leave(ctx)
	}
}

// OnPanic implements engine.Behavior. The pushes of this invitation are lost.
func (c *call) OnPanic(ctx *engine.Context, _ any, _ []byte, _ any) { c.leave(ctx) }

func (c *call) leave(ctx *engine.Context) {
	c.left.Store(true)
	ctx.Leave()
}

func (c *call) onEvent(e *event, now time.Time) {
	if c.end != nil {
		return
	}
	isNew, first := c.until.IsZero(), c.ring == nil
	c.seen = e.seen
	switch {
	case e.kind == invitation.EventClose:
		c.end, c.moved = e, c.moved || isNew
		c.checkEnd(now)
	case e.kind == invitation.EventRinging && !c.pushes.config.AllDevices:
		first = false
	case first:
		c.ring = e
		c.extend(e)
		if isNew {
			c.begin(now)
		}
	}
	if first && !c.terms.Important && !c.pushes.rates.allow(c.terms.Caller, c.terms.Callee, now) {
		c.giveUp(rateLimited)
	}
	if c.end != nil && !c.moved {
		c.giveUp(ended)
	}
	c.updateTargets(now)
}

// extend keeps the call for as long as its invitation may live. The stage Ringing may begin until the event expires.
func (c *call) extend(e *event) { c.until = e.expires.Add(c.terms.Timers.Expire + closeMargin) }

// updateTargets applies the events so far to the targets.
func (c *call) updateTargets(now time.Time) {
	for _, t := range c.targets {
		switch {
		case t.kind != push.Ring:
		case c.end != nil:
			c.cancel(t, ended)
			c.close(t, now)
		case slices.Contains(c.seen, t.row.Device):
			c.cancel(t, acknowledged)
		case t.inherited && c.ring != nil:
			t.inherited, t.due = false, now
		}
	}
}

// giveUp stops the search for targets, unless they are already known.
func (c *call) giveUp(why reason) {
	if !c.chosen {
		c.chosen = true
		c.pushes.notSent(c.subject(nil), why)
	}
}

// cancel drops a target's push, unless its request has begun.
func (c *call) cancel(t *target, why reason) {
	t.inherited = false
	if t.canceled != nil {
		t.canceled.Store(true)
	}
	if !t.due.IsZero() {
		t.due = time.Time{}
		c.pushes.notSent(c.subject(t), why)
	}
}

// close schedules the close push for a target that was rung. It waits for a ring in progress, so that the provider
// receives the ring before the close.
func (c *call) close(t *target, now time.Time) {
	if t.canceled != nil || !t.rung {
		return
	}
	if t.app.kind == push.ProviderAPNsVoIP {
		if t = t.alert; t == nil || !c.end.close.Missed {
			return
		}
		if t.canceled != nil { // the alert is ringing too; it is closed afterwards
			t.rung = true
			return
		}
		c.cancel(t, ended)
	}
	if t.kind == push.Ring {
		t.kind, t.due, t.attempts, t.retry = push.Close, now, 0, false
	}
}

func (c *call) onLookup(l lookedUp, now time.Time) {
	c.looking = false
	if l.why != "" {
		if !c.storeFailed && !c.closing() {
			c.pushes.notSent(c.subject(nil), l.why)
		}
		c.storeFailed, c.lookAfter = true, now.Add(lookupRetry)
		c.recheck = c.recheck || c.end == nil
		return
	}
	c.storeFailed = false
	if c.lookedAt.Before(c.pushes.resumedAt()) {
		c.beginCheck(now)
	}
	if c.checking() {
		return
	}
	if !c.chosen {
		c.chooseTargets(l.rows, now)
	}
	for _, t := range c.targets {
		if !t.isDue(now) {
			continue
		}
		i := slices.IndexFunc(l.rows, func(r push.Registration) bool { return r.App == t.row.App && r.Token == t.row.Token })
		if i < 0 {
			c.cancel(t, unregistered)
			t.failed = true
			c.fallBack(t, now)
			continue
		}
		t.row = l.rows[i]
		c.send(t)
	}
}

func (c *call) chooseTargets(rows []push.Registration, now time.Time) {
	if len(rows) == 0 {
		c.giveUp(noRegistration)
		return
	}
	c.chosen = true
	c.targets = c.pushes.choose(rows, c.seen, now, func(row push.Registration, why reason) {
		s := c.subject(nil)
		s.row = &row
		c.pushes.notSent(s, why)
	})
	if !c.moved {
		return
	}
	for _, t := range c.targets { // the other node has left no state, so assume that it has rung the same targets
		t.rung = !t.due.IsZero()
		if c.end != nil {
			t.due = time.Time{}
		}
	}
	c.updateTargets(now)
}

// send queues an attempt. The device that has answered needs no close.
func (c *call) send(t *target) {
	cause := c.ring
	if t.kind == push.Close {
		if cause = c.end; t.row.Device == c.end.chosen {
			t.due = time.Time{}
			return
		}
	}
	t.due, t.canceled = time.Time{}, new(atomic.Bool)
	c.pushes.submit(&attempt{
		subject: c.subject(t), app: t.app, payload: c.pushes.payload(cause), number: t.attempts + 1,
		caused: cause.at, deadline: c.deadline(t.kind), canceled: t.canceled,
		done: func(r result) { c.pushes.calls.TellLive(c.terms.ID, attempted{t, r}) },
	})
}

func (c *call) onAttempt(t *target, r result, now time.Time) {
	canceled, v := t.canceled.Load(), r.verdict
	t.canceled = nil
	if v.Action != 0 {
		t.attempts++
	}
	// A request without a response may have arrived.
	t.rung = t.rung || v.Action == provider.Delivered || v.Action == provider.Retry && v.Status == 0
	retry := r.pausedUntil
	if v.Action == provider.Retry {
		retry = now.Add(retryDelay(v, t.attempts))
	}
	switch {
	case t.kind == push.Ring && c.end != nil:
		c.close(t, now)
	case canceled || v.Action == provider.Delivered:
	case retry.IsZero():
		t.failed = true
		c.fallBack(t, now)
	case retry.Before(c.deadline(t.kind)):
		t.due, t.retry = retry, true
	default:
		c.pushes.notSent(c.subject(t), tooLate)
		c.fallBack(t, now)
	}
}

// retryDelay returns the wait after a verdict with the action Retry. Its random part spreads the retries of many calls.
func retryDelay(v provider.Verdict, attempts int) time.Duration {
	backoff := min(minBackoff<<min(attempts-1, 10), maxBackoff)
	return max(v.After, backoff) + rand.N(backoff/2) //nolint:gosec // jitter
}

// expire drops the pushes that have expired.
func (c *call) expire(now time.Time) {
	if c.searching() && !now.Before(c.deadline(c.subject(nil).kind)) {
		c.giveUp(expired)
	}
	for _, t := range c.targets {
		if !t.due.IsZero() && !now.Before(c.deadline(t.kind)) {
			c.cancel(t, expired)
		}
	}
}

// advance starts a lookup if a push is due. It returns the time when it must be called again. If that time is zero,
// `active` says whether the result of a task is still outstanding.
func (c *call) advance(now time.Time) (next time.Time, active bool) {
	if c.checking() {
		if next = c.check(now); !next.IsZero() {
			return next, true
		}
	}
	if c.searching() {
		next = now
	}
	for _, t := range c.targets {
		active = active || t.canceled != nil
		if t.retry && t.isDue(now) {
			t.retry, c.recheck = false, true
		}
		if !t.due.IsZero() && (next.IsZero() || t.due.Before(next)) {
			next = t.due
		}
	}
	switch {
	case next.IsZero() && c.end == nil && now.Before(c.until):
		return c.until, active
	case next.IsZero():
		return time.Time{}, active
	case now.Before(next):
		return next, true
	case c.recheck:
		if c.end != nil {
			c.patientUntil = now.Add(rejoinTime)
		}
		c.beginCheck(now)
	case c.closing() && c.looking && now.Before(c.lookedAt.Add(lookupTimeout)):
		return c.lookedAt.Add(lookupTimeout), true
	case c.closing() && (c.looking || now.Before(c.lookAfter)):
		c.sendCloses(now)
	case c.looking:
		return time.Time{}, true
	case now.Before(c.lookAfter):
		return c.lookAfter, true
	default:
		c.lookUp(now)
	}
	return c.advance(now)
}

// closing reports whether only closes to known targets are left to send.
func (c *call) closing() bool { return c.end != nil && c.chosen }

// searching reports whether the call needs a lookup to find its targets.
func (c *call) searching() bool { return !c.chosen && (c.ring != nil || c.end != nil) }

// sendCloses sends the closes that are due to the tokens that rang, because the store does not answer.
func (c *call) sendCloses(now time.Time) {
	for _, t := range c.targets {
		if t.isDue(now) {
			c.send(t)
		}
	}
}

// lookUp queues a lookup of the callee's registrations.
func (c *call) lookUp(now time.Time) {
	c.looking, c.lookedAt = true, now
	p := c.pushes
	answer := func(rows []push.Registration, why reason) { p.calls.TellLive(c.terms.ID, lookedUp{c, rows, why}) }
	p.lookups.submit("", &task{
		user: c.terms.Callee,
		run: func(ctx context.Context) {
			if c.left.Load() {
				return
			}
			ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
			defer cancel()
			rows, err := p.store.Registrations(ctx, c.terms.Callee)
			if err != nil {
				p.storeFailed("lookup", err)
				answer(nil, storeDown)
				return
			}
			answer(rows, "")
		},
		fail: func(why reason) { answer(nil, why) },
	})
}

// deadline returns the time after which a push of this kind is no longer sent.
func (c *call) deadline(kind push.Kind) time.Time {
	if kind == push.Ring {
		return c.ring.expires
	}
	return c.end.at.Add(closeTime)
}

// subject returns the subject of a record about a target. If t is nil, the subject is all registrations.
func (c *call) subject(t *target) subject {
	switch {
	case t != nil:
		return subject{kind: t.kind, terms: c.terms, row: new(t.row)}
	case c.ring == nil || c.end != nil && (c.moved || len(c.targets) > 0):
		return subject{kind: push.Close, terms: c.terms}
	}
	return subject{kind: push.Ring, terms: c.terms}
}
