package main

import (
	"context"
	"fmt"
	"strings"
)

// A route is a user's connection to a server that passes messages on.
type route interface {
	publish(to, message string) error
	close()
}

// A dialer connects a user. It calls received with each message for the user, one at a time.
type dialer func(address, user string, received func(message string)) (route, error)

// The messages of a handshake, in this order. Each has 64 bytes.
var (
	invite   = padded("invite")   // to the callee
	received = padded("received") // to the caller
	accept   = padded("accept")   // to the caller
	confirm  = padded("confirm")  // to the callee
)

func padded(name string) string { return name + strings.Repeat(".", 64-len(name)) }

// routedPair makes handshakes of messages between the two users.
type routedPair struct {
	caller, callee     route
	callerID, calleeID string
	ringing            bool // the caller has got received
	confirmed          chan struct{}
	unexpected         chan string
}

func routed(dial dialer) func(ctx context.Context, caller, callee user) (pair, error) {
	return func(_ context.Context, caller, callee user) (pair, error) {
		p := &routedPair{
			callerID: caller.name, calleeID: callee.name,
			confirmed: make(chan struct{}, 1), unexpected: make(chan string, 1),
		}
		var err error
		if p.callee, err = dial(callee.address, callee.name, p.toCallee); err != nil {
			return nil, err
		}
		if p.caller, err = dial(caller.address, caller.name, p.toCaller); err != nil {
			p.callee.close()
			return nil, err
		}
		return p, nil
	}
}

func (p *routedPair) handshake(ctx context.Context) error {
	if err := p.caller.publish(p.calleeID, invite); err != nil {
		return err
	}
	select {
	case <-p.confirmed:
		return nil
	case m := <-p.unexpected:
		return fmt.Errorf("out of order: %q", m)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// toCallee handles a message for the callee. It ignores the errors of publish, because after such an error the
// handshake is never confirmed, and so fails.

func (p *routedPair) toCallee(message string) {
	switch message {
	case invite:
		_ = p.callee.publish(p.callerID, received)
		_ = p.callee.publish(p.callerID, accept)
	case confirm:
		p.confirmed <- struct{}{}
	default:
		p.refuse(message)
	}
}

func (p *routedPair) toCaller(message string) {
	switch {
	case message == received && !p.ringing:
		p.ringing = true
	case message == accept && p.ringing:
		p.ringing = false
		_ = p.caller.publish(p.calleeID, confirm)
	default:
		p.refuse(message)
	}
}

func (p *routedPair) refuse(message string) {
	select {
	case p.unexpected <- message:
	default: // one is enough
	}
}

func (p *routedPair) close() {
	p.caller.close()
	p.callee.close()
}
