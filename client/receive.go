package client

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/invitation"
)

// applyOutput does what inv's machine asked for.
func (c *Client) applyOutput(inv *common, out device.Output) {
	c.register(inv)
	if inv.expected() {
		out.Word = invitation.Word{}
		if inv.terminal() {
			inv.remote.stopExpecting()
		}
	}
	if out.Word.Kind != invitation.NoWord {
		c.sendReport(inv, c.recoveryReport(inv, out.Word))
	}
	if out.Word.Kind == invitation.WordConfirmed && inv.local.group != nil && !inv.local.group.open {
		inv.local.group.cancelOthers(inv.local)
	}
	if out.Request == protocol.Cancel {
		c.sendDeferredCancel(inv)
	}
	if out.Event != device.NoEvent {
		c.emit(inv, out.Event)
	}
	if inv.list == &c.live && inv.terminal() {
		c.resolveDeferredCancel(inv)
		c.moveToEnded(inv)
		c.scheduleRefusalCheck(inv)
		c.signalProgress()
	}
	if out.Event.Terminal() && inv.local != nil && inv.local.group != nil {
		inv.local.group.ended(inv.local)
	}
	if inv.list == &c.ended && inv.machine().Settled() {
		c.forget(inv)
	}
	c.followInvitation(inv)
}

// minReportInterval is the minimum time between equal reports on the same connection. An answer and a notice often ask
// for the same report at the same time. A node that missed the report asks again after a longer time than this.
const minReportInterval = 250 * time.Millisecond

// sendReport sends w, the report on inv. inv is nil for an invitation that the client does not keep.
func (c *Client) sendReport(inv *common, w invitation.Word) {
	if inv == nil {
		c.observeReport(nil, w)
		c.send(protocol.Up{Word: &w})
		return
	}
	now := c.now()
	if inv.reported == w.Kind && inv.reportedOn == c.dials && now-inv.reportedAt < minReportInterval {
		return
	}
	inv.reported, inv.reportedOn, inv.reportedAt = w.Kind, c.dials, now
	c.observeReport(inv, w)
	c.send(protocol.Up{Word: &w})
}

func (c *Client) observeReport(inv *common, w invitation.Word) {
	if c.options.observer != nil {
		c.observe(inv, observation{Step: clienthook.StepWord, Word: w, ID: w.ID, Side: w.Side})
	}
}

// receiveNotice handles a notice that the node sent by itself.
func (c *Client) receiveNotice(n *protocol.Notice) {
	inv := c.byID.get(n.ID)
	if c.options.observer != nil {
		c.observe(inv, observation{Step: clienthook.StepNoticed, Notice: n})
	}
	switch {
	case inv != nil && inv.side == n.Side && inv.expected():
		inv.remote.receiveExpected(n)
	case inv != nil && inv.side == n.Side:
		c.observeViolation(inv, inv.violation(n), n)
		c.applyNotice(inv, n)
	case inv != nil: // a faulty node sent the other side's notice
	case n.Side == invitation.Callee:
		c.receiveOffer(n)
	case n.Side == invitation.Caller:
		c.receiveUnknownLocal(n)
	}
}

// applyNotice steps inv's machine, and updates what depends on its state.
func (c *Client) applyNotice(inv *common, n *protocol.Notice) {
	inv.awaitsNotice = false
	inv.relayOnly = inv.relayOnly || n.RelayOnly
	if n.PeerProfile != (invitation.Profile{}) && n.PeerProfile != inv.peerProfile.OrZero() {
		inv.peerProfile = new(n.PeerProfile)
	}
	out := inv.machine().Notice(n)
	if n.Settled && inv.machine().Settled() {
		out.Word = invitation.Word{} // the node waits for no report
	}
	if inv.machine().Current(n) {
		switch now := c.now(); {
		case n.Remaining > 0 && inv.remote != nil && inv.deadline != 0: // a repeated offer does not prolong the ringing
			inv.deadline = min(inv.deadline, now+n.Remaining)
		case n.Remaining > 0:
			inv.deadline = now + n.Remaining
		case inv.deadline > now: // a deadline that has passed stays: the node is about to end the invitation
			inv.deadline = 0
		}
	}
	if inv.local != nil {
		inv.local.updateCalleeOffline(n)
	}
	c.applyOutput(inv, out)
	c.scheduleRingCheck(inv)
}

// receiveOffer handles a notice of an incoming invitation that the client does not know.
func (c *Client) receiveOffer(n *protocol.Notice) {
	if w, ok := c.finalReports.find(n.ID, invitation.Callee); ok {
		if !n.Remote.Terminal() {
			c.observeViolation(nil, clienthook.OfferAfterEnd, n)
		}
		if !n.Settled {
			c.sendReport(nil, w)
		}
		return
	}
	if n.Remote != invitation.RemoteIdle && n.Remote != invitation.RemoteInvitationReceived {
		kept := c.dropKeptOffer(n.ID)
		if n.Settled {
			if n.Reason == invitation.CalleeBusy {
				c.emitTurnedAway(n)
			}
			return
		}
		if !kept {
			c.observeViolation(nil, clienthook.UnshownEnding, n)
		}
		var unshown device.Remote
		report := unshown.Notice(n).Word
		c.rememberReport(report) // after this report the device must not show it
		c.sendReport(nil, report)
		return
	}
	c.admitOffer(n, c.mustKeepOffers())
}

// admitOffer shows a new offer if the client can take it. With keep, it keeps the offer for later instead.
func (c *Client) admitOffer(n *protocol.Notice, keep bool) {
	if keep || c.loggingOut || n.ID.IsZero() || !c.hasRoom() {
		if keep {
			c.keepOffer(n)
		}
		if c.options.observer != nil {
			c.observe(nil, observation{Step: clienthook.StepIgnored, Notice: n})
		}
		return
	}
	r := newRemote(c, n)
	c.live.push(&r.common)
	c.findCrossing(&r.common)
	c.applyNotice(&r.common, n)
	if p := c.readLazy().phone; p != nil {
		p.arrived(r)
	}
}

// receiveUnknownLocal handles a notice of an invitation that this device sent and the client does not know. Either an
// earlier process with the same device id sent it, or the client has dropped it. The client acknowledges the
// invitation's outcome, because the node would otherwise repeat it for the whole linger. If a send is unanswered, the
// notice may be about that send.
func (c *Client) receiveUnknownLocal(n *protocol.Notice) {
	if n.Settled || n.ID.IsZero() {
		return
	}
	if w, ok := c.finalReports.find(n.ID, invitation.Caller); ok {
		c.sendReport(nil, w)
		return
	}
	if !c.resendSends() && n.Local.Terminal() {
		c.sendReport(nil, invitation.Word{ID: n.ID, Side: invitation.Caller, Kind: invitation.WordDone, Local: n.Local})
	}
}

// resendSends repeats the unanswered sends, and reports whether there are any.
func (c *Client) resendSends() bool {
	found := false
	for _, p := range c.sortedPending() {
		if p.call.Request != protocol.Send || p.call.Resumed != nil {
			continue
		}
		found = true
		if c.now()-p.sentAt >= minReportInterval {
			c.resend(p)
		}
	}
	return found
}

// receiveAnswer handles the answer to a request.
func (c *Client) receiveAnswer(a *protocol.Answer) {
	p := c.pending.get(a.RequestID)
	if p == nil || a.RequestID != p.call.RequestID {
		return // a second answer to a request that was sent twice
	}
	if c.options.observer != nil && p.call.Resumed == nil {
		c.observe(p.inv, observation{
			Step: clienthook.StepAnswered, Request: p.call.Request, Err: callError(a.Error, a.RetryAfter, a.Refusal),
			Notice: a.Notice,
		})
	}
	if p.retryable(a.Error) {
		c.retryLater(p, a)
		return
	}
	switch {
	case p.call.Resumed != nil:
		c.receiveResumedAnswer(p, a)
	case p.call.Request == protocol.Send:
		c.receiveSendAnswer(p, a)
	case p.inv != nil:
		c.receiveInvitationAnswer(p, a)
	default:
		unknown := a.Error == invitation.NotFound || a.Error == invitation.OK && a.Notice == nil
		if inv := c.byID.get(p.call.ID); unknown && inv != nil && c.ignoreNotFound(inv) {
			c.resendState(inv)
			p.retryAt = c.now() + minRetryInterval
			c.armTimer(p.retryAt)
			return
		}
		if a.Notice != nil {
			for w := p.waiters; w != nil; w = w.next {
				w.notice = a.Notice
			}
		}
		c.resolve(p, callError(a.Error, a.RetryAfter, a.Refusal))
	}
}

// retryable reports whether to repeat a request that was answered with err. A user cannot withdraw a cancel, accept or
// refuse, so these are repeated. A send or a query is repeated only on UNAVAILABLE, and while a method waits for it.
func (p *pending) retryable(err invitation.CallError) bool {
	takenBack := p.call.Request == protocol.Send && p.call.Resumed == nil ||
		p.call.Request == protocol.Query && p.inv == nil
	if takenBack {
		return err == invitation.Unavailable && p.waiters != nil
	}
	return err == invitation.Unavailable || err == invitation.LimitExceeded
}

// receiveSendAnswer handles the answer to a send.
func (c *Client) receiveSendAnswer(p *pending, a *protocol.Answer) {
	inv, code := p.inv, a.Error
	if code == invitation.OK && a.ID.IsZero() {
		code = invitation.AlreadyEnd // OK without an id: no notice can follow
	}
	hasNotice := a.Notice != nil && a.Notice.Side == invitation.Caller && !a.Notice.ID.IsZero()
	if hasNotice && a.Notice.Peer != "" && a.Notice.Peer != inv.peer {
		hasNotice, code = false, invitation.AlreadySent // the key is another invitation's
	}
	switch {
	case hasNotice && (a.Notice.Local.Terminal() || code == invitation.OK && a.Notice.Local != invitation.LocalIdle):
		c.applyNotice(inv, a.Notice)
	case code == invitation.OK:
		c.applyNotice(inv, &protocol.Notice{
			ID: a.ID, Side: invitation.Caller, Peer: inv.peer, Local: invitation.LocalSentToRemote,
		})
	}
	awaited := p.waiters != nil
	if code != invitation.OK {
		inv.local.noteAddress(a.Address, awaited)
		c.applyOutput(inv, inv.machine().Rejected(code))
		c.dropUnsent(inv)
	}
	err := callError(code, a.RetryAfter, a.Refusal)
	c.resolve(p, err)
	if err != nil && !awaited && !inv.terminal() {
		c.emitRejected(inv, err)
	}
}

// receiveInvitationAnswer handles the answer to a request about an invitation that has an id.
func (c *Client) receiveInvitationAnswer(p *pending, a *protocol.Answer) {
	inv, code := p.inv, a.Error
	switch {
	case code == invitation.AlreadyEnd && p.call.Request == protocol.Query && c.ignoreNotFound(inv):
		// The notice with the outcome may still arrive.
		c.resolve(p, nil)
		inv.awaitsNotice = true
		c.scheduleAudit()
		return
	case code != invitation.NotFound:
	case inv.terminal():
		code = invitation.AlreadyEnd // it was settled, and the node has dropped it
	case p.call.Request == protocol.Query && c.ignoreNotFound(inv):
		c.resolve(p, nil)
		c.resendState(inv)
		inv.awaitsNotice = true
		c.scheduleAudit()
		return
	case c.recovering(inv):
		c.retryLater(p, a)
		return
	}
	if n := a.Notice; n != nil && n.Side == inv.side && n.ID == inv.id() {
		c.applyNotice(inv, n)
	}
	over := code == invitation.AlreadyEnd || code == invitation.NotFound
	if code == invitation.AlreadyEnd && inv.terminal() && p.call.Request != protocol.Cancel &&
		p.call.Request != protocol.Query {
		code = inv.impliedAnswer(p.call.Request) // the node has dropped the invitation, and with it the first answer
	}
	switch {
	case p.call.Request == protocol.Query && over && inv.list == &c.live:
		c.applyOutput(inv, inv.machine().Forget()) // no notice with the outcome came
	case p.call.Request == protocol.Query:
	case code != invitation.OK:
		c.applyOutput(inv, inv.machine().Rejected(code))
	}
	if over && inv.list == &c.live { // the outcome should follow; query if it does not
		inv.awaitsNotice = true
		c.scheduleAudit()
	}
	err, awaited := callError(code, a.RetryAfter, a.Refusal), p.waiters != nil
	c.resolve(p, err)
	if err != nil && !awaited && !inv.terminal() && p.call.Request != protocol.Query && !p.call.Elsewhere {
		c.emitRejected(inv, err)
	}
}

// dropUnsent removes an invitation whose send was rejected from the live list, unless it has ended. The invitation may
// then be sent again.
func (c *Client) dropUnsent(inv *common) {
	if inv.list != &c.live || inv.terminal() {
		return
	}
	c.live.remove(inv)
	inv.slept, inv.local.overdue = 0, false
	if p := inv.local.cancel; p != nil {
		c.resolve(p, invitation.NotStarted)
	}
	if g := inv.local.group; g != nil {
		g.drop(inv.local)
		g.settle()
	}
	c.followInvitation(inv)
}
