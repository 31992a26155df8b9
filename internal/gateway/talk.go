package gateway

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// talker is a connection whose device sends a Talk.
type talker interface {
	forwardTalk(t *protocol.Talk)
	rejectMessage(t *protocol.Talk, why protocol.Answer)
}

const (
	// messageOverhead is an upper bound for the bytes of a message's frame other than its text.
	messageOverhead = 1 << 10
	// maxCallChecks is how many calls of [Gateway.CheckCall] may wait for MayInvite.
	maxCallChecks = 1024
)

// maxMessage returns the largest [protocol.MessageSize] whose frame fits in MaxFrame in each encoding.
func (g *Gateway) maxMessage() int {
	return min(invitation.MaxMessage, (g.config.MaxFrame-messageOverhead)/2)
}

// hasText reports whether t has a text for another device.
func hasText(t *protocol.Talk) bool {
	if t == nil || isAck(t) {
		return false
	}
	return t.Peer != nil || t.Message != nil
}

// isBundle reports whether t has several texts.
func isBundle(t *protocol.Talk) bool { return t != nil && t.Message != nil && len(t.Message.More) > 0 }

// framesOf returns how many frames t counts as for the rate of a connection.
func framesOf(t *protocol.Talk) int {
	switch {
	case t.Message != nil:
		return t.Message.Frames()
	case t.Peer != nil:
		return protocol.MessageFrames(t.Peer.Text)
	}
	return 1
}

// droppable reports whether t may be dropped when the device reads slowly, because senders repeat their messages. So a
// flood from another user cannot close a connection.
func droppable(t *protocol.Talk) bool { return t != nil && t.View == nil && t.Error == nil }

// talk checks a Talk of a device and passes it to the backend. hooks is the number of the connection's messages that
// wait for MayInvite, and maxHooks is the limit of that number.
func (g *Gateway) talk(c talker, user invitation.User, t *protocol.Talk, hooks *atomic.Int32, maxHooks int32) {
	if m := t.Message; m != nil { // a message has either numbered texts or an early offer
		if m.Seq == 0 {
			m.Text, m.More = "", nil
		} else {
			m.EarlyOffer = ""
		}
	}
	if why := g.checkMessage(user, t); why.Error != invitation.OK {
		c.rejectMessage(t, why)
		return
	}
	if t.Peer == nil || !g.Restricted() {
		c.forwardTalk(t)
		return
	}
	if hooks.Add(1) > maxHooks {
		hooks.Add(-1)
		c.rejectMessage(t, g.unavailable(nil))
		return
	}
	go g.contain("panic while handling a frame", func() {
		defer hooks.Add(-1)
		why, _ := g.mayInvite(invitation.Question{Caller: user, Callee: t.Peer.Peer, Purpose: invitation.PurposeMessage})
		if why.Error != invitation.OK {
			c.rejectMessage(t, why)
			return
		}
		c.forwardTalk(t)
	})
}

// checkMessage returns why a message is rejected; its Error is OK if it is not.
func (g *Gateway) checkMessage(user invitation.User, t *protocol.Talk) protocol.Answer {
	switch limit := g.maxMessage(); {
	case t.Peer != nil && !g.config.PeerMessages:
		return protocol.Answer{Error: invitation.Forbidden, Refusal: invitation.PeerMessagesOff.Refusal()}
	case t.Peer != nil && (!t.Peer.Peer.Valid() || t.Peer.Peer == user):
		return protocol.Answer{Error: invitation.InvalidArgument, Refusal: invitation.MessagePeer.Refusal()}
	case t.Message != nil && t.Message.HasTooManyTexts():
		return protocol.Answer{Error: invitation.InvalidArgument, Refusal: &invitation.Refusal{
			Cause:   invitation.MessageText,
			Message: fmt.Sprintf("the message has more than %d texts, or numbers beyond 32 bits", protocol.MaxBundle),
		}}
	case t.Message != nil && !t.Message.Valid(limit), t.Peer != nil && !protocol.ValidMessage(t.Peer.Text, limit):
		return protocol.Answer{Error: invitation.InvalidArgument, Refusal: &invitation.Refusal{
			Cause:   invitation.MessageText,
			Message: fmt.Sprintf("the message has more than %d bytes, is not UTF-8 or has U+0000", limit),
		}}
	}
	return protocol.Answer{}
}

// CheckCall asks MayInvite on another goroutine whether caller may invite callee, and calls done with the result. It
// is for a call whose invitation the backend no longer has. It does not block. If MayInvite fails, or too many checks
// are waiting, done is not called.
func (g *Gateway) CheckCall(caller, callee invitation.User, done func(permitted bool)) {
	g.DecideCall(invitation.Question{Caller: caller, Callee: callee}, func(d invitation.Decision) { done(d.Allow) })
}

// DecideCall is like CheckCall, with the question and the result of Config.Decide.
func (g *Gateway) DecideCall(q invitation.Question, done func(invitation.Decision)) {
	if g.callChecks.Add(1) > maxCallChecks {
		g.callChecks.Add(-1)
		return
	}
	go g.recoverHooks(func() {
		defer g.callChecks.Add(-1)
		var a protocol.Answer
		var d invitation.Decision
		if g.Restricted() {
			a, d = g.mayCall(q)
		}
		if a.Error != invitation.Unavailable {
			d.Allow = a.Error == invitation.OK && !g.entersWithoutRelay(&q, &d)
			done(d)
		}
	})
}

// messageError returns the answer to a message that is rejected.
func messageError(t *protocol.Talk, why protocol.Answer) protocol.Down {
	e := &protocol.MessageError{Error: why.Error, RetryAfter: why.RetryAfter, Refusal: why.Refusal}
	if t.Peer != nil {
		e.Stream, e.Seq = t.Peer.Stream, t.Peer.Seq
	} else {
		e.ID, e.Seq = t.Message.ID, t.Message.Seq
	}
	return protocol.Down{Talk: &protocol.Talk{Error: e}}
}

// talk handles a Talk from a WebSocket. over is the time by which the frame exceeds the rate limit. A long text or a
// bundle counts as several frames, which bounds the bytes that a connection can make nodes carry.
func (c *conn) talk(t *protocol.Talk, over time.Duration) {
	if over > 0 && t.Leg == nil {
		if hasText(t) {
			c.rejectMessage(t, protocol.Answer{
				Error: invitation.LimitExceeded, RetryAfter: over, Refusal: invitation.FrameRate.Refusal(),
			})
		}
		return
	}
	if isAck(t) {
		c.holdAck(t)
		return
	}
	if more := min(framesOf(t)-1, c.g.config.FrameBurst/2); more > 0 {
		c.frames.Overdraw(time.Duration(c.g.now()), more, c.frameLimit())
	}
	c.g.talk(c, c.user, t, &c.pendingHooks, maxPendingHooks)
}

func (c *conn) forwardTalk(t *protocol.Talk) {
	c.backend.Lock()
	defer c.backend.Unlock()
	if !c.backend.detached && c.g.backend.Talk(c.id, c.user, c.device, t) != nil {
		c.g.stats.unavailable.Add(1) // the device repeats its message
	}
}

func (c *conn) rejectMessage(t *protocol.Talk, why protocol.Answer) {
	c.send(wire.ServerFrame{Down: messageError(t, why)})
}

func (l *Local) talk(t *protocol.Talk) {
	l.g.talk(l, l.user, t, &l.hooks, maxLocalHooks)
}

func (l *Local) forwardTalk(t *protocol.Talk) {
	if l.g.backend.Talk(l.id, l.user, l.device, t) != nil {
		l.g.stats.unavailable.Add(1) // the device repeats its message
	}
}

func (l *Local) rejectMessage(t *protocol.Talk, why protocol.Answer) {
	go l.deliver(messageError(t, why))
}
