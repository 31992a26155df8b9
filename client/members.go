package client

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/call/side"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file has the calls with more than two users: docs/apps/groups.md.

// ErrMemberMissed means that a member of a group may have missed a text. The member has left, has a new leg, or had too
// many texts waiting.
var ErrMemberMissed = errors.New("client: a member of the call may have missed a text")

// CallOpen rings several users for an open call, which is answered when the first accepts. The others keep ringing, and
// all may join, leave and return while it lasts. It needs [Options.Groups]. The errors are as for [Client.CallTeam] and
// [Call.Add].
func (c *Client) CallOpen(ctx context.Context, callees []invitation.User, options CallOptions) (*Call, error) {
	g := c.newTeam(callees, options)
	if g.open = true; len(g.members) == 0 || ctx.Err() != nil {
		return nil, g.Send(ctx)
	}
	if len(g.members) >= invitation.MaxMembers {
		return nil, causeError(invitation.CallFull)
	}
	if err := c.lockToInvite(ctx); err != nil {
		return nil, err
	}
	if err := cmp.Or(c.sessionError(), c.groupsError()); err != nil {
		c.unlockAndFlush()
		return nil, err
	}
	p := c.usePhone()
	sameCallee := func(a, b *LocalInvitation) bool { return a.peer == b.peer }
	for _, call := range p.calls { // a double click rings once
		if call.decider == nil && !call.hungUp && slices.EqualFunc(call.adds, g.members, sameCallee) {
			c.unlockAndFlush()
			return call, nil
		}
	}
	call := p.add(g.commons()...)
	call.adds, g.sent = slices.Clone(g.members), true
	for _, l := range g.members {
		l.adds = &protocol.Addition{Open: true}
		l.branch.leg.BeginOpen(g.name)
	}
	return call.afterSend(ctx, g.send(ctx, slices.Clone(g.members)))
}

func (c *Client) groupsError() error {
	if !c.options.Groups || c.conn != nil && c.conn.welcomed && !c.conn.groups {
		return causeError(invitation.GroupsUnsupported)
	}
	return nil
}

// unsupported reports whether a request is an add that the connection's node would offer as a call of two.
func (c *Client) unsupported(p *pending) bool {
	return p.call.Adds != nil && p.call.Adds.Roster == nil && c.groupsError() != nil
}

// rejectUnsupported ends the adds that a new connection's node cannot take.
func (c *Client) rejectUnsupported() {
	for _, p := range c.sortedPending() {
		if c.unsupported(p) && p.call.Resumed == nil {
			c.receiveSendAnswer(p, &protocol.Answer{
				Error: invitation.Forbidden, Refusal: invitation.GroupsUnsupported.Refusal(),
			})
		}
	}
}

// releaseBranches ends the legs of an open call that another of its legs carries. Their invitations go on as adds.
func (call *Call) releaseBranches(branches []*branch) {
	p := call.phone()
	s := p.newStep()
	for _, b := range branches {
		if b != call.main && b.leg.InGroup() {
			b.inv.branch, b.leg.Owner = nil, nil
			b.leg.NotAccepted(s)
		}
	}
	p.apply(s)
}

// CanAdd reports whether the call is active, and all its apps have [Options.Groups].
func (call *Call) CanAdd() bool { return read(call, func() bool { return call.main.leg.CanAdd() }) }

// GroupID returns the id that all members and the back end have for a group. It is zero in a call of two.
func (call *Call) GroupID() invitation.ID {
	return read(call, func() invitation.ID {
		id, _ := call.main.leg.Group()
		return id
	})
}

// Open reports whether everybody who was invited may join, leave and return while the call lasts.
func (call *Call) Open() bool {
	return read(call, func() bool {
		_, open := call.main.leg.Group()
		return open
	})
}

// Room returns what the app needs to join the call's room on the deployment's LiveKit server, or nil. The token is
// renewed during the call.
func (call *Call) Room() *invitation.Room {
	return read(call, func() *invitation.Room { return call.main.leg.Room() })
}

// Members returns the other users of the call. A call of two has one.
func (call *Call) Members() []invitation.Member { return read(call, call.members) }

func (call *Call) members() (all []invitation.Member) {
	leg := call.main.leg
	if id, _ := leg.Group(); !id.IsZero() {
		return leg.Members()
	}
	if call.showsAddress() {
		return call.addressAsMember()
	}
	add := func(inv *common, state invitation.MemberState) {
		_, hold := leg.Hold()
		_, inputs := leg.Inputs()
		all = append(all, invitation.Member{
			User: inv.peer, Profile: inv.peerProfile.OrZero(), State: state, Hold: hold, Leads: inv.side == invitation.Callee,
			LegID: leg.PeerLegID(), Inputs: inputs,
		})
	}
	for _, b := range call.branches {
		switch {
		case b.inv.local != nil && !b.leg.Answered():
			if !b.leg.Over() {
				add(b.inv, invitation.MemberRinging)
			}
		case call.peerState() == PeerReconnecting:
			add(b.inv, invitation.MemberReconnecting)
		default:
			add(b.inv, invitation.MemberConnected)
		}
	}
	for _, l := range call.adds {
		if leg.InGroup() && l.branch == nil && l.list == &call.c.live {
			add(&l.common, invitation.MemberRinging)
		}
	}
	return all
}

// OnMembers sets the function that is called with [Call.Members], now and after each change. It is called like the other
// callbacks, and once for several changes if it is slow. From now on [Call.Send] leaves out a newcomer until f, Members
// or [Call.Add] has reported that user.
func (call *Call) OnMembers(f func([]invitation.Member)) {
	call.c.mu.Lock()
	defer call.c.unlockAndFlush()
	call.main.leg.Members()
	call.onMembers, call.shownMembers, call.membersDue = f, nil, true
	call.queueChange()
}

// membersHandler returns what an event callChanged does about the members.
func (call *Call) membersHandler() func() {
	f, before := call.onMembers, call.shownMembers
	if call.membersDue = false; f == nil {
		return func() {}
	}
	members := call.members()
	call.shownMembers = members
	return func() {
		if !slices.Equal(before, members) {
			f(slices.Clone(members))
		}
	}
}

// SendTo is [Call.Send] for one member. The error is NOT_FOUND if that user is not in the call.
func (call *Call) SendTo(user invitation.User, text string) error {
	if user == "" {
		return errNoReceiver
	}
	return call.send(user, text)
}

var errNoReceiver = callError(invitation.NotFound, 0, &invitation.Refusal{Message: "the receiver is not in the call"})

func (call *Call) sendInGroup(to invitation.User, text string) error {
	p, leg := call.phone(), call.main.leg
	if call.onMembers == nil {
		leg.Members() // the app does not want to be told first
	}
	s := p.newStep()
	n, why := leg.SendInGroup(s, text, to)
	if p.apply(s); n == 0 && why.Cause == "" {
		return errNoReceiver
	}
	return p.rejected(why)
}

func (call *Call) flushGroup(ctx context.Context) error {
	leg := call.main.leg
	flushed := leg.Flushed()
	switch err := call.wait(ctx, func() bool { return flushed() || call.ended }); {
	case err != nil:
		return err
	case leg.TakeMissed():
		return ErrMemberMissed
	case !flushed():
		return ErrCallEnded
	}
	return nil
}

// ReportMemberMedia is [Call.ReportMedia] for any member.
func (call *Call) ReportMemberMedia(user invitation.User, connected bool) {
	call.changeLegs(func(l *side.Leg, s *side.Step) { l.ReportMemberMedia(s, user, connected) })
}
