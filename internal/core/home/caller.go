package home

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file has the messages between an invitation and the caller's device.

// report handles a report from the device.
func (v *Invitation) report(w *invitation.Word) {
	switch w.Kind {
	case invitation.WordConfirmed:
		v.confirm(w.Named)
	case invitation.WordDone:
		v.facts.Merge(&facts.Facts{CallerEnd: w.Local})
	default:
	}
}

// request handles a request of the device's user.
func (v *Invitation) request(s *Step, m *ToInvitation) {
	switch call := m.FromDevice.Call; call.Request {
	case protocol.Send:
		v.requestSend(s, m)
	case protocol.Cancel:
		v.requestCancel(s, call)
	case protocol.Query:
		if v.facts.Invite == nil { // the query is answered once the device has repeated its send
			v.exchange.addPending(call)
			return
		}
		v.answerWithNotice(s, call, invitation.OK)
	default:
		answerNow(s, v.caller.Conn, call, protocol.Answer{Error: invitation.NotFound})
	}
}

// requestSend handles the first send, or a repetition, which must have the same terms. show answers it.
func (v *Invitation) requestSend(s *Step, m *ToInvitation) {
	call := m.FromDevice.Call
	terms := protocol.Terms{Callee: call.Callee, Content: call.Content, ChannelID: call.ChannelID}
	switch {
	case v.facts.Invite == nil:
		v.send(s.Now, call, cmp.Or(call.Direction.OrZero().Caller, call.Profile.Clean(), m.profile.OrZero()))
		if m.senders != nil {
			v.writeClaims().senders = m.senders
			v.config = m.config
		}
	case !terms.Repeats(v.facts.Invite):
		answerNow(s, v.caller.Conn, call, protocol.Answer{Error: invitation.AlreadySent})
		return
	}
	v.exchange.addPending(call)
}

// requestCancel records a cancel. decide finds out whether it is in time, and show answers it.
func (v *Invitation) requestCancel(s *Step, call *protocol.Call) {
	f := &v.facts
	if f.Cancel == invitation.NoReason && v.state.Stage < protocol.Ended {
		f.Cancel = invitation.CallerCanceled
		if call.Elsewhere {
			f.Cancel = invitation.AnsweredElsewhere
		}
		v.exchange.firstID = call.RequestID
	}
	if f.Invite == nil || v.exchange.isRepeat(call) {
		v.exchange.addPending(call)
		return
	}
	v.answerWithNotice(s, call, invitation.AlreadyEnd)
}

// Stop cancels the invitation on behalf of the back end, and reports whether it was live and not yet canceled. A
// confirm outranks this cancel like any other. The next input or Update acts on it.
func (v *Invitation) Stop() bool {
	if v.facts.Cancel != invitation.NoReason || v.state.Stage == protocol.Ended {
		return false
	}
	v.facts.Cancel = invitation.CallerCanceled
	return true
}

// answerWithNotice answers a request at once, with the current state.
func (v *Invitation) answerWithNotice(s *Step, call *protocol.Call, err invitation.CallError) {
	n := v.notice(s.Now)
	answerNow(s, v.caller.Conn, call, protocol.Answer{ID: v.id, Error: err, Notice: &n})
}

// send initializes the invitation from the device's send.
func (v *Invitation) send(now Time, call *protocol.Call, profile invitation.Profile) {
	f := &v.facts
	f.Invite = &protocol.Terms{
		ID:             v.id,
		Caller:         v.caller.Device.User,
		Device:         v.caller.Device.Name,
		Callee:         call.Callee,
		Content:        call.Content,
		ChannelID:      call.ChannelID,
		Timers:         call.Timers.Or(v.config.Timers),
		Group:          call.Group,
		Important:      call.Important,
		Video:          call.Video,
		MaxTalkSeconds: call.MaxTalkSeconds,
		Tag:            call.Tag,
		Conference:     call.Conference,
		Profile:        profile,
		Adds:           call.Adds,
		Direction:      call.Direction,
	}
	f.Deadlines[protocol.Offering] = now.Add(f.Invite.Timers.NoResponse)
	v.begun = now
	v.retry = retry{}
	v.sentHere = call.Resumed == nil && len(f.Recipients) == 0
	switch {
	case v.sentHere:
	case skipRecovery:
		f.Cancel = invitation.CallerGone
	case call.Resumed == nil: // the device sends it as new, but the callee's side already knows it
		v.resume(now, &protocol.Resumed{})
	default:
		v.resume(now, call.Resumed)
	}
}

// resume continues an invitation that the device first sent to another node, from the state r that the device reports.
// The invitation asks the recipients' homes for their facts before it decides anything.
func (v *Invitation) resume(now Time, r *protocol.Resumed) {
	f, t := &v.facts, &v.facts.Invite.Timers
	v.callee = callee{unconfirmed: true}
	v.askUntil = now.Add(askTime)
	v.retry = retry{at: now}
	v.confirm(r.Confirmed)
	v.timesLost = r.Confirmed != ""
	switch {
	case r.Remaining == 0:
	case r.Local == invitation.LocalSentToRemote:
		f.Deadlines[protocol.Offering] = now.Add(min(r.Remaining, t.NoResponse))
	case r.Local == invitation.LocalReceivedByRemote:
		f.Deadlines[protocol.Ringing] = now.Add(min(r.Remaining, t.Expire))
		v.writeClaims().rang = true
	}
	if r.Local != invitation.LocalReceivedByRemote {
		v.askUntil = min(v.askUntil, max(f.Deadlines[protocol.Offering], now.Add(leastAskTime)))
	}
}

// connection returns the device's connection, 0 if it has none.
func (v *Invitation) connection() uint64 {
	if v.facts.Caller.Lost {
		return 0
	}
	return v.caller.Conn
}

// notice returns the current state for the device.
func (v *Invitation) notice(now Time) protocol.Notice {
	n := v.facts.Notice(v.state, invitation.Caller, "", now)
	n.Settled = v.settled
	n.CalleeOffline = n.Local == invitation.LocalSentToRemote && v.calleeOffline()
	if v.facts.Invite.Direction.OrZero().Wakeable { // for an address, offline means that no push can wake the callee
		n.CalleeOffline = false
	}
	switch claimed := v.readClaims().confirmed; { // the device has confirmed, whatever the facts say
	case claimed == "":
	case !n.Local.Terminal():
		n.Local = invitation.LocalReceivedByRemote
		n.Confirm = claimed
		n.Remaining = 0
		n.CalleeOffline = false
	case !v.awaitsAccept():
		n.Verdict = true
		if n.Reason == invitation.OutcomeForgotten {
			n.Reason = invitation.CalleeLost
		}
	}
	v.keepSentOutcome(&n)
	return n
}

// keepSentOutcome makes a notice repeat the outcome that the device has taken on this connection. Late facts can still
// change the state of an ended invitation, but a device keeps its first outcome.
func (v *Invitation) keepSentOutcome(n *protocol.Notice) {
	sent := &v.exchange.last
	if !sent.local.Terminal() || sent.local == n.Local {
		return
	}
	if reported := v.facts.CallerEnd; reported != invitation.LocalIdle && reported != sent.local {
		return // the device has another outcome from an earlier connection
	}
	confirmed := v.facts.Confirmed != "" || v.readClaims().confirmed != ""
	if confirmed && !sent.verdict {
		return // a device that has confirmed an accept takes only a verdict
	}
	n.Local = sent.local
	n.Code = sent.code
	n.Reason = sent.reason
	n.Verdict = sent.verdict
	n.Confirm = ""
	n.Remaining = 0
	if !sent.hasResponse {
		n.Response = ""
	}
}

// show sends the current state and the answers to its requests to the device.
func (v *Invitation) show(s *Step) {
	conn := v.connection()
	if conn == 0 {
		return
	}
	n := v.notice(s.Now)
	if v.state.Stage == protocol.Accepting && v.readClaims().confirmed == "" {
		v.exchange.askedConfirm = true
	}
	v.exchange.answer(s, conn, &n, func(request protocol.Request) (invitation.CallError, bool) {
		switch {
		case request == protocol.Send:
			return invitation.OK, v.admitted
		case request == protocol.Query:
			return invitation.OK, true
		case n.Local == invitation.LocalCanceled: // the request is a cancel, and it was in time
			return invitation.OK, true
		}
		return invitation.AlreadyEnd, v.state.Stage >= protocol.Confirmed
	})
	if v.admitted { // the device learns the invitation's id from the answer to its send
		v.exchange.show(s, conn, &n)
	}
}

// maxAnswerDelay is how long the answer to a send waits for the directory and the recipients.
const maxAnswerDelay = 300 * time.Millisecond

// canAnswerSend reports whether the send can be answered, which is when the callee's side has replied or has taken too
// long. Until then the send can be rejected because the callee has too many invitations.
func (v *Invitation) canAnswerSend(now Time) bool {
	return now >= v.begun.Add(maxAnswerDelay) || !v.calleeSilent()
}

// awaitInvite asks the caller's device to repeat its send. The device has reported an invitation that this node does
// not have, because it was sent to another node.
func (v *Invitation) awaitInvite(s *Step) {
	conn := v.connection()
	ended := v.facts.CallerEnd != invitation.LocalIdle
	n := protocol.ForgottenNotice(v.id, invitation.Caller)
	v.closed = v.begun.Add(v.config.Timers.Grace) <= s.Now
	v.exchange.answer(s, conn, &n, func(protocol.Request) (invitation.CallError, bool) {
		return invitation.AlreadyEnd, ended || v.closed
	})
	if v.closed {
		s.toDevice(conn, &protocol.Down{Notice: &n})
		return
	}
	if ended {
		v.retry = retry{}
	} else if v.retry.at <= s.Now {
		v.retry.at = s.Now.Add(time.Second)
		s.toDevice(conn, &protocol.Down{Retell: &protocol.Retell{ID: v.id, Side: invitation.Caller}})
	}
}

// rejectSend rejects the send because the callee has too many incoming invitations.
func (v *Invitation) rejectSend(s *Step) {
	attempt := v.facts.Invite.Attempt(invitation.LimitExceeded, invitation.IncomingLimit.Refusal())
	for _, r := range v.exchange.requests {
		if !r.pending {
			continue
		}
		s.reject(v.connection(), &protocol.Answer{
			Request: r.kind, RequestID: r.id, ID: v.id, Error: attempt.Error, Refusal: attempt.Refusal,
		}, attempt)
	}
	v.closed = true
	v.rejected = true
}
