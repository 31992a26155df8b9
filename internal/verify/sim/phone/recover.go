package phone

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file has what a phone does to help a server recover its lost state.

// remaining returns the time until the state times out, or 0 if unknown.
func (l *Line) remaining(now mono.Time) time.Duration {
	if l.Until == 0 {
		return 0
	}
	return max(time.Millisecond, l.Until.Sub(now))
}

// report returns the report that the phone sends for an invitation when it resumes or is asked.
func (l *Line) report(now mono.Time) invitation.Word {
	if l.Local != nil {
		return l.Local.Report(l.remaining(now))
	}
	return l.Remote.Report(l.remaining(now), l.Reply)
}

// resumed returns a request in the form in which it is retried. A retried send includes its state.
func (p *Phone) resumed(c *pending) protocol.Call {
	call := c.call
	if l := p.Keyed(c.key); call.Request == protocol.Send && l != nil {
		call.Resumed = l.Local.Resumed(l.remaining(p.Now))
		if l.Overdue && l.Local.State() == invitation.LocalIdle { // without a remaining time, a node would ring again
			call.Resumed = &protocol.Resumed{Local: invitation.LocalSentToRemote, Remaining: time.Millisecond}
		}
	}
	return call
}

// sendReports reports all invitations.
func (p *Phone) sendReports(out *Output) {
	for _, l := range p.lines {
		if w := l.report(p.Now); w.Kind != invitation.NoWord && !w.ID.IsZero() {
			out.Ups = append(out.Ups, protocol.Up{Word: &w})
		}
	}
}

// Report sends the reports for which the Login had no room. It takes only the invitations from words, and reports their
// current state.
func (p *Phone) Report(words []invitation.Word) Output {
	var out Output
	for _, w := range words {
		p.report(w.ID, w.Side, &out)
	}
	return out
}

// report sends the report on an invitation, if the phone knows it.
func (p *Phone) report(id invitation.ID, side invitation.Side, out *Output) {
	w, known := p.finalReport(id, side)
	if l := p.Line(id, side); l != nil {
		w, known = l.report(p.Now), true
	}
	if known {
		out.Ups = append(out.Ups, protocol.Up{Word: &w})
	}
}

// retell reports what the phone knows about an invitation that it sent. If the invitation is live, the phone sends it
// again.
func (p *Phone) retell(r *protocol.Retell, out *Output) {
	if r.Side != invitation.Caller {
		p.report(r.ID, r.Side, out)
		return
	}
	for i := range p.calls {
		if l := p.Keyed(p.calls[i].key); p.calls[i].call.Request == protocol.Send && l != nil && p.id(l) == r.ID {
			call := p.resumed(&p.calls[i])
			out.Ups = append(out.Ups, protocol.Up{Call: &call})
			return
		}
	}
	l := p.Line(r.ID, invitation.Caller)
	switch {
	case l != nil && !l.Local.State().Terminal():
		call := l.Send
		call.Resumed = l.Local.Resumed(l.remaining(p.Now))
		p.call(l, call, out)
	case l != nil:
		w := l.word()
		out.Ups = append(out.Ups, protocol.Up{Word: &w})
	default:
		w, ok := p.finalReport(r.ID, invitation.Caller)
		if !ok {
			w = invitation.Word{ID: r.ID, Side: invitation.Caller, Kind: invitation.WordDone, Local: invitation.LocalFailure}
		}
		out.Ups = append(out.Ups, protocol.Up{Word: &w})
	}
}

func (p *Phone) id(l *Line) invitation.ID { return invitation.NewID(p.User, p.Device, l.Key) }
