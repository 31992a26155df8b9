package client

import (
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/side"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// phone has the calls and messages of a client, and connects their machine to the connection and the timer. A client
// has none until the application uses calls or messages. The methods for the client's own inputs accept a nil receiver.
// The client's mutex guards it.
type phone struct {
	c      *Client
	device *side.Device

	calls   []*Call // the calls that have not ended, the oldest first
	held    []heldOffer
	changes []*Call // one for each queued event callChanged
	engaged int     // see Call.engaged
	onCall  func(*Call)

	mail *mail // nil until the application uses messages without a call
}

// usePhone returns the client's phone, which it makes if needed.
func (c *Client) usePhone() *phone {
	r := c.writeLazy()
	if r.phone == nil {
		r.phone = &phone{c: c, device: side.New(randomID())}
		if c.conn != nil && c.conn.welcomed {
			r.phone.welcome(c.conn, false)
		}
	}
	return r.phone
}

// randomID returns the id of a leg or a stream, which is not 0.
func randomID() uint32 { return max(uint32(randomUint64()), 1) }

// now returns the client's time for the machine, whose clock is never at 0.
func (p *phone) now() side.Time { return side.Time(p.c.now()) + 1 }

func (p *phone) newStep() *side.Step { return &side.Step{Now: p.now()} }

// apply does what the machine has asked for in a step.
func (p *phone) apply(s *side.Step) {
	for _, t := range s.Frames {
		p.c.send(protocol.Up{Talk: t})
	}
	if at := p.device.Deadline(); at != 0 {
		p.c.armTimer(time.Duration(at - 1))
	}
	for i := range s.Events {
		if e := &s.Events[i]; e.Leg == nil {
			p.mail.handle(p.c, e)
		} else if b, ok := e.Leg.Owner.(*branch); ok {
			b.handle(e)
		}
	}
}

// input passes an input to the machine. It is for inputs whose only argument is the time.
func (p *phone) input(to func(*side.Device, *side.Step)) {
	if p != nil {
		s := p.newStep()
		to(p.device, s)
		p.apply(s)
	}
}

func (p *phone) welcome(conn *connection, tookLegs bool) {
	p.input(func(d *side.Device, s *side.Step) {
		maxMessage := 0
		if conn.socket != nil {
			maxMessage = int(conn.socket.nodeInfo().MaxMessage)
		}
		grace, maxAbsence := time.Duration(conn.callGrace)*time.Second, time.Duration(conn.maxAbsence)*time.Second
		d.Welcome(s, grace, maxAbsence, maxMessage, tookLegs)
	})
}

func (p *phone) disconnected() { p.input((*side.Device).Disconnected) }

func (p *phone) sessionEnded() { p.input((*side.Device).SessionEnded) }

func (p *phone) logOut() { p.input((*side.Device).LogOut) }

func (p *phone) tick() {
	if p != nil && p.c.phase != closed {
		p.input((*side.Device).Tick)
		p.releaseOffers()
	}
}

func (p *phone) receive(t *protocol.Talk) {
	if t.Peer != nil && !p.mail.wants(t.Peer.Text) {
		return
	}
	s := p.newStep()
	p.device.Receive(s, t)
	p.apply(s)
}

// waits reports whether a message or a hang-up waits for an answer.
func (p *phone) waits() bool { return p != nil && p.device.Waits() }

// wakeAll wakes the methods that wait for a call, when the client is closed.
func (p *phone) wakeAll() {
	if p == nil {
		return
	}
	for _, call := range p.calls {
		call.wake()
	}
	for _, l := range p.device.Legs() { // a call that is being joined is not in p.calls
		if b, ok := l.Owner.(*branch); ok {
			b.call.wake()
		}
	}
}

// handler returns the function for one of the phone's events; nil if there is none.
func (p *phone) handler(ev Event) func(Event) {
	switch {
	case ev.Kind == messageArrived:
		return p.mail.handler()
	case ev.Kind == callChanged:
		return pop(&p.changes).changeHandler()
	case p.onCall == nil:
		return nil
	}
	f, call := p.onCall, ev.Remote.branch.call
	return func(Event) { f(call) }
}

// rejected returns the error for a text that the machine does not send; nil for the zero value.
func (p *phone) rejected(why side.Rejection) error {
	switch why.Cause {
	case "":
		return nil
	case invitation.MessageText:
		return callError(invitation.InvalidArgument, 0, &invitation.Refusal{Cause: why.Cause, Message: fmt.Sprintf(
			"the message has more than %d bytes, is not UTF-8 or has U+0000", p.device.MaxMessage())})
	case invitation.MessagePeer:
		return callError(invitation.InvalidArgument, 0, why.Cause.Refusal())
	default:
		return callError(invitation.LimitExceeded, why.RetryAfter, why.Cause.Refusal())
	}
}
