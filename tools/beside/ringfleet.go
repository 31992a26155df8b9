package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// ringfleetPair makes calls with the public client.
type ringfleetPair struct {
	caller, callee *client.Client
	ended          chan client.Event // of the callee
}

var content = strings.Repeat(".", 64)

func connectRingfleet(ctx context.Context, address, caller, callee string) (pair, error) {
	p := &ringfleetPair{ended: make(chan client.Event, 1)}
	carrier := &client.WebSocket{URLs: []string{"ws://" + address}}
	var err error
	if p.callee, err = client.Dial(ctx, carrier, client.Options{
		User: invitation.User(callee), OnEvent: p.atCallee,
	}); err != nil {
		return nil, err
	}
	if p.caller, err = client.Dial(ctx, carrier, client.Options{User: invitation.User(caller)}); err != nil {
		return nil, fmt.Errorf("%w, %w", err, p.callee.Close())
	}
	return p, nil
}

func (p *ringfleetPair) atCallee(e client.Event) {
	switch {
	case e.Kind == client.RemoteInvitationReceived:
		_ = e.Remote.Accept(context.Background(), "") // if it fails, the invitation ends otherwise
	case e.Remote != nil && e.Kind.Terminal():
		p.ended <- e
	}
}

func (p *ringfleetPair) handshake(ctx context.Context) error {
	call := p.caller.NewLocalInvitation(p.callee.User())
	if err := call.SetContent(content); err != nil {
		return err
	}
	if err := call.Send(ctx); err != nil {
		return err
	}
	if err := call.Wait(ctx); err != nil {
		return err
	}
	select {
	case e := <-p.ended:
		if call.State() != invitation.LocalAcceptedByRemote || e.Kind != client.RemoteInvitationAccepted {
			return fmt.Errorf("it ended as %v for the caller, as %v for the callee", call.State(), e.Kind)
		}
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (p *ringfleetPair) close() {
	_ = p.caller.Close()
	_ = p.callee.Close()
}
