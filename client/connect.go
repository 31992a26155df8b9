package client

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// Bounds of one connection and of reconnecting.
const (
	// maxUnsent bounds the queued messages. Further messages are dropped, because requests and reports are repeated.
	maxUnsent       = 4_096
	firstBackoff    = 250 * time.Millisecond // doubled with each failure
	steadyAfter     = 10 * time.Second       // a connection that lasted this long resets the backoff
	lateAttemptTime = time.Minute            // how long after it was abandoned an attempt may still reach the node
	freshAttempt    = time.Second            // Reconnect replaces only attempts that are older than this
	maxRefusals     = 8                      // the session ends when this many new tokens in a row are rejected
)

// connection is the client's end of one connection.
type connection struct {
	c *Client

	// Guarded by the client's mutex.
	link     wire.Link           // nil while dialing
	out      *batch[protocol.Up] // messages to send; nil: none
	attempt  *attempt            // nil after the attempt to connect
	since    time.Duration       // when the Welcome came
	next     *connection         // in lazyState.stale
	flushing bool
	welcomed bool
	groups   bool // the node knows group calls
	// These are the Welcome's durations, or 0 if the node does not know them. They are in seconds, so that they fit in
	// the struct's padding.
	callGrace, maxAbsence uint16

	// The checks of an active client (liveness.go), guarded by the client's mutex.
	extended bool          // the wait for the pong was extended, because the check ran late
	silences uint8         // how many earlier connections were dropped because they were silent
	probes   byte          // the number of the last probe (probe.go)
	probeBy  time.Duration // when that probe times out; 0: it was answered
	socket   *socket       // nil: the carrier is not a WebSocket, and the client does not check the connection
	checkAt  time.Duration // when to check next; 0: never
	pongBy   time.Duration // when the last ping times out
}

// attempt is an attempt to connect and log in.
type attempt struct {
	cancel   context.CancelFunc
	began    time.Duration
	err      error // why there is no Welcome
	newToken bool  // the token came from the application, so the next attempt may get a different token

	queuedUntil   time.Duration // when the node's last Queued frame expires; 0: there was none
	claimedActive bool          // the login has said that the client is active
	hurried       bool          // a Hurry was sent
}

// Receive implements [wire.Receiver].
func (conn *connection) Receive(down protocol.Down) {
	c := conn.c
	c.mu.Lock()
	defer c.unlockAndFlush()
	if c.conn != conn {
		return
	}
	c.checkClock()
	if c.readLazy().sleep != nil && conn.socket == nil && down.Ending == nil { // only a WebSocket can be probed
		c.ignoreSleep()
	}
	switch {
	case down.Notice != nil:
		c.receiveNotice(down.Notice)
	case down.Answer != nil:
		c.receiveAnswer(down.Answer)
	case down.Welcome != nil:
		c.receiveWelcome(conn, down.Welcome)
	case down.Retell != nil:
		c.receiveRetell(down.Retell)
	case down.Talk != nil && c.readLazy().phone != nil:
		c.lazy.phone.receive(down.Talk)
	case down.Ending != nil:
		c.loseConnection(conn, &EndError{
			End: down.Ending.End, RetryAfter: down.Ending.RetryAfter, Refusal: down.Ending.Refusal,
		})
	}
}

// Lost implements [wire.Receiver].
func (conn *connection) Lost(err error) {
	conn.c.mu.Lock()
	defer conn.c.unlockAndFlush()
	if err == nil {
		err = errors.New("client: connection lost")
	}
	conn.c.loseConnection(conn, err)
}

// fail ends the wait for the Welcome with err.
func (conn *connection) fail(err error) {
	if a := conn.attempt; a != nil && !conn.welcomed && a.err == nil {
		a.err = err
		conn.wake()
	}
}

// wake wakes connect if it waits for the Welcome. It does not interrupt the carrier's Dial.
func (conn *connection) wake() {
	if conn.link != nil && conn.attempt != nil {
		conn.attempt.cancel()
	}
}

// dropConnection gives up a connection. unlockAndFlush closes its link; a link that is still being opened is closed by
// connect.
func (c *Client) dropConnection(conn *connection) {
	c.conn = nil
	if r := c.lazy; r != nil {
		r.unsentReports, r.kept = nil, nil
		r.phone.disconnected()
	}
	if conn.link != nil {
		r := c.writeLazy()
		conn.next, r.stale = r.stale, conn
	}
}

// send queues a message and reports whether it did. Without a connection, before the Welcome, or with a full queue the
// message is dropped: requests are repeated, and the node asks for missing reports. A leg's message is queued even if
// the queue is full, because it is repeated only on the next connection.
func (c *Client) send(up protocol.Up) bool {
	conn, isLeg := c.conn, up.Talk != nil && up.Talk.Leg != nil
	if conn == nil || !conn.welcomed || conn.out.len() >= maxUnsent && !isLeg {
		return false
	}
	upBatches.add(&conn.out, up)
	return true
}

// unlockAndFlush releases the mutex after a change: it sends the queued messages, starts the delivery of events, and
// closes dropped links. Messages go out in order, because only one goroutine sends at a time. That goroutine does not
// hold the mutex while it sends.
func (c *Client) unlockAndFlush() {
	if conn := c.conn; conn != nil && conn.link != nil && conn.out != nil && !conn.flushing {
		c.flush(conn)
	}
	c.hurryInQueue()
	c.scheduleLivenessCheck()
	c.scheduleClockCheck()
	if c.events != nil && !c.delivering && c.phase != closed {
		c.delivering = true
		go c.deliver()
	}
	stale := c.readLazy().stale
	if stale != nil {
		c.lazy.stale = nil
		c.freeLazy()
	}
	c.mu.Unlock()
	for ; stale != nil; stale = stale.next {
		_ = stale.link.Close() // the link is not used again, so its error does not matter
	}
}

// flush sends the queued messages. It is called with the mutex held, and releases it while it sends.
func (c *Client) flush(conn *connection) {
	conn.flushing = true
	for conn.out != nil && c.conn == conn {
		batch := conn.out
		conn.out = nil
		c.mu.Unlock()
		var err error
		logout := false
		for _, up := range batch.items {
			logout = up.Logout
			if err = conn.link.Say(up); err != nil {
				break
			}
		}
		upBatches.put(batch)
		c.mu.Lock()
		if err != nil {
			c.logoutSent = c.logoutSent && !logout // to be sent on the next connection
			c.loseConnection(conn, err)
		}
	}
	conn.flushing = false
}

// connect makes one attempt to connect and log in. When it returns nil, the Welcome has come.
func (c *Client) connect(ctx context.Context, a *attempt) error {
	untimed, cancel := context.WithCancel(ctx)
	defer cancel()
	ctx, stopTimeout := context.WithTimeout(untimed, c.options.DialTimeout)
	defer stopTimeout()
	conn := &connection{c: c, attempt: a}
	c.mu.Lock()
	if c.phase != connecting && (c.phase != away || errors.Is(ctx.Err(), context.Canceled)) {
		c.unlockAndFlush()
		return ErrClosed // Close was called, or Reconnect has replaced this goroutine
	}
	c.checkClock()
	a.cancel, a.began = cancel, c.now()
	login := c.newLogin()
	c.conn = conn
	c.dials++
	c.unlockAndFlush()

	link, err := c.carrier.Dial(context.WithValue(ctx, connectionKey{}, conn), login, conn)
	if err == nil {
		conn.awaitWelcome(ctx, wire.LinkOf(link))
		conn.awaitTurn(untimed)
	}
	c.mu.Lock()
	defer c.unlockAndFlush()
	conn.attempt = nil
	switch {
	case conn.welcomed:
		return nil
	case err != nil:
		c.noteTokenRefusal(err)
	case a.err != nil:
		err = a.err
	default:
		err = fmt.Errorf("client: no welcome: %w", context.Cause(ctx))
	}
	if link != nil || ctx.Err() != nil {
		c.writeLazy().gaveUpAt = c.now()
	}
	if c.conn == conn {
		c.dropConnection(conn)
	}
	return err
}

// awaitWelcome adopts the link, and waits until the Welcome has come, the connection has failed, or the attempt's ctx
// ends.
func (conn *connection) awaitWelcome(ctx context.Context, link wire.Link) {
	c := conn.c
	c.mu.Lock()
	conn.link = link
	lost, welcomed := c.conn != conn, conn.welcomed
	c.unlockAndFlush()
	switch {
	case lost:
		_ = link.Close() // lost while it was being opened
	case !welcomed:
		<-ctx.Done()
	}
}

// newLogin returns the login for a new connection.
func (c *Client) newLogin() invitation.Login {
	login := invitation.Login{
		User: c.user, Device: c.device, Profile: c.options.Profile, Groups: c.options.Groups, ObeysRelayOnly: true,
	}
	login.Words, login.MoreWords = c.loginReports()
	if b := c.readLazy().busy; b != nil {
		login.Busy, b.sent = c.remainingBusy(), b.sent || !b.explicitZero
	}
	if c.canResume {
		login.Resume, login.Stamp, login.MissedWelcomes = true, c.stamp, c.readLazy().unwelcomed
		c.writeLazy().unwelcomed++
	}
	return login
}

// receiveWelcome handles the answer to the login. A later Welcome on the same connection changes only the stamp.
func (c *Client) receiveWelcome(conn *connection, w *protocol.Welcome) {
	c.stamp, c.canResume = w.Stamp, true
	if c.lazy != nil {
		c.lazy.unwelcomed, c.lazy.refusals, c.lazy.tokenRefused = 0, 0, false
	}
	if conn.welcomed {
		return
	}
	conn.welcomed, conn.groups = true, w.MaxMembers > 0
	conn.callGrace, conn.maxAbsence = wholeSeconds(w.CallGrace), wholeSeconds(w.MaxAbsence)
	conn.wake()
	c.ignoreSleep()
	c.sendBusy()
	c.phase, conn.since = online, c.now()
	if r := c.lazy; r != nil {
		r.cancelConnect, r.cancelLogin = nil, nil
		r.forgetAt = 0
		conn.silences, r.silences = r.silences, 0
		c.freeLazy()
	}
	c.emitSession(SessionConnected, nil)
	c.sendQueuedReports(reportBurst)
	c.readLazy().phone.welcome(conn, w.TookLegs) // before the requests, so that a hang-up comes before the next call
	c.rejectUnsupported()
	if c.pending.len()+c.live.n > 0 {
		c.writeLazy().fastRetryUntil = c.now() + fastRetryTime
	}
	for _, p := range c.sortedPending() {
		if p.call.Resumed != nil {
			c.resolve(p, nil) // the node asks again if it needs this
			continue
		}
		p.interval = minRetryInterval
		c.resend(p)
	}
	for inv := c.live.first; inv != nil; inv = inv.next {
		inv.awaitsNotice = true
	}
	if c.live.n > 0 {
		c.scheduleAudit()
	}
	if c.logoutSent {
		c.readLazy().phone.logOut()
		c.send(protocol.Up{Logout: true})
	}
	c.signalProgress()
}

// loseConnection handles the loss of a connection: it starts to reconnect, or ends the session.
func (c *Client) loseConnection(conn *connection, err error) {
	if c.conn != conn {
		return
	}
	c.dropConnection(conn)
	c.noteTokenRefusal(err)
	if !conn.welcomed {
		conn.fail(err)
		return
	}
	end, hasEnd := endOf(err)
	switch {
	case c.loggingOut && c.logoutSent && (!hasEnd || end.End.Reconnect()) &&
		(c.hasConfirmedAccept() || c.hasUnsettledAccept()):
		c.logoutSent = false // reconnect first, to learn how a confirmed invitation ends, or to report an accepted one
	case c.loggingOut && c.logoutSent:
		c.endSession(invitation.EndLoggedOut)
		return
	case end.End == invitation.EndReplaced && c.replacedItself():
		end.RetryAfter = 0 // the retry time is meant for another program
	case hasEnd && !end.End.Reconnect():
		c.endSession(err)
		return
	}
	atOnce := errors.Is(err, errReconnect) || errors.Is(err, errNoProbeAnswer)
	if atOnce || c.now()-conn.since >= steadyAfter {
		c.writeLazy().failures = 0
	}
	c.startReconnect(end, atOnce)
	c.emitSession(SessionReconnecting, err)
	c.checkClock()
}

// startReconnect starts the goroutine that reconnects. atOnce skips the first backoff.
func (c *Client) startReconnect(end EndError, atOnce bool) {
	r := c.writeLazy()
	ctx, stop := context.WithCancel(context.Background())
	c.phase, r.auditAt, r.cancelConnect = away, 0, stop
	if r.forgetAt == 0 {
		r.forgetAt = c.now() + c.options.Linger
	}
	c.armTimer(r.forgetAt)
	go c.reconnect(ctx, end, atOnce)
}

var errReconnect = errors.New("client: the application asked to reconnect")

// Reconnect makes sure that the client has a working connection as soon as possible. Call it when the system lets a
// suspended app run again, for instance after a push, or when the network has changed. The connection may be dead,
// which an idle client notices only after half a minute.
//
// A client without a connection connects at once, and replaces an attempt that began more than a second ago. A client
// on a [WebSocket] pings the node, and connects again unless the answer comes within 500 ms and two round trips. The
// connection of another carrier cannot be checked, so it is replaced.
//
// Live invitations are kept. Reconnect does not wait. Without a session it only hurries a [Client.Login] that
// waits for its next attempt.
func (c *Client) Reconnect() {
	c.mu.Lock()
	defer c.unlockAndFlush()
	if endWait := c.readLazy().cancelConnect; endWait != nil && c.phase == connecting {
		c.lazy.failures = 0
		endWait()
	}
	if c.phase != online && c.phase != away {
		return
	}
	c.checkClock()
	switch conn := c.conn; {
	case c.phase == online && conn.socket == nil:
		c.loseConnection(conn, errReconnect)
	case c.phase == online:
		if conn.probeBy == 0 {
			c.probe(conn)
		}
	case conn != nil && c.now()-conn.attempt.began <= freshAttempt:
		c.writeLazy().failures = 0
	default:
		c.disconnect()
		c.writeLazy().failures = 0
		c.startReconnect(EndError{}, true)
	}
}

// replacedItself reports whether the connection may have been replaced by this client itself instead of by another
// program. That happens when an abandoned attempt to connect reaches the node late. After a partition of the cluster,
// such an attempt may arrive more than once.
func (c *Client) replacedItself() bool {
	at := c.readLazy().gaveUpAt
	return at != 0 && c.now()-at < lateAttemptTime
}

// reconnect retries until there is a connection or the session ends. It runs in a goroutine that exists only while the
// client is away.
func (c *Client) reconnect(ctx context.Context, end EndError, atOnce bool) {
	for ; atOnce || sleep.For(ctx, c.backoff(end)); atOnce = false {
		a := new(attempt)
		err := c.connect(ctx, a)
		if err == nil || ctx.Err() != nil {
			return
		}
		hasEnd := false
		if end, hasEnd = endOf(err); hasEnd && !end.End.Reconnect() && !c.survivesRefusal(ctx, a, err) {
			return
		}
	}
}

// survivesRefusal handles a reconnect that the node has rejected with err. The session continues if the application may
// return a valid token next time, for example because the rejected token came from a cache and had expired. Otherwise
// it is ended.
func (c *Client) survivesRefusal(ctx context.Context, a *attempt, err error) bool {
	c.mu.Lock()
	defer c.unlockAndFlush()
	if ctx.Err() != nil {
		return false
	}
	end, _ := endOf(err)
	otherUser := end.Refusal != nil && end.Refusal.Cause == invitation.TokenOtherUser
	// An HTTP status may come from a proxy's passing fault.
	_, mayPass := errors.AsType[upgradeError](err)
	newTokenMayHelp := a.newToken && !otherUser
	retryMayHelp := mayPass || newTokenMayHelp
	if r := c.writeLazy(); end.End == invitation.EndUnauthorized && retryMayHelp {
		inCall := c.invitationGraceLeft() > 0 || r.phone.graceLeft() > 0
		if mayPass && inCall {
			return true
		}
		if r.phone != nil && r.phone.device.HasMedia() { // the token server may be down, and the people still talk
			return true
		}
		if r.refusals++; r.refusals < maxRefusals {
			return true
		}
	}
	c.endSession(err)
	return false
}

var _ wire.Receiver = (*connection)(nil)

func wholeSeconds(d time.Duration) uint16 {
	return uint16(min((max(d, 0)+time.Second-1)/time.Second, math.MaxUint16))
}
