package gateway

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/fair"
	"github.com/ringfleet/ringfleet/invitation"
)

// Restricted reports whether the deployment decides who may invite whom.
func (g *Gateway) Restricted() bool { return g.config.MayInvite != nil || g.config.Decide != nil }

// waits reports whether a request is a Send that needs maySend, which may block.
func (g *Gateway) waits(call *invitation.Call) bool {
	return call.Request == invitation.Send && (g.Restricted() || call.Adds != nil)
}

// maySend returns the answer to a Send; its Error is OK if the Send may go on. It adds the call's time limit and its
// members to up.
func (g *Gateway) maySend(caller invitation.User, device invitation.Device, up *invitation.Up) invitation.Answer {
	if a := g.prepareAdd(caller, device, up); a.Error != invitation.OK || !g.Restricted() {
		return a
	}
	q := invitation.Question{Caller: caller, Callee: up.Call.Callee}
	if adds := up.Call.Adds; adds != nil {
		q.Call = adds.Roster
	}
	a, maxTalk := g.mayCall(q)
	if maxTalk > 0 {
		up.Call = new(*up.Call) // an in-process client still uses the original
		up.Call.MaxTalkSeconds = uint32(maxTalk / time.Second)
	}
	return a
}

// mayCall is like mayInvite, but returns a valid limit in whole seconds. An invalid limit refuses the call even with
// Config.AllowUndecided, because the call would otherwise have no limit.
func (g *Gateway) mayCall(q invitation.Question) (_ invitation.Answer, maxTalk time.Duration) {
	a, maxTalk := g.mayInvite(q)
	if maxTalk < 0 {
		const message = "the time limit from may-invite is invalid: want a number above 0 in max_talk_ms, or no such field"
		g.stats.hookErrors.Add(1)
		g.sampledLog.Log(slog.LevelWarn, "max_talk", "call refused: "+message)
		return invitation.Answer{Error: invitation.Forbidden, Refusal: &invitation.Refusal{Message: message}}, 0
	}
	return a, (min(maxTalk, invitation.MaxTimeLimit) + time.Second - 1).Truncate(time.Second)
}

// mayInvite asks the hook, and returns the answer for the device; its Error is OK if the request may go on.
func (g *Gateway) mayInvite(q invitation.Question) (_ invitation.Answer, maxTalk time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), g.config.HookTimeout)
	defer cancel()
	d, why, err := g.askHook(ctx, q)
	switch {
	case err != nil:
		g.stats.hookErrors.Add(1)
		g.sampledLog.Log(slog.LevelWarn, "may_invite", "MayInvite failed", slog.Any("error", err))
		if g.config.AllowUndecided && !errors.Is(err, fair.ErrCrowded) { // a caller can crowd the queue on purpose
			return invitation.Answer{}, 0
		}
		a := g.unavailable(nil)
		a.Refusal = invitation.HookUndecided.Refusal()
		return a, 0
	case !d.Allow:
		g.stats.forbidden.Add(1)
		return invitation.Answer{Error: invitation.Forbidden, Refusal: why}, 0
	}
	return invitation.Answer{}, d.MaxTalk
}

// askHook calls Config.Decide or MayInvite. If the error is a rejection, askHook returns it as why.
func (g *Gateway) askHook(
	ctx context.Context, q invitation.Question,
) (d invitation.Decision, why *invitation.Refusal, err error) {
	if g.config.Decide != nil {
		d, err = g.config.Decide(ctx, q)
	} else {
		d.Allow, err = g.config.MayInvite(ctx, q.Caller, q.Callee)
	}
	if refusal, ok := errors.AsType[*invitation.Refusal](err); ok {
		return invitation.Decision{}, truncated(refusal), nil
	}
	return d, nil, err
}
