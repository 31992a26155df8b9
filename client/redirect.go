package client

import (
	"context"
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// The node rejects a send to an address, and names the users who ring for it. A Call then goes on with a team of these
// users. See "Addresses" in docs/clients/protocol.md.

// noteAddress keeps the address from the rejection of a send; it may be nil. If [Client.Call] waits for that answer, the
// call does not end with this invitation, because followAddress comes next.
func (l *LocalInvitation) noteAddress(a *protocol.Address, awaited bool) {
	l.address = a
	if a != nil && awaited && l.group == nil {
		l.branch = nil
	}
}

// followAddress calls the team of an address, or accepts the call of one of its users that rings here. It returns the
// call that goes on, with the error of the rejected invitation if there is no such team.
func (call *Call) followAddress(
	ctx context.Context,
	dialed *LocalInvitation,
	options CallOptions,
	rejection error,
) (*Call, error) {
	c := call.c
	c.mu.Lock()
	first := call.main
	if dialed.address == nil || first.inv != &dialed.common {
		c.unlockAndFlush()
		return call, rejection
	}
	givenUp := call.hungUp || call.crossing != nil || c.sessionError() != nil
	if givenUp {
		dialed.branch = first
		c.followInvitation(&dialed.common)
		defer c.unlockAndFlush()
		return call, c.sessionError() // the node has allowed the call, so its rejection is no error
	}
	if crossing := call.phone().acceptFrom(dialed.address.Callees, options.Video); crossing != nil {
		defer c.unlockAndFlush()
		call.hangUp("")
		dialed.branch = first
		c.followInvitation(&dialed.common)
		return crossing, nil
	}
	g := c.newTeam(dialed.address.Callees, options)
	g.name, g.grant = dialed.address.Group, dialed.address.Grant
	g.sent = true
	call.branches = nil
	for _, inv := range g.commons() {
		inv.branch = call.newBranch(inv)
		inv.branch.leg.CopyTexts(first.leg)
		call.branches = append(call.branches, inv.branch)
	}
	call.main, call.address = call.branches[0], dialed.peer
	p := call.phone()
	s := p.newStep()
	first.leg.Owner = nil
	first.leg.NotAccepted(s)
	p.apply(s)
	return call, g.send(ctx, slices.Clone(g.members))
}

// showsAddress reports whether the app sees the address instead of the users who ring for it.
func (call *Call) showsAddress() bool {
	return call.address != "" && call.main.inv.local != nil && !call.main.leg.Answered()
}

// addressAsMember returns the members of a call that shows its address.
func (call *Call) addressAsMember() []invitation.Member {
	if call.decider != nil {
		return nil
	}
	return []invitation.Member{
		{User: call.address, Profile: call.main.inv.peerProfile.OrZero(), State: invitation.MemberRinging},
	}
}
