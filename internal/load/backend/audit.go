package backend

import (
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// A Call is what the phones saw of one invitation.
type Call struct {
	Caller, Callee invitation.User
	Outcome        invitation.Outcome // the caller's outcome
	Agreed         bool               // the callee had no outcome of another kind
	Rang           bool               // the callee's phone has shown the call
	MustAsk        bool               // the nodes have the may-invite hook, and have let the call reach the callee
	InProgress     bool               // both phones are still in the call
	HungUp         bool               // both phones have seen the hang-up

	// With HungUp, the phones have talked for MinTalk to MaxTalk. A talk time that is not an estimate may lie outside
	// that range by Tolerance.
	MinTalk, MaxTalk, Tolerance time.Duration

	// Disturbed means that a fault has hit a node of the call. The contract then allows the loss of the events sent and
	// ringing, an estimated talk time, and a correction that has reached only the webhook or only the history.
	Disturbed bool
}

// A Finding is a difference between a trace and what the phones saw.
type Finding struct {
	What      string // has no ids and no measured times, so that a run can count findings by it
	Kind      Kind
	InHistory bool // the finding is about the record alone
}

// Kind says which faults could explain a finding.
type Kind uint8

// The kinds of finding.
const (
	Wrong      Kind = iota // no fault explains it
	Missing                // a final event or a record is missing, or the record lacks the hang-up
	OtherGuess             // a node has inferred another outcome, and no outcome that a device has chosen is replaced
)

// Audit returns all differences between a call and its trace.
func Audit(c *Call, t *Trace) []Finding {
	a := audit{call: c}
	if c.MustAsk && !t.Asked {
		a.add(Wrong, "it rang without a request to the may-invite hook")
	}
	if !c.Disturbed {
		a.checkUndisturbed(t)
	}
	a.checkAccount("the events have", &t.Events)

	a.inHistory = true
	r := &t.Record
	if r.Outcome != "" && (users{r.Caller, r.Callee} != users{c.Caller, c.Callee}) {
		a.add(Wrong, "the history has other users")
	}
	if r.Missed && c.Outcome == invitation.Accepted {
		a.add(Wrong, "the history lists an accepted call as missed")
	}
	a.checkAccount("the history has", &r.Account)
	return a.found
}

// audit collects the findings of one call.
type audit struct {
	call      *Call
	inHistory bool // for the next findings
	found     []Finding
}

func (a *audit) add(kind Kind, format string, args ...any) {
	a.found = append(a.found, Finding{fmt.Sprintf(format, args...), kind, a.inHistory})
}

// checkUndisturbed has the checks that hold only without a fault.
func (a *audit) checkUndisturbed(t *Trace) {
	c := a.call
	if c.Rang && !t.Sent {
		a.add(Wrong, "the events have no sent")
	}
	// Another outcome can overtake the phone's report that it rings.
	if c.Rang && c.Outcome == invitation.Accepted && !t.Rang {
		a.add(Wrong, "the events have no ringing")
	}
	if !c.HungUp {
		return
	}
	event, record := &t.Events, &t.Record
	if event.OneSided || event.Estimated || record.Estimated {
		a.add(Wrong, "the talk time is not confirmed by both sides")
	}
	if event.HasTalk && record.HasTalk && event.Talk.Milliseconds() != record.Talk.Milliseconds() {
		a.add(Wrong, "the events and the history have different talk times")
	}
}

// checkAccount compares the outcome and the end of the call with the phones. The subject begins each finding.
func (a *audit) checkAccount(subject string, got *Account) {
	c := a.call
	switch got.Outcome {
	case c.Outcome.String():
	case "":
		a.add(Missing, "%s no outcome", subject)
	default:
		kind := OtherGuess
		if c.hasFinalOutcome() || got.Outcome == invitation.Accepted.String() {
			kind = Wrong
		}
		a.add(kind, "%s %s instead of %v", subject, got.Outcome, c.Outcome)
	}
	if c.InProgress && got.CallReason != "" {
		a.add(Wrong, "%s the end of a call that is in progress", subject)
	}
	if c.HungUp {
		a.checkHangUp(subject, got)
	}
}

func (a *audit) checkHangUp(subject string, got *Account) {
	if got.CallReason == "" {
		if got.Outcome != "" { // otherwise the call is reported as missing already
			a.add(Missing, "%s no hang-up", subject)
		}
		return
	}
	if got.CallReason != invitation.CallHungUp.String() {
		a.add(Wrong, "%s %s instead of the hang-up", subject, got.CallReason)
	}
	c := a.call
	off := max(c.MinTalk-got.Talk, got.Talk-c.MaxTalk)
	switch {
	case !got.HasTalk:
		a.add(Wrong, "%s no talk time", subject)
	case !got.Estimated && off > c.Tolerance:
		a.add(Wrong, "%s an exact talk time that is more than %v off", subject, c.Tolerance)
	}
}

// hasFinalOutcome reports whether a device has caused the outcome, and the phones agree on it. No node may replace
// such an outcome.
func (c *Call) hasFinalOutcome() bool {
	switch c.Outcome {
	case invitation.Accepted:
		return true
	case invitation.Canceled:
		return c.Agreed
	case invitation.Refused:
		return c.Agreed && c.Rang
	default:
		return false
	}
}
