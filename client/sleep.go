package client

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// The monotonic clock stops while the machine sleeps. A client that trusted it would resume calls that ended long ago,
// and make their callees ring again. So the client compares it with the wall clock. If the wall clock has advanced
// further, the machine has slept or somebody has set the clock. The connection tells the two apart: if it still works,
// the node has kept the client up to date, and the gap is ignored. Otherwise the gap is time without a connection.

const (
	maxClockDrift      = 2 * time.Second // a larger gap between two comparisons may be a sleep
	clockCheckInterval = time.Second     // while invitations are live
)

// clockGap is a gap between the clocks that the client has neither ignored nor added to its clock yet.
type clockGap struct {
	gap  time.Duration
	busy *busy // what SetBusy had set before the gap
}

// wallLead returns how far the wall clock is ahead of the monotonic clock, plus a constant.
func wallLead() time.Duration {
	now := time.Now()
	return time.Duration(now.UnixNano()) - now.Sub(origin)
}

// checkClock compares the clocks. Call it before anything that must not happen after a sleep, and before an invitation
// begins, so that an earlier sleep does not count for that invitation.
func (c *Client) checkClock() {
	if c.phase == closed {
		return
	}
	lead := wallLead()
	gap, connected := lead-c.wallLead, c.conn != nil && c.conn.welcomed
	c.wallLead = lead
	if gap > maxClockDrift {
		r := c.writeLazy()
		if r.sleep == nil {
			r.sleep = &clockGap{busy: r.busy}
		}
		r.sleep.gap += gap
		for inv := c.live.first; inv != nil; inv = inv.next {
			inv.slept += gap
		}
		if connected && c.conn.socket != nil {
			c.probe(c.conn)
		}
	}
	if !connected {
		c.countSleep()
		c.endOverslept()
	}
}

// scheduleClockCheck schedules a comparison of the clocks while invitations are live. A connection that is not a
// WebSocket cannot be probed, so on such a connection the comparison waits for the next message, or for the loss of the
// connection.
func (c *Client) scheduleClockCheck() {
	if c.live.n > 0 && (c.phase == away || c.conn != nil && c.conn.socket != nil) {
		c.armTimer(c.now() + clockCheckInterval)
	}
}

// ignoreSleep is called when the client knows that it has a working connection.
func (c *Client) ignoreSleep() {
	for inv := c.live.first; inv != nil; inv = inv.next {
		inv.slept = 0
	}
	if c.readLazy().sleep != nil {
		c.lazy.sleep = nil
		c.showKeptOffers()
		c.freeLazy()
	}
}

// countSleep adds the gap to the client's clock. Timeouts that started after the gap are not shortened.
func (c *Client) countSleep() {
	r := c.readLazy()
	if r.sleep == nil {
		return
	}
	gap := r.sleep.gap
	c.epoch -= gap
	if r.forgetAt != 0 { // common.slept has the gap for each invitation that it concerns
		r.forgetAt += gap
	}
	if r.busy != nil && r.busy != r.sleep.busy {
		r.busy.until += gap
	}
	for inv := c.live.first; inv != nil; inv = inv.next {
		if inv.slept == 0 && inv.deadline != 0 {
			inv.deadline += gap
		}
	}
	if c.timerArmed { // the timer runs on the monotonic clock
		c.timerArmed = false
		c.armTimer(c.timerAt)
	}
	r.sleep = nil
	c.freeLazy()
}

// endOverslept ends the invitations that a client without a connection has slept through: offers whose time is over,
// and all others after the linger. It also marks the sends that must not ring again.
func (c *Client) endOverslept() {
	now, awake := c.now(), time.Duration(0)
	if at := c.readLazy().forgetAt; at != 0 {
		awake = now + c.options.Linger - at
	}
	c.endWhere(invitation.AlreadyEnd, endExpired, func(inv *common) bool {
		return inv.slept > 0 && inv.remote != nil && inv.unanswered() && inv.deadline != 0 && inv.deadline <= now
	})
	c.endWhere(invitation.AlreadyEnd, endForgotten, func(inv *common) bool {
		return inv.slept > 0 && inv.slept+awake >= c.options.Linger
	})
	for inv := c.live.first; inv != nil; inv = inv.next {
		if l := inv.local; l != nil && l.slept > 0 {
			l.overdue = l.overdue || l.slept+awake >= l.limits().Or(invitation.DefaultTimers).NoResponse
		}
	}
}

// resumed returns the state for a repeated send. An unanswered send normally states no remaining time, so a node would
// restart the timer. To prevent that, an overdue send is reported as already sent, with 1 ms left. The node continues a
// call that still rings, and ends any other call without ringing.
func (l *LocalInvitation) resumed() *protocol.Resumed {
	if l.overdue && l.machine.State() == invitation.LocalIdle {
		return &protocol.Resumed{Local: invitation.LocalSentToRemote, Remaining: time.Millisecond}
	}
	return l.machine.Resumed(l.remaining())
}

// endExpired ends an incoming invitation as the node does when nobody has answered it.
func endExpired(inv *common) device.Output {
	return inv.machine().Notice(&protocol.Notice{
		ID: inv.id(), Side: invitation.Callee, Peer: inv.peer,
		Remote: invitation.RemoteFailure, Code: uint8(invitation.RemoteExpire), Reason: invitation.Expired,
	})
}
