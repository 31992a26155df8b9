package apihandlers

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/internal/rpc"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

const (
	// guestLease is how long the members of a call wait for a guest without a renewal. It covers a takeover of the agent,
	// and the time from an accept to the guest's arrival.
	guestLease = 15 * time.Second
	renewGuest = 3 * time.Second
)

// addMember invites a user into a call of a user in this node's part of the directory.
func (h *Handlers) addMember(ctx context.Context, r *apipb.AddMemberRequest) (*apipb.AddMemberResponse, error) {
	send := rpc.SendOf(r)
	// The key must not find an invitation of SendInvitation, or an add to another call.
	send.Key = "add-" + invitation.NewID(invitation.User(r.GetCallId()), Device, r.GetKey()).String()
	g, refusal := h.config.Users.PrepareAdd(ctx, r)

	// A repeated request is refused because of its own guest, so the refusal applies only if the key is new.
	terms, _ := rpc.Terms(send) // sendAdding checks them
	if found, err := h.findHere(ctx, terms.ID); err == nil {
		terms.ChannelID = found.GetChannelId()
	} else if g != nil {
		terms.ChannelID = g.ChannelID
	}
	if found, err := h.known(ctx, &terms); found != nil || err != nil {
		return &apipb.AddMemberResponse{Invitation: found}, err
	}
	if refusal != nil {
		return nil, refusal
	}
	send.Video, send.ChannelId, send.CallerName = g.Video, g.ChannelID, g.Members[0].Name
	sent, err := h.sendAdding(ctx, send, g.Addition(terms.Callee))
	if err != nil {
		return nil, err
	}
	if found, err := h.findHere(ctx, terms.ID); err == nil {
		sent.Invitation = found // it has more fields than the device knows
	}
	return &apipb.AddMemberResponse{Invitation: sent.GetInvitation()}, nil
}

// guest tells the members of a call about an invitation of AddMember. Their homes cannot see it, because the agent has
// a home of its own. A nil guest does nothing.
type guest struct {
	call    *call
	terms   invitation.Terms  // only ID, Callee and Adds
	members []invitation.User // whom to ask, in this order; only run uses it

	announced chan struct{} // closed after the first attempt to tell the members
	ended     chan struct{} // closed when the invitation has ended
	stopped   chan struct{} // closed when run has returned
}

// startGuest returns nil if an invitation is not an add.
func startGuest(c *call) *guest {
	adds := c.local.Save().Addition
	if adds == nil {
		return nil
	}
	g := &guest{call: c, announced: make(chan struct{}), ended: make(chan struct{}), stopped: make(chan struct{})}
	g.terms = invitation.Terms{ID: invitation.NewID(c.key.caller, Device, c.key.key), Callee: c.local.Callee(), Adds: adds}
	for _, m := range adds.Roster.Members {
		g.members = append(g.members, m.User)
	}
	c.agent.running.Go(func() { g.run(c.agent.ctx) })
	return g
}

// run renews the members' wait until the invitation ends or the agent stops. In the second case the next agent goes on.
func (g *guest) run(ctx context.Context) {
	defer close(g.stopped)
	select {
	case <-g.call.sent:
	case <-ctx.Done():
		return
	}
	g.renew(ctx)
	close(g.announced)
	for {
		select {
		case <-time.After(renewGuest):
			g.renew(ctx)
		case <-g.ended:
			g.renew(ctx)
			return
		case <-ctx.Done():
			return
		}
	}
}

// renew tells one member how long to wait. It cancels the invitation if the call has no member any more.
func (g *guest) renew(ctx context.Context) {
	if !g.call.admitted() { // may-invite has not allowed it
		return
	}
	wait, over := guestLease, true
	if state := g.call.local.State(); state.Terminal() && state != invitation.LocalAcceptedByRemote {
		wait = 0
	}
	for _, member := range g.members {
		ctx, cancel := context.WithTimeout(ctx, renewGuest)
		seated, err := g.call.agent.agents.config.Users.ExpectGuest(ctx, member, &g.terms, wait)
		if cancel(); len(seated) > 0 {
			g.members = seated
			return
		}
		over = over && err == nil
	}
	if over {
		_ = g.call.local.Cancel(ctx) // fails if the invitation has ended
	}
}

// awaitAnnounced waits until the members know the guest. After that the call outlasts a member who leaves in a
// transfer.
func (g *guest) awaitAnnounced(ctx context.Context) {
	if g != nil {
		select {
		case <-g.announced:
		case <-g.stopped:
		case <-ctx.Done():
		}
	}
}

// finish tells the members the outcome. Call it before the agent logs out.
func (g *guest) finish() {
	if g != nil {
		close(g.ended)
		<-g.stopped
	}
}
