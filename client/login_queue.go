package client

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/internal/wire"
)

// This file lets a login wait in the queue of a busy node (docs/clients/protocol.md, "The queue of logins").

// queuedTime is how long an attempt lasts after a Queued frame.
const queuedTime = 10 * time.Second

// CompleteLogin implements [wire.QueueReceiver]. conn may be nil.
func (conn *connection) CompleteLogin(login *wire.Login) {
	if conn == nil {
		return
	}
	c := conn.c
	c.mu.Lock()
	defer c.mu.Unlock()
	a, p := conn.attempt, c.readLazy().phone
	if a == nil || c.conn != conn {
		return
	}
	a.claimedActive = c.active()
	login.Waits, login.Active = true, a.claimedActive
	login.InCall = p != nil && p.engaged > 0
	if p != nil && login.Resume {
		login.Legs = p.device.LoginLegs(p.now())
	}
}

// ReceiveQueued implements [wire.QueueReceiver]. It extends the attempt. conn may be nil.
func (conn *connection) ReceiveQueued() {
	if conn == nil {
		return
	}
	conn.c.mu.Lock()
	defer conn.c.unlockAndFlush()
	if a := conn.attempt; a != nil {
		a.queuedUntil = conn.c.now() + queuedTime
	}
}

// awaitTurn waits for as long as the node says that the login is in its queue. The Welcome and the loss of the
// connection cancel ctx.
func (conn *connection) awaitTurn(ctx context.Context) {
	for c := conn.c; ; {
		c.mu.Lock()
		left := conn.attempt.queuedUntil - c.now()
		waits := left > 0 && c.conn == conn && !conn.welcomed
		c.mu.Unlock()
		if !waits || !sleep.For(ctx, left) {
			return
		}
	}
}

// hurryInQueue tells the node if the client has become active since its login, or if a leg in that login has changed.
func (c *Client) hurryInQueue() {
	conn := c.conn
	if conn == nil || conn.welcomed {
		return
	}
	link, canHurry := conn.link.(wire.QueueLink)
	a, p := conn.attempt, c.readLazy().phone
	if !canHurry || a == nil || a.queuedUntil == 0 || a.hurried {
		return
	}
	becameActive := !a.claimedActive && c.active()
	legChanged := p != nil && p.device.LoginOutdated()
	if becameActive || legChanged {
		a.hurried = true
		link.Hurry()
	}
}

// Hurry implements [wire.QueueLink].
func (l *socket) Hurry() {
	_ = l.sendFrame(wire.ClientFrame{Hurry: true}) // the reading goroutine reports a lost connection
}
