package main

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/command/printable"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
)

// trace prints what the clients of this process do, one line for each step.
type trace struct {
	mu    sync.Mutex
	out   io.Writer
	start time.Time
	last  map[any]string // the last state printed for each invitation
}

func newTrace(out io.Writer) *trace {
	return &trace{out: out, start: time.Now(), last: map[any]string{}}
}

// restart sets the time of the next line to 0.
func (t *trace) restart() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.start = time.Now()
}

// printf prints a line without time and user.
func (t *trace) printf(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	fmt.Fprintf(t.out, format+"\n", args...)
}

// observer returns the Observer for a user's client.
func (t *trace) observer(user invitation.User) func(inspect.Observation) {
	return func(o inspect.Observation) {
		t.mu.Lock()
		defer t.mu.Unlock()
		text := t.describe(withAnswerState(o))
		if text == "" {
			return
		}
		fmt.Fprintf(t.out, "%8.1f ms  %-8s %s\n", float64(o.At.Sub(t.start).Microseconds())/1000, user, printable.Text(text))
	}
}

// withAnswerState returns o with the state that follows the answer to a send. The client reports the state from before
// the answer.
func withAnswerState(o inspect.Observation) inspect.Observation {
	if o.Step == clienthook.StepAnswered && o.Request == protocol.Send && o.Err == nil &&
		o.LocalState == invitation.LocalIdle {
		o.LocalState = invitation.LocalSentToRemote
		if o.Notice != nil {
			o.LocalState, o.LocalCode, o.Reason = o.Notice.Local, invitation.LocalError(o.Notice.Code), o.Notice.Reason
		}
	}
	return o
}

// describe returns the line for an observation, "" for one that is not printed.
func (t *trace) describe(o inspect.Observation) string {
	state := t.state(o)
	switch o.Step {
	case clienthook.StepRequested:
		return fmt.Sprintf("→ %v%s", o.Request, state)
	case clienthook.StepRepeated:
		return fmt.Sprintf("→ %v, again", o.Request)
	case clienthook.StepAnswered:
		if o.Err != nil {
			return fmt.Sprintf("← answer: %v%s", o.Err, state)
		}
		return fmt.Sprintf("← answer: %v OK%s", o.Request, state)
	case clienthook.StepWord:
		switch o.Word.Kind {
		case invitation.WordSeen:
			return "→ report: seen" + state
		case invitation.WordConfirmed:
			return fmt.Sprintf("→ report: confirmed the accept of device %s", o.Word.Named)
		case invitation.WordDone:
			return "→ report: done" + state
		case invitation.WordSent, invitation.WordAccepting:
			return fmt.Sprintf("→ report: %v, for a node that has lost the invitation", o.Word.Kind)
		case invitation.NoWord:
		}
	case clienthook.StepEvent:
		text := "★ " + o.Event.String()
		if o.Err != nil {
			text += fmt.Sprintf(" (%v)", o.Err)
		}
		return text + state
	case clienthook.StepViolation:
		return fmt.Sprintf("!! the node broke the contract: %v", o.Violation)
	case clienthook.StepIgnored:
		return "  (ignored an offer)"
	case clienthook.StepNoticed:
	}
	return ""
}

// state returns the state of the invitation, or "" if that state was the last one printed.
func (t *trace) state(o inspect.Observation) string {
	var call any
	var text string
	switch {
	case o.Local != nil:
		call, text = o.Local, o.LocalState.String()
		if o.LocalState == invitation.LocalFailure {
			text += " " + o.LocalCode.String()
		}
	case o.Remote != nil:
		call, text = o.Remote, o.RemoteState.String()
		if o.RemoteState == invitation.RemoteFailure {
			text += " " + o.RemoteCode.String()
		}
	default:
		return ""
	}
	if o.Reason != invitation.NoReason {
		text += " " + o.Reason.String()
	}
	if t.last[call] == text {
		return ""
	}
	t.last[call] = text
	return "   [" + text + "]"
}
