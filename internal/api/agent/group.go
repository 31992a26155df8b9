package agent

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// sendGroup calls several users on behalf of a user in this node's part of the directory.
func (h *Handlers) sendGroup(ctx context.Context, r *apipb.SendGroupRequest) (*apipb.SendGroupResponse, error) {
	return h.sendGranted(ctx, r, "")
}

// sendGranted is sendGroup with the grant of an address, or "".
func (h *Handlers) sendGranted(
	ctx context.Context, r *apipb.SendGroupRequest, grant string,
) (*apipb.SendGroupResponse, error) {
	caller := invitation.User(r.GetCaller())
	found, err := h.findGroup(ctx, h.config.Users.Agent, caller, r.GetKey(), r.GetCallees()...)
	if found != nil || err != nil { // it was sent before
		return &apipb.SendGroupResponse{Group: found}, err
	}
	if err := h.checkUnused(ctx, groupKey(r.GetCaller(), r.GetKey()), usersOf(r.GetCallees())...); err != nil {
		return nil, err
	}
	sent, err := h.sendGroupHere(ctx, r, grant)
	if err != nil {
		return nil, err
	}
	sent.Group, err = h.findGroup(ctx, h.config.Users.Agent, caller, r.GetKey())
	return sent, err
}

// sendGroupHere calls from the caller's device on this node.
func (h *Handlers) sendGroupHere(
	ctx context.Context, r *apipb.SendGroupRequest, grant string,
) (*apipb.SendGroupResponse, error) {
	c, first, err := h.agents.begin(groupKey(r.GetCaller(), r.GetKey()), func(c *call) {
		g := c.agent.client.NewGroupInvitation(usersOf(r.GetCallees())...)
		// These cannot fail before the call is sent.
		_, _, _, _ = g.SetKey(r.GetKey()), g.SetContent(r.GetContent()), g.SetChannelID(r.GetChannelId()),
			g.SetTimers(rpc.Timers(r.GetTimers()))
		if r.GetOpen() {
			_ = g.SetOpen()
		}
		if r.GetVideo() {
			_ = g.SetVideo()
		}
		_ = g.SetProfile(invitation.Profile{Name: r.GetCallerName(), Picture: r.GetCallerPicture()})
		_ = inspect.SetGrant(g, grant)
		c.group, c.tag = g, r.GetTag()
	})
	callees := usersOf(r.GetCallees())
	if err != nil {
		h.noteNoAgent(err, groupKey(r.GetCaller(), r.GetKey()), invitation.PurposeCall, callees...)
		return nil, refused(err)
	}
	c.noteOrigin(ctx, callees...)
	if first {
		go c.send(c.agent.ctx, c.group.Send) // the node's timers bound this goroutine
	}
	if err := c.awaitSent(ctx); err != nil {
		h.noteNoAgent(c.sendError(), c.key, invitation.PurposeCall, callees...)
		return nil, err
	}
	return &apipb.SendGroupResponse{NotCalled: notCalled(c.err)}, nil
}

func groupKey(caller, key string) callKey {
	return callKey{caller: invitation.User(caller), key: key, group: true}
}

func usersOf(names []string) []invitation.User {
	users := make([]invitation.User, len(names))
	for i, name := range names {
		users[i] = invitation.User(name)
	}
	return users
}

// notCalled returns the callees that could not be called, from the error of a group's Send.
func notCalled(err error) (list []*apipb.NotCalled) {
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return nil
	}
	for _, err := range joined.Unwrap() {
		callee, ok := errors.AsType[*client.CalleeError](err)
		if !ok {
			continue
		}
		n := &apipb.NotCalled{
			Callee: string(callee.Callee), Error: clientpb.InvitationApiCallError_INVITATION_API_CALL_ERROR_UNAVAILABLE,
		}
		if code, ok := errors.AsType[invitation.CallError](err); ok {
			n.Error = clientpb.InvitationApiCallError(code)
		}
		if why, ok := errors.AsType[*invitation.Refusal](err); ok {
			n.Cause = string(why.Cause)
		}
		list = append(list, n)
	}
	return list
}

func (h *Handlers) getGroup(ctx context.Context, r *apipb.GetGroupRequest) (*apipb.GetGroupResponse, error) {
	devices := h.config.Users.User
	// The API has made the call, so the user's phones do not matter.
	if h.agents.records.get(groupKey(r.GetCaller(), r.GetKey())) != nil {
		devices = h.config.Users.Agent
	}
	found, err := h.findGroup(ctx, devices, invitation.User(r.GetCaller()), r.GetKey())
	if err == nil && found == nil {
		err = apierror.Call(invitation.NotFound, "the user has made no such call, or its outcome has expired")
	}
	return &apipb.GetGroupResponse{Group: found}, err
}

// findGroup returns a group call, or nil if there is none or it has expired. devices looks up the caller's devices that
// may have made the call. If callees are given, findGroup also finds a call that was lost together with its replica.
func (h *Handlers) findGroup(
	ctx context.Context, devices func(context.Context, invitation.User) (*peerwire.Known, error),
	caller invitation.User, key string, callees ...string,
) (*apipb.Group, error) {
	record := h.agents.records.get(groupKey(string(caller), key))
	known, err := devices(ctx, caller)
	if err != nil {
		return nil, err
	}
	if len(callees) > 0 && record == nil {
		// An error is ignored, because a call is lost only if two nodes are lost.
		lost, _ := h.config.Users.Lost(ctx, caller, key, usersOf(callees))
		known.Add(lost)
	}
	out := &apipb.Group{Caller: string(caller), Key: key}
	for i := range known.Invitations {
		if t := known.Invitations[i].View.Terms; t.Caller != caller || t.Group != key {
			continue
		}
		live, err := h.live(&known.Invitations[i], nil)
		if err != nil {
			return nil, err
		}
		out.Invitations = append(out.Invitations, live)
	}
	ofGroup := func(o *outcomes.Outcome) bool { return o.Side == invitation.Caller && o.Group == key }
	for _, o := range h.config.Outcomes.List(ofGroup, caller, outcomes.Point{}, outcomes.DefaultPerUser) {
		there := func(i *apipb.Invitation) bool { return i.GetId() == o.ID.String() }
		if !slices.ContainsFunc(out.Invitations, there) {
			out.Invitations = append(out.Invitations, outcomeOf(&o))
		}
	}
	if record != nil && lacksInvitations(out, record) {
		return nil, apierror.Moved()
	}
	if len(out.GetInvitations()) == 0 {
		return nil, nil //nolint:nilnil // there is none, which is no error
	}
	slices.SortFunc(out.GetInvitations(), func(a, b *apipb.Invitation) int {
		return cmp.Or(cmp.Compare(a.GetCallee(), b.GetCallee()), cmp.Compare(b.GetSentTimeMs(), a.GetSentTimeMs()))
	})
	out.Invitations = slices.CompactFunc(out.GetInvitations(), func(a, b *apipb.Invitation) bool {
		return a.GetCallee() == b.GetCallee()
	})
	out.LocalState = groupState(out.GetInvitations())
	return out, nil
}

// lacksInvitations reports whether a call has live invitations that were not found, because they are on their way to
// another node.
func lacksInvitations(found *apipb.Group, r *Record) bool {
	callees := make(map[string]bool, len(found.GetInvitations()))
	for _, i := range found.GetInvitations() {
		callees[i.GetCallee()] = true
	}
	return slices.ContainsFunc(r.call.Invitations, func(i client.SavedInvitation) bool {
		return i.State != invitation.LocalIdle && !i.State.Terminal() && !callees[string(i.Callee)]
	})
}

// groupState returns the state of a call to several users, by the rules of client.GroupInvitation.
func groupState(invitations []*apipb.Invitation) clientpb.LocalInvitationState {
	const accepted = clientpb.LocalInvitationState_LOCAL_INVITATION_STATE_ACCEPTED_BY_REMOTE
	live, last, taken, found := clientpb.LocalInvitationState(0), invitations[0], false, false
	for _, i := range invitations {
		// A phone also gives this reason when it joins a crossing call, and it may lie. The API does neither.
		byAPI := i.GetCallerDevice() == string(invitation.Agent)
		taken = taken || byAPI && i.GetReason() == clientpb.Reason_REASON_ANSWERED_ELSEWHERE
		found = found || i.GetOutcome() == apipb.Outcome_OUTCOME_CALLEE_LOST ||
			i.GetOutcome() == apipb.Outcome_OUTCOME_UNCONFIRMED
		switch {
		case i.GetLocalState() == accepted:
			return accepted
		case i.GetStage() != apipb.Stage_STAGE_ENDED:
			live = max(live, i.GetLocalState())
		case i.GetEndedTimeMs() > last.GetEndedTimeMs():
			last = i
		}
	}
	if taken && !found { // the outcome for the callee who accepted was lost with a node
		return accepted
	}
	return cmp.Or(live, last.GetLocalState())
}

// changeGroup adds and removes callees of a call that sendGroup has made.
func (h *Handlers) changeGroup(ctx context.Context, r *apipb.ChangeGroupRequest) (*apipb.ChangeGroupResponse, error) {
	caller := invitation.User(r.GetCaller())
	changed, err := h.changeGroupHere(ctx, r)
	if err != nil {
		return nil, err
	}
	changed.Group, err = h.findGroup(ctx, h.config.Users.Agent, caller, r.GetKey())
	return changed, err
}

func (h *Handlers) changeGroupHere(
	ctx context.Context, r *apipb.ChangeGroupRequest,
) (*apipb.ChangeGroupResponse, error) {
	c, err := h.groupHere(ctx, r.GetCaller(), r.GetKey())
	if err != nil {
		return nil, err
	}
	defer c.wake() // a callee who is rejected leaves the group without an event
	var failed []error
	for _, callee := range usersOf(r.GetAdd()) {
		err := c.add(ctx, callee)
		if errors.Is(err, invitation.AlreadyEnd) {
			return nil, groupOver()
		}
		if c.agent.gate.isShut() {
			return nil, apierror.Moved()
		}
		failed = append(failed, err)
	}
	for _, callee := range usersOf(r.GetRemove()) {
		err := c.group.Remove(ctx, callee)
		if !errors.Is(err, invitation.AlreadyEnd) && !errors.Is(err, invitation.NotFound) && err != nil {
			return nil, canceled(err)
		}
	}
	return &apipb.ChangeGroupResponse{NotCalled: notCalled(errors.Join(failed...))}, nil
}

func groupOver() error {
	return apierror.Call(invitation.AlreadyEnd, "the call is over, or a callee has taken it")
}

// groupHere returns a call to several users that an agent on this node makes.
func (h *Handlers) groupHere(ctx context.Context, caller, key string) (*call, error) {
	user := invitation.User(caller)
	if c := h.agents.agentOf(user).find(groupKey(caller, key)); c != nil {
		select {
		case <-c.agent.ready: // an agent that resumes the call cannot add a callee before its login
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		if c.agent.err != nil {
			return nil, refused(c.agent.err)
		}
		return c, nil
	}
	found, err := h.findGroup(ctx, h.config.Users.Agent, user, key)
	if err != nil {
		return nil, err
	}
	live := func(i *apipb.Invitation) bool { return i.GetStage() != apipb.Stage_STAGE_ENDED }
	if record := h.agents.records.get(groupKey(caller, key)); record != nil && record.state != ended ||
		slices.ContainsFunc(found.GetInvitations(), live) {
		return nil, apierror.Moved() // the call is on its way to this node
	}
	return nil, groupOver()
}

// cancelGroup withdraws a call that sendGroup has made.
func (h *Handlers) cancelGroup(ctx context.Context, r *apipb.CancelGroupRequest) (*apipb.CancelGroupResponse, error) {
	caller := invitation.User(r.GetCaller())
	c, err := h.groupHere(ctx, r.GetCaller(), r.GetKey())
	if err == nil {
		err = canceled(c.group.Cancel(ctx))
	}
	found, findErr := h.findGroup(ctx, h.config.Users.Agent, caller, r.GetKey())
	// An earlier request may have canceled the group.
	if err == nil || found.GetLocalState() == clientpb.LocalInvitationState_LOCAL_INVITATION_STATE_CANCELED {
		err = findErr
	}
	return &apipb.CancelGroupResponse{Group: found}, err
}
