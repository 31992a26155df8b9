package client

import (
	"context"
	"errors"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// crossingTime is how long an invitation that crosses an outgoing one is withheld from the application. If the caller's
// client joins crossing calls too, it cancels the invitation within that time.
const crossingTime = 2 * time.Second

// JoinCrossing merges two calls into one accepted call when this user and another user call each other at the same
// time. The call of the user whose id sorts first continues, and on that user's side it is accepted like any other
// call. The second user's client cancels its own call and accepts the incoming call. That client calls joined once the
// incoming call is accepted and its outgoing call, the argument own, has ended as canceled. The reason of that cancel
// is ANSWERED_ELSEWHERE, so it is not listed as a missed call.
//
// If own belongs to a [GroupInvitation], the whole group's call is canceled in that way. If a callee has already taken
// that call, nothing is canceled, and the other user's call is shown like any other. The same applies if either call
// is an open group, or if the incoming call comes from a back end.
//
// Both sides should call JoinCrossing. If only one does, its client may show the other's call up to 2 s later, and a
// user may still have to accept a call by hand. joined is called like the other callbacks. A nil function turns joining
// off, which is the default. JoinCrossing applies only to invitations, because a [Call] always joins crossing calls.
func (c *Client) JoinCrossing(joined func(call *RemoteInvitation, own *LocalInvitation)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writeLazy().joined = joined
}

// findCrossing looks for a call that crosses inv, which has just begun. That is a call with the same peer in the other
// direction.
func (c *Client) findCrossing(inv *common) {
	if c.readLazy().joined == nil || inv.branch != nil || inv.separate() {
		return
	}
	joins := c.user > inv.peer
	for other := c.live.first; other != nil; other = other.next {
		if other.side == inv.side || other.peer != inv.peer || other.separate() || !other.unanswered() {
			continue
		}
		call, own := inv.remote, other.local
		if inv.local != nil {
			call, own = other.remote, inv.local
		}
		if own.branch != nil { // the phone joins the invitations of a Call
			continue
		}
		call.withheld = call.withheld || inv.remote != nil
		if joins {
			go c.joinCrossing(call, own, c.cancelToJoin(own))
		} else if call.withheld {
			time.AfterFunc(crossingTime, func() { c.showCrossing(call) })
		}
		return
	}
}

// separate reports whether the invitation never merges with a call that crosses it.
func (inv *common) separate() bool {
	if inv.local != nil {
		return inv.local.adds != nil || inv.local.group != nil && inv.local.group.open
	}
	return inv.remote.neverMerges
}

// unanswered reports whether an outgoing invitation may still be canceled, or an incoming one only rings.
func (inv *common) unanswered() bool {
	if inv.local != nil {
		return inv.local.cancel == nil && inv.local.machine.State() <= invitation.LocalReceivedByRemote
	}
	return inv.remote.machine.State() == invitation.RemoteInvitationReceived && !inv.remote.replied
}

// cancelToJoin supersedes own and returns the waiter for the node's answer, or nil if it is too late for that. A
// group needs no waiter, because its call ends even if the node rejects its sends.
func (c *Client) cancelToJoin(own *LocalInvitation) *waiter {
	if !own.supersede() || own.group != nil {
		return nil
	}
	return c.addWaiter(own.cancel)
}

// supersede cancels l and the rest of its group in one step, so that no callee's accept is confirmed afterwards. It
// returns false if an accept of l was confirmed before.
func (l *LocalInvitation) supersede() bool {
	if l.withdraw(true) != invitation.OK {
		return false
	}
	if l.group != nil {
		l.answeredElsewhere = true
		l.group.cancelOthers(l)
	}
	return true
}

// joinCrossing waits until the outgoing invitation `own` is canceled and the rest of its group has ended without an
// accept. Then it accepts the incoming invitation `call`. The node's timers bound both steps.
func (c *Client) joinCrossing(call *RemoteInvitation, own *LocalInvitation, canceled *waiter) {
	ctx := context.Background()
	var err error
	if canceled != nil {
		_, err = c.awaitAnswer(ctx, canceled)
	}
	taken := false
	switch { // Wait fails only if the client is closed, and then Accept fails, too
	case own.group != nil:
		_ = own.group.Wait(ctx)
		taken = own.group.Accepted() != nil
	case err == nil || errors.Is(err, invitation.AlreadyEnd):
		_ = own.Wait(ctx)
	}
	if taken || own.State() != invitation.LocalCanceled || call.Accept(ctx, "") != nil {
		c.showCrossing(call)
		return
	}
	if call.Wait(ctx) == nil && call.State() == invitation.RemoteAccepted {
		c.mu.Lock()
		defer c.unlockAndFlush()
		eventBatches.add(&c.events, Event{Kind: crossingJoined, Local: own, Remote: call})
	}
}

// showCrossing passes a withheld call to the application, unless the call was answered or has ended.
func (c *Client) showCrossing(call *RemoteInvitation) {
	c.mu.Lock()
	defer c.unlockAndFlush()
	if call.withheld && call.unanswered() {
		call.withheld = false
		if p := c.readLazy().phone; p != nil {
			p.arrived(call)
		}
		c.showLate(call)
	}
}
