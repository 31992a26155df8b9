package client

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// scriptedNode is a Carrier for tests: it records what the client sends, and the test sends the node's messages.
type scriptedNode struct {
	mu        sync.Mutex
	logins    []invitation.Login
	links     []*scriptedLink
	refuse    []error // errors of the next Dials
	noWelcome bool    // send no Welcome
	stamp     uint64
}

type scriptedLink struct {
	node     *scriptedNode
	receiver wire.Receiver
	mu       sync.Mutex
	sent     []protocol.Up
	sendErr  error
	closed   bool
}

func (s *scriptedNode) Dial(_ context.Context, login invitation.Login, receiver Receiver) (Link, error) {
	s.mu.Lock()
	s.logins = append(s.logins, login)
	if len(s.refuse) > 0 {
		err := s.refuse[0]
		s.refuse = s.refuse[1:]
		s.mu.Unlock()
		return nil, err
	}
	l := &scriptedLink{node: s, receiver: wire.ReceiverOf(receiver)}
	s.links = append(s.links, l)
	s.stamp++
	stamp, mute := s.stamp, s.noWelcome
	s.mu.Unlock()
	if !mute {
		wire.ReceiverOf(receiver).Receive(protocol.Down{Welcome: &protocol.Welcome{Stamp: stamp}})
	}
	return l, nil
}

func (s *scriptedNode) lastLink() *scriptedLink {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.links[len(s.links)-1]
}

func (s *scriptedNode) dials() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.logins)
}

func (l *scriptedLink) Say(up protocol.Up) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sent = append(l.sent, up)
	return l.sendErr
}

func (*scriptedLink) Request(context.Context, wire.RequestBody) (wire.ReplyBody, error) {
	return nil, errors.ErrUnsupported
}

func (l *scriptedLink) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	return nil
}

// takeSent returns what the client has sent since the last take.
func (l *scriptedLink) takeSent() []protocol.Up {
	l.mu.Lock()
	defer l.mu.Unlock()
	sent := l.sent
	l.sent = nil
	return sent
}

// takeRequests returns the requests that the client has sent since the last take.
func (l *scriptedLink) takeRequests() []*protocol.Call {
	var calls []*protocol.Call
	for _, up := range l.takeSent() {
		if up.Call != nil {
			calls = append(calls, up.Call)
		}
	}
	return calls
}

// takeReports returns the reports that the client has sent since the last take.
func (l *scriptedLink) takeReports() []invitation.Word {
	var reports []invitation.Word
	for _, up := range l.takeSent() {
		if up.Word != nil {
			reports = append(reports, *up.Word)
		}
	}
	return reports
}

func (l *scriptedLink) notice(n protocol.Notice) {
	l.receiver.Receive(protocol.Down{Notice: &n})
}

func (l *scriptedLink) answer(a protocol.Answer) {
	l.receiver.Receive(protocol.Down{Answer: &a})
}

func (l *scriptedLink) end(end invitation.End) {
	l.receiver.Receive(protocol.Down{Ending: &protocol.Ending{End: end}})
}

// events collects a client's events.
type events struct {
	mu  sync.Mutex
	all []Event
}

func (e *events) add(ev Event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.all = append(e.all, ev)
}

// kinds returns the kinds of the events of invitations since the last call.
func (e *events) kinds() []EventKind {
	e.mu.Lock()
	defer e.mu.Unlock()
	var kinds []EventKind
	for _, ev := range e.all {
		kinds = append(kinds, ev.Kind)
	}
	e.all = nil
	return slices.DeleteFunc(kinds, func(k EventKind) bool { return k >= SessionConnected })
}

// session returns the events of the session since the last call.
func (e *events) session() []Event {
	e.mu.Lock()
	defer e.mu.Unlock()
	all := e.all
	e.all = nil
	return slices.DeleteFunc(all, func(ev Event) bool { return ev.Kind < SessionConnected })
}
