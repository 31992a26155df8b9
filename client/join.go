package client

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// ErrPeerJoined means that a new leg has replaced the other side of a call, and gets none of the earlier texts.
var ErrPeerJoined = errors.New("client: the other side has restarted or moved before the text was acknowledged")

// OngoingCalls returns the user's calls that this client can [Client.Join]: those on the user's other devices, and those
// that an earlier run of the program has left.
//
// While the client has no connection, it waits until ctx is done. LIMIT_EXCEEDED, for queries that come too often, is a
// [RetryError].
func (c *Client) OngoingCalls(ctx context.Context) ([]invitation.OngoingCall, error) {
	answer, err := queryUntilAvailable[wire.OngoingCalls](ctx, c, wire.CallsQuery{})
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(answer.Calls, func(o invitation.OngoingCall) bool {
		b := c.readLazy().phone.seatIn(callID(&o))
		return b != nil && b.leg.Answered() || o.Roster != nil && !c.options.Groups
	}), err
}

// Join takes over a call from [Client.OngoingCalls], and returns it in the state CallActive. The call has no content and
// no invitation. On the device that had it, it ends with CallEnd.Moved. If this client has the call, Join returns it.
//
// The error is FORBIDDEN with the cause NOT_JOINABLE without [Options.Joinable], NOT_FOUND with NO_SUCH_CALL or
// CALL_MOVED, or one of OngoingCalls. If ctx is done while the node decides, the call may still appear in [Client.Calls].
func (c *Client) Join(ctx context.Context, id invitation.ID) (*Call, error) {
	if !c.options.Joinable {
		return nil, causeError(invitation.NotJoinable)
	}
	calls, err := c.OngoingCalls(ctx)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.unlockAndFlush()
	if err := c.sessionError(); err != nil {
		return nil, err
	}
	p := c.usePhone()
	b := p.seatIn(id)
	if b == nil {
		i := slices.IndexFunc(calls, func(o invitation.OngoingCall) bool { return o.ID == id || callID(&o) == id })
		if l := p.device.Leg(id); i < 0 || l != nil && l.End() == nil { // this device is hanging up, or still rings
			return nil, causeError(invitation.NoSuchCall)
		}
		b = p.join(&calls[i])
		c.unlockAndFlush()
		c.mu.Lock()
	}
	if err := b.call.wait(ctx, func() bool { return b.leg.Answered() || b.leg.Over() }); err != nil {
		return nil, err
	}
	if _, why := b.leg.JoinResult(); !b.leg.Answered() {
		return nil, cmp.Or(c.sessionError(), causeError(cmp.Or(why, invitation.NoSuchCall)))
	}
	return b.call, nil
}

func causeError(why invitation.Cause) error {
	return callError(why.CallError(), 0, why.Refusal())
}

// Joinable reports whether the call can outlive a restart and move to another device; see [Options.Joinable].
func (call *Call) Joinable() bool { return read(call, func() bool { return call.main.leg.Joinable() }) }

// PeerJoins returns how often a new leg has replaced the other side, after a reload, a restart or a move. That leg has
// no media and none of the earlier texts.
func (call *Call) PeerJoins() int { return read(call, func() int { return int(call.peerJoins) }) }

// seatIn returns the branch with which this client is in a call or asks to join it, or nil.
func (p *phone) seatIn(id invitation.ID) *branch {
	if p == nil {
		return nil
	}
	for _, l := range p.device.Legs() {
		group, _ := l.Group()
		named := l.ID() == id || group == id && !id.IsZero()
		if b, ok := l.Owner.(*branch); ok && named && !l.Over() && (l.Answered() || b.joins()) {
			return b
		}
	}
	return nil
}

// callID returns the id that all users of a call have for it.
func callID(o *invitation.OngoingCall) invitation.ID {
	if o.Roster != nil {
		return o.Roster.ID
	}
	return o.ID
}

// join asks the node for a call.
func (p *phone) join(o *invitation.OngoingCall) *branch {
	call := &Call{c: p.c}
	b := call.newBranch(&common{c: p.c, side: o.Side, peer: o.Peer})
	call.main, call.branches = b, []*branch{b}
	s := p.newStep()
	b.leg.SetRoster(s, o.Roster)
	b.leg.Join(s, o.ID, o.LegID, !p.c.options.CallWaiting)
	p.apply(s)
	return b
}

// joins reports whether the branch has no invitation.
func (b *branch) joins() bool { return b.inv.local == nil && b.inv.remote == nil }

// seated handles the node's answer that the branch has taken over its call.
func (b *branch) seated() {
	p := b.call.phone()
	o, _ := b.leg.JoinResult()
	b.inv.peerProfile, b.inv.video, b.inv.channelID = o.PeerProfile.OrNil(), o.Video, o.ChannelID
	b.inv.relayOnly = o.RelayOnly
	p.calls = append(p.calls, b.call)
}

func (b *branch) id() invitation.ID {
	if b.joins() {
		return b.leg.ID()
	}
	return b.inv.id()
}
