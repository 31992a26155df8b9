package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// GroupInvitation is one call to several users. Each callee has its own [LocalInvitation]. The first callee whose
// accept this device confirms takes the call, and the others stop ringing. Their invitations end as canceled, with
// reason ANSWERED_ELSEWHERE. At most one accept wins. With [GroupInvitation.SetOpen] all callees may join.
//
// Make one with [Client.NewGroupInvitation], one per call. All methods are safe for concurrent use, and may be called
// from callbacks.
type GroupInvitation struct {
	c       *Client
	name    string
	grant   string             // from the node, if the callees ring for an address
	members []*LocalInvitation // excludes the invitations that the node rejected
	keySet  bool               // the name is from SetKey or from a saved call
	open    bool
	sent    bool
	over    bool
	state   invitation.LocalState
	done    chan struct{} // replaced when Add continues a call that was over
	on      func(Event)

	content, channelID string
	timers             invitation.Timers
	profile            *invitation.Profile
	video              bool
}

// NewGroupInvitation returns a call to several users that is not sent yet. Duplicates and the client's own user are
// left out, so a member of a team can call the whole team.
func (c *Client) NewGroupInvitation(callees ...invitation.User) *GroupInvitation {
	g := &GroupInvitation{c: c, name: rand.Text(), done: make(chan struct{})}
	for _, u := range callees {
		if u != c.user && g.member(u) == nil {
			g.members = append(g.members, g.invite(u))
		}
	}
	return g
}

// invite returns an invitation for one more callee.
func (g *GroupInvitation) invite(callee invitation.User) *LocalInvitation {
	l := g.c.NewLocalInvitation(callee)
	l.group = g
	return l
}

func (g *GroupInvitation) member(callee invitation.User) *LocalInvitation {
	i := slices.IndexFunc(g.members, func(l *LocalInvitation) bool { return l.peer == callee })
	if i < 0 {
		return nil
	}
	return g.members[i]
}

// SetContent sets the text that is shown to all callees, as [LocalInvitation.SetContent] does.
func (g *GroupInvitation) SetContent(content string) error {
	return g.set(func() { g.content = content })
}

// SetChannelID sets the name of the media channel, as [LocalInvitation.SetChannelID] does.
func (g *GroupInvitation) SetChannelID(channel string) error {
	return g.set(func() { g.channelID = channel })
}

// SetTimers sets time limits, which hold for each callee, as [LocalInvitation.SetTimers] does.
func (g *GroupInvitation) SetTimers(t invitation.Timers) error {
	return g.set(func() { g.timers = t })
}

// SetVideo tells all callees that this is a video call.
func (g *GroupInvitation) SetVideo() error {
	return g.set(func() { g.video = true })
}

// SetProfile sets the caller's name and picture, as [LocalInvitation.SetProfile] does.
func (g *GroupInvitation) SetProfile(p invitation.Profile) error {
	return g.set(func() { g.profile = p.Clean().OrNil() })
}

// SetKey names the group, for a program that may have to send the same call again after a restart, as
// [LocalInvitation.SetKey] does. Each open call needs a new key. A send with the key of an earlier one can fail with
// NO_SUCH_CALL while that call goes on, and for up to 60 s after its end.
func (g *GroupInvitation) SetKey(key string) error {
	return g.set(func() { g.name, g.keySet = key, true })
}

// SetOpen lets all callees join: an accept does not end the other invitations.
func (g *GroupInvitation) SetOpen() error {
	return g.set(func() { g.open = true })
}

func (g *GroupInvitation) set(do func()) error {
	g.c.mu.Lock()
	defer g.c.mu.Unlock()
	if g.sent {
		return invitation.AlreadySent
	}
	do()
	return nil
}

// OnEvent sets the function that is called for each event of the callees' invitations that have no function of their
// own. Set it before Send to miss none.
func (g *GroupInvitation) OnEvent(f func(Event)) {
	g.c.mu.Lock()
	defer g.c.mu.Unlock()
	g.on = f
}

// Invitations returns the callees' invitations, in the order in which they were added. Each invitation has the state of
// the call to its callee.
func (g *GroupInvitation) Invitations() []*LocalInvitation {
	g.c.mu.Lock()
	defer g.c.mu.Unlock()
	return slices.Clone(g.members)
}

// State returns the state of the whole call: ACCEPTED_BY_REMOTE once a callee has accepted. Before that, while a callee
// may still answer, it is RECEIVED_BY_REMOTE if the call has rung at a callee, else SENT_TO_REMOTE. After the last
// invitation has ended it is the state of that invitation. Before Send it is IDLE.
func (g *GroupInvitation) State() invitation.LocalState {
	g.c.mu.Lock()
	defer g.c.mu.Unlock()
	state := g.state
	if state == invitation.LocalAcceptedByRemote || g.over {
		return state
	}
	state = invitation.LocalIdle
	for _, l := range g.members {
		if s := l.machine.State(); !s.Terminal() {
			state = max(state, s)
		}
	}
	return state
}

// Accepted returns the invitation of the callee who has taken the call, nil while there is none. In an open group it is
// the invitation of the first callee who accepted.
func (g *GroupInvitation) Accepted() *LocalInvitation {
	g.c.mu.Lock()
	defer g.c.mu.Unlock()
	for _, l := range g.members {
		if l.machine.State() == invitation.LocalAcceptedByRemote {
			return l
		}
	}
	return nil
}

// Send calls all callees, and returns when the node has answered for each. If some callees could not be called, the
// error joins a [CalleeError] for each of them. The other callees still ring, so use Cancel to withdraw the call. The
// errors are the same as for [LocalInvitation.Send]. A group without a callee other than the caller is an
// INVALID_ARGUMENT.
//
// The node counts the group as one send towards the rate limit, and as one live invitation for each callee.
func (g *GroupInvitation) Send(ctx context.Context) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	if err := g.c.lockToInvite(ctx); err != nil {
		return err
	}
	if g.sent {
		g.c.unlockAndFlush()
		return invitation.AlreadySent
	}
	err := checkKey(g.name)
	if len(g.members) == 0 {
		err = invalidArgument(invitation.CalleeID, "the group has no callee other than the caller")
	}
	if err != nil {
		g.c.unlockAndFlush()
		return err
	}
	g.sent = true
	return g.send(ctx, slices.Clone(g.members))
}

// Add calls one more user, as Send does. It leaves out the caller, and a user who is being called. After the end of the
// call, and when a callee has taken it, the error is ALREADY_END. That error does not apply to an open group in which
// somebody has accepted. Add continues such a group, and Done and Wait then wait for the new invitation.
func (g *GroupInvitation) Add(ctx context.Context, callee invitation.User) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	g.c.mu.Lock()
	before, l := g.member(callee), g.invite(callee)
	switch {
	case callee == g.c.user || before != nil && !before.terminal():
		g.c.unlockAndFlush()
		return nil
	case g.over && !(g.open && g.state == invitation.LocalAcceptedByRemote) || g.taken():
		g.c.unlockAndFlush()
		return invitation.AlreadyEnd
	case before != nil:
		g.drop(before)
		l.round = before.round + 1
	}
	g.members = append(g.members, l)
	if g.over {
		g.over, g.done = false, make(chan struct{})
	}
	if !g.sent {
		g.c.unlockAndFlush()
		return nil
	}
	return g.send(ctx, []*LocalInvitation{l})
}

// taken reports whether a callee has taken the call, or the caller has given it up for a crossing call.
func (g *GroupInvitation) taken() bool {
	return !g.open && slices.ContainsFunc(g.members, func(l *LocalInvitation) bool {
		return l.machine.Confirmed() != "" || l.answeredElsewhere
	})
}

// send sends invitations of the group. It is called with the mutex held, and releases it.
func (g *GroupInvitation) send(ctx context.Context, members []*LocalInvitation) error {
	errs, waiters := make([]error, len(members)), make([]*waiter, len(members))
	for i, l := range members {
		g.prepare(l)
		if waiters[i], errs[i] = l.beginSend(); errs[i] != nil && !l.terminal() {
			g.drop(l)
			g.c.followInvitation(&l.common)
		}
	}
	for _, l := range members {
		if l.list == &g.c.live && l.unanswered() {
			g.c.findCrossing(&l.common)
		}
	}
	g.settle()
	g.c.unlockAndFlush()
	for i, l := range members {
		if errs[i] == nil {
			_, errs[i] = g.c.awaitAnswer(ctx, waiters[i])
		}
		if errs[i] != nil {
			errs[i] = &CalleeError{l.peer, errs[i]}
		}
	}
	return errors.Join(errs...)
}

// prepare gives an invitation the terms of the group, and a key that is derived from the group, callee and round.
func (g *GroupInvitation) prepare(l *LocalInvitation) {
	l.content, l.channelID, l.timers = g.content, g.channelID, &g.timers
	l.video, l.profile = g.video, g.profile
	l.key, l.keySet = wire.TeamKey(g.name, l.peer, int(l.round)), true
}

// CalleeError says why one callee of a [GroupInvitation] was not called.
type CalleeError struct {
	Callee invitation.User
	Err    error // an error of [LocalInvitation.Send]
}

// Error implements error.
func (e *CalleeError) Error() string { return fmt.Sprintf("call %s: %v", e.Callee, e.Err) }

// Unwrap returns the cause.
func (e *CalleeError) Unwrap() error { return e.Err }

// Remove withdraws the call for one callee. It waits and fails like [LocalInvitation.Cancel]. The error for a user who
// is not called is NOT_FOUND.
func (g *GroupInvitation) Remove(ctx context.Context, callee invitation.User) error {
	g.c.mu.Lock()
	l := g.member(callee)
	if l == nil || !g.sent {
		defer g.c.unlockAndFlush()
		if l == nil {
			return invitation.NotFound
		}
		g.drop(l)
		return nil
	}
	g.c.unlockAndFlush()
	return l.Cancel(ctx)
}

// Cancel withdraws the whole call, and returns when the node has answered. The error is ALREADY_END if a callee has
// taken it, or if it has ended otherwise, and NOT_STARTED before Send.
func (g *GroupInvitation) Cancel(ctx context.Context) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	g.c.mu.Lock()
	if !g.sent {
		g.c.unlockAndFlush()
		return invitation.NotStarted
	}
	result := error(invitation.AlreadyEnd)
	if g.taken() {
		g.c.unlockAndFlush()
		return result
	}
	var waiters []*waiter
	for _, l := range g.members {
		if l.withdraw(false) == invitation.OK {
			waiters = append(waiters, g.c.addWaiter(l.cancel))
		}
	}
	g.c.unlockAndFlush()
	for _, w := range waiters {
		if _, err := g.c.awaitAnswer(ctx, w); !errors.Is(err, invitation.AlreadyEnd) {
			result = err
		}
	}
	return result
}

// cancelOthers cancels the other invitations of l's group. It is called after l was confirmed, or after l was canceled
// for a crossing call. A device does not confirm an invitation that it has canceled, so it confirms at most one
// invitation of the group.
func (g *GroupInvitation) cancelOthers(l *LocalInvitation) {
	for _, o := range g.members {
		if o != l && !o.answeredElsewhere {
			o.answeredElsewhere = true
			_ = o.withdraw(true) // it may have ended
		}
	}
}

// ended handles the end of a callee's invitation.
func (g *GroupInvitation) ended(l *LocalInvitation) {
	if g.state != invitation.LocalAcceptedByRemote {
		g.state = l.machine.State()
	}
	g.settle()
}

// drop removes an invitation that the node rejected, or that another one replaces.
func (g *GroupInvitation) drop(l *LocalInvitation) {
	g.members = slices.DeleteFunc(g.members, func(o *LocalInvitation) bool { return o == l })
}

// settle ends the group's call when the invitations of all callees have ended.
func (g *GroupInvitation) settle() {
	if !g.over && !slices.ContainsFunc(g.members, func(l *LocalInvitation) bool { return !l.terminal() }) {
		g.over = true
		close(g.done)
	}
}

// Done returns a channel that is closed when the invitation of each callee has ended.
func (g *GroupInvitation) Done() <-chan struct{} {
	g.c.mu.Lock()
	defer g.c.mu.Unlock()
	return g.done
}

// Wait waits until the invitation of each callee has ended. The error is the error of ctx, or [ErrClosed].
func (g *GroupInvitation) Wait(ctx context.Context) error {
	select {
	case <-g.Done():
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-g.c.whenClosed():
		return ErrClosed
	}
}
