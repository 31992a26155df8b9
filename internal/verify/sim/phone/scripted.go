package phone

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// auditAfter is how long after a Welcome a phone queries those live invitations for which it has received no notice.
const auditAfter = 2 * time.Second

// Scripted is a [Phone] for scripts. It can make requests that break the rules, and has three duties of a client that
// the explorer and the simulator leave out: it queries invitations that get no notice after a resume, forgets ended
// invitations after the linger, and acknowledges the outcome of invitations that an earlier process sent.
//
// The host sets Now before each input, and calls Tick at the Deadline.
type Scripted struct {
	*Phone

	auditAt     mono.Time // 0: never
	awaitNotice []*Line
	forgetAt    map[*Line]mono.Time
}

// NewScripted returns a phone that has never been logged in.
func NewScripted(user invitation.User, name invitation.Device) *Scripted {
	return &Scripted{Phone: New(user, name), forgetAt: map[*Line]mono.Time{}}
}

// Restarted returns a new process on the same device. Its request ids continue, so that they are unique in a
// transcript.
func (p *Scripted) Restarted() *Scripted {
	next := NewScripted(p.User, p.Device)
	next.requests, next.Now = p.requests, p.Now
	return next
}

// SendLine sends an outgoing invitation in any state. Without a session the invitation fails as NOT_LOGGED_IN. If
// another Line has the same key, only the request is sent, and the answer goes to that line.
func (p *Scripted) SendLine(l *Line) (Output, invitation.CallError) {
	if p.Conn == 0 && (p.Stamp == 0 || p.Over) {
		var out Output
		p.applyOutput(l, l.Local.NotLoggedIn(), &out)
		return out, invitation.OK
	}
	if other := p.Keyed(l.Key); other != nil && other != l {
		call := l.Send
		call.Request = protocol.Send
		return p.Request(call), invitation.OK
	}
	return p.send(l)
}

// Request makes a request without asking the invitation's machine. If the argument has a request id, the request with
// that id is repeated, even if it was already answered.
func (p *Scripted) Request(call protocol.Call) Output {
	if call.RequestID == 0 {
		p.requests++
		call.RequestID = p.requests
	}
	if p.pendingIndex(call.RequestID) < 0 {
		p.calls = append(p.calls, pending{call, call.Key})
	}
	return Output{Ups: []protocol.Up{{Call: &call}}}
}

// Restore brings back a Line that the phone dropped when its send was rejected, so that a script can repeat that send.
func (p *Scripted) Restore(l *Line) {
	if p.Keyed(l.Key) != nil {
		return
	}
	if _, err := l.Local.Send(); err == invitation.OK {
		p.lines = append(p.lines, l)
	}
}

// Take handles a message from the server.
func (p *Scripted) Take(d *protocol.Down) Output {
	var out Output
	n := d.Notice
	switch {
	case d.Answer != nil && d.Answer.Request == protocol.Query:
		p.receiveQueryAnswer(d.Answer, &out)
	case n != nil && p.endsUnknownSend(n):
		out.Ups = []protocol.Up{
			{Word: &invitation.Word{ID: n.ID, Side: invitation.Caller, Kind: invitation.WordDone, Local: n.Local}},
		}
	default:
		out = p.Phone.Take(d)
	}
	if d.Ending != nil && p.Over {
		p.endSession(&out)
	}
	p.updateTimers(d)
	return out
}

// endSession ends the live invitations, except those that the phone has confirmed, because the callee decides their
// outcome.
func (p *Scripted) endSession(out *Output) {
	p.calls = nil
	for _, l := range slices.Clone(p.lines) {
		if !l.ended() && (l.Local == nil || l.Local.Confirmed() == "") {
			p.forget(l, out)
		}
	}
}

// endsUnknownSend reports whether n has the outcome of an invitation that an earlier process sent and that is not
// settled yet.
func (p *Scripted) endsUnknownSend(n *protocol.Notice) bool {
	_, reported := p.finalReport(n.ID, invitation.Caller)
	return n.Side == invitation.Caller && n.Local.Terminal() && !n.Settled && !reported &&
		p.Line(n.ID, invitation.Caller) == nil && !p.Awaits(protocol.Send, invitation.ID{})
}

func (p *Scripted) receiveQueryAnswer(a *protocol.Answer, out *Output) {
	i := p.pendingIndex(a.RequestID)
	if i < 0 || a.Error == invitation.Unavailable { // it is repeated
		return
	}
	id := p.calls[i].call.ID
	p.calls = slices.Delete(p.calls, i, i+1)
	out.Results = append(out.Results, Result{ID: id, Request: a.Request, Error: a.Error})
	if n := a.Notice; n != nil {
		if l := p.Line(id, n.Side); l != nil {
			p.step(l, n, out)
		}
	}
	for _, l := range slices.Clone(p.lines) {
		if a.Error != invitation.OK && l.ID == id && !l.ended() {
			p.forget(l, out)
		}
	}
}

func (p *Scripted) updateTimers(d *protocol.Down) {
	if d.Welcome != nil {
		p.auditAt = p.Now.Add(auditAfter)
		p.awaitNotice = slices.DeleteFunc(slices.Clone(p.lines), func(l *Line) bool { return l.ID.IsZero() })
	}
	n := d.Notice
	if d.Answer != nil {
		n = d.Answer.Notice
	}
	p.awaitNotice = slices.DeleteFunc(p.awaitNotice, func(l *Line) bool { return n != nil && l.ID == n.ID })
	if len(p.awaitNotice) == 0 {
		p.auditAt = 0
	}
	forgetAt := map[*Line]mono.Time{}
	for _, l := range p.lines {
		if l.ended() {
			forgetAt[l] = mono.Earliest(p.forgetAt[l], p.Now.Add(invitation.DefaultTimers.Linger))
		}
	}
	p.forgetAt = forgetAt
}

// Deadline returns when Tick is due, 0 for never.
func (p *Scripted) Deadline() mono.Time {
	next := p.auditAt
	for _, l := range p.lines {
		next = mono.Earliest(next, p.forgetAt[l])
	}
	return next
}

// Tick fires the timers that are due at Now.
func (p *Scripted) Tick() Output {
	var out Output
	for _, l := range slices.Clone(p.lines) {
		if at := p.forgetAt[l]; at != 0 && at <= p.Now {
			p.forget(l, &out)
		}
	}
	if p.auditAt == 0 || p.auditAt > p.Now {
		return out
	}
	for _, l := range p.awaitNotice {
		if !l.ended() {
			p.call(l, protocol.Call{Request: protocol.Query}, &out)
		}
	}
	p.auditAt, p.awaitNotice = 0, nil
	return out
}

func (l *Line) ended() bool {
	return l.Local != nil && l.Local.State().Terminal() || l.Remote != nil && l.Remote.State().Terminal()
}
