package client

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file helps to recover a node that has lost its state. A login has the client's reports, and the node asks for a
// single report with a Retell. The client then also repeats its sends. The application does not notice.

const (
	reportBurst       = 100 // reports sent at once; a node limits the rate of frames
	reportPause       = time.Second
	reportBatch       = 50              // reports after each pause
	maxLoginResponses = 32 << 10        // bytes of responses in a login's reports; a node limits a login's size
	recoveryTime      = 5 * time.Second // NOT_FOUND is not final for this long after the node asks for a report
)

// stateReport returns the report for a node that may have lost the invitation. It returns NoWord if there is nothing to
// report.
func (inv *common) stateReport() invitation.Word {
	switch {
	case inv.id().IsZero() || inv.expected():
		return invitation.Word{}
	case inv.local != nil:
		return inv.local.machine.Report(inv.remaining())
	default:
		return inv.remote.machine.Report(inv.remaining(), inv.remote.response)
	}
}

// remaining returns the time until the state times out, in the form that a report uses: 0 if the time is unknown, and
// the minimum if it has passed.
func (inv *common) remaining() time.Duration {
	if inv.deadline == 0 {
		return 0
	}
	return min(max(inv.deadline-inv.c.now(), time.Millisecond), invitation.MaxTimer)
}

// reportQueue has the invitations whose reports have not been sent yet. They are sent in batches.
type reportQueue struct {
	invitations []*common
	nextAt      time.Duration // when to send the next ones
}

func (c *Client) queueReports(invitations []*common) {
	switch {
	case len(invitations) > 0:
		c.writeLazy().unsentReports = &reportQueue{invitations: invitations}
	case c.readLazy().unsentReports != nil:
		c.lazy.unsentReports = nil
	}
}

// loginReports returns the reports for a login, and queues the reports that do not fit in it. They are sent after the
// Welcome. more is set if any report was queued.
func (c *Client) loginReports() (reports []invitation.Word, more bool) {
	c.trimEnded()
	var all, rest []*common
	for _, l := range [...]*list{&c.live, &c.ended} {
		for inv := l.first; inv != nil; inv = inv.next {
			all = append(all, inv)
		}
	}
	// The carrier may also cut the list to the node's frame size, so the most urgent reports come first.
	slices.SortStableFunc(all, func(a, b *common) int { return b.urgency() - a.urgency() })
	room := maxLoginResponses
	for _, inv := range all {
		switch w := inv.stateReport(); {
		case w.Kind == invitation.NoWord:
		case len(reports) == invitation.MaxLoginWords || len(w.Response) > room:
			rest = append(rest, inv)
		default:
			reports, room = append(reports, w), room-len(w.Response)
		}
	}
	c.queueReports(rest)
	return reports, len(rest) > 0
}

// deferReports queues the reports that the carrier has removed from the login, ahead of the reports that loginReports
// has queued. conn may be nil.
func (conn *connection) deferReports(reports []invitation.Word) {
	if conn == nil || len(reports) == 0 {
		return
	}
	c := conn.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.conn != conn {
		return
	}
	var rest []*common
	for i := range reports {
		if inv := c.byID.get(reports[i].ID); inv != nil {
			rest = append(rest, inv)
		}
	}
	if queued := c.readLazy().unsentReports; queued != nil {
		rest = append(rest, queued.invitations...)
	}
	c.queueReports(rest)
}

// urgency is 1 if the other side's outcome may depend on the report about inv, and otherwise 0.
func (inv *common) urgency() int {
	w := inv.stateReport()
	if w.Kind == invitation.WordConfirmed || w.Kind == invitation.WordAccepting || w.Remote == invitation.RemoteAccepted {
		return 1
	}
	return 0
}

// sendQueuedReports sends at most n queued reports, and schedules the others. It leaves out WordSent, because the node
// needs the whole send for such an invitation, and asks for it with a Retell.
func (c *Client) sendQueuedReports(n int) {
	t := c.readLazy().unsentReports
	if t == nil {
		return
	}
	n = min(n, len(t.invitations))
	for _, inv := range t.invitations[:n] {
		if w := inv.stateReport(); w.Kind != invitation.WordSent {
			c.sendReportNow(inv, w)
		}
	}
	if t.invitations = t.invitations[n:]; len(t.invitations) == 0 {
		c.lazy.unsentReports = nil
		c.freeLazy()
		return
	}
	t.nextAt = c.now() + reportPause
	c.armTimer(t.nextAt)
}

// sendReportNow sends a report without regard to minReportInterval, because the node has lost the earlier reports.
func (c *Client) sendReportNow(inv *common, w invitation.Word) {
	if w.Kind == invitation.NoWord {
		return
	}
	c.observeReport(inv, w)
	c.send(protocol.Up{Word: &w})
}

// receiveRetell handles the node's request for the state of one invitation.
func (c *Client) receiveRetell(r *protocol.Retell) {
	inv := c.byID.get(r.ID)
	switch {
	case inv == nil:
		c.receiveUnknownRetell(r)
		return
	case inv.side != r.Side:
		return
	case inv.local != nil && !inv.terminal():
		c.resumeSend(inv.local)
	default:
		c.sendReportNow(inv, inv.stateReport())
	}
	c.resendRequests(inv)
	if inv.list == &c.live {
		inv.recoveringSince, inv.awaitsNotice = max(c.now(), 1), true
		c.scheduleAudit()
	}
}

// receiveUnknownRetell answers for an invitation that the client does not keep. It sends the final report if the client
// remembers it. Otherwise it repeats the unanswered sends, because one of them may be this invitation.
func (c *Client) receiveUnknownRetell(r *protocol.Retell) {
	if w, ok := c.finalReports.find(r.ID, r.Side); ok {
		c.sendReport(nil, w)
		return
	}
	if r.Side != invitation.Caller {
		return
	}
	for _, p := range c.sortedPending() {
		if p.call.Request == protocol.Send && p.call.Resumed == nil {
			c.resend(p)
		}
	}
}

// resumeSend restores an outgoing invitation on the node: it sends the invitation with its state, and what was
// confirmed.
func (c *Client) resumeSend(l *LocalInvitation) {
	if p := l.resumedSend; p != nil {
		p.interval = minRetryInterval
		c.resend(p)
	} else {
		p = &pending{inv: &l.common, call: l.newSend()}
		p.call.Resumed = l.resumed()
		l.resumedSend = p
		c.startRequest(p)
	}
	if w := l.machine.Word(); w.Kind == invitation.WordConfirmed {
		c.sendReportNow(&l.common, w)
	}
}

// recoveryReport returns the report to send instead of w. A node that repeats an offer may have lost the time at which
// ringing began, or an accept that it had recorded. In that case the report includes that time or that accept.
func (c *Client) recoveryReport(inv *common, w invitation.Word) invitation.Word {
	switch {
	case w.Kind != invitation.WordSeen || inv.remote == nil:
		return w
	case inv.remote.machine.State() != invitation.RemoteAcceptSentToLocal && inv.reported == invitation.NoWord:
		return w // the first report
	case inv.remote.machine.State() != invitation.RemoteAcceptSentToLocal:
		return inv.stateReport()
	}
	for p := range c.pending.all {
		if p.inv == inv && p.call.Request == protocol.Accept {
			return w // the accept is unanswered, so resend repeats it
		}
	}
	return inv.stateReport()
}

// resendState reports inv again to a node that asked for it and still does not know it.
func (c *Client) resendState(inv *common) {
	if inv.local != nil {
		c.resumeSend(inv.local)
		return
	}
	c.sendReportNow(inv, inv.stateReport())
}

// resendRequests repeats the unanswered requests about inv.
func (c *Client) resendRequests(inv *common) {
	var requests []*pending // only these are sorted, because a node may ask about each of thousands of invitations
	for p := range c.pending.all {
		if p.inv == inv && p.call.Request != protocol.Send && p.call.Request != protocol.Query {
			requests = append(requests, p)
		}
	}
	for _, p := range oldestFirst(requests) {
		p.interval = minRetryInterval
		c.resend(p)
	}
}

// receiveResumedAnswer handles the answer to resumeSend's request. An error does not end the invitation, because a
// notice or a Retell follows, or the audit finds the outcome.
func (c *Client) receiveResumedAnswer(p *pending, a *protocol.Answer) {
	inv := p.inv
	c.resolve(p, nil)
	if n := a.Notice; n != nil && n.Side == invitation.Caller && n.ID == inv.id() && n.Local != invitation.LocalIdle {
		c.receiveNotice(n)
		return
	}
	if inv.list == &c.live {
		inv.awaitsNotice = true
		c.scheduleAudit()
	}
}

// ignoreNotFound reports whether a NOT_FOUND for inv should be ignored. The first such answer may be premature, because
// after a partition a node is slow to learn about invitations that were sent during the partition.
func (c *Client) ignoreNotFound(inv *common) bool {
	if inv.list == &c.live && (inv.recoveringSince == 0 || c.now()-inv.recoveringSince > recoveryTime+maxRetryInterval) {
		inv.recoveringSince = max(c.now(), 1)
	}
	return c.recovering(inv)
}

// recovering reports whether the node may still be learning of inv.
func (c *Client) recovering(inv *common) bool {
	return inv.list == &c.live && inv.recoveringSince != 0 && c.now()-inv.recoveringSince < recoveryTime
}
