package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file has the rules for several calls of one client: a repeated call rings once, two calls that cross become one,
// and a user is in one call at a time. docs/apps/calls.md has them as a table.

// refuseAfter is how long an invitation that arrives during a call waits before it is refused. The node refuses
// invitations to a busy user without offering them, so the arrival of an offer suggests that the call is over. The
// client may not know that yet, because after a reconnect the offers arrive before the call's end.
const refuseAfter = 2 * time.Second

// Call calls a user, and returns when the node has accepted the invitation. It returns the same errors as
// [LocalInvitation.Send]. After any error, even a canceled ctx, the call is hung up.
//
// If a call to that user is not answered yet, Call returns it, so a double click rings once. If a call from that user
// rings here, Call accepts and returns it. If the two users call each other at the same time, the call of the user
// whose id sorts first continues, and both get it as the answer to their own call.
//
// If the callee is an address, such as "support", the back end names a team, and Call rings that team.
func (c *Client) Call(ctx context.Context, callee invitation.User, options CallOptions) (*Call, error) {
	call, err := c.lockToCall(ctx, options.Video, callee)
	if call != nil || err != nil {
		return call, err
	}
	l := c.NewLocalInvitation(callee)
	l.content, l.channelID, l.video = options.Content, options.ChannelID, options.Video
	if options.Timers != (invitation.Timers{}) {
		l.timers = new(options.Timers)
	}
	call = c.lazy.phone.add(&l.common)
	w, err := l.beginSend()
	c.followInvitation(&l.common)
	c.unlockAndFlush()
	if err == nil {
		_, err = c.awaitAnswer(ctx, w)
	}
	if err != nil {
		call, err = call.followAddress(ctx, l, options, err)
	}
	return call.afterSend(ctx, err)
}

// CallTeam calls several users as [Client.Call] calls one: the first to accept takes the call, and the others stop
// ringing. It leaves out duplicates and the client's own user. It fails only if nobody could be called, with the error
// of [GroupInvitation.Send]; otherwise an invitation that the node has rejected is IDLE in [Call.Invitations].
func (c *Client) CallTeam(ctx context.Context, callees []invitation.User, options CallOptions) (*Call, error) {
	g := c.newTeam(callees, options)
	if len(g.members) == 0 {
		return nil, g.Send(ctx)
	}
	users := make([]invitation.User, len(g.members))
	for i, l := range g.members {
		users[i] = l.peer
	}
	call, err := c.lockToCall(ctx, options.Video, users...)
	if call != nil || err != nil {
		return call, err
	}
	call, g.sent = c.lazy.phone.add(g.commons()...), true
	return call.afterSend(ctx, g.send(ctx, slices.Clone(g.members)))
}

func (c *Client) newTeam(callees []invitation.User, options CallOptions) *GroupInvitation {
	g := c.NewGroupInvitation(callees...)
	g.content, g.channelID, g.timers, g.video = options.Content, options.ChannelID, options.Timers, options.Video
	return g
}

func (g *GroupInvitation) commons() (all []*common) {
	for _, l := range g.members {
		all = append(all, &l.common)
	}
	return all
}

// lockToCall returns the call that the client already has with these users, or an error. If there is neither, it
// returns with the mutex held.
func (c *Client) lockToCall(ctx context.Context, video bool, users ...invitation.User) (*Call, error) {
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	if err := c.lockToInvite(ctx); err != nil {
		return nil, err
	}
	if err := c.sessionError(); err != nil {
		c.unlockAndFlush()
		return nil, err
	}
	call := c.usePhone().callWith(users, video)
	if call != nil {
		c.unlockAndFlush()
	}
	return call, nil
}

// lockToInvite takes the mutex once no hang-up waits for the node, because until then the other user may count as busy.
// After an error the mutex is not held.
func (c *Client) lockToInvite(ctx context.Context) error {
	c.mu.Lock()
	for p := c.readLazy().phone; p != nil && p.device.HangingUp() && c.phase != closed; c.mu.Lock() {
		progress := c.nextProgress()
		c.unlockAndFlush()
		select {
		case <-progress:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// afterSend returns the result of Call for the error of sending its invitations.
func (call *Call) afterSend(ctx context.Context, err error) (*Call, error) {
	if err == nil {
		return call, nil
	}
	call.c.mu.Lock()
	defer call.c.unlockAndFlush()
	gaveUp := ctx.Err() != nil && errors.Is(err, context.Cause(ctx))
	hasID := func(b *branch) bool { return !b.inv.id().IsZero() }
	if !gaveUp && slices.ContainsFunc(call.branches, hasID) {
		return call, nil
	}
	call.hangUp("")
	return nil, err
}

// OnCall sets the function that is called for each call that rings here. It is called like the functions for events, so
// it should not wait for the end of the call: start a goroutine for that. It also gets the invitations that already
// ring, so it may be set after Login.
//
// The call's invitation is still passed to OnRemoteInvitation's function, and still has its own events.
func (c *Client) OnCall(f func(*Call)) {
	c.mu.Lock()
	defer c.unlockAndFlush()
	p := c.usePhone()
	p.onCall = f
	c.checkClock()
	for inv := c.live.first; inv != nil; inv = inv.next {
		if inv.remote != nil {
			p.ring(inv.remote)
		}
	}
	c.showKeptOffers()
}

// Calls returns the calls that have not ended, the oldest first.
func (c *Client) Calls() []*Call {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.readLazy().phone; p != nil {
		return slices.Clone(p.calls)
	}
	return nil
}

// add creates a call and returns it. The call consists of one incoming invitation, or of the outgoing invitations to a
// user or a team.
func (p *phone) add(invitations ...*common) *Call {
	call := &Call{c: p.c, branches: make([]*branch, len(invitations))}
	for i, inv := range invitations {
		inv.branch = call.newBranch(inv)
		call.branches[i] = inv.branch
	}
	call.main = call.branches[0]
	p.calls = append(p.calls, call)
	return call
}

func (p *phone) remove(call *Call) {
	if p.calls = slices.DeleteFunc(p.calls, func(o *Call) bool { return o == call }); len(p.calls) == 0 {
		p.calls = nil
	}
	p.c.signalProgress()
}

// callWith returns the unanswered call to exactly these users, or accepts and returns a call from one of them. It
// returns nil if there is neither.
func (p *phone) callWith(users []invitation.User, video bool) *Call {
	toOther := func(b *branch) bool { return !slices.Contains(users, b.inv.peer) }
	for _, call := range p.calls {
		if call.decider != nil || call.hungUp || call.main.leg.InGroup() {
			continue
		}
		if call.address != "" && slices.Equal(users, []invitation.User{call.address}) {
			return call
		}
		if slices.ContainsFunc(call.branches, toOther) {
			continue
		}
		if call.main.accepting() && !call.main.inv.separate() ||
			call.main.inv.local != nil && len(call.branches) == len(users) {
			return call
		}
	}
	return p.acceptFrom(users, video)
}

// acceptFrom accepts and returns a call that rings here and is from one of these users. It returns nil if there is none.
func (p *phone) acceptFrom(users []invitation.User, video bool) *Call {
	for inv := p.c.live.first; inv != nil; inv = inv.next {
		if inv.remote == nil || inv.separate() || !inv.unanswered() || !slices.Contains(users, inv.peer) {
			continue
		}
		if inv.branch == nil {
			p.add(inv)
		}
		inv.branch.call.audioOnly = !video
		_, _ = inv.remote.beginReply(protocol.Accept, "") // it only rings, so this cannot fail
		return inv.branch.call
	}
	return nil
}

// heldOffer is an invitation that is withheld from the application for a time.
type heldOffer struct {
	r          *RemoteInvitation
	until      time.Duration
	duringCall bool // it is refused if the user is still in a call at that time
}

// arrived handles an invitation that has begun to ring, unless JoinCrossing withholds it.
func (p *phone) arrived(r *RemoteInvitation) {
	own := p.crossedBy(r)
	switch {
	case r.withheld:
	case p.turnsAway(r):
		p.hold(r, refuseAfter, true)
	case own == nil, r.separate(), r.branch != nil: // a call that a push announced crosses only with its offer
		p.ring(r)
	case p.c.user > r.peer && own.call.cross(own, r):
		r.withheld = true
	default: // the other side cancels r, and accepts our call
		p.hold(r, crossingTime, false)
	}
}

// offered handles the node's offer of a call that a push has announced. A push may be late, so only the offer is a reason
// to give up a crossing call.
func (p *phone) offered(r *RemoteInvitation) {
	own := p.crossedBy(r)
	if own == nil || r.branch == nil || r.withheld || r.separate() || !r.unanswered() || p.c.user < r.peer {
		return
	}
	if call := own.call; call.crossing == nil && !call.hungUp && own.inv.local.supersede() {
		call.successor = r.branch.call
	}
}

// crossedBy returns the branch of an outgoing call that is ringing the user who sent r, or nil if there is none.
func (p *phone) crossedBy(r *RemoteInvitation) *branch {
	for inv := p.c.live.first; inv != nil && len(p.calls) > 0; inv = inv.next {
		if inv.local != nil && inv.branch != nil && inv.peer == r.peer && inv.unanswered() && !inv.separate() {
			return inv.branch
		}
	}
	return nil
}

// ring creates a Call for a ringing invitation, if the application wants calls.
func (p *phone) ring(r *RemoteInvitation) {
	if p.onCall != nil && !r.withheld && r.branch == nil && r.unanswered() {
		p.addRinging(r)
	}
}

// addRinging returns a new call of an incoming invitation, and passes it to OnCall's function unless it is withheld.
func (p *phone) addRinging(r *RemoteInvitation) *Call {
	call := p.add(&r.common)
	p.c.followInvitation(&r.common)
	if !r.withheld {
		eventBatches.add(&p.c.events, Event{Kind: callRings, Remote: r})
	}
	return call
}

func (p *phone) hold(r *RemoteInvitation, d time.Duration, duringCall bool) {
	r.withheld = true
	p.held = append(p.held, heldOffer{r, p.c.now() + d, duringCall})
	p.c.armTimer(p.c.now() + d)
}

// releaseOffers shows or refuses the withheld invitations whose time has come.
func (p *phone) releaseOffers() {
	held := p.held
	p.held = nil
	for _, o := range held {
		switch {
		case !o.r.unanswered():
		case o.until > p.c.now() && (!o.duringCall || p.turnsAway(o.r)):
			p.held = append(p.held, o)
			p.c.armTimer(o.until)
		case p.turnsAway(o.r):
			o.r.refuseAsBusy()
		case o.duringCall:
			o.r.withheld = false
			if o.r.branch != nil { // a push has announced the call
				eventBatches.add(&p.c.events, Event{Kind: callRings, Remote: o.r})
			}
			p.arrived(o.r)
			p.c.showLate(o.r)
		default:
			o.r.withheld = false
			p.c.showLate(o.r)
			p.ring(o.r)
		}
	}
}

// turnsAway reports whether an invitation must not ring, because the user is in a call and wants no other.
func (p *phone) turnsAway(r *RemoteInvitation) bool {
	return p.engaged > 0 && !p.c.options.CallWaiting && !r.interrupts
}

// entered handles a call that the user has entered. Without call waiting it ends the other calls.
func (p *phone) entered(call *Call) {
	p.engaged++
	if p.c.options.CallWaiting {
		return
	}
	for _, other := range slices.Clone(p.calls) {
		if other != call && (other.main.inv.local != nil || other.engaged()) {
			other.hangUp("")
		}
	}
	for inv := p.c.live.first; inv != nil; inv = inv.next {
		if inv.remote != nil && inv.unanswered() && p.turnsAway(inv.remote) {
			inv.remote.refuseAsBusy()
		}
	}
}

// left handles a call that the user has left.
func (p *phone) left() {
	p.engaged--
	p.reviewHeld()
}

// reviewHeld makes releaseOffers run soon, because a withheld invitation may ring now.
func (p *phone) reviewHeld() {
	if len(p.held) > 0 {
		p.c.armTimer(p.c.now())
	}
}
