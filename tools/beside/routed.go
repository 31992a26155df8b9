package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// A route is a user's connection to a server that passes messages on.
type route interface {
	// publish sends the messages together, as ringfleet's client does with messages that follow each other at once.
	publish(to string, messages ...string) error
	close()
}

// A dialer connects a user. It calls received with each message for the user, one at a time.
type dialer func(u user, received func(message string)) (route, error)

// The messages of a call other than the signals. Each has 64 bytes.
var (
	invite   = padded("invite")
	received = padded("received")
	accept   = padded("accept")
	confirm  = padded("confirm")
	hangUp   = padded("hang up")
)

func padded(name string) string { return name + strings.Repeat(".", 64-len(name)) }

// A step is a message that a side expects, and the groups of messages that it sends then.
type step struct {
	expect string
	send   [][]string
}

// scripts returns the steps of both sides after the caller has sent its invite. The call is over after the callee's
// last step.
func scripts(whole bool) (caller, callee []step) {
	caller = []step{{expect: received}, {accept, [][]string{{confirm}}}}
	callee = []step{{invite, [][]string{{received}, {accept}}}, {expect: confirm}}
	if !whole {
		return caller, callee
	}
	var signalSteps []step
	for _, text := range signals {
		signalSteps = append(signalSteps, step{expect: text})
	}
	caller, callee = slices.Concat(caller, signalSteps), slices.Concat(callee, signalSteps, []step{{expect: hangUp}})
	caller[1].send = append(caller[1].send, signals)
	callee[2].send = [][]string{signals}
	caller[len(caller)-1].send = [][]string{{hangUp}}
	return caller, callee
}

// A routedSide follows its script in each call.
type routedSide struct {
	route
	peer   string
	script []step
	next   int
}

// routedPair makes calls of messages between the two users.
type routedPair struct {
	caller, callee routedSide
	done           chan error
}

func routed(dial dialer) func(ctx context.Context, caller, callee user) (pair, error) {
	return func(_ context.Context, caller, callee user) (pair, error) {
		p := &routedPair{done: make(chan error, 1)}
		p.caller.peer, p.callee.peer = callee.name, caller.name
		p.caller.script, p.callee.script = scripts(caller.whole)
		var err error
		if p.callee.route, err = dial(callee, func(m string) { p.receive(&p.callee, m) }); err != nil {
			return nil, err
		}
		if p.caller.route, err = dial(caller, func(m string) { p.receive(&p.caller, m) }); err != nil {
			p.callee.close()
			return nil, err
		}
		return p, nil
	}
}

func (p *routedPair) call(ctx context.Context) error {
	if err := p.caller.publish(p.caller.peer, invite); err != nil {
		return err
	}
	select {
	case err := <-p.done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (p *routedPair) receive(s *routedSide, message string) {
	step := s.script[s.next]
	if message != step.expect {
		p.finish(fmt.Errorf("out of order: %.40q", message))
		return
	}
	s.next = (s.next + 1) % len(s.script)
	for _, messages := range step.send {
		if err := s.publish(s.peer, messages...); err != nil {
			p.finish(err)
		}
	}
	if s == &p.callee && s.next == 0 {
		p.finish(nil)
	}
}

func (p *routedPair) finish(err error) {
	select {
	case p.done <- err:
	default: // one error is enough
	}
}

func (p *routedPair) close() {
	p.caller.close()
	p.callee.close()
}
