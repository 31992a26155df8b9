package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringfleet/ringfleet/internal/core/call/side"
	"github.com/ringfleet/ringfleet/invitation"
)

// mail has the messages of a client that belong to no call. The client's mutex guards it.
type mail struct {
	onMessage func(Message)
	inbox     []Message // one for each event messageArrived
	unread    side.Backlog
	results   map[uint32]chan side.Event // by the number of the message; each is buffered for one event
}

func (p *phone) useMail() *mail {
	if p.mail == nil {
		p.mail = &mail{results: map[uint32]chan side.Event{}}
	}
	return p.mail
}

// SendMessage sends a text to the connected devices of a user, without a call, and waits until one of them has it. It
// returns false if the user has no connected device: the text is not stored. Texts to the same user arrive in order.
//
// The node needs the setting --peer-messages, and this user must be allowed to invite the receiver. Otherwise
// the error is FORBIDDEN. The other errors are [ErrNoReceipt], [ErrNotLoggedIn], and the errors of [Call.Send]. If ctx
// is done first, the text may still arrive.
func (c *Client) SendMessage(ctx context.Context, to invitation.User, text string) (received bool, err error) {
	if err := context.Cause(ctx); err != nil {
		return false, err
	}
	c.mu.Lock()
	result, err := c.beginMessage(to, text)
	c.unlockAndFlush()
	if err != nil {
		return false, err
	}
	select {
	case e := <-result:
		return e.Result == side.Delivered, resultError(&e)
	case <-ctx.Done():
		return false, fmt.Errorf("client: stopped waiting for the receipt of a message: %w", context.Cause(ctx))
	case <-c.whenClosed():
		return false, ErrClosed
	}
}

// beginMessage sends a message, and returns the channel for its result.
func (c *Client) beginMessage(to invitation.User, text string) (<-chan side.Event, error) {
	if err := c.sessionError(); err != nil {
		return nil, err
	}
	p := c.usePhone()
	if p.device.Unsupported() {
		return nil, fmt.Errorf("client: the node carries no messages: %w", errors.ErrUnsupported)
	}
	s := p.newStep()
	seq, why := p.device.SendToUser(s, to, text)
	if err := p.rejected(why); err != nil {
		return nil, err
	}
	result := make(chan side.Event, 1)
	p.useMail().results[seq] = result
	p.apply(s)
	return result, nil
}

func resultError(e *side.Event) error {
	switch e.Result {
	case side.Rejected:
		return callError(e.Error.Error, e.Error.RetryAfter, e.Error.Refusal)
	case side.TimedOut:
		return ErrNoReceipt
	case side.LoggedOut:
		return ErrNotLoggedIn
	case side.Delivered, side.Offline:
	}
	return nil
}

// OnMessage sets the function that is called for each text that a user sends with [Client.SendMessage]. It is called
// like the other callbacks. Without this function, or while 512 texts or 256 KB wait for it, the client confirms no
// texts.
func (c *Client) OnMessage(f func(Message)) {
	c.mu.Lock()
	defer c.unlockAndFlush()
	c.usePhone().useMail().onMessage = f
}

// wants reports whether the application can take a text. m may be nil.
func (m *mail) wants(text string) bool { return m != nil && m.onMessage != nil && m.unread.Fits(text) }

// handle handles an event of the machine that belongs to no call.
func (m *mail) handle(c *Client, e *side.Event) {
	if e.Kind == side.PeerTextDone {
		m.results[e.Seq] <- *e
		delete(m.results, e.Seq)
		return
	}
	m.inbox = append(m.inbox, Message{From: e.User, Text: e.Text})
	m.unread.Add(e.Text)
	eventBatches.add(&c.events, Event{Kind: messageArrived})
}

// handler takes the next message from the inbox, and returns the function that passes it to the application.
func (m *mail) handler() func(Event) {
	f, next := m.onMessage, pop(&m.inbox)
	m.unread.Remove(next.Text)
	if f == nil {
		return nil
	}
	return func(Event) { f(next) }
}
