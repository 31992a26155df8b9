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
	// Seal returns the text of the grant that answers a question about an address.
	Seal(q *invitation.Question, g *Grant) string
	// Open returns the grant of a send, or nil if it is not genuine or does not fit the send. It may have expired.
	Open(user invitation.User, device invitation.Device, send *protocol.Call) *Grant
	// Timers returns the timers of an invitation that sets none.
	Timers() invitation.Timers
	// Admit stands in for Config.Decide in a question about one user of an address. d is the answer about the address.
	Admit(ctx context.Context, q invitation.Question, d invitation.Decision) (invitation.Decision, error)
	// CanWake reports whether a push may wake one of a user's devices.
	CanWake(ctx context.Context, user invitation.User) bool
}

// Grant is the hook's answer about a send, in the form in which the gateway applies it.
type Grant struct {
	invitation.Decision

	Direction *protocol.Direction // nil: none
	AskedAt   time.Time
	ExpiresAt time.Time // only for an address
}

// firstSendTime is how long after its question a grant can begin a ring. It covers a slow hook and a reconnect.
const firstSendTime = 45 * time.Second

// hasExpired reports whether it is too late for a send. A ring that has begun can be resumed until its end.
func (g *Grant) hasExpired(send *protocol.Call, now time.Time) bool {
	if !send.Continues() && now.Sub(g.AskedAt) > firstSendTime {
		return true
	}
	return now.After(g.ExpiresAt)
}

// rule returns the hook's answer about a send. The grant is valid if the Error of the answer is OK.
func (g *Gateway) rule(q invitation.Question, send *protocol.Call) (protocol.Answer, Grant) {
	if send.Grant != "" {
		return g.redeem(q, send)
	}
	askedAt := g.config.WallClock()
	a, d := g.mayCall(q)
	grant := Grant{Decision: d, Direction: protocol.DirectionOf(&d), AskedAt: askedAt}
	isDirected := grant.Direction != nil || d.Address != nil
	if a.Error != invitation.OK || !isDirected {
		return a, grant
	}
	if why := g.cannotDirect(q.Caller, &d); why != nil {
		g.sampledLog.Log(slog.LevelWarn, "direction", "call refused: "+why.Text())
		return protocol.Answer{Error: invitation.Forbidden, Refusal: why}, Grant{}
	}
	if d.Address != nil {
		return g.redirect(q, send, grant), Grant{}
	}
	return a, grant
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

// entersWithoutRelay reports whether a user would enter a call with a demand for a relay that the node does not have.
// That user could get no media. A node with a TURN hook keeps nobody out, because the hook may only be down, and a
// refusal is final.
func (g *Gateway) entersWithoutRelay(q *invitation.Question, d *invitation.Decision) bool {
	if !q.Entering || !d.RelayOnly {
		return false
	}
	hasTURNHook := g.config.FetchICE != nil
	if hasTURNHook || g.hasRelay(q.Callee) {
		return false
	}
	g.sampledLog.Log(slog.LevelWarn, "direction", "join refused: "+invitation.NoRelay.Refusal().Text())
	return true
}

// redirect rejects a send to an address. If the device can go on with a team, the answer says how.
func (g *Gateway) redirect(q invitation.Question, send *protocol.Call, grant Grant) protocol.Answer {
	a := protocol.Answer{Error: invitation.Forbidden, Refusal: invitation.IsAddress.Refusal()}
	follows := send.FollowsAddress || q.Device == invitation.Agent
	switch {
	case !follows, send.Group != "", send.Adds != nil, send.Continues():
	case len(grant.Address.Ring) == 0:
		a.Refusal = invitation.NobodyToRing.Refusal()
	default:
		direction := grant.Direction.OrZero()
		direction.Address, direction.Dialed = q.Callee, q.ID
		grant.Direction = &direction
		t := send.Timers.Or(g.config.Directions.Timers())
		grant.ExpiresAt = g.config.WallClock().Add(t.NoResponse + t.Expire + t.AcceptWindow + t.Grace)
		a.Address = &protocol.Address{
			Callees: grant.Address.Ring, Group: q.ID.String(), Grant: g.config.Directions.Seal(&q, &grant),
		}
	}
	return a
}

// redeem is rule for a send with a grant. The hook is not asked again.
func (g *Gateway) redeem(q invitation.Question, send *protocol.Call) (protocol.Answer, Grant) {
	grant := g.openGrant(q.Caller, q.Device, send)
	if grant == nil || grant.hasExpired(send, g.config.WallClock()) {
		return protocol.Answer{Error: invitation.Forbidden, Refusal: invitation.GrantInvalid.Refusal()}, Grant{}
	}
	a, _ := g.ask(q, func(ctx context.Context, q invitation.Question) (invitation.Decision, error) {
		grant.Direction.Wakeable = g.config.Directions.CanWake(ctx, q.Callee)
		return g.config.Directions.Admit(ctx, q, grant.Decision)
	})
	return a, *grant
}

func (g *Gateway) openGrant(user invitation.User, device invitation.Device, send *protocol.Call) *Grant {
	if send.Grant == "" || g.config.Directions == nil {
		return nil
	}
	return g.config.Directions.Open(user, device, send)
}

// directedAgain returns a send that the API resumes, with the direction that its invitation has had.
func (g *Gateway) directedAgain(user invitation.User, send *protocol.Call) *protocol.Call {
	if grant := g.openGrant(user, invitation.Agent, send); grant != nil {
		return ticket.Directed(send, grant.Direction)
	}
	return ticket.Directed(send, send.Direction)
}
