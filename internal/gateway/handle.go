package gateway

import (
	"strings"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// Only the connection's reader calls the functions of this file. If a function returns a func, that func may block, and
// the reader calls it outside the poller.

// handle handles a complete WebSocket frame.
func (c *conn) handle(h ws.Header, payload []byte, now mono.Time) func() {
	switch {
	case h.OpCode == ws.OpClose:
		c.releaseAck()
		c.discarding = true
		c.closedByClient(payload)
		return nil
	case c.ended():
		c.discard(len(payload))
		return nil
	}
	if !h.Fin || h.OpCode.IsControl() { // handleMessage counts the last frame of a message
		if _, ok := c.countFrame(now); !ok {
			return nil
		}
	}
	switch {
	case h.OpCode == ws.OpPing:
		c.pong(payload, now)
		return nil
	case h.OpCode == ws.OpPong:
		return nil
	case h.OpCode != ws.OpContinuation && h.OpCode != c.opcode():
		c.badFrame("a text message where binary ones were agreed on, or the opposite")
		return nil
	}
	if message, whole := c.assemble(h, payload); whole {
		return c.handleMessage(message, now)
	}
	return nil
}

// ended reports whether the connection is closing, so that only a close frame matters.
func (c *conn) ended() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closing || c.dead
}

// pong answers a WebSocket ping.
func (c *conn) pong(payload []byte, now mono.Time) {
	c.mu.Lock()
	if !c.heartbeat { // a page does not see pongs, so it still needs the heartbeat
		c.lastPing = now
	}
	if !c.closing && !c.dead {
		if c.out == nil {
			c.out = getBuffer()
		}
		c.out.b = append(appendHeader(c.out.b, ws.OpPong, len(payload)), payload...)
		c.out.frames++
		c.queueLocked()
	}
	slow := c.out != nil && c.queueFullLocked()
	c.mu.Unlock()
	if slow {
		c.finish(protocol.Ending{End: invitation.EndSlowReader}, "")
	}
}

// assemble returns the message that a data frame completes. The caller has checked its length.
func (c *conn) assemble(h ws.Header, payload []byte) (message []byte, whole bool) {
	if h.Fin && h.OpCode != ws.OpContinuation {
		return payload, true
	}
	if c.partial == nil {
		c.partial = new(partialMessage)
	}
	if h.OpCode != ws.OpContinuation {
		c.partial.op = h.OpCode
	}
	c.partial.msg = append(c.partial.msg, payload...)
	if !h.Fin {
		return nil, false
	}
	message = c.partial.msg
	c.partial.msg, c.partial.op = nil, 0
	return message, true
}

// handleMessage handles a message of the protocol.
func (c *conn) handleMessage(data []byte, now mono.Time) func() {
	f, err := wire.DecodeUp(c.codec, data)
	if !isAck(f.Up.Talk) {
		c.releaseAck()
	}
	over, ok := c.countMessage(&f.Up, len(data), now)
	if !ok {
		return nil
	}
	if f.Up.Call != nil {
		c.g.timing.begin(c.id, f.Up.Call.RequestID, now)
	}
	switch {
	case err != nil:
		c.badFrame(strings.TrimPrefix(err.Error(), wire.ErrBadFrame.Error()+": "))
	case f.Ping != nil:
		c.send(wire.ServerFrame{Pong: f.Ping})
	case f.Hurry:
		c.withdrawLegs()
		c.hurry()
	default:
		return c.handleFrame(&f, len(data), over)
	}
	return nil
}

// handleFrame handles a frame whose meaning depends on the state of the login. size is its length in bytes, and over is
// the time by which it exceeds the rate limit.
func (c *conn) handleFrame(f *wire.ClientFrame, size int, over time.Duration) func() {
	if w := c.waitingLogin(); w != nil {
		return c.holdBehind(w, *f, size, over)
	}
	switch {
	case c.loggedIn && f.Login != nil:
		c.badFrame("a second login; make another connection")
	case c.loggedIn && f.Renew != nil:
		c.renew(*f.Renew)
	case f.Renew != nil:
		c.badFrame("a new token before the login")
	case f.Request != nil && c.loggedIn:
		c.request(f.Request, over, false)
	case f.Request != nil:
		c.badFrame("a query before the login")
	case c.loggedIn:
		return c.handleUp(f.Up, over)
	case f.Login != nil:
		return c.beginLogin(f.Login, size)
	default:
		c.beforeLogin(f.Up)
	}
	return nil
}

// badFrame closes the connection for a WebSocket message that is not valid in the protocol.
func (c *conn) badFrame(why string) {
	c.finish(protocol.Ending{End: invitation.EndBadFrame}, "BAD_FRAME: "+why)
}

// beforeLogin answers a message that the device has sent before its login.
func (c *conn) beforeLogin(up protocol.Up) {
	switch {
	case up.Logout:
		c.finish(protocol.Ending{End: invitation.EndLoggedOut}, "")
	case up.Talk != nil:
		c.badFrame("a leg or a message before the login")
	case up.Call == nil:
		c.badFrame("a report before the login")
	case up.Call.Request == protocol.Send:
		// The contract has no call error for a Send before the login. Instead the invitation begins, and ends as a failure.
		c.answer(up.Call, protocol.Answer{Notice: &protocol.Notice{
			Side: invitation.Caller, Peer: up.Call.Callee,
			Local: invitation.LocalFailure, Code: uint8(invitation.LocalNotLoggedIn), Settled: true,
		}})
	default:
		c.answer(up.Call, protocol.Answer{Error: invitation.NotFound})
	}
}

// handleUp handles a message that the device has sent after its login. over is the time by which the message exceeds
// the rate limit. Reports and accepts pass even then, because the other side of a call waits for them.
func (c *conn) handleUp(up protocol.Up, over time.Duration) func() {
	if up.Busy != nil {
		c.forwardBusy(up.Busy)
		return nil
	}
	if up.Talk != nil {
		c.talk(up.Talk, over)
		return nil
	}
	call := up.Call
	if call == nil {
		c.forward(up)
		return nil
	}
	if over > 0 && call.Request != protocol.Accept {
		c.answer(call, protocol.Answer{
			Error: invitation.LimitExceeded, RetryAfter: over, Refusal: invitation.FrameRate.Refusal(),
		})
		return nil
	}
	if why := checkCall(c.user, call); why != nil {
		c.answer(call, protocol.Answer{Error: invitation.InvalidArgument, Refusal: why})
		return nil
	}
	if c.g.Busy(call) {
		c.answer(call, c.g.unavailable(nil))
		return nil
	}
	if c.g.waits(call) {
		return c.checkPermission(up)
	}
	c.forward(up)
	return nil
}

// maxPendingHooks is how many Sends of a connection may wait for MayInvite before the gateway stops reading from that
// connection.
const maxPendingHooks = 32

// checkPermission calls MayInvite for a Send, in its own goroutine. If too many Sends are already waiting, it starts no
// goroutine, and returns the check as a function for the reader to call.
func (c *conn) checkPermission(up protocol.Up) func() {
	id := idOfSend(c.id, up.Call)
	known, first := c.g.sends.add(id, c.g.now())
	if known != nil {
		c.apply(known)
	}
	if !first {
		return nil
	}
	maySend := func(up *protocol.Up) protocol.Answer { return c.g.maySend(c.user, c.device, c.session(), up) }
	judge := c.g.adds.inTurn(c.id, up.Call, func() { c.g.decide(id, up, maySend, c.apply) })
	if c.pendingHooks.Add(1) > maxPendingHooks {
		c.pendingHooks.Add(-1)
		return judge
	}
	go func() {
		defer c.pendingHooks.Add(-1)
		c.workSafely(judge)
	}()
	return nil
}

// apply passes a Send on, or rejects it.
func (c *conn) apply(v *verdict) {
	if v.answer.Error != invitation.OK {
		c.answer(v.up.Call, v.answer)
		return
	}
	c.forward(v.up)
}

// forward passes a message to the backend.
func (c *conn) forward(up protocol.Up) {
	err := c.callSay(up)
	if err == nil {
		return
	}
	c.g.stats.unavailable.Add(1)
	switch {
	case up.Call != nil:
		c.answer(up.Call, c.g.unavailable(err))
	case up.Logout:
		c.finish(protocol.Ending{End: invitation.EndOverloaded, RetryAfter: c.g.config.RetryAfter}, "")
	} // a lost report is repeated with the next view
}

func (c *conn) callSay(up protocol.Up) error {
	c.backend.Lock()
	defer c.backend.Unlock()
	if c.backend.detached {
		return nil
	}
	return c.g.backend.Say(c.id, c.user, c.device, up)
}

// answer answers a request without involving the backend.
func (c *conn) answer(call *protocol.Call, a protocol.Answer) {
	a.Request, a.RequestID = call.Request, call.RequestID
	c.g.noteAnswer(c.user, c.device, call, &a)
	c.send(wire.ServerFrame{Down: protocol.Down{Answer: &a}, Time: c.g.config.WallClock()})
}
