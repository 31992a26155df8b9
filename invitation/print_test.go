package invitation_test

import (
	"fmt"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/sim/phone"
	"github.com/ringfleet/ringfleet/invitation"
)

// down returns a message of the server as a transcript has it.
func (w *world) down(d *protocol.Down) string {
	switch {
	case d.Welcome != nil:
		return "welcome"
	case d.Answer != nil:
		return w.answer(d.Answer)
	case d.Notice != nil:
		return "notice " + w.notice(d.Notice)
	case d.Retell != nil:
		return "retell " + w.names[d.Retell.ID]
	}
	return fmt.Sprintf("ending %d %s", d.Ending.End, d.Ending.End.String())
}

func (w *world) answer(a *protocol.Answer) string {
	s := fmt.Sprintf("answer #%d %s %s", a.RequestID, a.Request, a.Error.String())
	if a.RetryAfter != 0 {
		s += " retry after " + seconds(a.RetryAfter)
	}
	if a.Notice != nil {
		s += ": " + w.notice(a.Notice)
	}
	return s
}

func (w *world) notice(n *protocol.Notice) string {
	state := n.Local.String()
	if n.Side == invitation.Callee {
		state = n.Remote.String()
	}
	s := w.names[n.ID] + " " + state
	if n.Code != 0 {
		s += fmt.Sprintf(" %d", n.Code)
	}
	if n.Reason != invitation.NoReason {
		s += " " + n.Reason.String()
	}
	if n.CalleeOffline {
		s += " callee offline"
	}
	if n.Confirm != "" {
		s += " confirm? " + string(n.Confirm)
	}
	s += quoted(n.Response)
	if n.Verdict {
		s += " verdict"
	}
	if n.Settled {
		s += " settled"
	}
	if n.Remaining != 0 {
		s += " " + seconds(n.Remaining) + " left"
	}
	return s
}

func (w *world) word(word invitation.Word) string {
	s := w.names[word.ID] + " " + word.Kind.String()
	switch {
	case word.Kind == invitation.WordConfirmed:
		s += " " + string(word.Named)
	case word.Kind == invitation.WordDone && word.Side == invitation.Caller:
		s += " " + word.Local.String()
	case word.Kind == invitation.WordDone:
		s += " " + word.Remote.String()
	}
	return s
}

// event returns an event as a transcript has it. cause is the notice that brought it about, or nil.
func (o *object) event(e *phone.Event, cause *protocol.Notice) string {
	side, code, text := "Remote", invitation.RemoteError(e.Code).String(), ""
	switch {
	case e.Side == invitation.Caller:
		side, code, text = "Local", invitation.LocalError(e.Code).String(), quoted(o.line.Local.Response())
	case e.Event.Event == device.Received:
		text = " from " + string(cause.Peer) + quoted(cause.Content)
		if cause.ChannelID != "" {
			text += " channel" + quoted(cause.ChannelID)
		}
	}
	if e.Code != 0 {
		text += fmt.Sprintf(" %d %s", e.Code, code)
	}
	if e.Reason != invitation.NoReason {
		text += " (" + e.Reason.String() + ")"
	}
	return fmt.Sprintf("%sInvitation%s %s%s", side, e.Event.Event, o.name, text)
}

func quoted(s string) string {
	switch {
	case s == "":
		return ""
	case len(s) > 40:
		return fmt.Sprintf(" (%d bytes)", len(s))
	}
	return fmt.Sprintf(" %q", s)
}
