// Package phone is a client without sockets, clocks or goroutines, for the explorer, the simulator and the scenarios.
// It models one device with its invitations. It runs the same state machines as package client (internal/core/device) and
// does the rest of a client's work: it sends requests, repeats those that are unanswered, sends reports, repeats them
// when it reconnects, and remembers the final reports on settled invitations.
//
// A [Phone] is plain data. Not safe for concurrent use.
package phone

import (
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// Remembered is how many settled invitations a phone remembers.
const Remembered = 32

// Phone is one device.
type Phone struct {
	User   invitation.User
	Device invitation.Device
	Conn   uint64    // the current connection; 0: none
	Over   bool      // its session has ended: it does not reconnect by itself
	Stamp  uint64    // of its login; 0: it never logged in
	Now    mono.Time // the time of the next input; if it is unset, times are not tracked

	logins       uint32 // since the last Welcome
	requests     uint64
	calls        []pending
	lines        []*Line
	finalReports []invitation.Word
}

// New returns a phone that has never been logged in.
func New(user invitation.User, name invitation.Device) *Phone {
	return &Phone{User: user, Device: name}
}

// pending is a request that the node has not answered yet.
type pending struct {
	call protocol.Call
	key  string // send: the key of its line
}

// Line is one invitation on a phone: Local or Remote is set.
type Line struct {
	ID    invitation.ID // zero until the send is answered
	Key   string        // the caller's send key
	Send  protocol.Call // the caller's send
	Until mono.Time     // when its state times out; 0 if unknown
	Reply string        // what the callee's application responded
	Lost  bool          // another user of its group has answered
	// Overdue is set if the phone has slept for longer than the invitation's no-response time.
	Overdue bool
	Local   *device.Local
	Remote  *device.Remote
}

// NewLine returns an outgoing invitation that is not sent yet. The request must have Key and Callee set.
func NewLine(call protocol.Call) *Line {
	return &Line{Key: call.Key, Send: call, Local: new(device.Local)}
}

// Event is an event of the application.
type Event struct {
	ID  invitation.ID
	Key string // on the caller's side
	judge.Event
}

// Result is the answer to a request.
type Result struct {
	ID      invitation.ID
	Key     string // of a send
	Request protocol.Request
	Error   invitation.CallError
}

// Output is what a phone sends and reports after an input.
type Output struct {
	Ups     []protocol.Up // messages to send, in order, if it is connected
	Events  []Event
	Results []Result
	Ending  *protocol.Ending // the server ended the connection: the host drops it
}

// Lines returns the invitations that the phone keeps. The caller must not change them.
func (p *Phone) Lines() []*Line { return p.lines }

// Awaits reports whether the phone still waits for the node's answer to the given request about invitation id.
func (p *Phone) Awaits(request protocol.Request, id invitation.ID) bool {
	return slices.ContainsFunc(p.calls, func(c pending) bool { return c.call.Request == request && c.call.ID == id })
}

// Line returns the invitation with this id on the given side, or nil if there is none.
func (p *Phone) Line(id invitation.ID, side invitation.Side) *Line {
	for _, l := range p.lines {
		if l.ID == id && (l.Local != nil) == (side == invitation.Caller) {
			return l
		}
	}
	return nil
}

// Keyed returns the outgoing invitation with a send key, nil if there is none.
func (p *Phone) Keyed(key string) *Line {
	for _, l := range p.lines {
		if l.Local != nil && l.Key == key {
			return l
		}
	}
	return nil
}

// Login connects and returns the first message to send. The unanswered requests follow it; see Repeat.
func (p *Phone) Login(conn uint64) *invitation.Login {
	p.Conn = conn
	login := &invitation.Login{
		User: p.User, Device: p.Device, Resume: p.Stamp != 0, Stamp: p.Stamp, MissedWelcomes: p.logins,
	}
	p.logins++
	for _, l := range p.lines {
		if w := l.report(p.Now); w.Kind != invitation.NoWord && !w.ID.IsZero() {
			login.Words = append(login.Words, w)
		}
	}
	return login
}

// Lose loses the connection.
func (p *Phone) Lose() { p.Conn = 0 }

// Repeat returns the unanswered requests that must be sent again. It leaves out the sends of invitations that have
// ended, because those sends would make the callee's phones ring again.
func (p *Phone) Repeat() []protocol.Up {
	p.calls = slices.DeleteFunc(slices.Clone(p.calls), func(c pending) bool {
		l := p.Keyed(c.key)
		return c.call.Request == protocol.Send && l != nil && l.Local.State().Terminal()
	})
	ups := make([]protocol.Up, len(p.calls))
	for i := range p.calls {
		c := p.resumed(&p.calls[i])
		ups[i].Call = &c
	}
	return ups
}

// GiveUp forgets everything. Call it when the phone was away for longer than the linger.
func (p *Phone) GiveUp() Output {
	var out Output
	p.calls = nil
	for _, l := range slices.Clone(p.lines) {
		p.forget(l, &out)
	}
	return out
}

func (p *Phone) forget(l *Line, out *Output) {
	if l.Local != nil {
		p.applyOutput(l, l.Local.Forget(), out)
	} else {
		p.applyOutput(l, l.Remote.Forget(), out)
	}
}

// Logout ends the login.
func (p *Phone) Logout() Output {
	p.Over = true
	return Output{Ups: []protocol.Up{{Logout: true}}}
}

// Send sends an invitation. The request must have Key and Callee set.
func (p *Phone) Send(call protocol.Call) (Output, invitation.CallError) {
	return p.send(NewLine(call))
}

func (p *Phone) send(l *Line) (Output, invitation.CallError) {
	var o Output
	out, err := l.Local.Send()
	if err == invitation.OK {
		p.lines = append(p.lines, l)
		l.Send.Request = out.Request
		p.call(l, l.Send, &o)
	}
	return o, err
}

// Cancel cancels an outgoing invitation.
func (p *Phone) Cancel(l *Line) (Output, invitation.CallError) {
	out, err := l.Local.Cancel()
	var o Output
	p.applyOutput(l, out, &o)
	return o, err
}

// Accept accepts an incoming invitation.
func (p *Phone) Accept(l *Line, response string) (Output, invitation.CallError) {
	out, err := l.Remote.Accept()
	if err == invitation.OK {
		l.Until = 0 // the deadline belonged to the previous state
	}
	return p.reply(l, out.Request, response), err
}

// Refuse refuses an incoming invitation.
func (p *Phone) Refuse(l *Line, response string) (Output, invitation.CallError) {
	out, err := l.Remote.Refuse()
	return p.reply(l, out.Request, response), err
}

func (p *Phone) reply(l *Line, request protocol.Request, response string) Output {
	var o Output
	if request != protocol.NoRequest {
		l.Reply = response
		p.call(l, protocol.Call{Request: request, Response: response}, &o)
	}
	return o
}

func (p *Phone) call(l *Line, call protocol.Call, o *Output) {
	p.requests++
	call.RequestID, call.ID = p.requests, l.ID
	p.calls = append(p.calls, pending{call, l.Key})
	o.Ups = append(o.Ups, protocol.Up{Call: &call})
}

// Take handles one message from the server.
func (p *Phone) Take(d *protocol.Down) Output {
	var out Output
	switch {
	case d.Welcome != nil:
		p.Stamp, p.logins = d.Welcome.Stamp, 0
		if d.Welcome.Tell {
			p.sendReports(&out)
		}
	case d.Retell != nil:
		p.retell(d.Retell, &out)
	case d.Ending != nil:
		p.Conn, out.Ending = 0, d.Ending
		p.Over = p.Over || !d.Ending.End.Reconnect() && d.Ending.End != invitation.EndReplaced
	case d.Answer != nil:
		p.receiveAnswer(d.Answer, &out)
	case d.Notice != nil:
		p.receiveNotice(d.Notice, &out)
	}
	return out
}

func (p *Phone) receiveAnswer(a *protocol.Answer, out *Output) {
	i := p.pendingIndex(a.RequestID)
	if i < 0 || a.Error == invitation.Unavailable && a.Request != protocol.Send { // it is repeated
		return
	}
	c := p.calls[i]
	p.calls = slices.Delete(slices.Clone(p.calls), i, i+1)
	l := p.Line(c.call.ID, side(c.call.Request))
	if c.call.Request == protocol.Send {
		l = p.Keyed(c.key)
	}
	out.Results = append(out.Results, Result{a.ID, c.key, a.Request, a.Error})
	if l == nil {
		return
	}
	if n := a.Notice; n != nil && (l.ID.IsZero() || l.ID == n.ID) && n.Side == side(c.call.Request) {
		p.step(l, n, out)
	}
	if a.Error != invitation.OK {
		p.rejected(l, a.Error, out)
	}
}

// pendingIndex returns the index of an unanswered request in calls, or -1.
func (p *Phone) pendingIndex(requestID uint64) int {
	return slices.IndexFunc(p.calls, func(c pending) bool { return c.call.RequestID == requestID })
}

func side(r protocol.Request) invitation.Side {
	if r == protocol.Send || r == protocol.Cancel {
		return invitation.Caller
	}
	return invitation.Callee
}

func (p *Phone) rejected(l *Line, err invitation.CallError, out *Output) {
	if l.Remote != nil {
		p.applyOutput(l, l.Remote.Rejected(err), out)
		return
	}
	p.applyOutput(l, l.Local.Rejected(err), out)
	if l.Local.State() == invitation.LocalIdle {
		p.drop(l)
	}
}

func (p *Phone) receiveNotice(n *protocol.Notice, out *Output) {
	l := p.Line(n.ID, n.Side)
	if l != nil {
		p.step(l, n, out)
		return
	}
	if w, ok := p.finalReport(n.ID, n.Side); ok {
		if !n.Settled {
			out.Ups = append(out.Ups, protocol.Up{Word: &w})
		}
		return
	}
	if n.Side == invitation.Callee {
		l = &Line{Remote: new(device.Remote)}
		p.lines = append(p.lines, l)
		p.step(l, n, out)
		if !l.Remote.Shown() {
			p.drop(l)
		}
	}
}

func (p *Phone) finalReport(id invitation.ID, side invitation.Side) (invitation.Word, bool) {
	for _, w := range p.finalReports {
		if w.ID == id && w.Side == side {
			return w, true
		}
	}
	return invitation.Word{}, false
}

func (p *Phone) step(l *Line, n *protocol.Notice, out *Output) {
	l.ID = n.ID
	var does device.Output
	current := false
	if l.Local != nil {
		does = l.Local.Notice(n)
		current = l.Local.Current(n)
	} else {
		does = l.Remote.Notice(n)
		current = l.Remote.Current(n)
	}
	if current && p.Now != 0 && n.Remaining != 0 {
		l.Until = p.Now.Add(n.Remaining)
	}
	p.applyOutput(l, does, out)
}

// applyOutput carries out the output of a machine.
func (p *Phone) applyOutput(l *Line, m device.Output, out *Output) {
	if m.Word.Kind != invitation.NoWord {
		w := m.Word
		out.Ups = append(out.Ups, protocol.Up{Word: &w})
	}
	if m.Request != protocol.NoRequest {
		p.call(l, protocol.Call{Request: m.Request, Elsewhere: l.Lost}, out)
	}
	if m.Word.Kind == invitation.WordConfirmed && l.Send.Group != "" && l.Send.Adds == nil {
		p.cancelOthers(l, out)
	}
	if m.Event != device.NoEvent {
		out.Events = append(out.Events, Event{ID: l.ID, Key: l.Key, Event: l.judgeEvent(m.Event)})
	}
	if l.settled() {
		if w := l.word(); w.Kind == invitation.WordDone && !w.ID.IsZero() {
			if len(p.finalReports) >= Remembered {
				p.finalReports = slices.Clone(p.finalReports[1:])
			}
			p.finalReports = append(p.finalReports, w)
		}
		p.drop(l)
	}
}

// cancelOthers cancels the other invitations of a group after one was confirmed. A phone never confirms an invitation
// that it has canceled, so it confirms at most one invitation of the group.
func (p *Phone) cancelOthers(l *Line, out *Output) {
	for _, o := range slices.Clone(p.lines) {
		if o.Local == nil || o == l || o.Send.Group != l.Send.Group || o.Lost {
			continue
		}
		o.Lost = true
		does, _ := o.Local.Cancel() // it may have ended
		p.applyOutput(o, does, out)
	}
}

func (p *Phone) drop(l *Line) {
	p.lines = slices.DeleteFunc(slices.Clone(p.lines), func(o *Line) bool { return o == l })
}

func (l *Line) settled() bool {
	return l.Local != nil && l.Local.Settled() || l.Remote != nil && l.Remote.Settled()
}

func (l *Line) word() invitation.Word {
	if l.Local != nil {
		return l.Local.Word()
	}
	return l.Remote.Word()
}

func (l *Line) judgeEvent(e device.Event) judge.Event {
	if l.Local != nil {
		return judge.Event{
			Side: invitation.Caller, Event: e, State: uint8(l.Local.State()), Code: uint8(l.Local.Code()),
			Reason: l.Local.Reason(),
		}
	}
	return judge.Event{
		Side: invitation.Callee, Event: e, State: uint8(l.Remote.State()), Code: uint8(l.Remote.Code()),
		Reason: l.Remote.Reason(),
	}
}
