package client

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Saved is the state of an outgoing call, with which another client of the same user and device can continue the call.
// For the node that client is the same device on a new connection.
//
// The promises of the contract depend on what the device has said. So only one client may have the call at a time, and
// the saved state must include each confirmation that the earlier client has sent: save after [Client.Close], or before
// each message to the node.
type Saved struct {
	Stamp              uint64 // of the client's last Welcome
	Key                string // of the invitation, or of the group
	Content, ChannelID string
	Timers             invitation.Timers
	Important          bool // only for a single invitation
	Open               bool // only for a group
	Invitations        []SavedInvitation
	Video              bool
	Profile            invitation.Profile

	addition *protocol.Addition // only for an invitation that the node's API has sent into a group call
	grant    string             // only for a group that the node's API has called for an address
}

// SavedInvitation is the state of one invitation of a [Saved] call.
type SavedInvitation struct {
	Callee invitation.User
	Round  int                   // how often the group has called this callee before
	State  invitation.LocalState // IDLE: the send was not answered
	// Remaining is the time until the state expires, or 0 if it is unknown. Subtract the time that passes until the call
	// is restored.
	Remaining time.Duration
	Confirmed invitation.Device // the callee's device whose accept was confirmed; "": none
	// Cancel is the reason of an unanswered cancel: CallerCanceled or AnsweredElsewhere. It is NoReason if there is no
	// such cancel.
	Cancel invitation.Reason
}

// Live reports whether the call has an invitation that has not ended.
func (s *Saved) Live() bool {
	for i := range s.Invitations {
		if !s.Invitations[i].State.Terminal() {
			return true
		}
	}
	return false
}

// Save returns the state of the invitation. The result has no invitations before Send, and after the node has rejected
// the send.
func (l *LocalInvitation) Save() Saved {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	s := Saved{
		Stamp: l.c.stamp, Key: l.key, Content: l.content, ChannelID: l.channelID, Timers: l.limits(), Important: l.important,
		Video: l.video, Profile: l.profile.OrZero(), addition: l.adds,
	}
	s.add(l)
	return s
}

// Save returns the state of the call. The result has no invitations before Send.
func (g *GroupInvitation) Save() Saved {
	g.c.mu.Lock()
	defer g.c.mu.Unlock()
	s := Saved{
		Stamp: g.c.stamp, Key: g.name, Content: g.content, ChannelID: g.channelID, Timers: g.timers, Open: g.open,
		Video: g.video, Profile: g.profile.OrZero(), grant: g.grant,
	}
	for _, l := range g.members {
		s.add(l)
	}
	return s
}

// add adds an invitation if it was sent.
func (s *Saved) add(l *LocalInvitation) {
	if l.list == nil && !l.terminal() {
		return
	}
	i := SavedInvitation{Callee: l.peer, Round: int(l.round), State: l.machine.State(), Confirmed: l.machine.Confirmed()}
	if !l.terminal() {
		i.Remaining = l.remaining()
	}
	switch {
	case l.cancel == nil || l.terminal():
	case l.cancel.call.Elsewhere:
		i.Cancel = invitation.AnsweredElsewhere
	default:
		i.Cancel = invitation.CallerCanceled
	}
	s.Invitations = append(s.Invitations, i)
}

// RestoreLocal continues an invitation that [LocalInvitation.Save] has returned. Call it before [Client.Login], which
// then resumes the session. If the invitation has ended, only its state is restored, without code, reason and response.
//
// The error is INVALID_ARGUMENT, [ErrLoggedIn] or [ErrClosed].
func (c *Client) RestoreLocal(s *Saved) (*LocalInvitation, error) {
	if len(s.Invitations) != 1 {
		return nil, invalidArgument("", "the saved call has %d invitations, not one", len(s.Invitations))
	}
	c.mu.Lock()
	defer c.unlockAndFlush()
	if err := c.beginRestore(s); err != nil {
		return nil, err
	}
	l := c.NewLocalInvitation(s.Invitations[0].Callee)
	l.key, l.keySet, l.content, l.channelID, l.timers, l.important =
		s.Key, true, s.Content, s.ChannelID, new(s.Timers), s.Important
	l.video, l.profile, l.adds = s.Video, s.Profile.OrNil(), s.addition
	l.restore(&s.Invitations[0])
	return l, nil
}

// RestoreGroup is [Client.RestoreLocal] for a call that [GroupInvitation.Save] has returned.
func (c *Client) RestoreGroup(s *Saved) (*GroupInvitation, error) {
	c.mu.Lock()
	defer c.unlockAndFlush()
	if err := c.beginRestore(s); err != nil {
		return nil, err
	}
	g := c.NewGroupInvitation()
	g.name, g.content, g.channelID, g.timers, g.open, g.sent = s.Key, s.Content, s.ChannelID, s.Timers, s.Open, true
	g.keySet, g.video, g.profile = true, s.Video, s.Profile.OrNil()
	g.grant = s.grant
	for i := range s.Invitations {
		saved := &s.Invitations[i]
		l := g.invite(saved.Callee)
		l.round = int32(saved.Round)
		g.prepare(l)
		l.restore(saved)
		g.members = append(g.members, l)
		if saved.State.Terminal() && g.state != invitation.LocalAcceptedByRemote {
			g.state = saved.State
		}
	}
	g.settle()
	return g, nil
}

// beginRestore checks that a call can be restored, and makes the next login resume its session.
func (c *Client) beginRestore(s *Saved) error {
	switch {
	case c.phase == closed:
		return ErrClosed
	case c.phase != idle:
		return ErrLoggedIn
	}
	if err := checkKey(s.Key); err != nil {
		return err
	}
	for i := range s.Invitations {
		if s.Invitations[i].State >= invitation.LocalStates {
			return invalidArgument("", "a saved invitation has the unknown state %d", s.Invitations[i].State)
		}
	}
	c.checkClock()
	c.stamp = max(c.stamp, s.Stamp)
	c.canResume = c.stamp != 0
	return nil
}

// restore takes the machine through the inputs that have led to the saved state. The application gets no events for
// them.
func (l *LocalInvitation) restore(s *SavedInvitation) {
	c := l.c
	_, _ = l.machine.Send() // it cannot fail for a new invitation
	send := l.newSend()
	n := protocol.Notice{ID: send.About(c.user, c.device), Side: invitation.Caller, Peer: l.peer}
	if s.State != invitation.LocalIdle {
		n.Local, n.Confirm = min(s.State, invitation.LocalReceivedByRemote), s.Confirmed
		l.machine.Notice(&n)
	}
	if s.State.Terminal() {
		n.Local, n.Verdict, n.Settled = s.State, true, true
		l.machine.Notice(&n)
		return
	}
	c.live.push(&l.common)
	c.register(&l.common)
	if s.Remaining > 0 {
		l.deadline = c.now() + s.Remaining
	}
	if s.State == invitation.LocalIdle {
		c.startRequest(&pending{inv: &l.common, call: l.newSend(), sent: true})
	}
	if s.Cancel != invitation.NoReason {
		l.answeredElsewhere = s.Cancel == invitation.AnsweredElsewhere
		_ = l.withdraw(l.answeredElsewhere) // it fails only after a confirm, which wins
	}
}
