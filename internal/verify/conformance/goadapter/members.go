package main

import (
	"context"
	"fmt"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
	"github.com/ringfleet/ringfleet/invitation"
)

// followMembers writes the events members and memberJoined.
func (a *app) followMembers(call *client.Call, ref string) {
	legs := map[invitation.User]uint32{}
	call.OnMembers(func(members []invitation.Member) {
		events := []event{{Event: "members", Ref: ref, GroupID: call.GroupID().String(), Open: call.Open()}}
		events[0].Members = memberLines(members)
		for _, m := range members {
			if m.LegID != 0 && m.LegID != legs[m.User] {
				events = append(events, event{Event: "memberJoined", Ref: ref, User: string(m.User)})
			}
			legs[m.User] = m.LegID
		}
		if !call.GroupID().IsZero() {
			for _, e := range events {
				a.emit(e)
			}
		}
	})
}

func memberLines(members []invitation.Member) (lines []adapter.Member) {
	for _, m := range members {
		lines = append(lines, adapter.Member{
			User: string(m.User), Name: m.Profile.Name, State: m.State.String(), Held: m.Hold,
			Muted: m.Inputs.Muted, CameraOff: m.Inputs.CameraOff, Microphone: m.Inputs.Microphone.String(),
			MicrophoneSilence: silences[m.Inputs.MicrophoneSilence],
			Cancelable:        m.Cancelable,
		})
	}
	return lines
}

func (a *app) members(c command) ([]adapter.Member, error) {
	call, ok := a.find(c.Ref).(*client.Call)
	if !ok {
		return nil, fmt.Errorf("%w: there is no call %q", errCommand, c.Ref)
	}
	return memberLines(call.Members()), nil
}

func (a *app) add(ctx context.Context, c command) (event, error) {
	call, ok := a.find(c.Ref).(*client.Call)
	if !ok {
		return event{}, fmt.Errorf("%w: there is no call %q", errCommand, c.Ref)
	}
	answer, err := call.Add(ctx, invitation.User(c.Callee), client.CallOptions{Content: c.Content, Consulted: c.Consulted})
	e := callOutcome(call, answer)
	return event{Outcome: e.Outcome, Reason: e.Reason, Response: e.Response}, err
}

func (a *app) transfer(ctx context.Context, c command) error {
	call, ok := a.find(c.Ref).(*client.Call)
	if !ok {
		return fmt.Errorf("%w: there is no call %q", errCommand, c.Ref)
	}
	return call.Transfer(ctx, invitation.User(c.Callee), client.CallOptions{Content: c.Content})
}

func (a *app) takeBack(ctx context.Context, c command) error {
	call, ok := a.find(c.Ref).(*client.Call)
	if !ok {
		return fmt.Errorf("%w: there is no call %q", errCommand, c.Ref)
	}
	return call.TakeBack(ctx)
}

func (a *app) cancelAdd(c command) error {
	call, ok := a.find(c.Ref).(*client.Call)
	if !ok {
		return fmt.Errorf("%w: there is no call %q", errCommand, c.Ref)
	}
	call.CancelAdd(invitation.User(c.Callee))
	return nil
}

func listedMembers(members *[]invitation.Member) *[]adapter.ListedMember {
	if members == nil {
		return nil
	}
	var listed []adapter.ListedMember
	for _, m := range *members {
		listed = append(listed, adapter.ListedMember{User: string(m.User), Name: m.Profile.Name})
	}
	return &listed
}

func (a *app) returned(c command) (from, reason string, err error) {
	call, ok := a.find(c.Ref).(*client.Call)
	if !ok {
		return "", "", fmt.Errorf("%w: there is no call %q", errCommand, c.Ref)
	}
	why, _ := call.Returned()
	return string(why.From), string(why.Reason), nil
}
