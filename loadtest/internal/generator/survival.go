package generator

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/internal/load/judge/observed"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
)

// survival holds the values that both sides were told and that must not change when nodes are lost (docs/spec.md §7,
// P6): the invitation's id, content and deadlines.
type survival struct {
	id        invitation.ID
	deadlines []deadline
	withheld  []clienthook.Violation // events that the client withheld from its application
}

// deadline is a deadline that a side received.
type deadline struct {
	at      time.Time
	side    invitation.Side
	ringing bool // the caller was told the ringing deadline; a callee's deadline may be that or an earlier one
	ends    time.Time
}

// maxDeadlines limits how many deadlines of one call are kept.
const maxDeadlines = 256

// noteSurvival records the id, content and deadline in an observation.
func (h *history) noteSurvival(side invitation.Side, o inspect.Observation) {
	s := &h.survival
	switch {
	case o.ID == (invitation.ID{}):
	case s.id == (invitation.ID{}):
		s.id = o.ID
	case s.id != o.ID:
		h.violate(judge.P6, "it is %v for the %v, and was %v", o.ID, side, s.id)
		s.id = o.ID // report each change once
	}
	n := o.Notice
	if n == nil || o.Step != clienthook.StepNoticed && o.Step != clienthook.StepAnswered {
		return
	}
	if side == invitation.Callee && n.Content != "" && n.Content != h.content {
		h.violate(judge.P6, "the callee was told another content, %q", n.Content)
	}
	live := n.Local == invitation.LocalSentToRemote || n.Local == invitation.LocalReceivedByRemote
	if side == invitation.Callee {
		live = n.Remote == invitation.RemoteInvitationReceived
	}
	// After the accept, the deadline may be the end of the accept window. A device that reconnects after the deadline is
	// told that 1 ms remains, until it learns the outcome. Neither value is recorded.
	if live && n.Remaining > time.Millisecond && h.acceptRequested.IsZero() && len(s.deadlines) < maxDeadlines {
		s.deadlines = append(s.deadlines, deadline{
			at: o.At, side: side, ringing: n.Local == invitation.LocalReceivedByRemote, ends: o.At.Add(n.Remaining),
		})
	}
}

// judgeSurvival checks that the deadline never changed. A message that was delayed by a fault may name a deadline that
// is too late.
func (h *history) judgeSurvival(cond conditions) {
	least := h.sentAt.Add(min(h.timers.NoResponse, h.timers.Expire))
	undelivered := later(h.sentAt, h.sendAnswered).Add(h.timers.NoResponse)
	for _, t := range h.survival.deadlines {
		from, until := least, undelivered
		ring := later(h.offeredAt, h.ringingAt).Add(h.timers.Expire)
		switch {
		case t.side == invitation.Caller && t.ringing && !h.offeredAt.IsZero():
			from, until = h.offeredAt.Add(h.timers.Expire), ring
		case t.side == invitation.Callee && !h.offeredAt.IsZero():
			until = later(until, ring)
		default:
		}
		tolerance := slack + cond.late
		switch {
		case t.ends.Before(from.Add(-tolerance)):
			h.violate(judge.P6, "the %v was told that it ends %v before its deadline", t.side, from.Sub(t.ends))
			return
		case t.ends.After(until.Add(tolerance)) && cond.calm(t.at):
			h.violate(judge.P6, "the %v was told that it ends %v after its deadline", t.side, t.ends.Sub(until))
			return
		}
	}
}

// expiredInFault reports whether a timer expired while the nodes recovered from a fault, so that nobody could answer in
// time. It returns false if a refuse or cancel was answered before the fault, because that request has won.
func (h *history) expiredInFault(reason invitation.Reason, cond conditions) bool {
	from, until, limit := h.timer(reason)
	if from.IsZero() {
		return false
	}
	for i := range cond.faults {
		f := cond.faults[i]
		if !h.endAnswered.IsZero() && h.endAnswered.Add(slack).Before(f.Begin()) {
			continue
		}
		if cond.separates(f) && !f.Begin().After(until.Add(limit)) &&
			!f.Takeover(cond.now).Add(slack).Before(from.Add(limit)) {
			return true
		}
	}
	return false
}

// expiredUnheard reports whether the call expired on the callee's side while a fault kept the caller's side from
// learning that it rang. The caller's side then ends as if it had never rung.
func (h *history) expiredUnheard(cond conditions) bool {
	return h.caller.End == device.Failed && h.callee.Reason == invitation.Expired &&
		h.expiredInFault(invitation.Expired, cond)
}

// noteViolation records a message with which a node violates the protocol, as the client reports it. A confirmation
// that was not requested is always a violation.
func (h *history) noteViolation(v clienthook.Violation) {
	if observed.Inexcusable(v) {
		h.violations = append(h.violations, "contract: "+v.String())
		return
	}
	h.survival.withheld = append(h.survival.withheld, v)
}

// judgeWithheld checks states that came in the wrong order, or from a duplicate invitation. The client withholds them
// from the application, as it should. Nodes may send such states only during faults (docs/spec.md §7, P7).
func (h *history) judgeWithheld(cond conditions) {
	for _, v := range h.survival.withheld {
		if !cond.noisy && len(cond.faults) == 0 {
			h.violations = append(h.violations, "contract: "+v.String())
		} else {
			h.withheld = v.String()
		}
	}
}
