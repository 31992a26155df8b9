package client_test

import (
	"context"
	"errors"
	"sync"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// fakeNode is a Carrier that stands in for a node in the examples: it connects its clients in memory, without time
// limits or checks.
type fakeNode struct {
	mu      sync.Mutex
	devices map[invitation.User]wire.Receiver
	calls   map[invitation.ID]*fakeCall
	queue   []func() // messages to send, in order
	sending bool
}

type fakeCall struct {
	id      invitation.ID
	send    protocol.Call
	caller  invitation.User
	outcome invitation.Outcome
	answer  string
}

func newFakeNode() *fakeNode {
	return &fakeNode{devices: map[invitation.User]wire.Receiver{}, calls: map[invitation.ID]*fakeCall{}}
}

type fakeLink struct {
	n      *fakeNode
	user   invitation.User
	device invitation.Device
}

func (n *fakeNode) Dial(_ context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	n.mu.Lock()
	n.devices[login.User] = wire.ReceiverOf(receiver)
	n.send(login.User, protocol.Down{Welcome: &protocol.Welcome{Stamp: 1}})
	n.unlockAndSend()
	return &fakeLink{n, login.User, login.Device}, nil
}

func (n *fakeNode) send(user invitation.User, down protocol.Down) {
	if receiver := n.devices[user]; receiver != nil {
		n.queue = append(n.queue, func() { receiver.Receive(down) })
	}
}

func (n *fakeNode) unlockAndSend() {
	defer n.mu.Unlock()
	if n.sending {
		return
	}
	n.sending = true
	for len(n.queue) > 0 {
		next := n.queue[0]
		n.queue = n.queue[1:]
		n.mu.Unlock()
		next()
		n.mu.Lock()
	}
	n.sending = false
}

func (n *fakeNode) local(c *fakeCall, state invitation.LocalState, with protocol.Notice) {
	with.ID, with.Side, with.Peer, with.Local = c.id, invitation.Caller, c.send.Callee, state
	n.send(c.caller, protocol.Down{Notice: &with})
}

func (n *fakeNode) remote(c *fakeCall, state invitation.RemoteState, with protocol.Notice) {
	with.ID, with.Side, with.Peer, with.Remote = c.id, invitation.Callee, c.caller, state
	with.Content, with.ChannelID = c.send.Content, c.send.ChannelID
	n.send(c.send.Callee, protocol.Down{Notice: &with})
}

func (*fakeLink) Request(context.Context, wire.RequestBody) (wire.ReplyBody, error) {
	return nil, errors.ErrUnsupported
}

func (l *fakeLink) Close() error { return nil }

func (l *fakeLink) Say(up protocol.Up) error {
	n := l.n
	n.mu.Lock()
	defer n.unlockAndSend()
	switch {
	case up.Logout:
		n.send(l.user, protocol.Down{Ending: &protocol.Ending{End: invitation.EndLoggedOut}})
	case up.Word != nil:
		l.report(up.Word)
	case up.Call.Request == protocol.Send:
		c := &fakeCall{id: invitation.NewID(l.user, l.device, up.Call.Key), send: *up.Call, caller: l.user}
		n.calls[c.id] = c
		n.send(l.user, protocol.Down{Answer: &protocol.Answer{RequestID: up.Call.RequestID, ID: c.id}})
		n.remote(c, invitation.RemoteInvitationReceived, protocol.Notice{})
	default:
		l.request(up.Call)
	}
	return nil
}

func (l *fakeLink) request(call *protocol.Call) {
	n, c := l.n, l.n.calls[call.ID]
	answer := &protocol.Answer{RequestID: call.RequestID, ID: call.ID}
	defer func() { n.send(l.user, protocol.Down{Answer: answer}) }()
	switch {
	case c == nil:
		answer.Error = invitation.NotFound
	case c.outcome != invitation.NoOutcome:
		answer.Error = invitation.AlreadyEnd
	case call.Request == protocol.Cancel:
		c.outcome = invitation.Canceled
		ended := protocol.Notice{Reason: invitation.CallerCanceled, Verdict: true, Settled: true}
		n.local(c, invitation.LocalCanceled, ended)
		n.remote(c, invitation.RemoteCanceled, ended)
	case call.Request == protocol.Accept:
		c.answer = call.Response
		n.local(c, invitation.LocalReceivedByRemote, protocol.Notice{Confirm: "the one device"})
	case call.Request == protocol.Refuse:
		c.outcome = invitation.Refused
		n.local(c, invitation.LocalRefusedByRemote, protocol.Notice{Response: call.Response, Verdict: true, Settled: true})
		n.remote(c, invitation.RemoteRefused, protocol.Notice{Settled: true})
	}
}

func (l *fakeLink) report(w *invitation.Word) {
	n, c := l.n, l.n.calls[w.ID]
	switch {
	case c == nil || c.outcome != invitation.NoOutcome:
	case w.Kind == invitation.WordSeen:
		n.local(c, invitation.LocalReceivedByRemote, protocol.Notice{})
	case w.Kind == invitation.WordConfirmed:
		n.remote(c, invitation.RemoteAccepted, protocol.Notice{})
	case w.Kind == invitation.WordDone && w.Remote == invitation.RemoteAccepted:
		c.outcome = invitation.Accepted
		n.local(c, invitation.LocalAcceptedByRemote, protocol.Notice{Response: c.answer, Verdict: true, Settled: true})
	}
}
