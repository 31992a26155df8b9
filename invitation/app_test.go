package invitation_test

import (
	"fmt"
	"strings"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/internal/verify/sim/phone"
	"github.com/ringfleet/ringfleet/invitation"
)

// An app passes the commands of a script to a phone, prints the phone's messages and events, and passes the events to
// the judge.
type app struct {
	*phone.Scripted

	w        *world
	name     string
	lastConn uint64 // stays when the connection is lost
	sends    int
	last     protocol.Call      // the newest request
	outgoing map[string]*object // by the name in the script
	keyed    map[string]*object // by send key
	incoming map[invitation.ID]*object
}

// An object is an invitation as an application holds it, even after the phone has forgotten the invitation.
type object struct {
	name   string
	line   *phone.Line
	record judge.Record
}

func (p *app) restart() {
	p.Scripted = p.Restarted()
	p.outgoing, p.keyed, p.incoming = map[string]*object{}, map[string]*object{}, map[invitation.ID]*object{}
}

func (p *app) id() facts.Device { return facts.Device{User: p.User, Name: p.Device} }

func (p *app) login() {
	p.w.conns++
	conn := p.w.conns
	p.lastConn = conn
	l, what := p.Login(conn), "log in"
	if l.Resume {
		what = "resume"
	}
	for _, word := range l.Words {
		what += ", " + p.w.word(word)
	}
	p.w.print("%s > %s", p.name, what)
	p.w.put(p.name, "login", func() { p.w.Connect(p.id(), conn, conn, l) })
}

// drop loses the connection.
func (p *app) drop() {
	conn := p.lastConn
	p.Lose()
	p.w.print("%s: connection lost", p.name)
	p.w.put(p.name, "detach", func() { p.w.Disconnect(p.id(), conn) })
}

func (p *app) send(call protocol.Call, name string) {
	p.sends++
	if call.Key == "" {
		call.Key = fmt.Sprintf("key-%d", p.sends)
	}
	o := p.outgoing[name]
	if o == nil {
		o = &object{name: name, line: phone.NewLine(call)}
		o.record.Sent()
		p.outgoing[name] = o
		id := invitation.NewID(p.User, p.Device, call.Key)
		p.w.sent[id] = append(p.w.sent[id], &o.record)
		if p.w.names[id] == "" {
			p.w.names[id], p.w.callers[id] = name, p
		}
	}
	if p.Keyed(o.line.Key) == nil {
		p.keyed[o.line.Key] = o
	}
	out, err := p.SendLine(o.line)
	p.result(protocol.Send, name, out, err)
}

func (p *app) cancel(name string) {
	l := phone.NewLine(protocol.Call{})
	if o := p.outgoing[name]; o != nil {
		l = o.line
	}
	out, err := p.Cancel(l)
	p.result(protocol.Cancel, name, out, err)
}

func (p *app) answer(request protocol.Request, id invitation.ID, response string) {
	o := p.incoming[id]
	if o == nil { // the application has no object to call; a hostile client asks anyway
		p.request(protocol.Call{Request: request, ID: id, Response: response})
		return
	}
	reply := p.Accept
	if request == protocol.Refuse {
		reply = p.Refuse
	}
	out, err := reply(o.line, response)
	p.result(request, o.name, out, err)
}

func (p *app) request(c protocol.Call) { p.handle(p.Request(c), nil) }

// repeatLast repeats the newest request with its request id.
func (p *app) repeatLast() {
	if o := p.keyed[p.last.Key]; o != nil {
		p.Restore(o.line)
	}
	p.request(p.last)
}

// result handles what a method of the phone returned.
func (p *app) result(request protocol.Request, name string, out phone.Output, err invitation.CallError) {
	if err != invitation.OK {
		p.w.print("%s = %s %s: %s", p.name, request, name, err.String())
	}
	p.handle(out, nil)
}

func (p *app) receive(d *protocol.Down) {
	p.w.print("%s < %s", p.name, p.w.down(d))
	p.handle(p.Take(d), d.Notice)
	if d.Welcome != nil {
		p.handle(phone.Output{Ups: p.Repeat()}, nil)
	}
}

// handle prints and judges the phone's events, and sends its messages. cause is the notice that the phone received, or
// nil.
func (p *app) handle(out phone.Output, cause *protocol.Notice) {
	for i := range out.Events {
		e := &out.Events[i]
		o, id := p.object(e)
		p.w.print("%s ! %s", p.name, o.event(e, cause))
		if v := o.record.Observe(e.Event); v != nil {
			p.w.t.Errorf("%s: %s: %s: %v", p.w.clock(), p.name, o.name, v)
		}
		p.w.checkAgreement(id)
	}
	for i := range out.Ups {
		p.sendUp(&out.Ups[i])
	}
}

// object returns the invitation of an event. For an incoming invitation, the first event creates the object.
func (p *app) object(e *phone.Event) (*object, invitation.ID) {
	if e.Side == invitation.Caller {
		return p.keyed[e.Key], invitation.NewID(p.User, p.Device, e.Key)
	}
	if p.incoming[e.ID] == nil {
		o := &object{name: p.w.names[e.ID], line: p.Line(e.ID, invitation.Callee)}
		p.incoming[e.ID], p.w.shown[e.ID] = o, append(p.w.shown[e.ID], &o.record)
	}
	return p.incoming[e.ID], e.ID
}

// sendUp prints and sends a message, if the phone is connected.
func (p *app) sendUp(up *protocol.Up) {
	what, line := "logout", "log out" // for filters, and for the transcript
	switch c := up.Call; {
	case up.Word != nil:
		what, line = strings.ToLower(up.Word.Kind.String()), p.w.word(*up.Word)
	case c != nil:
		if c.RequestID > p.last.RequestID {
			p.last = *c
		}
		name := p.w.names[c.ID]
		if c.Request == protocol.Send {
			name = p.w.names[invitation.NewID(p.User, p.Device, c.Key)] + " to " + string(c.Callee)
		}
		if p.Conn == 0 {
			p.w.print("%s: %s %s has to wait", p.name, c.Request, name)
		}
		what, line = c.Request.String(), fmt.Sprintf("#%d %s %s%s", c.RequestID, c.Request, name,
			quoted(c.Content+c.Response))
	}
	if conn := p.Conn; conn != 0 {
		p.w.print("%s > %s", p.name, line)
		p.w.put(p.name, what, func() { p.w.FromDevice(p.id(), conn, up) })
	}
}
