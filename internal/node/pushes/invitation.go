package pushes

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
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

// An invitationActor sends the pushes of one invitation. It looks the registrations up again before each retry
// and before the close, because a phone may have signed out or changed hands, and a woken app may have registered under
// another device name. A close does not depend on that lookup, because a phone must stop ringing even while the
// store is down.
type invitationActor struct {
	pushes *Pushes
	terms  *protocol.Terms
	// ring is the event that has caused the ring pushes, and end is the event that has caused the close pushes. ring is
	// nil if another node sent the rings.
	ring, end *event
	seen      []invitation.Device
	until     time.Time // when the actor stops waiting for an EventClose; zero if it began with one
	ownership

	chosen  bool // targets is complete
	limited bool // the caller has woken this callee too often
	targets []*target

	looking     bool      // a lookup is queued or running
	lookedAt    time.Time // when that lookup was queued
	lookAfter   time.Time // the earliest time of the next lookup, after a lookup has failed
	storeFailed bool      // the last lookup has failed
	left        atomic.Bool
}

// These messages are the results of an actor's tasks. Each names its actor or target, because a later actor of the same
// invitation may receive them.
type (
	lookedUp struct {
		actor *invitationActor
		rows  []push.Registration
		why   reason // the reason for a failure
	}
	attempted struct {
		target *target
		result result
	}
)

// newInvitationActor implements engine.DirectoryOptions.Activate.
func (p *Pushes) newInvitationActor(_ invitation.ID, msg any) engine.Behavior {
	switch msg := msg.(type) {
	case *event:
		if msg.kind != invitation.EventRinging || p.config.AllDevices {
			return &invitationActor{pushes: p, terms: msg.terms}
		}
	case arrived:
		return &invitationActor{pushes: p, terms: msg.terms}
	case correction:
		return &invitationActor{pushes: p, terms: msg.terms}
	case orphaned:
		return &invitationActor{pushes: p, terms: msg.end.terms}
	}
	return nil
}

// Receive implements engine.Behavior.
func (inv *invitationActor) Receive(ctx *engine.Context, msg any) {
	now := time.Now()
	switch msg := msg.(type) {
	case *event:
		inv.onEvent(msg, now)
	case arrived:
		inv.extend(msg.event)
		inv.moved, inv.entitled = true, true
		inv.beginCheck(now)
	case departed:
		if inv.end == nil {
			inv.save("")
			inv.abandon(moved)
			inv.leave(ctx)
			return
		}
	case orphaned:
		inv.onOrphaned(msg, now)
	case correction:
		inv.onCorrection(msg.event, now)
	case lookedUp:
		if msg.actor == inv {
			inv.onLookup(msg, now)
		}
	case attempted:
		if slices.Contains(inv.targets, msg.target) {
			inv.onAttempt(msg.target, msg.result, now)
		}
	}
	inv.expire(now)
	next, active := inv.advance(now)
	inv.save(inv.pushes.config.Self)
	switch {
	case !next.IsZero():
		ctx.Arm(ctx.Now().Add(next.Sub(now)))
	case active:
		ctx.Arm(0)
	default:
		inv.leave(ctx)
	}
}

// OnPanic implements engine.Behavior. The pushes of this invitation are lost.
func (inv *invitationActor) OnPanic(ctx *engine.Context, _ any, _ []byte, _ any) { inv.leave(ctx) }

func (inv *invitationActor) leave(ctx *engine.Context) {
	inv.left.Store(true)
	ctx.Leave()
}

func (inv *invitationActor) onEvent(e *event, now time.Time) {
	if inv.end != nil {
		return
	}
	isNew, first := inv.until.IsZero(), inv.ring == nil
	if e.unnoticed && inv.hasHeldBack() {
		inv.searchAgain()
	}
	inv.seen = e.seen
	switch {
	case e.kind == invitation.EventClose:
		inv.end, inv.moved = e, inv.moved || isNew
		inv.checkEnd(now)
	case e.kind == invitation.EventRinging && !inv.pushes.config.AllDevices:
		first = false
	case first:
		inv.ring = e
		inv.extend(e)
		if isNew {
			inv.begin(now)
		}
	}
	if first && !inv.terms.Important && !inv.pushes.rates.allow(inv.terms.Caller, inv.terms.Callee, now) {
		inv.limited = true
		inv.giveUp(rateLimited)
	}
	if inv.end != nil && !inv.moved {
		inv.giveUp(ended)
	}
	inv.updateTargets(now)
}

// hasHeldBack reports whether the actor has rung no device, either because its lookup was not complete or because a
// connected device showed the call.
func (inv *invitationActor) hasHeldBack() bool {
	if inv.limited || slices.ContainsFunc(inv.targets, func(t *target) bool { return t.rung || t.canceled != nil }) {
		return false
	}
	return !inv.chosen || len(inv.seen) > 0
}

// searchAgain makes the close go to each device that a ring would reach now.
func (inv *invitationActor) searchAgain() {
	for _, t := range inv.targets {
		inv.cancel(t, ended)
	}
	inv.chosen, inv.targets, inv.moved = false, nil, true
}

// extend keeps the actor for as long as its invitation may live. The stage Ringing may begin until the event expires.
func (inv *invitationActor) extend(e *event) {
	inv.until = e.expires.Add(inv.terms.Timers.Expire + closeMargin)
}

// updateTargets applies the events so far to the targets.
func (inv *invitationActor) updateTargets(now time.Time) {
	for _, t := range inv.targets {
		switch {
		case t.kind != push.Ring:
		case inv.end != nil:
			inv.cancel(t, ended)
			inv.close(t, now)
		case slices.Contains(inv.seen, t.row.Device):
			inv.cancel(t, acknowledged)
		case t.inherited && inv.ring != nil:
			t.inherited, t.due = false, now
		}
	}
}

// giveUp stops the search for targets, unless they are already known.
func (inv *invitationActor) giveUp(why reason) {
	if !inv.chosen {
		inv.chosen = true
		inv.pushes.notSent(inv.subject(nil), why)
	}
}

// cancel drops a target's push, unless its request has begun.
func (inv *invitationActor) cancel(t *target, why reason) {
	t.inherited = false
	if t.canceled != nil {
		t.canceled.Store(true)
	}
	if !t.due.IsZero() {
		t.due = time.Time{}
		inv.pushes.notSent(inv.subject(t), why)
	}
}

// close schedules the close push for a target that was rung. It waits for a ring in progress, so that the provider
// receives the ring before the close.
func (inv *invitationActor) close(t *target, now time.Time) {
	if t.canceled != nil || !t.rung {
		return
	}
	if t.app.kind == push.ProviderAPNsVoIP {
		if t = t.alert; t == nil || !inv.end.close.Missed {
			return
		}
		if t.canceled != nil { // the alert is ringing too; it is closed afterwards
			t.rung = true
			return
		}
		inv.cancel(t, ended)
	}
	if t.kind == push.Ring {
		t.kind, t.due, t.attempts, t.retry = push.Close, now, 0, false
	}
}

func (inv *invitationActor) onLookup(l lookedUp, now time.Time) {
	inv.looking = false
	if l.why != "" {
		if !inv.storeFailed && !inv.closing() {
			inv.pushes.notSent(inv.subject(nil), l.why)
		}
		inv.storeFailed, inv.lookAfter = true, now.Add(lookupRetry)
		inv.recheck = inv.recheck || inv.end == nil
		return
	}
	inv.storeFailed = false
	if inv.lookedAt.Before(inv.pushes.resumedAt()) {
		inv.beginCheck(now)
	}
	if inv.checking() {
		return
	}
	if !inv.chosen {
		inv.chooseTargets(l.rows, now)
	}
	for _, t := range inv.targets {
		if !t.isDue(now) {
			continue
		}
		i := slices.IndexFunc(l.rows, func(r push.Registration) bool { return r.App == t.row.App && r.Token == t.row.Token })
		if i < 0 {
			inv.cancel(t, unregistered)
			t.failed = true
			inv.fallBack(t, now)
			continue
		}
		t.row = l.rows[i]
		inv.send(t)
	}
}

func (inv *invitationActor) chooseTargets(rows []push.Registration, now time.Time) {
	if len(rows) == 0 {
		inv.giveUp(noRegistration)
		return
	}
	inv.chosen = true
	inv.targets = inv.pushes.choose(rows, inv.seen, now, func(row push.Registration, why reason) {
		s := inv.subject(nil)
		s.row = &row
		inv.pushes.notSent(s, why)
	})
	if !inv.moved {
		return
	}
	for _, t := range inv.targets { // the other node has left no state, so assume that it has rung the same targets
		t.rung = !t.due.IsZero()
		if inv.end != nil {
			t.due = time.Time{}
		}
	}
	inv.updateTargets(now)
}

// send queues an attempt. The device that has answered needs no close.
func (inv *invitationActor) send(t *target) {
	cause := inv.ring
	if t.kind == push.Close {
		if cause = inv.end; t.row.Device == inv.end.chosen {
			t.due = time.Time{}
			return
		}
	}
	t.due, t.canceled = time.Time{}, new(atomic.Bool)
	inv.pushes.submit(&attempt{
		subject: inv.subject(t), app: t.app, payload: inv.pushes.payload(cause), number: t.attempts + 1,
		caused: cause.at, deadline: inv.deadline(t.kind), canceled: t.canceled,
		done: func(r result) { inv.pushes.invitations.TellLive(inv.terms.ID, attempted{t, r}) },
	})
}

func (inv *invitationActor) onAttempt(t *target, r result, now time.Time) {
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
	case t.kind == push.Ring && inv.end != nil:
		inv.close(t, now)
	case canceled || v.Action == provider.Delivered:
	case retry.IsZero():
		t.failed = true
		inv.fallBack(t, now)
	case retry.Before(inv.deadline(t.kind)):
		t.due, t.retry = retry, true
	default:
		inv.pushes.notSent(inv.subject(t), tooLate)
		inv.fallBack(t, now)
	}
}

// retryDelay returns the wait after a verdict with the action Retry. Its random part spreads the retries over time.
func retryDelay(v provider.Verdict, attempts int) time.Duration {
	backoff := min(minBackoff<<min(attempts-1, 10), maxBackoff)
	return max(v.After, backoff) + rand.N(backoff/2) //nolint:gosec // jitter
}

// expire drops the pushes that have expired.
func (inv *invitationActor) expire(now time.Time) {
	if inv.searching() && !now.Before(inv.deadline(inv.subject(nil).kind)) {
		inv.giveUp(expired)
	}
	for _, t := range inv.targets {
		if !t.due.IsZero() && !now.Before(inv.deadline(t.kind)) {
			inv.cancel(t, expired)
		}
	}
}

// advance starts a lookup if a push is due. It returns the time when it must be called again. If that time is zero,
// `active` says whether the result of a task is still outstanding.
func (inv *invitationActor) advance(now time.Time) (next time.Time, active bool) {
	if inv.checking() {
		if next = inv.check(now); !next.IsZero() {
			return next, true
		}
	}
	if inv.searching() {
		next = now
	}
	for _, t := range inv.targets {
		active = active || t.canceled != nil
		if t.retry && t.isDue(now) {
			t.retry, inv.recheck = false, true
		}
		if !t.due.IsZero() && (next.IsZero() || t.due.Before(next)) {
			next = t.due
		}
	}
	switch {
	case next.IsZero() && inv.end == nil && now.Before(inv.until):
		return inv.until, active
	case next.IsZero():
		return time.Time{}, active
	case now.Before(next):
		return next, true
	case inv.recheck:
		if inv.end != nil {
			inv.patientUntil = now.Add(rejoinTime)
		}
		inv.beginCheck(now)
	case inv.closing() && inv.looking && now.Before(inv.lookedAt.Add(lookupTimeout)):
		return inv.lookedAt.Add(lookupTimeout), true
	case inv.closing() && (inv.looking || now.Before(inv.lookAfter)):
		inv.sendCloses(now)
	case inv.looking:
		return time.Time{}, true
	case now.Before(inv.lookAfter):
		return inv.lookAfter, true
	default:
		inv.lookUp(now)
	}
	return inv.advance(now)
}

// closing reports whether only closes to known targets are left to send.
func (inv *invitationActor) closing() bool { return inv.end != nil && inv.chosen }

// searching reports whether the actor needs a lookup to find its targets.
func (inv *invitationActor) searching() bool {
	return !inv.chosen && (inv.ring != nil || inv.end != nil)
}

// sendCloses sends the closes that are due to the tokens that rang, because the store does not answer.
func (inv *invitationActor) sendCloses(now time.Time) {
	for _, t := range inv.targets {
		if t.isDue(now) {
			inv.send(t)
		}
	}
}

// lookUp queues a lookup of the callee's registrations.
func (inv *invitationActor) lookUp(now time.Time) {
	inv.looking, inv.lookedAt = true, now
	p := inv.pushes
	answer := func(rows []push.Registration, why reason) {
		p.invitations.TellLive(inv.terms.ID, lookedUp{inv, rows, why})
	}
	p.lookups.submit("", &task{
		user: inv.terms.Callee,
		run: func(ctx context.Context) {
			if inv.left.Load() {
				return
			}
			ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
			defer cancel()
			rows, err := p.store.Registrations(ctx, inv.terms.Callee)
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
func (inv *invitationActor) deadline(kind push.Kind) time.Time {
	if kind == push.Ring {
		return inv.ring.expires
	}
	return inv.end.at.Add(closeTime)
}

// subject returns the subject of a record about a target. If t is nil, the subject is all registrations.
func (inv *invitationActor) subject(t *target) subject {
	rings := inv.ring != nil && inv.ring.kind == invitation.EventRinging
	switch {
	case t != nil:
		return subject{kind: t.kind, terms: inv.terms, row: new(t.row), rings: rings}
	case inv.ring == nil || inv.end != nil && (inv.moved || len(inv.targets) > 0):
		return subject{kind: push.Close, terms: inv.terms}
	}
	return subject{kind: push.Ring, terms: inv.terms, rings: rings}
}
