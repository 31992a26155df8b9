package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// shownState is the last state that the runner got for a ref.
type shownState struct {
	read  func() (invitation.ID, string)
	shown string
}

// giveRef gives a ref to an invitation or a call, unless it has one. It returns the ref, and whether the ref is new.
// The function `read` returns the current state, and is nil for a group.
func (a *app) giveRef(thing any, ref string, read func() (invitation.ID, string)) (string, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if known, ok := a.refOf[thing]; ok {
		return known, false
	}
	a.refs[ref], a.refOf[thing] = thing, ref
	if read != nil {
		a.states[ref] = &shownState{read: read}
	}
	return ref, true
}

func (a *app) find(ref string) any {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.refs[ref]
}

func (a *app) findRef(thing any) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.refOf[thing]
}

// showStates writes the states that have changed.
func (a *app) showStates() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for ref, s := range a.states {
		if id, state := s.read(); state != s.shown {
			s.shown = state
			a.emit(event{Event: "state", Ref: ref, ID: idText(id), State: state})
		}
	}
}

// conclude writes the last state of a ref, and then its last event.
func (a *app) conclude(kind, ref string, last event) {
	a.showStates()
	a.mu.Lock()
	delete(a.states, ref)
	a.mu.Unlock()
	last.Event, last.Ref = kind, ref
	a.emit(last)
}

func incomingRef(id invitation.ID) string { return "in:" + id.String() }

func (a *app) listen(kind string) {
	incoming := func(of profiled, id invitation.ID, peer invitation.User, content, channel string) {
		a.emit(withProfile(event{
			Event: "incoming", Ref: incomingRef(id), ID: id.String(), CallUUID: id.CallUUID(), Peer: string(peer),
			Content: content, ChannelID: channel,
		}, of))
	}
	switch kind {
	case "call":
		a.client.OnCall(func(call *client.Call) {
			_, isNew := a.nameCall(call, incomingRef(call.ID()))
			incoming(call, call.ID(), call.Peer(), call.Content(), call.ChannelID())
			if isNew {
				a.followCall(call, nil)
			}
		})
	case "invitation":
		a.client.OnRemoteInvitation(func(r *client.RemoteInvitation) {
			isNew := a.nameRemote(r)
			incoming(r, r.ID(), r.Caller(), r.Content(), r.ChannelID())
			if isNew {
				go a.followRemote(r)
			}
		})
	}
}

// act runs a command that answers or ends the invitation or call with the given ref. It returns an error only for a
// wrong argument, because the outcome reports all other failures.
func (a *app) act(c command) error {
	thing := a.find(c.Ref)
	return invalid(begin(a.ctx, func(ctx context.Context) error {
		switch thing := thing.(type) {
		case *client.LocalInvitation:
			return thing.Cancel(ctx)
		case *client.GroupInvitation:
			return thing.Cancel(ctx)
		case *client.RemoteInvitation:
			if c.Do == "accept" {
				return thing.Accept(ctx, c.Response)
			}
			return thing.Refuse(ctx, c.Response)
		case *client.Call:
			if c.Do == "accept" {
				return thing.Accept(ctx, c.Response)
			}
			thing.HangUp(c.Text)
			return nil
		}
		return fmt.Errorf("%w: there is no ref %q", errCommand, c.Ref)
	}))
}

// invalid returns the error of a method that has rejected its arguments at once, and otherwise nil.
func invalid(t *task) error {
	if t.over() && (errors.Is(t.err, invitation.InvalidArgument) || errors.Is(t.err, errCommand)) {
		return t.err
	}
	return nil
}
