package gateway

import (
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// timeoutTick is the resolution of timeouts. A timeout may be this much late.
const timeoutTick = 100 * time.Millisecond

// checkDue checks the connections whose timer has expired. The wheel calls it without its lock, because a check may
// close a connection.
func (g *Gateway) checkDue() bool {
	for i, c := range g.due {
		if again := c.checkTimeouts(g.now()); again != 0 {
			g.wheel.ArmIdle(&c.timer, again)
		}
		g.due[i] = nil
	}
	g.due = g.due[:0]
	return false
}

// checkTimeouts closes a connection that has timed out, sends pings and the warning about the token, and returns when
// to check again.
func (c *conn) checkTimeouts(now mono.Time) mono.Time {
	config := &c.g.config
	c.mu.Lock()
	switch {
	case c.dead:
		c.mu.Unlock()
		return 0
	case c.closing && now < c.deadline:
		defer c.mu.Unlock()
		return c.deadline
	case c.closing:
		c.mu.Unlock()
		c.tearDown()
		return 0
	}
	end := invitation.End(0)
	heard := mono.Time(c.lastFrameAt.Load())
	next := heard.Add(config.IdleTimeout)
	silentAt := heard.Add(config.PingInterval + reportSilenceAfter)
	silent := !c.pending && now >= silentAt
	switch {
	case c.stalled && now >= c.deadline:
		end = invitation.EndSlowReader
	case c.pending && c.arrival.waiting != nil:
		end, next = c.checkWaitingLocked(now, next)
	case c.pending:
		if next = c.opened.Add(config.LoginTimeout); now >= next {
			end = invitation.EndLoginTimeout
		}
	case c.token.expired(now):
		end = invitation.EndTokenExpired
	case now >= next:
		end = invitation.EndIdle
	default:
		next = mono.Earliest(next, c.pingLocked(now))
		c.warnTokenExpiryLocked(now)
		next = mono.Earliest(next, c.token.nextCheck())
		if !silent {
			next = min(next, silentAt)
		}
	}
	if c.stalled {
		next = mono.Earliest(next, c.deadline)
	}
	c.mu.Unlock()
	if end != 0 {
		c.finish(protocol.Ending{End: end}, "")
		return now.Add(config.CloseTimeout)
	}
	if silent {
		c.g.backend.Silent(c.user, c.device)
	}
	return next
}

// pingLocked sends a ping if one is due, and returns when the next one is. Input from the client does not postpone it,
// because proxies close connections on which the node sends nothing. If the client has asked for it, a heartbeat frame
// follows, because web pages cannot see pings.
func (c *conn) pingLocked(now mono.Time) mono.Time {
	interval := c.g.config.PingInterval
	if due := c.lastPing.Add(interval); now < due {
		return due
	}
	c.lastPing = now
	if c.out == nil {
		c.out = getBuffer()
	}
	c.out.b = appendHeader(c.out.b, ws.OpPing, 0)
	if c.heartbeat {
		c.sendLocked(wire.ServerFrame{Heartbeat: true})
	}
	c.queueLocked()
	return now.Add(interval)
}

// Ping sends a ping to a WebSocket, and returns when its last frame came, on the gateway's clock. It returns the current
// time for an in-process device, and 0 for a connection that has ended.
func (g *Gateway) Ping(connection uint64) mono.Time {
	now := g.now()
	switch c := g.conns.get(connection).(type) {
	case *Local:
		return now
	case *conn:
		c.mu.Lock()
		defer c.mu.Unlock()
		if !c.closing && !c.dead {
			c.lastPing = now.Add(-g.config.PingInterval)
			c.pingLocked(now)
			return mono.Time(c.lastFrameAt.Load())
		}
	}
	return 0
}

// pongTime is how long the answer to a ping may take before its connection counts as silent.
const pongTime = 2 * time.Second

// reportSilenceAfter is how long that answer may take before the backend is told.
const reportSilenceAfter = 10 * time.Second

// Silence returns for how long nothing has come from a WebSocket that has missed a ping. It is 0 for any other
// connection. [Backend.Detach] can still ask for the connection that has ended.
func (g *Gateway) Silence(connection uint64) time.Duration {
	if c, ok := g.conns.get(connection).(*conn); ok {
		return c.silence()
	}
	return 0
}

func (c *conn) silence() time.Duration {
	if d := c.g.now().Sub(mono.Time(c.lastFrameAt.Load())); d > c.g.config.PingInterval+pongTime {
		return d
	}
	return 0
}
