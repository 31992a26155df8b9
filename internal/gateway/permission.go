package gateway

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/fair"
	"github.com/ringfleet/ringfleet/invitation"
)

// Restricted reports whether the deployment decides who may invite whom.
func (g *Gateway) Restricted() bool { return g.config.MayInvite != nil || g.config.Decide != nil }

// waits reports whether a request is a Send that needs maySend, which may block.
func (g *Gateway) waits(call *protocol.Call) bool {
	needsCheck := g.Restricted() || call.Adds != nil || call.Tag != ""
	return call.Request == protocol.Send && needsCheck
}

// maySend returns the answer to a Send; its Error is OK if the Send may go on.
func (g *Gateway) maySend(
	caller invitation.User, device invitation.Device, session string, up *protocol.Up,
) protocol.Answer {
	began := g.config.WallClock()
	if a := g.askAboutSend(caller, device, session, up); a.Error != invitation.OK {
		return a
	}
	return g.checkEnded(caller, device, began, up)
}

// askAboutSend returns the hook's answer to a Send. It adds the call's time limit, its tag and its members to up.
func (g *Gateway) askAboutSend(
	caller invitation.User, device invitation.Device, session string, up *protocol.Up,
) protocol.Answer {
	opens := up.Call.Adds != nil && up.Call.Adds.Open // prepareAdd replaces Adds
	if a := g.prepareAdd(caller, device, up); a.Error != invitation.OK {
		return a
	}
	up.Call = ticket.Tagged(up.Call, "")
	if !g.Restricted() {
		return protocol.Answer{}
	}
	if a := g.backend.TrySend(caller, device, up.Call); a.Error != invitation.OK {
		return a
	}
	q := questionAbout(caller, device, up.Call)
	q.Session, q.Purpose = session, up.Call.Adds.Purpose(opens)
	if adds := up.Call.Adds; adds != nil && device == invitation.Agent {
		q.Session = adds.Session
	}
	a, grant := g.rule(q, up.Call)
	if a.Error != invitation.OK {
		return a
	}
	up.Call = ticket.Directed(up.Call, grant.Direction)
	if up.Call.Grant != "" { // Directed has made a copy
		up.Call.AskedAt = grant.AskedAt.UnixMilli()
	}
	if grant.Tag != up.Call.Tag {
		up.Call = ticket.Tagged(up.Call, grant.Tag)
	}
	if grant.MaxTalk == 0 && grant.MaxStay == 0 {
		return a
	}
	up.Call = new(*up.Call) // an in-process client still uses the original
	up.Call.MaxTalkSeconds = uint32(grant.MaxTalk / time.Second)
	if up.Call.Adds != nil && grant.MaxStay != 0 {
		up.Call.Adds = ticket.LimitStay(up.Call.Adds, q.Callee, grant.MaxStay)
	}
	return a
}

func questionAbout(caller invitation.User, device invitation.Device, send *protocol.Call) invitation.Question {
	device = cmp.Or(send.Adds.Adder().Device, device) // the agent also sends the adds of devices
	q := invitation.Question{
		Caller: caller, Callee: send.Callee, ID: send.About(caller, device), Device: device, ChannelID: send.ChannelID,
		Video: send.Video, Group: send.Group, ByAPI: device == invitation.Agent, Tag: send.Tag,
	}
	if send.Adds != nil {
		q.Call, q.Returned = send.Adds.Roster, send.Adds.For.Returned.From != ""
		q.ByAPI = q.ByAPI && !q.Returned
	}
	return q
}

// mayCall is like mayInvite, but returns valid limits in whole seconds, and the first tag of the call. An invalid limit
// or tag refuses the call even with Config.AllowUndecided, because the call would otherwise have none.
func (g *Gateway) mayCall(q invitation.Question) (protocol.Answer, invitation.Decision) {
	q.Purpose = cmp.Or(q.Purpose, invitation.PurposeCall)
	a, d := g.mayInvite(q)
	kind, message := mistakeIn(&d)
	if message == "" {
		d.MaxTalk, d.MaxStay = wholeSeconds(d.MaxTalk), wholeSeconds(d.MaxStay)
		d.Tag = cmp.Or(q.Tag, d.Tag)
		return a, d
	}
	g.stats.hookErrors.Add(1)
	g.sampledLog.Log(slog.LevelWarn, kind, "call refused: "+message)
	refusal := &invitation.Refusal{Message: message}
	return protocol.Answer{Error: invitation.Forbidden, Refusal: refusal}, invitation.Decision{}
}

// mistakeIn describes the first invalid field of a decision. The message is "" if there is none. It reaches the
// caller's device, so it does not quote the field. The log samples each kind separately.
func mistakeIn(d *invitation.Decision) (kind, message string) {
	const invalidLimit = "the time limit from may-invite is invalid: want a number above 0 in "
	switch {
	case d.MaxTalk < 0:
		return "max_talk", invalidLimit + "max_talk_ms, or no such field"
	case d.MaxStay < 0:
		return "max_talk", invalidLimit + "max_stay_ms, or no such field"
	case !invitation.ValidText(d.Tag, invitation.MaxTag):
		return "tag", "the tag from may-invite is invalid: want a string of at most 128 bytes of UTF-8, without U+0000"
	case isUnusable(d.CallerProfile), isUnusable(d.CalleeProfile):
		return "profile", "a name or picture from may-invite is invalid: want a visible name, or an http or https URL"
	}
	return "", ""
}

// isUnusable reports whether nothing of a profile could be shown, so that the user's own profile would appear instead.
func isUnusable(p invitation.Profile) bool {
	return p != invitation.Profile{} && p.Clean() == invitation.Profile{}
}

// wholeSeconds rounds a limit up, and cuts it to the longest one.
func wholeSeconds(limit time.Duration) time.Duration {
	return (min(limit, invitation.MaxTimeLimit) + time.Second - 1).Truncate(time.Second)
}

// mayInvite asks the hook, and returns the answer for the device; its Error is OK if the request may go on.
func (g *Gateway) mayInvite(q invitation.Question) (protocol.Answer, invitation.Decision) {
	return g.ask(q, g.callHook)
}

// hook is the type of Config.Decide.
type hook = func(context.Context, invitation.Question) (invitation.Decision, error)

// ask is mayInvite with any hook.
func (g *Gateway) ask(q invitation.Question, decide hook) (protocol.Answer, invitation.Decision) {
	ctx, cancel := context.WithTimeout(context.Background(), g.config.HookTimeout)
	defer cancel()
	d, why, err := verdictOf(decide(ctx, q))
	switch {
	case err != nil:
		g.stats.hookErrors.Add(1)
		g.sampledLog.Log(slog.LevelWarn, "may_invite", "MayInvite failed", slog.Any("error", err))
		if g.config.AllowUndecided && !errors.Is(err, fair.ErrCrowded) { // a caller can crowd the queue on purpose
			return protocol.Answer{}, invitation.Decision{Allow: true}
		}
		a := g.unavailable(nil)
		a.Refusal = invitation.HookUndecided.Refusal()
		return a, invitation.Decision{}
	case !d.Allow:
		g.stats.forbidden.Add(1)
		return protocol.Answer{Error: invitation.Forbidden, Refusal: why}, invitation.Decision{}
	}
	return protocol.Answer{}, d
}

// askHook calls Config.Decide or MayInvite. If the error is a rejection, askHook returns it as why.
func (g *Gateway) askHook(
	ctx context.Context, q invitation.Question,
) (d invitation.Decision, why *invitation.Refusal, err error) {
	return verdictOf(g.callHook(ctx, q))
}

func (g *Gateway) callHook(ctx context.Context, q invitation.Question) (d invitation.Decision, err error) {
	if g.config.Decide != nil {
		return g.config.Decide(ctx, q)
	}
	d.Allow, err = g.config.MayInvite(ctx, q.Caller, q.Callee)
	return d, err
}

// verdictOf converts the results of a hook to the results of askHook.
func verdictOf(d invitation.Decision, err error) (invitation.Decision, *invitation.Refusal, error) {
	if refusal, ok := errors.AsType[*invitation.Refusal](err); ok {
		return invitation.Decision{MaxAge: d.MaxAge}, truncated(refusal), nil
	}
	return d, nil, err
}
