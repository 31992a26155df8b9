package gateway

import (
	"context"
	"log/slog"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// The hook can direct a call: it can name the users who ring for an address, set the names that the users see, and
// demand the relay. See docs/contributors/adr/0030-directions.md.

// Directions is what the gateway needs from its node for such calls.
type Directions interface {
	// Supported reports whether all nodes of the cluster keep the direction of a call.
	Supported() bool
	// Keys returns the secrets for grants.
	Keys() ticket.Keys
	// Timers returns the timers of an invitation that sets none.
	Timers() invitation.Timers
	// Admit stands in for Config.Decide in a question about one user of an address. d is the answer about the address.
	Admit(ctx context.Context, q invitation.Question, d invitation.Decision) (invitation.Decision, error)
	// CanWake reports whether a push may wake one of a user's devices.
	CanWake(ctx context.Context, user invitation.User) bool
}

// ruling is the hook's answer about a send, in the form in which the gateway applies it.
type ruling struct {
	invitation.Decision

	direction *protocol.Direction
	askedAt   time.Time
}

// rule returns the ruling about a send. The Error of the answer is OK if the send may go on.
func (g *Gateway) rule(q invitation.Question, send *protocol.Call) (protocol.Answer, ruling) {
	if send.Grant != "" {
		return g.redeem(q, send)
	}
	r := ruling{askedAt: g.config.WallClock()}
	var a protocol.Answer
	a, r.Decision = g.mayCall(q)
	r.direction = protocol.DirectionOf(&r.Decision)
	isDirected := r.direction != nil || r.Address != nil
	if a.Error != invitation.OK || !isDirected {
		return a, r
	}
	if why := g.cannotDirect(q.Caller, &r.Decision); why != nil {
		g.sampledLog.Log(slog.LevelWarn, "direction", "call refused: "+why.Text())
		return protocol.Answer{Error: invitation.Forbidden, Refusal: why}, r
	}
	if r.Address != nil {
		return g.redirect(&q, send, &r), r
	}
	return a, r
}

// cannotDirect returns why the nodes cannot do what a decision directs, or nil.
func (g *Gateway) cannotDirect(caller invitation.User, d *invitation.Decision) *invitation.Refusal {
	switch {
	case g.config.Directions == nil || !g.config.Directions.Supported():
		return &invitation.Refusal{Message: "ring, names and relay_only from may-invite need this release on all nodes"}
	case d.Address != nil && !d.Address.Valid():
		return &invitation.Refusal{Message: "the ring from may-invite is invalid: want at most 128 valid user ids"}
	case d.RelayOnly && !g.hasRelay(caller):
		return invitation.NoRelay.Refusal()
	}
	return nil
}

// redirect rejects a send to an address. If the device can go on with a team, the answer says how.
func (g *Gateway) redirect(q *invitation.Question, send *protocol.Call, r *ruling) protocol.Answer {
	a := protocol.Answer{Error: invitation.Forbidden, Refusal: invitation.IsAddress.Refusal()}
	follows := send.FollowsAddress || q.Device == invitation.Agent
	switch {
	case !follows, send.Group != "", send.Adds != nil, send.Continues():
	case len(r.Address.Ring) == 0:
		a.Refusal = invitation.NobodyToRing.Refusal()
	default:
		t := send.Timers.Or(g.config.Directions.Timers())
		ringEnds := g.config.WallClock().Add(t.NoResponse + t.Expire + t.AcceptWindow + t.Grace)
		granted := newGrant(q, &r.Decision, r.askedAt, ringEnds)
		a.Address = &protocol.Address{
			Callees: r.Address.Ring, Group: granted.group(),
			Grant: granted.seal(g.config.Directions.Keys(), q.Caller, q.Device),
		}
	}
	return a
}

// redeem is rule for a send with a grant. The hook is not asked again.
func (g *Gateway) redeem(q invitation.Question, send *protocol.Call) (protocol.Answer, ruling) {
	granted, ok := g.openGrant(q.Caller, q.Device, send)
	if !ok || !granted.covers(send, g.config.WallClock()) {
		return protocol.Answer{Error: invitation.Forbidden, Refusal: invitation.GrantInvalid.Refusal()}, ruling{}
	}
	r := ruling{direction: granted.direction(), askedAt: time.UnixMilli(granted.m.GetAskedAtMs())}
	var a protocol.Answer
	a, r.Decision = g.ask(q, func(ctx context.Context, q invitation.Question) (invitation.Decision, error) {
		r.direction.Wakeable = g.config.Directions.CanWake(ctx, q.Callee)
		return g.config.Directions.Admit(ctx, q, granted.decision())
	})
	if a.Error == invitation.OK {
		r.Decision = granted.decision() // AllowUndecided must not drop its limit and its tag
	}
	return a, r
}

func (g *Gateway) openGrant(user invitation.User, device invitation.Device, send *protocol.Call) (grant, bool) {
	if g.config.Directions == nil {
		return grant{}, false
	}
	return openGrant(g.config.Directions.Keys(), user, device, send.Grant)
}

// directedAgain returns a send that the API resumes, with the direction that its invitation has had.
func (g *Gateway) directedAgain(user invitation.User, send *protocol.Call) *protocol.Call {
	if send.Grant == "" {
		return ticket.Directed(send, send.Direction)
	}
	if granted, ok := g.openGrant(user, invitation.Agent, send); ok {
		return ticket.Directed(send, granted.direction())
	}
	return send
}
