package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// call runs the command "call", and writes its result.
func (a *app) call(c command) {
	options := client.CallOptions{Content: c.Content, ChannelID: c.ChannelID, Timers: timersOf(c), Video: c.Video}
	var returned *client.Call
	sent := begin(a.ctx, func(ctx context.Context) (err error) {
		switch {
		case c.Open:
			returned, err = a.client.CallOpen(ctx, users(c.Callees), options)
		case len(c.Callees) == 1:
			returned, err = a.client.Call(ctx, invitation.User(c.Callees[0]), options)
		default:
			returned, err = a.client.CallTeam(ctx, users(c.Callees), options)
		}
		return err
	})
	// Call returns only after the node's answer, but the next command may be about the call. So look the call up without
	// waiting for that answer. The call does not exist yet while the SDK waits for an earlier hang-up.
	call := a.callWithoutRef()
	for ; call == nil && !sent.over(); call = a.callWithoutRef() {
		sent.next()
	}
	if call == nil {
		call = returned
	}
	switch err := invalid(sent); {
	case err != nil:
		a.host.finish(c, event{}, err)
	case call == nil:
		a.host.finish(c, event{}, nil)
		a.emit(event{Event: "outcome", Ref: c.Ref, Direction: "outgoing", Outcome: "failed", Code: codeOf(sent.err)})
		a.emit(event{Event: "ended", Ref: c.Ref, Reason: invitation.CallNotAccepted.String(), By: "server"})
	default:
		ref, isNew := a.nameCall(call, c.Ref)
		if !isNew {
			a.host.finish(c, event{Same: ref}, nil)
			return
		}
		a.host.finish(c, event{}, nil)
		a.followCall(call, sent)
	}
}

func (a *app) callWithoutRef() *client.Call {
	for _, call := range a.client.Calls() {
		if call.Side() == invitation.Caller && a.findRef(call) == "" {
			return call
		}
	}
	return nil
}

func (a *app) nameCall(call *client.Call, ref string) (string, bool) {
	return a.giveRef(call, ref, func() (invitation.ID, string) {
		state := call.State().String() // read before the id, which is known from the state "ringing" on
		return call.ID(), state
	})
}

// followCall writes the events of a call until its end. sent is nil for an incoming call.
func (a *app) followCall(call *client.Call, sent *task) {
	ref := a.findRef(call)
	call.OnPeer(func(state client.PeerState) { a.emit(event{Event: "peer", Ref: ref, State: state.String()}) })
	a.followChanges(call, ref)
	a.followMembers(call, ref)
	received := make(chan struct{})
	go func() {
		defer close(received)
		for m := range call.Messages(a.ctx) {
			a.emit(event{Event: "message", Ref: ref, From: string(m.From), Text: m.Text})
		}
	}()
	go func() {
		answer, err := call.Answered(a.ctx)
		if err != nil {
			return
		}
		outcome := callOutcome(call, answer)
		if answer.Outcome == invitation.NoOutcome && sent != nil {
			outcome.Code = codeOf(sent.wait())
		}
		outcome.Event, outcome.Ref = "outcome", ref
		a.showStates()
		a.emit(outcome)
		<-received
		if end, err := call.Ended(a.ctx); err == nil {
			a.conclude("ended", ref, event{
				Reason: end.Reason.String(), By: end.By.String(), Text: end.Text, TalkMs: float64(end.Talk.Milliseconds()),
				Moved: end.Moved, TimeLimit: end.TimeLimit, NobodyCame: end.NobodyCame, NoMedia: end.NoMedia,
			})
		}
	}()
}

func (a *app) send(ctx context.Context, c command) (delivered bool, err error) {
	call, ok := a.find(c.Ref).(*client.Call)
	if !ok {
		return false, fmt.Errorf("%w: there is no call %q", errCommand, c.Ref)
	}
	if c.User == "" {
		err = call.Send(c.Text)
	} else {
		err = call.SendTo(invitation.User(c.User), c.Text)
	}
	if err == nil {
		err = call.Flush(ctx)
	}
	if errors.Is(err, client.ErrCallEnded) || errors.Is(err, errors.ErrUnsupported) ||
		errors.Is(
			err,
			client.ErrPeerJoined,
		) || errors.Is(err, client.ErrMemberMissed) || errors.Is(err, invitation.NotFound) {
		return false, nil
	}
	return err == nil, err
}

// expect passes a push to the SDK. It also logs in, because the Go SDK leaves that to the program.
func (a *app) expect(c command) (string, error) {
	var payload push.Payload
	if err := json.Unmarshal(c.Push, &payload); err != nil {
		return "", fmt.Errorf("%w: %w", invitation.InvalidArgument, err)
	}
	call, err := a.client.Expect(payload)
	if err != nil {
		return "", err
	}
	ref, isNew := a.nameCall(call, incomingRef(call.ID()))
	if isNew {
		a.followCall(call, nil)
	}
	if a.disconnected() {
		logouts := a.logouts.Load()
		begin(a.ctx, func(ctx context.Context) error {
			for ctx.Err() == nil && a.logouts.Load() == logouts && call.State() != client.CallEnded {
				if err := a.client.LoginFor(ctx, call); err == nil || errors.Is(err, client.ErrLoggedIn) {
					break
				}
				time.Sleep(loginInterval)
			}
			return nil
		})
	}
	return ref, nil
}
