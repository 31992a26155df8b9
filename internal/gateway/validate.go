package gateway

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// checkCall returns the error in a request's arguments, or nil if they are valid. An invalid request is answered with
// INVALID_ARGUMENT, and reaches neither MayInvite nor the backend.
func checkCall(user invitation.User, call *protocol.Call) *invitation.Refusal {
	if call.Request == protocol.Send {
		terms := protocol.Terms{
			Caller: user, Callee: call.Callee, Content: call.Content, ChannelID: call.ChannelID, Timers: call.Timers,
		}
		if !invitation.ValidKey(call.Key) {
			return invitation.SendKey.Refusal()
		}
		if (call.Group != "" || call.Adds != nil && call.Adds.Open) && !invitation.ValidKey(call.Group) {
			return &invitation.Refusal{
				Cause: invitation.SendKey, Message: "the group's name is malformed: use 1 to 64 letters and digits",
			}
		}
		if r := call.Resumed; r != nil && !validResumed(r) {
			return invitation.ResumedState.Refusal()
		}
		return terms.Refusal()
	}
	return invitation.TextRefusal(invitation.ResponseText, call.Response)
}

// validResumed reports whether an invitation can be in this state.
func validResumed(r *protocol.Resumed) bool {
	return r.Local <= invitation.LocalReceivedByRemote && r.Remaining >= 0 && r.Remaining <= invitation.MaxTimer &&
		(r.Confirmed == "" || r.Confirmed.Valid())
}

// unavailable returns the answer to a call that the backend has rejected with err, or that was not passed to it.
func (g *Gateway) unavailable(err error) protocol.Answer {
	a := protocol.Answer{Error: callError(err)}
	if a.Error == invitation.Unavailable {
		a.Refusal = invitation.NodeBusy.Refusal()
	}
	if a.Error == invitation.Unavailable || a.Error == invitation.LimitExceeded {
		a.RetryAfter = g.config.RetryAfter
	}
	return a
}
