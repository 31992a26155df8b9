package apihandlers

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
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

	admissionPoll = 20 * time.Millisecond
)

// addMember invites a user into a call of a user in this node's part of the directory.
func (h *Handlers) addMember(ctx context.Context, r *apipb.AddMemberRequest) (*apipb.AddMemberResponse, error) {
	send := rpc.SendOf(r)
	send.Key = rpc.KeyOf(r)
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

// guest tells the members of a call about an invitation that the agent has sent into that call. Their homes cannot see
// it, because the agent has a home of its own. A nil guest does nothing.
type guest struct {
	call  *call
	terms invitation.Terms // only ID, Caller, Device, Callee and Adds
	legID atomic.Value     // the id by which the adder's devices know the call, as a string

	// Only run uses these.
	members []invitation.User // whom to ask after the adder, in this order
	told    []invitation.User // the members who wait for the guest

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
	g.terms = invitation.Terms{ID: c.key.id(), Caller: c.key.caller, Device: Device, Callee: c.local.Callee(), Adds: adds}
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
	for !g.call.admitted() { // may-invite has not allowed it yet
		select {
		case <-time.After(admissionPoll):
		case <-g.ended:
			return
		case <-ctx.Done():
			return
		}
	}
	g.renew(ctx)
	close(g.announced)
	for {
		select {
		case <-time.After(renewGuest):
			g.renew(ctx)
		case <-g.ended:
			g.conclude(ctx)
			return
		case <-ctx.Done():
			return
		}
	}
}

// renew tells the adder to wait for the guest. If the adder is missing or may leave, it also tells one other member, so
// that the wait outlasts the adder's home. It cancels the invitation if the call has no members. It also cancels a
// device's add, other than a transfer, once the adder has left.
func (g *guest) renew(ctx context.Context) {
	if g.failed() {
		return
	}
	adder, over := g.terms.Caller, true
	how := g.terms.Adds.For
	needsAdder := how.Device != "" && !how.Transfer
	others := slices.DeleteFunc(slices.Clone(g.members), func(u invitation.User) bool { return u == adder })
	for _, member := range append([]invitation.User{adder}, others...) {
		found, err := g.tell(ctx, member, guestLease)
		if found == nil {
			over = over && err == nil
			continue
		}
		g.members = rpc.Seated(member, found)
		if !slices.Contains(g.told, member) {
			g.told = append(g.told, member)
		}
		over = needsAdder && !slices.Contains(g.members, adder)
		if member == adder {
			g.legID.Store(found.GetInvitationId())
		}
		if member != adder || needsAdder {
			break
		}
	}
	if over {
		_ = g.call.local.Cancel(ctx) // fails if the invitation has ended
	}
}

func (g *guest) failed() bool {
	state := g.call.local.State()
	return state.Terminal() && state != invitation.LocalAcceptedByRemote
}

func (g *guest) tell(ctx context.Context, member invitation.User, wait time.Duration) (*apipb.Call, error) {
	ctx, cancel := context.WithTimeout(ctx, renewGuest)
	defer cancel()
	return g.call.agent.agents.config.Users.ExpectGuest(ctx, member, &g.terms, wait)
}

// conclude acts on the outcome. A lost request only makes the members wait until their lease is over.
func (g *guest) conclude(ctx context.Context) {
	if g.call.local.State() != invitation.LocalAcceptedByRemote {
		var all sync.WaitGroup
		for _, member := range g.told {
			all.Go(func() { _, _ = g.tell(ctx, member, 0) })
		}
		all.Wait()
		return
	}
	if t := &g.terms; t.Adds.For.Consulted {
		ctx, cancel := context.WithTimeout(ctx, renewGuest)
		defer cancel()
		_ = g.call.agent.agents.config.Users.EndCallOfTwo(ctx, t.Caller, t.Callee, t.Adds.Roster.ID)
	}
	g.renew(ctx)
}

// state returns the invitation as the agent sees it. It returns an outcome only after the members know it, so that the
// adder can add the same user again at once.
func (g *guest) state(ctx context.Context) *apipb.Invitation {
	found := fromClient(&g.terms, g.call.local)
	if found.GetStage() == apipb.Stage_STAGE_ENDED {
		awaitClosed(ctx, g.stopped)
	}
	return found
}

func awaitClosed(ctx context.Context, c <-chan struct{}) {
	select {
	case <-c:
	case <-ctx.Done():
	}
}

// ringsFor reports whether a device of the caller has added member to the call in which its leg has the given id.
func (g *guest) ringsFor(member invitation.User, legID []byte) bool {
	if g == nil || g.terms.Adds.For.Device == "" || g.terms.Callee != member || len(legID) != len(invitation.ID{}) {
		return false
	}
	id := invitation.ID(legID)
	return id == g.terms.Adds.Roster.ID || id.String() == g.legID.Load()
}

// keepResult keeps the outcome of a device's add, and keeps a late repetition of the Add from ringing again. Call it
// before the agent forgets the call.
func (g *guest) keepResult() {
	if g != nil && g.terms.Adds.For.Device != "" && g.call.admitted() {
		a := g.call.agent.agents
		a.endedAdds.put(g.terms.ID, endedAdd{fromClient(&g.terms, g.call.local), g.stopped})
		a.config.Outcomes.KeepID(g.terms.ID)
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
