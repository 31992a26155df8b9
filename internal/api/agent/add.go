package agent

import (
	"context"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	homecall "github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// The agent also sends the invitation for a device's Add, so that the ring does not depend on that device.

// verdictWait is how long a repeated Add waits for the outcome of a confirmed accept. The device asks when the guest has
// arrived, which may be a moment before the agent has the outcome.
const verdictWait = 500 * time.Millisecond

// sendWait is how long an Add waits for the node to take its invitation. It is shorter than the request's timeout, so
// that the device learns why it must repeat the Add, for example because may-invite fails.
const sendWait = 2 * time.Second

const (
	// calleeWait is how long a transfer waits to learn whether its callee is busy. After that the callee counts as
	// offline, because her connection may be dead. SDKs give a transfer 15 s.
	calleeWait = 6 * time.Second
	// calleePoll is the part of calleeWait that one request waits. The device then repeats its Add.
	calleePoll = time.Second
)

// addForDevice handles [rpc.AddForDevice].
func (h *Handlers) addForDevice(ctx context.Context, r *peerpb.DeviceAdd) (*apipb.AddMemberResponse, error) {
	user, adder := invitation.User(r.GetUser()), peerwire.AdderOf(r.GetAdder())
	key := callKey{caller: user, device: adder.Device, key: r.GetKey()}
	if r.GetCancel() {
		found, err := h.cancelAdd(ctx, key, r)
		return &apipb.AddMemberResponse{Invitation: found}, err
	}
	if r.GetTakeBack() {
		found, err := h.takeBack(ctx, key)
		return &apipb.AddMemberResponse{Invitation: found}, err
	}
	found, err := h.stateOfAdd(ctx, key)
	switch {
	case err != nil:
	case found == nil:
		found, err = h.beginAdd(ctx, adder, r)
	case found.GetCallee() != r.GetMember():
		err = keyUsed()
	}
	if addHasFailed(found, err) {
		h.abandonAdd(ctx, ticket.ParseGroup(string(r.GetCallGroup())), user, invitation.User(r.GetMember()))
	}
	if why := failedTransfer(found); err == nil && adder.Transfer && why != "" {
		err = apierror.Refused(why.CallError(), 0, why.Refusal(), "the transfer")
	}
	return &apipb.AddMemberResponse{Invitation: found}, err
}

// addHasFailed reports whether the answer to an add shows that no guest will come.
func addHasFailed(found *apipb.Invitation, err error) bool {
	if err != nil {
		rejections := []connect.Code{connect.CodePermissionDenied, connect.CodeResourceExhausted, connect.CodeInvalidArgument}
		return slices.Contains(rejections, connect.CodeOf(err))
	}
	return failedTransfer(found) != ""
}

// abandonAdd tells the home that has prepared an add that it need not keep its leg for a late guest. If the request is
// lost, that wait expires. prepared may be nil.
func (h *Handlers) abandonAdd(ctx context.Context, prepared *ticket.Group, adder, callee invitation.User) {
	if prepared == nil || len(prepared.Members) == 0 {
		return
	}
	terms := &protocol.Terms{Callee: callee, Adds: prepared.Addition(callee)}
	go func() { // a slow home must not delay the answer
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rpc.Timeout)
		defer cancel()
		_, _ = h.config.Users.ExpectGuest(ctx, adder, terms, 0, homecall.Ring{})
	}()
}

// failedTransfer returns why the adder must stay in the call, or "" if the invitation rings or was accepted.
func failedTransfer(i *apipb.Invitation) invitation.Cause {
	switch state := invitation.LocalState(i.GetLocalState()); {
	case !state.Terminal(), state == invitation.LocalAcceptedByRemote:
		return ""
	case invitation.Reason(i.GetReason()) == invitation.CalleeBusy:
		return invitation.MemberBusy
	}
	return invitation.NotRinging
}

func (h *Handlers) beginAdd(
	ctx context.Context,
	adder protocol.Adder,
	r *peerpb.DeviceAdd,
) (*apipb.Invitation, error) {
	g := ticket.ParseGroup(string(r.GetCallGroup()))
	if g == nil || len(g.Members) == 0 {
		why := invitation.Cause(r.GetCause())
		add := callKey{caller: invitation.User(r.GetUser()), device: adder.Device, key: r.GetKey()}
		purpose := (&protocol.Addition{For: adder}).Purpose(false)
		h.config.Rejected(add.attempt(invitation.User(r.GetMember()), purpose, why.CallError(), why.Refusal()))
		return nil, apierror.Refused(why.CallError(), 0, why.Refusal(), "the add")
	}
	if adder.Transfer {
		h.stopAsking(ctx, invitation.User(r.GetUser()), invitation.User(r.GetMember()))
	}
	adds := g.Addition(invitation.User(r.GetMember()))
	adds.Limits = &invitation.Limits{
		MaxOutgoing: int(r.GetMaxOutgoing()), SendRate: r.GetSendRate(), SendBurst: int(r.GetSendBurst()),
		PairRate: int(r.GetPairRate()),
	}
	adds.For, adds.Session = adder, r.GetSession()
	sending, cancel := context.WithTimeout(ctx, sendWait)
	defer cancel()
	_, err := h.sendAdding(sending, &apipb.SendInvitationRequest{
		Caller: r.GetUser(), Callee: r.GetMember(), Key: r.GetKey(), Content: r.GetContent(),
		Video: g.Video, ChannelId: g.ChannelID, CallerName: g.Members[0].Name, CallerPicture: r.GetPicture(),
		Timers: rpc.TimersOf(r),
	}, adds)
	if err != nil {
		return nil, err
	}
	return h.stateOfAdd(ctx, callKey{caller: invitation.User(r.GetUser()), device: adder.Device, key: r.GetKey()})
}

// stopAsking cancels a user's unanswered call to the callee of a transfer. Otherwise the callee could accept that call, and
// her app would refuse the transfer. After an error the transfer goes on, because that call has usually just been answered.
func (h *Handlers) stopAsking(ctx context.Context, user, callee invitation.User) {
	known, err := h.config.Users.User(ctx, user)
	if err != nil {
		return
	}
	for i := range known.Invitations {
		v := &known.Invitations[i].View
		asks := v.Terms.Caller == user && v.Terms.Callee == callee && !v.Terms.Separate()
		if asks && v.Stage < protocol.Confirmed {
			_, _ = h.cancelOfDevice(ctx, v.Terms.ID, invitationOf(v, h.config.Users.Now()))
		}
	}
}

// stateOfAdd returns the invitation of an add, or nil if the add is new.
func (h *Handlers) stateOfAdd(ctx context.Context, key callKey) (*apipb.Invitation, error) {
	if c := h.agents.agentOf(key.caller).find(key); c != nil {
		if err := c.awaitSent(ctx); err != nil {
			return nil, err
		}
		if c.guest.awaitAnnounced(ctx); ctx.Err() != nil { // after a transfer the call would end without the guest
			return nil, context.Cause(ctx)
		}
		if poll(calleePoll, c.guest.knowsCallee); !c.guest.knowsCallee() {
			return nil, apierror.Unavailable("the callee's node has not answered yet: retry with the same key")
		}
		c.awaitVerdict(ctx)
		return c.guest.state(ctx), nil
	}
	id := key.id()
	if ended := h.agents.endedAdds.get(id); ended.result != nil {
		awaitClosed(ctx, ended.concluded)
		return ended.result, nil
	}
	if h.agents.records.has(id) { // an agent is about to resume it
		return nil, apierror.Moved()
	}
	found, err := h.findHere(ctx, id)
	switch {
	case connect.CodeOf(err) != connect.CodeNotFound:
		return found, err
	case h.config.Users.Forgotten(id):
		return nil, apierror.Call(invitation.AlreadyEnd, "this add has ended, and its outcome has expired")
	}
	return nil, nil //nolint:nilnil // the add is new
}

// knowsCallee reports whether the adder may get its answer. The adder of a transfer hangs up at that answer.
func (g *guest) knowsCallee() bool {
	l := g.call.local
	silent := l.State() == invitation.LocalSentToRemote && !l.CalleeOffline()
	return !g.terms.Adds.For.Transfer || !silent || time.Since(g.began) >= calleeWait
}

// hasConfirmed reports whether the agent has confirmed an accept of a single invitation.
func (c *call) hasConfirmed() bool {
	saved := c.local.Save().Invitations
	return len(saved) > 0 && saved[0].Confirmed != ""
}

// awaitVerdict waits briefly for the outcome if the agent has confirmed an accept.
func (c *call) awaitVerdict(ctx context.Context) {
	if c.hasConfirmed() {
		ctx, cancel := context.WithTimeout(ctx, verdictWait)
		defer cancel()
		_ = c.local.Wait(ctx) // after a timeout the device asks again
	}
}

// cancelAdd cancels the adds of a user that ring r's member for r's call, from whichever device they came. It returns the
// invitation with the given key, if there is one.
func (h *Handlers) cancelAdd(ctx context.Context, key callKey, r *peerpb.DeviceAdd) (*apipb.Invitation, error) {
	var calls []*call
	if of := h.agents.agentOf(key.caller); of != nil {
		calls = of.allCalls()
	}
	if len(calls) < len(h.agents.records.of(key.caller)) {
		return nil, apierror.Moved()
	}
	for _, c := range calls {
		named := c.key == key || key.key == "" && c.guest.ringsFor(invitation.User(r.GetMember()), r.GetCallId())
		if !named {
			continue
		}
		awaitClosed(ctx, c.sent)
		err := canceled(c.local.Cancel(ctx))
		if connect.CodeOf(err) == connect.CodeUnavailable {
			return nil, err
		}
	}
	if key.key == "" {
		return nil, nil //nolint:nilnil // the request names no invitation
	}
	found, err := h.stateOfAdd(ctx, key)
	if found == nil && (err == nil || h.config.Users.Forgotten(key.id())) {
		h.config.Outcomes.KeepID(key.id()) // the Add may still be on its way, from an earlier connection
		err = nil
	}
	return found, err
}

const (
	// endedAddsKept is how long a node keeps the result of an add. Later the stored outcome answers, which lacks the
	// callee's response.
	endedAddsKept = time.Minute
	maxEndedAdds  = 10_000
)

// endedAdds has the latest results of adds, because the adder's device asks for them after the end.
type endedAdds struct {
	mu   sync.Mutex
	byID map[invitation.ID]endedAdd
}

type endedAdd struct {
	result    *apipb.Invitation
	concluded <-chan struct{} // closed when the members know the result
	back      *returnNote
}

func (e *endedAdds) put(id invitation.ID, add endedAdd) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.byID) >= maxEndedAdds {
		return
	}
	if e.byID == nil {
		e.byID = map[invitation.ID]endedAdd{}
	}
	e.byID[id] = add
	time.AfterFunc(endedAddsKept, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.byID, id)
	})
}

func (e *endedAdds) get(id invitation.ID) endedAdd {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.byID[id]
}
