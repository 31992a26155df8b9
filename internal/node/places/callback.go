package places

import (
	"context"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// This file lets a call back share the place of the call that it replaces, until it is answered.

const (
	// callBackTimeout is the part of lookupTimeout for the lookup of the callee's calls.
	callBackTimeout = 500 * time.Millisecond
	// watchInterval is how often the node looks whether a call back was answered.
	watchInterval = time.Second
)

// interruptedCall returns the call that a new call would replace, or zero. That is a call between the same two users,
// of which a device is disconnected. An app that has crashed has forgotten such a call, and its user calls back. Or the
// device that is still connected dials again.
func (p *Places) interruptedCall(ctx context.Context, q *invitation.Question) (id invitation.ID) {
	if q.Call != nil || q.Group != "" || q.ByAPI {
		return id
	}
	ctx, cancel := context.WithTimeout(ctx, callBackTimeout)
	defer cancel()
	list, _ := p.config.Nodes.Calls(ctx, q.Callee) // without an answer the call needs its own place
	for _, c := range list.GetCalls() {
		peer, connected := onlyPeer(c)
		redials := !c.GetConnected() && c.GetPeerDevice() == string(q.Device)
		interrupted := !connected || redials
		if peer == q.Caller && interrupted {
			id, _ = invitation.ParseID(c.GetInvitationId()) // the id of a call is well-formed
			return id
		}
	}
	return id
}

// onlyPeer returns the other user of a call, or "" if there are several.
func onlyPeer(c *apipb.Call) (peer invitation.User, connected bool) {
	if c.GetRoster() == nil {
		return invitation.User(c.GetPeer()), c.GetPeerConnected() || c.GetPeerUnsupported()
	}
	for _, m := range c.GetRoster().GetMembers() {
		if m.GetState() == clientpb.MemberState_MEMBER_STATE_LEFT {
			continue
		}
		if peer != "" {
			return "", false
		}
		peer, connected = invitation.User(m.GetUser()), m.GetState() != clientpb.MemberState_MEMBER_STATE_RECONNECTING
	}
	return peer, connected
}

// endWhenAccepted hangs up the interrupted call if its call back is accepted. The apps do not always end that call,
// because other devices may be in it, and the disconnected device may return.
func (p *Places) endWhenAccepted(callBack *invitation.Question, askedAt time.Time, interrupted invitation.ID) {
	ctx, cancel := context.WithTimeout(p.config.Life, 2*invitation.MaxTimer)
	defer cancel()
	for accepted := false; sleep.For(ctx, watchInterval); {
		if !accepted {
			found, err := p.progressSince(ctx, callBack.ID, askedAt)
			accepted = found.Accepted
			hasFailed := found.Ended && !accepted
			if hasFailed || connect.CodeOf(err) == connect.CodeNotFound {
				return
			}
		}
		if accepted && p.config.Nodes.HangUp(ctx, callBack.Callee, interrupted) == nil {
			return
		}
	}
	p.config.Logger.Warn("an interrupted call may go on beside its call back", "invitation", interrupted)
}

// progressSince returns the progress of an invitation that was asked about at a time. An earlier outcome belongs to
// another invitation with the same key. Only then are all nodes asked.
func (p *Places) progressSince(ctx context.Context, id invitation.ID, askedAt time.Time) (Progress, error) {
	isEarlier := func(found Progress) bool { return found.Ended && found.EndedAt.UnixMilli() < askedAt.UnixMilli() }
	found, err := p.config.Nodes.Progress(ctx, id, false)
	if isEarlier(found) {
		found, err = p.config.Nodes.Progress(ctx, id, true)
	}
	if isEarlier(found) { // the new invitation has not begun
		return Progress{Ended: true}, err
	}
	return found, err
}
