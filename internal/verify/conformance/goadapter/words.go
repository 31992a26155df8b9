package main

import (
	"context"
	"errors"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file translates the Go SDK's errors and states into the words of the adapter protocol.

var (
	errCommand = errors.New("the adapter cannot run the command")
	errToken   = errors.New("the token function has failed")
)

// describe returns an error as the runner expects it; nil for nil.
func describe(err error) *adapter.Error {
	if err == nil {
		return nil
	}
	described := &adapter.Error{Code: codeOf(err), Message: err.Error()}
	if refusal, ok := errors.AsType[*invitation.Refusal](err); ok {
		described.Cause = string(refusal.Cause)
	}
	return described
}

func codeOf(err error) string {
	if end, ok := errors.AsType[invitation.End](err); ok {
		return end.String()
	}
	if code, ok := errors.AsType[invitation.CallError](err); ok {
		return code.String()
	}
	switch {
	case err == nil:
		return ""
	case errors.Is(err, errCommand):
		return "BAD_COMMAND"
	case errors.Is(err, errToken):
		return "TOKEN"
	case errors.Is(err, client.ErrNotLoggedIn):
		return "NOT_LOGGED_IN"
	case errors.Is(err, client.ErrCallEnded):
		return "ALREADY_END"
	case errors.Is(err, client.ErrNoReceipt), errors.Is(err, context.DeadlineExceeded):
		return "TIMEOUT"
	case errors.Is(err, errors.ErrUnsupported):
		return "UNAVAILABLE"
	}
	return "UNREACHABLE"
}

var localStates = map[invitation.LocalState]string{
	invitation.LocalIdle: "sending", invitation.LocalSentToRemote: "sending",
	invitation.LocalReceivedByRemote: "ringing", invitation.LocalAcceptedByRemote: "accepted",
	invitation.LocalRefusedByRemote: "refused", invitation.LocalCanceled: "canceled", invitation.LocalFailure: "failed",
}

var remoteStates = map[invitation.RemoteState]string{
	invitation.RemoteInvitationReceived: "ringing", invitation.RemoteAcceptSentToLocal: "accepting",
	invitation.RemoteAccepted: "accepted", invitation.RemoteRefused: "refused", invitation.RemoteCanceled: "canceled",
	invitation.RemoteFailure: "failed",
}

var directions = map[invitation.Side]string{invitation.Caller: "outgoing", invitation.Callee: "incoming"}

func idText(id invitation.ID) string {
	if id.IsZero() {
		return ""
	}
	return id.String()
}

// profiled is an invitation or a call.
type profiled interface {
	PeerProfile() invitation.Profile
	Video() bool
}

func withProfile(e event, of profiled) event {
	p := of.PeerProfile()
	e.PeerName, e.PeerPicture, e.Video = p.Name, p.Picture, of.Video()
	return e
}

// localOutcome returns the outcome of an invitation that has ended, or whose Send has failed with err.
func localOutcome(l *client.LocalInvitation, err error) event {
	e := event{
		ID: idText(l.ID()), Peer: string(l.Callee()), Direction: "outgoing", Outcome: localStates[l.State()],
		Response: l.Response(), Reason: l.Reason().String(),
	}
	switch l.State() {
	case invitation.LocalIdle:
		e.Outcome, e.Code = "failed", codeOf(err)
	case invitation.LocalFailure:
		e.Code = l.Code().String()
	default:
	}
	return withProfile(e, l)
}

func remoteOutcome(r *client.RemoteInvitation) event {
	e := event{
		ID: idText(r.ID()), Peer: string(r.Caller()), Direction: "incoming", Outcome: remoteStates[r.State()],
		Response: r.Response(), Reason: r.Reason().String(),
	}
	if r.State() == invitation.RemoteFailure {
		e.Code = r.Code().String()
	}
	return withProfile(e, r)
}

func callOutcome(call *client.Call, answer client.Answer) event {
	e := event{
		ID: idText(call.ID()), Peer: string(call.Peer()), Direction: directions[call.Side()],
		Response: answer.Response, Reason: answer.Reason.String(),
	}
	switch answer.Outcome {
	case invitation.Accepted:
		e.Outcome = "accepted"
	case invitation.Refused:
		e.Outcome = "refused"
	case invitation.Canceled:
		e.Outcome = "canceled"
	default:
		e.Outcome, e.Code = "failed", failureCode(call.Side(), answer.Reason)
	}
	return withProfile(e, call)
}

// failureCode returns the code that docs/spec.md §5 has for a reason, because the answer of a call has no code.
func failureCode(side invitation.Side, reason invitation.Reason) string {
	switch caller := side == invitation.Caller; {
	case caller && reason == invitation.CalleeOffline:
		return invitation.LocalRemoteOffline.String()
	case caller && reason == invitation.NoResponse:
		return invitation.LocalRemoteNoResponse.String()
	case !caller && reason == invitation.CallerOffline:
		return invitation.RemoteLocalOffline.String()
	case !caller && reason == invitation.AcceptNotConfirmed:
		return invitation.RemoteAcceptFailure.String()
	}
	return invitation.LocalExpire.String()
}
