package client

import (
	"context"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/invitation"
)

// When a node's machine vanishes, its connections do not break. An active client (see Client.active) has to find that
// out and reconnect within the accept window, so it pings much sooner than an idle one. docs/clients/protocol.md has
// the rule.
const (
	activePingAfter = 2 * time.Second
	minPongTimeout  = 3 * time.Second  // for an active client, which adds pongRoundTrips round trips
	maxPongTimeout  = 10 * time.Second // for an active client; also the default of WebSocket.PongTimeout
	pongRoundTrips  = 4

	// The timeout doubles each time a connection is dropped because it was silent. It is reset when a connection has
	// lasted for silenceMemory. So a client on a bad network, or on a busy node, does not reconnect again and again.
	maxSilences   = 2
	silenceMemory = time.Minute

	// A check that runs later than lateCheck means that this process was paused or got no CPU time. The answer may be in
	// the kernel's buffer, so the client waits once more, for lateCheckGrace.
	lateCheck      = 250 * time.Millisecond
	lateCheckGrace = time.Second
)

var errNoPong = fmt.Errorf("client: the node does not answer a ping: %w", os.ErrDeadlineExceeded)

// connectionKey is the context key under which [Carrier.Dial] gets the client's *connection. A [WebSocket] finds it
// there even if the program has wrapped the carrier, the link or the receiver.
type connectionKey struct{}

// connectionOf returns the connection that a dial is for; nil if the caller of Dial is not a Client.
func connectionOf(ctx context.Context) *connection {
	conn, _ := ctx.Value(connectionKey{}).(*connection)
	return conn
}

// watch lets the client check the socket. conn may be nil.
func (conn *connection) watch(l *socket) {
	if conn != nil {
		conn.c.mu.Lock()
		defer conn.c.mu.Unlock()
		conn.socket = l
	}
}

// urgent reports whether the client that dials is active. conn may be nil.
func (conn *connection) urgent() bool {
	if conn == nil {
		return false
	}
	conn.c.mu.Lock()
	defer conn.c.mu.Unlock()
	return conn.c.active()
}

// active reports whether the client is waiting for the node. That is so while a request, a message or a hang-up is
// unanswered, and while an invitation is live. It is also so for the grace after an invitation has ended, if the node
// may still lack the final report.
func (c *Client) active() bool {
	if c.live.n > 0 || c.pending.len() > 0 || c.loggingOut || c.readLazy().queries > 0 || c.readLazy().phone.waits() {
		return true
	}
	return c.ended.n > 0 && c.now()-c.ended.first.prev.endedAt < invitation.DefaultTimers.Grace
}

// scheduleLivenessCheck starts the checks of the connection when the client has become active.
func (c *Client) scheduleLivenessCheck() {
	if conn := c.conn; conn != nil && conn.socket != nil && conn.welcomed && conn.checkAt == 0 && c.active() {
		conn.checkAt = c.now() + activePingAfter
		c.armTimer(conn.checkAt)
	}
}

// checkLiveness pings a node that is silent, and gives up the connection if the node does not answer in time.
func (c *Client) checkLiveness(now time.Duration) {
	conn := c.conn
	if conn == nil || conn.checkAt == 0 {
		return
	}
	if now-conn.since >= silenceMemory {
		conn.silences = 0
	}
	l := conn.socket
	switch silence := l.silence(); {
	case now < conn.checkAt:
	case l.pingedAt.Load() != 0 && conn.checkAt < conn.pongBy:
		conn.checkAt = min(conn.checkAt+activePingAfter, conn.pongBy)
	case l.pingedAt.Load() != 0 && now-conn.checkAt > lateCheck && !conn.extended:
		conn.checkAt, conn.extended = now+lateCheckGrace, true
	case l.pingedAt.Load() != 0:
		c.writeLazy().silences = min(conn.silences+1, maxSilences)
		c.loseConnection(conn, errNoPong)
		return
	case !c.active():
		conn.checkAt = 0
		return
	case silence < activePingAfter-activePingAfter/16: // a slightly early ping saves a timer
		conn.checkAt = now + activePingAfter - silence
	default:
		l.ping()
		conn.pongBy, conn.extended = now+l.activePongTimeout(conn.silences), false
		conn.checkAt = min(now+activePingAfter, conn.pongBy)
	}
	c.armTimer(conn.checkAt)
}

// liveness is what a socket knows about its node. The times are on the clock of now. The reading goroutine and the
// client share them.
type liveness struct {
	opened    time.Time
	heardAt   atomic.Int64 // when bytes arrived last
	pingedAt  atomic.Int64 // when the client sent the unanswered ping; 0: there is none
	roundTrip atomic.Int64 // the longest recent round trip: it rises at once, and falls by an eighth with each ping
}

// now returns the time since the socket was opened. It is never 0.
func (v *liveness) now() int64 { return int64(time.Since(v.opened)) + 1 }

func (v *liveness) silence() time.Duration { return time.Duration(v.now() - v.heardAt.Load()) }

// Read reads from the network. Any byte answers a ping, because on a slow network the pong may wait behind a large
// frame.
func (l *socket) Read(b []byte) (int, error) {
	n, err := l.conn.Read(b)
	if n > 0 {
		now := l.now()
		l.heardAt.Store(now)
		if at := l.pingedAt.Swap(0); at != 0 {
			l.roundTrip.Store(max(now-at, l.roundTrip.Load()/8*7))
		}
	}
	return n, err
}

func (l *socket) ping() {
	l.pingedAt.Store(l.now())
	_ = l.write(ws.OpPing, nil) // without the ping no answer comes, and the client gives the connection up
}

// activePongTimeout returns how long an active client waits for the answer to a ping.
func (l *socket) activePongTimeout(silences uint8) time.Duration {
	if l.carrier.PongTimeout > 0 {
		return l.carrier.PongTimeout
	}
	return min((minPongTimeout+pongRoundTrips*time.Duration(l.roundTrip.Load()))<<silences, maxPongTimeout)
}
