package agent

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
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
	return h.ringMember(ctx, r, protocol.Adder{})
}

// ringMember is addMember, also for the return of a transfer.
func (h *Handlers) ringMember(
	ctx context.Context, r *apipb.AddMemberRequest, how protocol.Adder,
) (response *apipb.AddMemberResponse, err error) {
	send := rpc.SendOf(r)
	if isReturn(how) { // a receptionist has usually taken the next call by now
		send.Important = true
	}
	send.Key = rpc.KeyOf(r)
	g, refusal := h.config.Users.PrepareAdd(ctx, r)
	defer func() {
		if addHasFailed(response.GetInvitation(), err) {
			h.abandonAdd(ctx, g, invitation.User(r.GetUser()), invitation.User(r.GetMember()))
		}
	}()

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
		if !isReturn(how) { // a return is refused whenever the member has hung up meanwhile
			h.noteRefusedAdd(callKey{caller: terms.Caller, key: send.GetKey()}, terms.Callee, refusal)
		}
		return nil, refusal
	}
	if !isReturn(how) { // the nodes choose the key of a return
		if err := h.checkUnused(ctx, callKey{caller: terms.Caller, key: send.GetKey()}); err != nil {
			return nil, err
		}
	}
	send.Video, send.ChannelId, send.CallerName = g.Video, g.ChannelID, g.Members[0].Name
	if m := g.Find(how.Returned.From); m != nil {
		m.Rings = false // the members wait for that user only until the return has begun
	}
	adds := g.Addition(terms.Callee)
	adds.For.Returned, adds.For.ReturnedName = how.Returned, how.ReturnedName
	sent, err := h.sendAdding(ctx, send, adds)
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
	terms protocol.Terms // only ID, Caller, Device, Callee and Adds
	legID atomic.Value   // the id by which the adder's devices know the call, as a string

	leaving leaving
	back    *returnNote
	found   atomic.Pointer[[]invitation.User] // a copy of members, as of the last renewal that found the call

	returnIsBlocked atomic.Bool // see hangUpTime

	began time.Time
	saved invitation.LocalState // as of the last noteState

	// Only run uses these.
	members []invitation.User // who may be in the call
	told    []invitation.User // the members who may wait for the guest
	// searchUntil is the earliest time at which the call counts as over if no member is found. A member who is changing
	// nodes has no seat for a moment, and a resumed ring knows only the first members until it gets a reminder.
	searchUntil time.Time

	reminders chan []string // asks for a renewal now, and may name further members
	announced chan struct{} // closed after the first attempt to tell the members
	ended     chan struct{} // closed when the invitation has ended
	stopped   chan struct{} // closed when run has returned
}

// startGuest returns nil if an invitation is not an add.
func startGuest(c *call) *guest {
	adds := inspect.Addition(c.local.Save())
	if adds == nil {
		return nil
	}
	g := &guest{call: c, announced: make(chan struct{}), ended: make(chan struct{}), stopped: make(chan struct{})}
	g.terms = protocol.Terms{ID: c.key.id(), Caller: c.key.caller, Device: Device, Callee: c.local.Callee(), Adds: adds}
	g.began, g.reminders = time.Now(), make(chan []string, invitation.MaxMembers)
	g.told, g.back = []invitation.User{c.key.caller}, new(returnNote)
	if c.resuming.Load() {
		g.searchUntil = g.began.Add(guestLease)
	}
	for _, m := range adds.Roster.Members {
		g.members = append(g.members, m.User)
	}
	g.leaving.reported = c.resuming.Load() // an earlier agent may have answered the device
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
		case <-time.After(g.untilRenewal()):
			g.renew(ctx)
		case members := <-g.reminders:
			for len(g.reminders) > 0 {
				members = append(members, <-g.reminders...)
			}
			for _, user := range members {
				g.members = include(g.members, invitation.User(user))
			}
			if !g.call.local.State().Terminal() {
				g.renew(ctx)
			}
		case <-g.ended:
			g.conclude(ctx)
			return
		case <-ctx.Done():
			return
		}
	}
}

// untilRenewal returns the time until the next renewal. If the last one has found no member, the next one comes as soon
// as the call can count as over.
func (g *guest) untilRenewal() time.Duration {
	if left := time.Until(g.searchUntil); left > 0 {
		return min(left, renewGuest)
	}
	return renewGuest
}

// noteState renews the ring if its state has changed, because the members need the new deadline. Only the goroutine of
// the call uses it.
func (g *guest) noteState() {
	if g == nil {
		return
	}
	if state := g.call.local.State(); state != g.saved {
		g.saved = state
		g.remind(nil)
	}
}

// remind makes run renew the ring soon, also at the given members.
func (g *guest) remind(members []string) {
	select {
	case g.reminders <- members:
	default: // a member who gets no renewal repeats its reminder
	}
}

func include(users []invitation.User, more ...invitation.User) []invitation.User {
	for _, user := range more {
		if !slices.Contains(users, user) {
			users = append(users, user)
		}
	}
	return users
}

// renew tells all members to wait for the guest. It cancels the invitation if the call has no members. It also cancels
// a device's add, other than a transfer, once the adder has left.
func (g *guest) renew(ctx context.Context) {
	if g.failed() {
		return
	}
	var seated, unsure []invitation.User
	asked := []invitation.User{g.terms.Callee}
	for next := include(g.members, g.terms.Caller); len(next) > 0; {
		next = slices.DeleteFunc(next, func(u invitation.User) bool { return slices.Contains(asked, u) })
		asked = append(asked, next...)
		named, failed := g.tellAll(ctx, next)
		seated, unsure = include(seated, named...), append(unsure, failed...)
		next = named
	}
	how := g.terms.Adds.For
	var over bool
	if len(seated) > 0 {
		needsAdder := how.Device != "" && !how.Transfer
		over = needsAdder && !slices.Contains(seated, g.terms.Caller)
		g.members, g.searchUntil = include(seated, unsure...), time.Now().Add(renewGuest+time.Second)
		g.found.Store(new(slices.Clone(g.members)))
		g.stopIfEntered(ctx, seated)
	} else {
		mayBeInCall := func(u invitation.User) bool { return !how.Transfer || u != g.terms.Caller }
		over = !slices.ContainsFunc(unsure, mayBeInCall) && !time.Now().Before(g.searchUntil)
		g.members = asked
	}
	if over {
		_ = g.call.local.Cancel(ctx) // fails if the invitation has ended
	}
}

// stopIfEntered stops a ring that was resumed from a member's copy, if its callee is in the call. That copy is older
// than the accept, which the callee's device does not repeat.
func (g *guest) stopIfEntered(ctx context.Context, seated []invitation.User) {
	isListed := slices.Contains(seated, g.terms.Callee)
	if g.call.claim.isFromCopy() && isListed && g.call.agent.agents.hasEntered(ctx, &g.terms) {
		inspect.CancelAsAnswered(g.call.local)
	}
}

// hasEntered reports whether the callee is in the call by this ring, according to the callee's own home. After an error
// it returns false.
func (a *agents) hasEntered(ctx context.Context, t *protocol.Terms) bool {
	ctx, cancel := context.WithTimeout(ctx, renewGuest)
	defer cancel()
	request := &apipb.ListMembersRequest{User: string(t.Callee), CallId: t.ID.String()}
	_, err := a.config.Nodes.Follow(ctx, invitation.ShardOf(t.Callee), rpc.ListMembers, request)
	return err == nil
}

// tellAll renews the wait of some users. It returns who has a seat according to their homes, and who has not answered.
func (g *guest) tellAll(ctx context.Context, users []invitation.User) (seated, failed []invitation.User) {
	calls, errs := make([]*apipb.Call, len(users)), make([]error, len(users))
	var all sync.WaitGroup
	for i, user := range users {
		all.Go(func() { calls[i], errs[i] = g.tell(ctx, user, guestLease) })
	}
	all.Wait()
	g.told = include(g.told, users...)
	for i, user := range users {
		switch {
		case calls[i] != nil:
			seated = include(seated, rpc.Seated(user, calls[i])...)
			if user == g.terms.Caller {
				g.legID.Store(calls[i].GetInvitationId())
			}
		case errs[i] != nil:
			failed = append(failed, user)
		}
	}
	return seated, failed
}

func (g *guest) failed() bool {
	state := g.call.local.State()
	return state.Terminal() && state != invitation.LocalAcceptedByRemote
}

func (g *guest) tell(ctx context.Context, member invitation.User, wait time.Duration) (*apipb.Call, error) {
	timeout := renewGuest
	if wait > 0 && g.found.Load() == nil && time.Since(g.began) >= renewGuest {
		timeout = rpc.Timeout // the call may be over, and only a slow node can confirm that
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return g.call.agent.agents.config.Users.ExpectGuest(ctx, member, g.directedTerms(), wait, g.ring())
}

// directedTerms returns the terms from which the members learn that the call has an alias or must use the relay, even
// if the guest declines.
func (g *guest) directedTerms() *protocol.Terms {
	terms := g.terms
	if direction := g.call.timeLimits()[terms.Callee].direction.OrNil(); direction != nil {
		terms.Adds = ticket.Directed(&protocol.Call{Callee: terms.Callee, Adds: terms.Adds}, direction).Adds
	}
	return &terms
}

// setWait tells several members at once how long to wait for the guest, and ignores their answers.
func (g *guest) setWait(ctx context.Context, members []invitation.User, wait time.Duration) {
	var all sync.WaitGroup
	for _, member := range members {
		all.Go(func() { _, _ = g.tell(ctx, member, wait) })
	}
	all.Wait()
}

// conclude acts on the outcome. A lost request only makes the members wait until their lease is over.
func (g *guest) conclude(ctx context.Context) {
	state, why := g.call.local.State(), g.call.local.Reason()
	if t := &g.terms; t.Adds.For.Consulted && wasTaken(state, why) {
		ctx, cancel := context.WithTimeout(ctx, renewGuest)
		defer cancel()
		_ = g.call.agent.agents.config.Users.EndCallOfTwo(ctx, t.Caller, t.Callee, t.Adds.Roster.ID)
	}
	if state == invitation.LocalAcceptedByRemote {
		g.renew(ctx)
	} else {
		g.setWait(ctx, g.told, 0)
	}
}

// wasTaken reports whether the callee of a ring has accepted it. See stopIfEntered for the second case.
func wasTaken(state invitation.LocalState, why invitation.Reason) bool {
	return state == invitation.LocalAcceptedByRemote || why == invitation.AnsweredElsewhere
}

// state returns the invitation as the agent sees it. It returns an outcome only after the members know it, so that the
// adder can add the same user again at once.
func (g *guest) state(ctx context.Context) *apipb.Invitation {
	found := g.report()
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
		a.endedAdds.put(g.terms.ID, endedAdd{fromClient(&g.terms, g.call.local), g.stopped, g.back})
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
