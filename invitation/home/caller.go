package home

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// The messages between an invitation and the caller's device.

// report handles a report of the device.
func (v *Invitation) report(w *invitation.Word) {
	switch w.Kind {
	case invitation.WordConfirmed:
		v.confirm(w.Named)
	case invitation.WordDone:
		v.facts.Merge(&facts.Facts{CallerEnd: w.Local})
	default:
	}
}

// request handles a request of the device's user. senders is set if the home has not counted a send for the send rate.
func (v *Invitation) request(s *Step, call *invitation.Call, senders *Senders) {
	f, d := &v.facts, &v.display
	a := invitation.Answer{ID: v.id}
	switch call.Request {
	case invitation.Send:
		if f.Invite == nil {
			v.send(s.Now, call)
			if senders != nil {
				v.writeClaims().senders = senders
			}
		} else if again := (invitation.Terms{Callee: call.Callee, Content: call.Content, ChannelID: call.ChannelID}); !again.Repeats(f.Invite) {
			reject(s, v.caller.Conn, call, invitation.Answer{Error: invitation.AlreadySent})
			return
		}
		d.addPending(call)
		return
	case invitation.Cancel:
		if f.Cancel == invitation.NoReason && v.state.Stage < invitation.Ended {
			f.Cancel, d.firstID = invitation.CallerCanceled, call.RequestID
			if call.Elsewhere {
				f.Cancel = invitation.AnsweredElsewhere
			}
		}
		if f.Invite == nil || d.isRepeat(call) {
			d.addPending(call)
			return
		}
		a.Error = invitation.AlreadyEnd
	case invitation.Query:
		if f.Invite == nil { // answered once the device has sent it again
			d.addPending(call)
			return
		}
	default:
		reject(s, v.caller.Conn, call, invitation.Answer{Error: invitation.NotFound})
		return
	}
	n := v.notice(s.Now)
	a.Notice = &n
	reject(s, v.caller.Conn, call, a)
}

// send initializes the invitation. If the device sent it to a lost node before, the recipients are asked for their
// state first.
func (v *Invitation) send(now Time, call *invitation.Call) {
	f, d, t := &v.facts, v.caller.Device, call.Timers.Or(v.config.Timers)
	f.Invite = &invitation.Terms{
		ID: v.id, Caller: d.User, Device: d.Name, Callee: call.Callee, Content: call.Content, ChannelID: call.ChannelID,
		Timers: t, Group: call.Group,
		Important: call.Important,
	}
	v.begun, v.retry = now, retry{}
	f.Deadlines[invitation.Offering] = now.Add(t.NoResponse)
	r := call.Resumed
	if v.sentHere = r == nil && len(f.Recipients) == 0; v.sentHere {
		return
	}
	if r == nil { // the callee's side knows it already
		r = new(invitation.Resumed)
	}
	if skipRecovery {
		f.Cancel = invitation.CallerGone
		return
	}
	v.callee = callee{unconfirmed: true}
	v.askUntil, v.retry = now.Add(askTime), retry{at: now}
	v.confirm(r.Confirmed)
	switch {
	case r.Remaining == 0:
	case r.Local == invitation.LocalSentToRemote:
		f.Deadlines[invitation.Offering] = now.Add(min(r.Remaining, t.NoResponse))
	case r.Local == invitation.LocalReceivedByRemote:
		f.Deadlines[invitation.Ringing], v.writeClaims().rang = now.Add(min(r.Remaining, t.Expire)), true
	}
	if r.Local != invitation.LocalReceivedByRemote {
		v.askUntil = min(v.askUntil, max(f.Deadlines[invitation.Offering], now.Add(leastAskTime)))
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
func (v *Invitation) notice(now Time) invitation.Notice {
	n := v.facts.Notice(v.state, invitation.Caller, "", now)
	n.Settled = v.settled
	n.CalleeOffline = n.Local == invitation.LocalSentToRemote && v.calleeOffline()
	switch claimed := v.readClaims().confirmed; { // for the device its own claim holds
	case claimed == "":
	case !n.Local.Terminal():
		n.Local, n.Confirm, n.Remaining, n.CalleeOffline = invitation.LocalReceivedByRemote, claimed, 0, false
	case !v.awaitsAccept():
		n.Verdict = true
		if n.Reason == invitation.OutcomeForgotten {
			n.Reason = invitation.CalleeLost
		}
	}
	return n
}

// show sends the device the current state, and the answers to its requests.
func (v *Invitation) show(s *Step) {
	conn := v.connection()
	if conn == 0 {
		return
	}
	n := v.notice(s.Now)
	v.display.answer(s, conn, &n, func(request invitation.Request) (invitation.CallError, bool) {
		if request == invitation.Send {
			return invitation.OK, v.admitted
		}
		if request == invitation.Query || v.state.Stage == invitation.Ended && v.state.Outcome == invitation.Canceled {
			return invitation.OK, true
		}
		return invitation.AlreadyEnd, v.state.Stage >= invitation.Confirmed
	})
	if v.admitted { // the device learns the invitation's id from the answer to its send
		v.display.show(s, conn, &n)
	}
}

// maxAnswerDelay is how long the answer to a send waits for the directory and the recipients.
const maxAnswerDelay = 300 * time.Millisecond

// canAnswerSend reports whether the send can be answered: the callee's side has replied, or is slow. Until then the
// send can be rejected because the callee has too many invitations.
func (v *Invitation) canAnswerSend(now Time) bool {
	return now >= v.begun.Add(maxAnswerDelay) || !v.calleeSilent()
}

// awaitInvite asks the caller's device to repeat its send, as the home that had the invitation is lost.
func (v *Invitation) awaitInvite(s *Step) {
	conn := v.connection()
	ended, n := v.facts.CallerEnd != invitation.LocalIdle, invitation.ForgottenNotice(v.id, invitation.Caller)
	v.closed = v.begun.Add(v.config.Timers.Grace) <= s.Now
	v.display.answer(s, conn, &n, func(invitation.Request) (invitation.CallError, bool) {
		return invitation.AlreadyEnd, ended || v.closed
	})
	if v.closed {
		s.toDevice(conn, &invitation.Down{Notice: &n})
		return
	}
	if ended {
		v.retry = retry{}
	} else if v.retry.at <= s.Now {
		v.retry.at = s.Now.Add(time.Second)
		s.toDevice(conn, &invitation.Down{Retell: &invitation.Retell{ID: v.id, Side: invitation.Caller}})
	}
}

// rejectSend rejects the send because the callee has too many incoming invitations.
func (v *Invitation) rejectSend(s *Step) {
	for i, request := range v.display.requests {
		if request == invitation.NoRequest {
			continue
		}
		s.toDevice(v.connection(), &invitation.Down{Answer: &invitation.Answer{
			Request: request, RequestID: v.display.requestIDs[i], ID: v.id, Error: invitation.LimitExceeded,
			Refusal: &invitation.Refusal{Cause: invitation.IncomingLimit},
		}})
	}
	v.closed, v.rejected = true, true
}
