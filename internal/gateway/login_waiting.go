package gateway

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// A waitingLogin is the login of a client that understands Queued frames, on its way through [loginQueues]. It has a
// goroutine only during a turn. The connection is read meanwhile, so the gateway notices a client that leaves or
// hurries.
type waitingLogin struct {
	login *wire.Login
	size  int           // of its frame, in bytes
	since mono.Time     // when the frame was received
	ended chan struct{} // closed when the login is attached, rejected or abandoned

	// The mutex of the connection guards these fields. Lock it before the mutex of a queue.
	queue         *turnQueue // where the place was added last
	place         place
	rank          rank // it counts only once the login is authenticated
	authenticated bool
	holdsFrame    bool      // see holdBehind
	legsWithdrawn bool      // see withdrawLegs
	turnAt        mono.Time // when the current turn began; 0: the login waits
	tellAt        mono.Time // when the next Queued frame is due
}

const (
	// firstQueued is how long a login waits before its first Queued frame. Most logins need none.
	firstQueued = 500 * time.Millisecond
	// queuedInterval is the time between two Queued frames. A client gives up 10 s after the last of them.
	queuedInterval = 4 * time.Second
)

// claimedRank returns the rank that a login asks for. A call that still rings is a new call. It must not wait behind all
// returning calls, because the timers of its invitation are running.
func claimedRank(l *wire.Login) rank {
	isLive := func(w invitation.Word) bool { return w.Kind != invitation.WordDone }
	switch {
	case l.Resume && slices.ContainsFunc(l.Words, isLive):
		return rankActive
	case l.Resume && l.InCall:
		return rankCall
	case l.Active:
		return rankActive
	}
	return rankIdle
}

// joinQueue begins a login that may wait. It does not block.
func (c *conn) joinQueue(l *wire.Login, size int) {
	g, now := c.g, c.g.now()
	if g.logins.bytes.Load()+int64(size) > g.config.MaxBuffered {
		c.endLogin(overloaded(g.config.RetryAfter, invitation.NodeBusy))
		return
	}
	// An address that is over its rate must not use up the turns of others.
	if wait, cause := g.admission.countAddressLogin(now, c.arrival.credentials.Address); wait > 0 {
		c.endLogin(overloaded(wait, cause))
		return
	}
	w := &waitingLogin{
		login: l, size: size, since: now, ended: make(chan struct{}), rank: claimedRank(l), tellAt: now.Add(firstQueued),
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing || c.dead {
		return
	}
	g.logins.bytes.Add(int64(size))
	c.arrival.waiting, c.lastPing = w, now
	g.wheel.Arm(&c.timer, w.tellAt)
	c.awaitTurnLocked(&g.logins.checks, rankIdle, c.checkInTurn)
}

// awaitTurnLocked lets the login wait in a queue. step runs on its own goroutine when the turn has come.
func (c *conn) awaitTurnLocked(q *turnQueue, r rank, step func(*arrival) (waitsAgain bool)) {
	w := c.arrival.waiting
	w.queue, w.turnAt = q, 0
	w.place = place{answer: func(bool) { go c.takeTurn(step) }}
	q.join(&w.place, r)
}

// takeTurn runs a step, unless the connection has ended. It ends the wait unless the step has joined another queue.
func (c *conn) takeTurn(step func(*arrival) (waitsAgain bool)) {
	c.mu.Lock()
	a, open := c.arrival, !c.closing && !c.dead
	a.waiting.turnAt = c.g.now()
	c.mu.Unlock()
	waitsAgain := false
	if open && !c.g.contain("panic in a login", func() { waitsAgain = step(a) }) {
		c.finish(protocol.Ending{End: invitation.EndInternal}, "")
	}
	if !waitsAgain {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.endWaitLocked()
	}
}

// checkInTurn authenticates the login, and gives it the place that it has claimed.
func (c *conn) checkInTurn(a *arrival) (waitsAgain bool) {
	w := a.waiting
	if r := c.authenticate(w.login, &a.credentials, c.g.now()); r != nil {
		if r.isForExpiry() && c.g.now().Sub(w.since) >= firstQueued { // the token may have been valid at its arrival
			r = reject(invitation.EndTokenExpired, "")
		}
		c.endLogin(r)
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing || c.dead {
		return false
	}
	w.authenticated = true
	c.g.admission.known.Add(1)
	if w.rank == rankIdle && c.g.logins.callees.watch(c) {
		w.rank = rankActive
	}
	c.awaitTurnLocked(&c.g.logins.attaches, w.rank, c.attachInTurn)
	return true
}

// attachInTurn connects the device to the backend.
func (c *conn) attachInTurn(a *arrival) (waitsAgain bool) {
	w, now := a.waiting, c.g.now()
	c.mu.Lock()
	expired, withdrawn := c.token.expired(now), w.legsWithdrawn
	// A Hurry is not read behind a held frame, and a client that has given up this connection sends none.
	mayMissHurry := w.holdsFrame || c.silence() > 0
	c.mu.Unlock()
	if withdrawn || mayMissHurry {
		w.login.Legs = nil
	}
	switch {
	case c.g.draining.Load():
		c.endLogin(&rejection{ending: c.g.shutdownEnding()})
	case expired:
		c.endLogin(reject(invitation.EndTokenExpired, ""))
	default:
		w.login.Age = now.Sub(w.since)
		w.login.SubtractDelay(w.login.Age)
		for _, leg := range w.login.Legs {
			leg.Talk, leg.Waited = leg.Talk+w.login.Age, w.login.Age
		}
		c.endLogin(c.attachInSession(w.login))
	}
	return false
}

// leaveQueueLocked gives up the place of a connection that is ending. If its turn has come, takeTurn ends the wait.
func (c *conn) leaveQueueLocked() {
	if w := c.waitingLoginLocked(); w != nil && w.queue.leave(&w.place) {
		c.endWaitLocked()
	}
}

func (c *conn) endWaitLocked() {
	w := c.arrival.waiting
	if c.arrival.waiting = nil; !c.pending {
		c.arrival = nil
	}
	c.g.logins.bytes.Add(-int64(w.size))
	if w.authenticated {
		c.g.admission.known.Add(-1)
		c.g.logins.callees.unwatch(c)
	}
	close(w.ended)
}

func (c *conn) waitingLoginLocked() *waitingLogin {
	if c.arrival == nil {
		return nil
	}
	return c.arrival.waiting
}

// waitingLogin returns the login that is in progress, or nil. It also updates loggedIn, so only the reader calls it.
func (c *conn) waitingLogin() *waitingLogin {
	if c.loggedIn {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	w := c.waitingLoginLocked()
	c.loggedIn = w == nil && !c.pending
	return w
}

// hurry moves a waiting login ahead of the idle devices. It does nothing at other times, because a Hurry frame may
// cross the Welcome.
func (c *conn) hurry() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if w := c.waitingLoginLocked(); w != nil {
		if w.rank = max(w.rank, rankActive); w.authenticated {
			w.queue.promote(&w.place, w.rank)
		}
	}
}

// withdrawLegs makes the gateway ignore the legs in a waiting login. The device then reports them after the Welcome.
func (c *conn) withdrawLegs() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if w := c.waitingLoginLocked(); w != nil {
		w.legsWithdrawn = true
	}
}

// holdBehind returns the work that handles a frame after the login. The connection is not read until then. A request
// right behind a Login is the answer to a push, so it counts as a Hurry.
func (c *conn) holdBehind(w *waitingLogin, f wire.ClientFrame, size int, over time.Duration) func() {
	if f.Up.Call != nil {
		c.hurry()
	}
	c.mu.Lock()
	w.holdsFrame = true
	c.mu.Unlock()
	return func() {
		<-w.ended
		if c.ending() {
			return
		}
		if work := c.handleFrame(&f, size, over); work != nil {
			work()
		}
		c.releaseAck()
	}
}

// checkWaitingLocked is the part of checkTimeouts for a waiting login. It returns the close code if the connection has
// timed out, and when to check again. The wait has no time limit, so pings must find a client that has vanished.
func (c *conn) checkWaitingLocked(now, idleAt mono.Time) (end invitation.End, next mono.Time) {
	w := c.arrival.waiting
	if w.holdsFrame { // the client's pongs are not read
		c.lastFrameAt.Store(int64(now))
		idleAt = now.Add(c.g.config.IdleTimeout)
	}
	var turnEnd mono.Time
	if w.turnAt != 0 {
		turnEnd = w.turnAt.Add(c.g.config.LoginTimeout)
	}
	switch {
	case turnEnd != 0 && now >= turnEnd:
		return invitation.EndLoginTimeout, 0
	case now >= idleAt:
		return invitation.EndIdle, 0
	case now >= w.tellAt:
		w.tellAt = now.Add(queuedInterval)
		if !c.welcomed {
			c.sendLocked(wire.ServerFrame{Queued: true})
		}
	}
	return 0, mono.Earliest(min(w.tellAt, idleAt, c.pingLocked(now)), turnEnd)
}
