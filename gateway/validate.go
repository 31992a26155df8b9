package gateway

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/fair"
	"github.com/ringfleet/ringfleet/invitation"
)

// checkCall returns the error in a request's arguments, or nil if they are valid. An invalid request is answered with
// INVALID_ARGUMENT, and reaches neither MayInvite nor the backend.
func checkCall(user invitation.User, call *invitation.Call) *invitation.Refusal {
	if call.Request == invitation.Send {
		terms := invitation.Terms{
			Caller: user, Callee: call.Callee, Content: call.Content, ChannelID: call.ChannelID, Timers: call.Timers,
		}
		if !invitation.ValidKey(call.Key) {
			return invitation.SendKey.Refusal()
		}
		if call.Group != "" && !invitation.ValidKey(call.Group) {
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
func validResumed(r *invitation.Resumed) bool {
	return r.Local <= invitation.LocalReceivedByRemote && r.Remaining >= 0 && r.Remaining <= invitation.MaxTimer &&
		(r.Confirmed == "" || r.Confirmed.Valid())
}

// mayInvite calls Config.MayInvite, and returns the answer to the Send; its Error is OK if the Send may go on.
func (g *Gateway) mayInvite(caller, callee invitation.User) invitation.Answer {
	ctx, cancel := context.WithTimeout(context.Background(), g.config.HookTimeout)
	defer cancel()
	may, why, err := g.askHook(ctx, caller, callee)
	switch {
	case err != nil:
		g.stats.hookErrors.Add(1)
		g.sampledLog.Log(slog.LevelWarn, "may_invite", "MayInvite failed", slog.Any("error", err))
		if g.config.AllowUndecided && !errors.Is(err, fair.ErrCrowded) { // a caller can crowd the queue on purpose
			return invitation.Answer{}
		}
		a := g.unavailable(nil)
		a.Refusal = invitation.HookUndecided.Refusal()
		return a
	case !may:
		g.stats.forbidden.Add(1)
		return invitation.Answer{Error: invitation.Forbidden, Refusal: why}
	}
	return invitation.Answer{}
}

// askHook calls MayInvite. If MayInvite's error is a rejection, askHook returns it as why.
func (g *Gateway) askHook(
	ctx context.Context, caller, callee invitation.User,
) (may bool, why *invitation.Refusal, err error) {
	may, err = g.config.MayInvite(ctx, caller, callee)
	if refusal, ok := errors.AsType[*invitation.Refusal](err); ok {
		return false, truncated(refusal), nil
	}
	return may, nil, err
}

// unavailable returns the answer to a call that the backend has rejected with err, or that was not passed to it.
func (g *Gateway) unavailable(err error) invitation.Answer {
	a := invitation.Answer{Error: callError(err)}
	if a.Error == invitation.Unavailable {
		a.Refusal = invitation.NodeBusy.Refusal()
	}
	if a.Error == invitation.Unavailable || a.Error == invitation.LimitExceeded {
		a.RetryAfter = g.config.RetryAfter
	}
	return a
}

// burstTime returns how long a burst takes at the rate.
func burstTime(rate, burst int) time.Duration {
	return time.Second / time.Duration(rate) * time.Duration(burst)
}
