package generator

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/internal/load/judge/observed"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
)

// moment is one step of a client, with its time.
type moment struct {
	at   time.Time
	side invitation.Side
	text string
}

// history is what the clients of both sides observed of one call, and the promises that were broken.
type history struct {
	scenario   *scenario
	timers     invitation.Timers // the timers that apply to the call
	content    string
	moments    []moment
	caller     judge.Record
	callee     judge.Record
	violations []string

	sentAt          time.Time // the caller's client sent the invitation
	sendAnswered    time.Time // the node answered the send
	offeredAt       time.Time // the callee's device began to ring
	ringingAt       time.Time // the caller was told that it rings
	acceptRequested time.Time // the callee accepted
	acceptAnswered  time.Time // the node answered the accept
	endAnswered     time.Time // the node answered a refuse or cancel with success
	endedAt         [3]time.Time
	slowest         time.Duration // the longest latency of its set-up
	survival        survival
	hungUp          bool          // both sides have seen the hang-up of their talk
	talked          time.Duration // see Seen.Talk

	failed   string // why the call failed; "": it did not
	excused  string // the absence that excuses the outcome; "": none was needed
	allowed  string // the fault that excuses the outcome; "": none was needed
	withheld string // what the client withheld from its application; "": nothing
}

// slack is how late an event may be (docs/spec.md §7, P2).
const slack = time.Second

func (h *history) violate(promise judge.Promise, format string, args ...any) {
	h.violations = append(h.violations, string(promise)+": "+fmt.Sprintf(format, args...))
}

// noteSent records the send.
func (h *history) noteSent(at time.Time) {
	h.sentAt = at
	h.caller.Sent()
}

// observe records a step of one side's client, and checks it (P3, P4, and the tables of codes).
func (h *history) observe(side invitation.Side, o inspect.Observation) {
	h.moments = append(h.moments, moment{at: o.At, side: side, text: describe(o)})
	h.noteSurvival(side, o)
	switch o.Step {
	case clienthook.StepViolation:
		h.noteViolation(o.Violation)
	case clienthook.StepRequested:
		if o.Request == protocol.Accept {
			h.acceptRequested = o.At
		}
	case clienthook.StepAnswered:
		switch {
		case o.Err != nil:
		case o.Request == protocol.Send:
			h.sendAnswered = o.At
		case o.Request == protocol.Accept:
			h.acceptAnswered = o.At
		case (o.Request == protocol.Refuse || o.Request == protocol.Cancel) && h.endAnswered.IsZero():
			h.endAnswered = o.At
		}
	case clienthook.StepEvent:
		if e, ok := observed.Event(side, o); ok {
			h.event(e, o)
		}
	case clienthook.StepRepeated, clienthook.StepNoticed, clienthook.StepWord, clienthook.StepIgnored:
	}
}

func (h *history) event(ev judge.Event, o inspect.Observation) {
	side, e := ev.Side, ev.Event
	part := &h.caller
	if side != invitation.Caller {
		part = &h.callee
	}
	if v := part.Observe(ev); v != nil {
		h.violations = append(h.violations, v.Error())
		return
	}
	switch {
	case e == device.Received:
		h.offeredAt = o.At
	case e == device.ReceivedByPeer:
		h.ringingAt = o.At
	case e.Terminal():
		h.endedAt[side] = o.At
		h.judgeTime(side, part.Reason, o.At)
	}
}

// judgeTime checks that a timer did not end the call early (P2). finish checks whether it ended late.
func (h *history) judgeTime(side invitation.Side, reason invitation.Reason, at time.Time) {
	if from, _, limit := h.timer(reason); !from.IsZero() && at.Before(from.Add(limit)) {
		h.violate(judge.P2, "the %v's end by %v came %v early", side, reason, limit-at.Sub(from))
	}
}

// timer returns the timer that ends a call with this reason: its duration, and the earliest and latest time at which it
// may have started. The timer starts when the node records the client's request, at some time between the request and
// its answer. The result `from` is zero if no timer has this reason.
func (h *history) timer(reason invitation.Reason) (from, until time.Time, limit time.Duration) {
	switch reason {
	case invitation.CalleeOffline, invitation.NoResponse:
		return h.sentAt, later(h.sentAt, h.sendAnswered), h.timers.NoResponse
	case invitation.Expired:
		return h.offeredAt, later(h.offeredAt, h.ringingAt), h.timers.Expire
	case invitation.CallerOffline, invitation.AcceptNotConfirmed:
		until = later(h.acceptRequested, h.acceptAnswered)
		if h.acceptAnswered.IsZero() { // the accept may be lost: then the call lasts as long as it would have rung
			until = later(until, later(h.offeredAt, h.ringingAt).Add(h.timers.Expire-h.timers.AcceptWindow))
		}
		return h.acceptRequested, until, h.timers.AcceptWindow
	default:
		return time.Time{}, time.Time{}, 0
	}
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// due returns the time by which the call must have ended, given its current state. Until a request is answered, the
// earlier deadline may still apply.
func (h *history) due() time.Time {
	due := later(h.sentAt, h.sendAnswered).Add(h.timers.NoResponse)
	if !h.offeredAt.IsZero() {
		expire := later(h.offeredAt, h.ringingAt).Add(h.timers.Expire)
		if due = later(due, expire); !h.ringingAt.IsZero() {
			due = expire
		}
	}
	if !h.acceptRequested.IsZero() {
		window := later(h.acceptRequested, h.acceptAnswered).Add(h.timers.AcceptWindow + h.timers.Grace)
		if due = later(due, window); !h.acceptAnswered.IsZero() {
			due = window
		}
	}
	return due.Add(slack)
}

// over reports whether the caller, and the callee if it was rung, have received their terminal events.
func (h *history) over() bool { return h.caller.Ended() && !h.callee.Open() }

// accepted reports whether both sides were told that the call is accepted.
func (h *history) accepted() bool {
	return h.caller.End == device.Accepted && h.callee.End == device.Accepted
}

// finish judges a call that has ended, or is overdue, under the given conditions.
func (h *history) finish(now time.Time, cond conditions) invitation.Outcome {
	h.judgeEnd(invitation.Caller, &h.caller, now, cond)
	h.judgeEnd(invitation.Callee, &h.callee, now, cond)
	h.judgeSurvival(cond)
	h.judgeWithheld(cond)
	excuse := judge.Excuse{
		VerdictLate: cond.callee.longest > 0 && atLeast(cond.callee.longest, h.timers.Grace),
		Partitioned: cond.separated(h.decided(now)),
	}
	if v := judge.CheckAgreement(&h.caller, []*judge.Record{&h.callee}, excuse); v != nil {
		h.violations = append(h.violations, v.Error())
		h.failed = "the sides disagree"
	} else if excuse.Partitioned && h.caller.Ended() && h.callee.Ended() && h.caller.End != h.callee.End {
		h.allowed = "the sides have different outcomes, because a fault separated them"
	}
	if h.callee.Involved && h.scenario.callee == absent {
		h.violate(judge.P4, "it rang for a user who is absent")
	}
	outcome := outcomeOf(&h.caller)
	if h.caller.Ended() && !slices.Contains(h.scenario.outcomes, outcome) {
		h.excused = h.excuse(h.caller.Reason, cond)
		switch {
		case h.excused != "":
		case h.expiredInFault(h.caller.Reason, cond), h.expiredUnheard(cond):
			h.allowed = "its time was over before a fault was taken over"
		default:
			h.violate(judge.P5, "it ended as %v %v, which the scenario %q rules out", outcome, h.caller.Reason, h.scenario.about)
			h.failed = fmt.Sprintf("ended as %v %v", outcome, h.caller.Reason)
		}
	}
	return outcome
}

// decided returns the earliest and the latest time at which the outcomes may have been decided.
func (h *history) decided(now time.Time) (from, until time.Time) {
	from, until = now, h.sentAt
	for _, at := range h.endedAt {
		if at.IsZero() {
			continue
		}
		until = later(until, at)
		if at.Before(from) {
			from = at
		}
	}
	return from.Add(-slack), until
}

// judgeEnd checks that a side got a terminal event, that the event came in time, and that the callee was told the
// outcome.
func (h *history) judgeEnd(side invitation.Side, part *judge.Record, now time.Time, cond conditions) {
	from, until, limit := h.timer(part.Reason)
	switch {
	case part.Open():
		h.violate(judge.P2, "the %v has no terminal event, %v after it was due", side, now.Sub(h.due()))
		h.failed = fmt.Sprintf("the %v has no end", side)
	case side == invitation.Callee && part.Ended() && h.offeredAt.After(h.endedAt[invitation.Caller]) &&
		!h.endedAt[invitation.Caller].IsZero() &&
		h.endedAt[side].After(cond.allow(h.offeredAt.Add(slack))):
		h.violate(judge.P4, "it began to ring after the end, and rang for %v", h.endedAt[side].Sub(h.offeredAt))
	case part.Ended() && !from.IsZero() && h.endedAt[side].After(cond.allow(until.Add(limit+slack))):
		h.violate(judge.P2, "the %v's end by %v came %v late", side, part.Reason, h.endedAt[side].Sub(until)-limit)
	case side == invitation.Callee && part.Reason == invitation.OutcomeForgotten && h.excuse(part.Reason, cond) == "":
		h.violate(judge.P1, "the outcome was forgotten before the callee was told")
		h.failed = "forgotten on the callee's side"
	}
}

// outcomeOf returns the outcome that the caller was told.
func outcomeOf(p *judge.Record) invitation.Outcome {
	switch p.End {
	case device.NoEvent, device.Received, device.ReceivedByPeer:
		return invitation.NoOutcome
	case device.Accepted:
		return invitation.Accepted
	case device.Refused:
		return invitation.Refused
	case device.Canceled:
		return invitation.Canceled
	case device.Failed:
	}
	switch p.Reason {
	case invitation.CalleeOffline, invitation.NoResponse:
		return invitation.Undelivered
	case invitation.Expired:
		return invitation.Unanswered
	case invitation.CallerOffline, invitation.AcceptNotConfirmed:
		return invitation.Unconfirmed
	case invitation.CalleeLost:
		return invitation.Lost
	default:
		return invitation.Forgotten
	}
}

// describe returns an observation as a line of the history.
func describe(o inspect.Observation) string {
	state := o.LocalState.String()
	if o.Side == invitation.Callee {
		state = o.RemoteState.String()
	}
	switch o.Step {
	case clienthook.StepRequested, clienthook.StepRepeated:
		return fmt.Sprintf("%v: %v [%s]", o.Step, o.Request, state)
	case clienthook.StepAnswered:
		return fmt.Sprintf("answered: %v, %v [%s]", o.Request, o.Err, state)
	case clienthook.StepWord:
		return fmt.Sprintf("word: %v %s [%s]", o.Word.Kind, o.Word.Named, state)
	case clienthook.StepEvent:
		return fmt.Sprintf("event: %v %v [%s]", o.Event, o.Reason, state)
	case clienthook.StepViolation:
		return fmt.Sprintf("violation: %v [%s]", o.Violation, state)
	case clienthook.StepNoticed:
		if n := o.Notice; n != nil && n.Side == invitation.Callee {
			return fmt.Sprintf("told: %v %v settled=%v [%s]", n.Remote, n.Reason, n.Settled, state)
		} else if n != nil {
			return fmt.Sprintf("told: %v %v confirm=%q settled=%v [%s]", n.Local, n.Reason, n.Confirm, n.Settled, state)
		}
	case clienthook.StepIgnored:
	}
	return o.Step.String()
}

// span returns the times of the first and the last step.
func (h *history) span() (from, to time.Time) {
	from, to = h.sentAt, h.sentAt
	for _, m := range h.moments {
		if m.at.Before(from) {
			from = m.at
		}
		to = later(to, m.at)
	}
	return from, to
}

// String returns the history in order of time, one step per line.
func (h *history) String() string {
	slices.SortStableFunc(h.moments, func(a, b moment) int { return a.at.Compare(b.at) })
	var b strings.Builder
	for _, m := range h.moments {
		fmt.Fprintf(&b, "  %10.3f ms  %-6v  %s\n", float64(m.at.Sub(h.sentAt).Microseconds())/1000, m.side, m.text)
	}
	return b.String()
}
