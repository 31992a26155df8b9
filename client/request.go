package client

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/invitation"
)

// An unanswered request is repeated after minRetryInterval, then at intervals that double up to maxRetryInterval, and
// after every reconnect.
const (
	minRetryInterval = time.Second
	maxRetryInterval = 8 * time.Second
	fastRetryTime    = 6 * time.Second // the interval does not double for this long after a Welcome
)

// pending is a request without an answer.
type pending struct {
	call        protocol.Call  // not changed once sent
	resumedCall *protocol.Call // for a send that the node may have received: call plus the invitation's state
	sent        bool           // it was sent, on any connection
	unanswered  int32          // the transmissions that no node has answered with "try again"
	inv         *common        // nil for a query
	waiters     *waiter
	retryAt     time.Duration        // when it is repeated, on the client's clock
	sentAt      time.Duration        // when it was sent last
	interval    time.Duration        // between retryAt and the repetition after it
	retryCode   invitation.CallError // the last answer's code, if it said "try again" and no retry followed yet
	refusal     *invitation.Refusal  // with retryCode
}

func (p *pending) indexKey() uint64 { return p.call.RequestID }

// waiter is a method that waits for an answer. Only the same client reuses it, because its channel would otherwise tie
// the clients of different synctest bubbles together.
type waiter struct {
	result chan error // buffered: resolve does not block
	p      *pending   // nil once answered
	next   *waiter
	notice *protocol.Notice // for a query
}

// keptWaiters bounds the waiters that a client keeps for reuse.
const keptWaiters = 64

// addWaiter makes the caller wait for the answer to p.
func (c *Client) addWaiter(p *pending) *waiter {
	w := c.freeWaiters
	if w == nil {
		w = &waiter{result: make(chan error, 1)}
	} else {
		c.freeWaiters = w.next
		c.freeCount--
	}
	w.p, w.next = p, p.waiters
	p.waiters = w
	return w
}

// recycleWaiter keeps a waiter that has its answer for reuse.
func (c *Client) recycleWaiter(w *waiter) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.freeCount < keptWaiters {
		w.next, w.notice = c.freeWaiters, nil
		c.freeWaiters = w
		c.freeCount++
	}
}

// startRequest sends p for the first time, now or when there is a connection. p.call must be complete except for its
// request id.
func (c *Client) startRequest(p *pending) {
	c.requestID++
	if c.requestID == 0 {
		c.requestID++
	}
	p.call.RequestID = c.requestID
	c.pending.put(p)
	p.interval = minRetryInterval
	if c.options.observer != nil {
		step := clienthook.StepRequested
		if p.call.Resumed != nil {
			step = clienthook.StepRepeated
		}
		c.observe(p.inv, observation{Step: step, Request: p.call.Request})
	}
	c.sendRequest(p)
}

// resend repeats p. It drops the send of an invitation that has ended, because a node that has lost the invitation
// would let it ring.
func (c *Client) resend(p *pending) {
	if p.call.Request == protocol.Send && p.inv.terminal() {
		c.resolve(p, nil)
		return
	}
	if c.dropCanceledSend(p) {
		return
	}
	if l := p.maybeReceived(); l != nil {
		call := p.call
		call.Resumed = l.resumed()
		p.resumedCall = &call
	}
	if c.options.observer != nil {
		c.observe(p.inv, observation{Step: clienthook.StepRepeated, Request: p.call.Request})
	}
	c.sendRequest(p)
}

// maybeReceived returns the invitation of p if p is a send that is overdue or that the node may have received.
// Otherwise it returns nil.
func (p *pending) maybeReceived() *LocalInvitation {
	switch {
	case p.call.Request != protocol.Send:
		return nil
	case p.call.Resumed != nil, p.resumedCall != nil, p.sent && p.retryCode == invitation.OK, p.inv.local.overdue:
		return p.inv.local
	}
	return nil
}

// dropCanceledSend drops p if it is the send of a canceled invitation that no node can have, and reports whether it
// did. The invitation then ends as canceled without ringing.
func (c *Client) dropCanceledSend(p *pending) bool {
	if p.call.Request != protocol.Send {
		return false
	}
	l := p.inv.local
	mayExist := !l.id().IsZero() || l.hasOwnKey() || p.call.Resumed != nil || p.unanswered > 0
	if l.cancel == nil || mayExist {
		return false
	}
	reason := invitation.CallerCanceled
	if l.cancel.call.Elsewhere {
		reason = invitation.AnsweredElsewhere
	}
	c.resolve(p, nil)
	l.endedLocally = true
	out := endAbandoned(reason)(p.inv)
	out.Word = invitation.Word{} // a report needs an id
	c.applyOutput(p.inv, out)
	return true
}

func (c *Client) sendRequest(p *pending) {
	p.retryCode = invitation.OK
	p.sentAt, p.retryAt = c.now(), c.now()+p.interval
	if c.now() >= c.readLazy().fastRetryUntil { // until then the node may still be recovering
		p.interval = min(2*p.interval, maxRetryInterval)
	}
	call := p.resumedCall
	if call == nil {
		call = &p.call
	}
	if p.inv == nil || !p.inv.expected() && !c.unsupported(p) {
		if c.send(protocol.Up{Call: call}) {
			p.sent = true
			p.unanswered++
		}
	}
	c.armTimer(p.retryAt)
}

// retryLater schedules the next try of a request that was answered "try again". A request other than a send is retried
// about as soon as an unanswered request would be, because the node may learn of the invitation at any moment.
func (c *Client) retryLater(p *pending, a *protocol.Answer) {
	p.retryCode, p.refusal = a.Error, a.Refusal
	p.unanswered = max(p.unanswered-1, 0)
	wait := p.interval
	if p.call.Request != protocol.Send {
		wait /= 2 // sendRequest doubled it
	}
	p.retryAt = c.now() + max(a.RetryAfter, wait/2) + rand.N(wait/2)
	c.armTimer(p.retryAt)
}

// resolve ends p and returns err to all methods that wait for it.
func (c *Client) resolve(p *pending, err error) {
	c.pending.remove(p.call.RequestID)
	if p.inv != nil && p.inv.local != nil {
		switch l := p.inv.local; p {
		case l.cancel:
			l.cancel = nil
		case l.resumedSend:
			l.resumedSend = nil
		}
	}
	for w := p.waiters; w != nil; w = p.waiters {
		p.waiters, w.p, w.next = w.next, nil, nil
		w.result <- err
	}
}

// awaitAnswer waits for the answer to w's request. The caller does not hold the mutex.
func (c *Client) awaitAnswer(ctx context.Context, w *waiter) (*protocol.Notice, error) {
	var err error
	select {
	case err = <-w.result:
	case <-ctx.Done():
		var left bool
		if left, err = c.stopWaiting(w, context.Cause(ctx)); !left {
			err = <-w.result
		}
	}
	notice := w.notice
	c.recycleWaiter(w)
	return notice, err
}

// stopWaiting removes w from its request. It returns false if the answer has come meanwhile.
func (c *Client) stopWaiting(w *waiter, cause error) (bool, error) {
	c.mu.Lock()
	defer c.unlockAndFlush()
	p := w.p
	if p == nil {
		return false, nil
	}
	for at := &p.waiters; *at != nil; at = &(*at).next {
		if *at == w {
			*at = w.next
			break
		}
	}
	w.p, w.next = nil, nil
	request := p.call.Request
	if p.waiters == nil && p.retryCode != invitation.OK && request == protocol.Send {
		c.resolve(p, nil)
		c.applyOutput(p.inv, p.inv.machine().Rejected(p.retryCode))
		c.dropUnsent(p.inv)
		return true, fmt.Errorf("client: %s failed: %w: %w", request, callError(p.retryCode, 0, p.refusal), cause)
	}
	if p.waiters == nil && request == protocol.Query {
		c.resolve(p, nil)
		if p.retryCode != invitation.OK {
			return true, fmt.Errorf("client: stopped repeating the %s: %w: %w", request, callError(p.retryCode, 0, p.refusal),
				cause)
		}
	}
	return true, fmt.Errorf("client: stopped waiting for the answer to %s: %w", request, cause)
}

// sortedPending returns the pending requests, the oldest first.
func (c *Client) sortedPending() []*pending {
	all := make([]*pending, 0, c.pending.len())
	for p := range c.pending.all {
		all = append(all, p)
	}
	return oldestFirst(all)
}

// oldestFirst sorts requests, and returns them.
func oldestFirst(all []*pending) []*pending {
	slices.SortFunc(all, func(a, b *pending) int { // request ids may wrap around
		if int64(a.call.RequestID-b.call.RequestID) < 0 {
			return -1
		}
		return 1
	})
	return all
}

// armTimer makes sure that onTimer runs at the given time or earlier. The timer is not stopped when it is no longer
// needed, because it fires needlessly at most once a second.
func (c *Client) armTimer(at time.Duration) {
	if c.phase == closed || c.timerArmed && c.timerAt <= at {
		return
	}
	c.timerArmed, c.timerAt = true, at
	d := max(at-c.now(), 0)
	if c.timer == nil {
		c.timer = time.AfterFunc(d, c.onTimer)
		return
	}
	c.timer.Reset(d)
}

// onTimer does what is due: it repeats requests, queries invitations that await a notice, checks the clock and the
// connection, and ends the live invitations after the linger without a connection.
func (c *Client) onTimer() {
	c.mu.Lock()
	defer c.unlockAndFlush()
	c.timerArmed = false
	c.checkClock()
	c.checkProbe()
	c.readLazy().phone.tick()
	now := c.now()
	switch c.phase {
	case online:
		c.checkPending(now)
		if t := c.readLazy().unsentReports; t != nil && now >= t.nextAt {
			c.sendQueuedReports(reportBatch)
		}
		if t := c.readLazy().unsentReports; t != nil {
			c.armTimer(t.nextAt)
		}
		if at := c.readLazy().auditAt; at != 0 && now >= at {
			c.audit()
		}
		if at := c.readLazy().auditAt; at != 0 {
			c.armTimer(at)
		}
		if c.checkAt != 0 && now >= c.checkAt {
			c.runChecks(now)
		}
		if c.checkAt != 0 {
			c.armTimer(c.checkAt)
		}
		c.checkLiveness(now)
	case away:
		for _, p := range c.sortedPending() {
			c.dropCanceledSend(p)
		}
		r := c.readLazy()
		if r.forgetAt != 0 && now >= r.forgetAt {
			r.forgetAt = 0
			c.endWhere(invitation.AlreadyEnd, endForgotten, func(inv *common) bool { return !inv.expected() })
		}
		if r.forgetAt != 0 {
			c.armTimer(r.forgetAt)
		}
	case idle, connecting, closed:
	}
	c.scheduleClockCheck()
	if !c.timerArmed && c.pending.len() == 0 {
		c.timer, c.freeWaiters, c.freeCount = nil, nil, 0 // free the memory of an idle client
	}
}

func (c *Client) checkPending(now time.Duration) {
	for _, p := range c.sortedPending() {
		switch {
		case p.waiters == nil && p.inv != nil && p.inv.list != &c.live:
			c.resolve(p, nil) // no method waits for it
			continue
		case p.inv != nil && p.inv.terminal() && now-p.inv.endedAt >= answerTimeout && p.call.Request != protocol.Send:
			c.resolve(p, p.inv.impliedAnswer(p.call.Request).Err())
			continue
		case c.dropCanceledSend(p):
			continue
		case p.retryAt <= now:
			c.resend(p)
		}
		c.armTimer(p.retryAt)
	}
}

// answerTimeout is how long after the end of an invitation a request about it waits for its answer. After that
// impliedAnswer is the answer, because the node that had the invitation may be lost.
const answerTimeout = 5 * time.Second

// impliedAnswer returns the answer that the invitation's outcome implies for a request.
func (inv *common) impliedAnswer(r protocol.Request) invitation.CallError {
	won := false
	switch {
	case inv.local != nil:
		won = r == protocol.Cancel && inv.local.machine.State() == invitation.LocalCanceled
	case r == protocol.Accept:
		won = inv.remote.machine.State() == invitation.RemoteAccepted
	case r == protocol.Refuse:
		won = inv.remote.machine.State() == invitation.RemoteRefused
	}
	if won || r == protocol.Query {
		return invitation.OK
	}
	return invitation.AlreadyEnd
}

// auditAfter is how long the client waits for a notice of a live invitation after a reconnect or an ALREADY_END. After
// that time it queries the invitation.
const auditAfter = 2 * time.Second

// scheduleAudit schedules a query for the invitations that await a notice.
func (c *Client) scheduleAudit() {
	if r := c.writeLazy(); r.auditAt == 0 {
		r.auditAt = c.now() + auditAfter
		c.armTimer(r.auditAt)
	}
}

// audit queries the live invitations that await a notice. If the node has lost such an invitation, no notice would ever
// end it.
func (c *Client) audit() {
	c.writeLazy().auditAt = 0
	c.freeLazy()
	for inv := c.live.first; inv != nil; inv = inv.next {
		if inv.awaitsNotice && !inv.id().IsZero() && !inv.expected() {
			c.queryState(inv)
		}
		inv.awaitsNotice = false
	}
}

func (c *Client) queryState(inv *common) {
	for p := range c.pending.all {
		if p.inv == inv && p.call.Request == protocol.Query {
			return // resend repeats it
		}
	}
	p := &pending{inv: inv}
	p.call.Request, p.call.ID = protocol.Query, inv.id()
	c.startRequest(p)
}

// The client checks an invitation by itself after a time that doubles with each check.
const (
	refusalCheckAfter = 4 * time.Second
	maxCheckDoublings = 3
)

// scheduleRingCheck schedules a query for a sent invitation that does not ring yet. The node sends the notice that it
// rings only once, whereas it repeats all other notices until they are answered.
func (c *Client) scheduleRingCheck(inv *common) {
	if inv.local != nil && inv.local.machine.State() == invitation.LocalSentToRemote {
		c.scheduleCheck(inv, auditAfter)
	}
}

// scheduleRefusalCheck schedules the next repetition of the report of a refusal. The report is repeated until the
// invitation is settled, because if the node is lost, only this device knows of the refusal.
func (c *Client) scheduleRefusalCheck(inv *common) {
	if inv.remote != nil && inv.remote.machine.State() == invitation.RemoteRefused {
		inv.checks = 0
		c.scheduleCheck(inv, refusalCheckAfter)
	}
}

func (c *Client) scheduleCheck(inv *common, after time.Duration) {
	inv.checkAt = c.now() + after<<inv.checks
	inv.checks = min(inv.checks+1, maxCheckDoublings)
	if c.checkAt == 0 || inv.checkAt < c.checkAt {
		c.checkAt = inv.checkAt
		c.armTimer(c.checkAt)
	}
}

// runChecks queries the invitations that should ring by now, and repeats the reports of refusals.
func (c *Client) runChecks(now time.Duration) {
	c.checkAt = 0
	for _, l := range [...]*list{&c.live, &c.ended} {
		for inv := l.first; inv != nil; inv = inv.next {
			switch {
			case inv.checkAt == 0:
			case inv.checkAt > now:
				if c.checkAt == 0 || inv.checkAt < c.checkAt {
					c.checkAt = inv.checkAt
				}
			case inv.terminal() && inv.remote != nil:
				c.sendReportNow(inv, inv.stateReport())
				c.scheduleCheck(inv, refusalCheckAfter)
			default:
				inv.checkAt = 0
				if inv.local != nil && inv.local.machine.State() == invitation.LocalSentToRemote {
					inv.awaitsNotice = false
					c.queryState(inv)
				}
			}
		}
	}
}
