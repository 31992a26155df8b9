package agent

import (
	"context"
	"errors"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// send sends on behalf of a user in this node's part of the directory.
func (h *Handlers) send(ctx context.Context, r *apipb.SendInvitationRequest) (*apipb.SendInvitationResponse, error) {
	terms, code := rpc.Terms(r)
	if code != invitation.OK {
		return nil, apierror.Call(code, "not an invitation: %s", code.Row().When)
	}
	if found, err := h.known(ctx, &terms); found != nil || err != nil {
		return &apipb.SendInvitationResponse{Invitation: found}, err
	}
	if found, err := h.knownAddress(ctx, &terms); found != nil || err != nil {
		return &apipb.SendInvitationResponse{Group: found}, err
	}
	if err := h.checkUnused(ctx, callKey{caller: terms.Caller, key: r.GetKey()}); err != nil {
		return nil, err
	}
	out, err := h.sendAdding(ctx, r, nil)
	if rejection, ok := errors.AsType[addressError](err); ok {
		return h.sendToAddress(ctx, r, rejection.address)
	}
	if err != nil {
		return nil, err
	}
	if found, err := h.findHere(ctx, terms.ID); err == nil {
		out.Invitation = found // it has more fields than the device knows
	}
	return out, nil
}

// known returns an invitation that was sent before, or nil if the invitation is new.
func (h *Handlers) known(ctx context.Context, terms *protocol.Terms) (*apipb.Invitation, error) {
	found, err := h.findHere(ctx, terms.ID) // if the invitation is on another node, so is its agent
	switch {
	case err == nil && !repeats(terms, found):
		return nil, keyUsed()
	case err == nil:
		return found, nil
	case h.config.Users.Forgotten(terms.ID):
		return nil, apierror.Call(invitation.AlreadyEnd,
			"an invitation with this key has ended, and its outcome has expired")
	case connect.CodeOf(err) == connect.CodeNotFound:
		return nil, nil //nolint:nilnil // the invitation is new
	}
	return nil, err
}

// repeats reports whether a send repeats the existing invitation with its key. The content of an ended invitation may
// no longer be known.
func repeats(terms *protocol.Terms, found *apipb.Invitation) bool {
	first := protocol.Terms{
		Callee: invitation.User(found.GetCallee()), Content: found.GetContent(), ChannelID: found.GetChannelId(),
	}
	if first.Content == "" && found.GetStage() == apipb.Stage_STAGE_ENDED {
		first.Content = terms.Content
	}
	return terms.Repeats(&first)
}

func keyUsed() error {
	return apierror.Call(invitation.AlreadySent,
		"this key was used for an invitation to another callee, or with another content or channel id: use another key")
}

// sendAdding sends from the user's device on this node. The invitation leads into a group call, unless adds is nil.
func (h *Handlers) sendAdding(
	ctx context.Context, r *apipb.SendInvitationRequest, adds *protocol.Addition,
) (*apipb.SendInvitationResponse, error) {
	terms, code := rpc.Terms(r)
	if code != invitation.OK {
		return nil, apierror.Call(code, "not an invitation: %s", code.Row().When)
	}
	key := callKey{caller: terms.Caller, device: adds.Adder().Device, key: r.GetKey()}
	terms.ID, terms.Adds = key.id(), adds
	c, first, err := h.agents.begin(key, func(c *call) {
		l := c.agent.client.NewLocalInvitation(terms.Callee)
		// These cannot fail before the invitation is sent.
		_, _, _, _ = l.SetKey(r.GetKey()), l.SetContent(terms.Content), l.SetChannelID(terms.ChannelID),
			l.SetTimers(terms.Timers)
		if r.GetImportant() {
			_ = l.SetImportant()
		}
		if r.GetVideo() {
			_ = l.SetVideo()
		}
		_ = l.SetProfile(invitation.Profile{Name: r.GetCallerName(), Picture: r.GetCallerPicture()})
		_ = inspect.SetAddition(l, adds)
		c.local, c.tag = l, r.GetTag()
	})
	if err != nil {
		h.noteNoAgent(err, key, adds.Purpose(false), terms.Callee)
		return nil, refused(err)
	}
	c.noteOrigin(ctx, terms.Callee)
	switch {
	case first:
		c.send(ctx, c.local.Send)
	case !terms.Repeats(&protocol.Terms{
		Callee: c.local.Callee(), Content: c.local.Content(), ChannelID: c.local.ChannelID(),
	}):
		return nil, keyUsed()
	}
	if err := c.awaitSent(ctx); err != nil {
		h.noteNoAgent(c.sendError(), key, adds.Purpose(false), terms.Callee)
		if address := inspect.Address(c.local); address != nil {
			return nil, addressError{err, address}
		}
		return nil, err
	}
	c.guest.awaitAnnounced(ctx)
	terms.Tag = c.tag // a repeated request may have another one
	return &apipb.SendInvitationResponse{Invitation: fromClient(&terms, c.local)}, nil
}

// fromClient returns an invitation as its sending device sees it.
func fromClient(terms *protocol.Terms, l *client.LocalInvitation) *apipb.Invitation {
	state := l.State()
	out := &apipb.Invitation{
		Id: terms.ID.String(), Uuid: terms.ID.UUID(), CalleeOffline: l.CalleeOffline(), Caller: string(terms.Caller),
		CallerDevice: string(terms.CallerDevice()), Callee: string(terms.Callee), Stage: apipb.Stage_STAGE_OFFERING,
		LocalState: clientpb.LocalInvitationState(state), LocalError: clientpb.LocalInvitationError(l.Code()),
		Reason: clientpb.Reason(l.Reason()), Content: terms.Content, ChannelId: terms.ChannelID, Response: l.Response(),
		RemainingMs: uint32(l.Remaining().Milliseconds()), Tag: terms.Tag,
	}
	switch {
	case state.Terminal():
		out.Stage = apipb.Stage_STAGE_ENDED
	case state == invitation.LocalReceivedByRemote:
		out.Stage = apipb.Stage_STAGE_RINGING
	default:
	}
	return out
}

// refused returns the API's error for a failed send.
func refused(err error) error {
	if apierror.IsMoved(err) {
		return err
	}
	if code, ok := errors.AsType[invitation.CallError](err); ok {
		after := time.Duration(0)
		if retry, ok := errors.AsType[*client.RetryError](err); ok {
			after = retry.After
		}
		why, _ := errors.AsType[*invitation.Refusal](err)
		return apierror.Refused(code, after, why, "the send")
	}
	if limit := agentLimit(err); limit != "" {
		return apierror.Call(invitation.LimitExceeded, "%s", limit)
	}
	if end, ended := errors.AsType[invitation.End](err); ended && !end.Reconnect() {
		return apierror.New(connect.CodeFailedPrecondition, "the caller could not be logged in: %s", end.Row().When)
	}
	return apierror.Unavailable("the send timed out: retry with the same key")
}

// cancel cancels an invitation that was sent on behalf of a user in this node's part of the directory.
func (h *Handlers) cancel(
	ctx context.Context, r *apipb.CancelInvitationRequest,
) (*apipb.CancelInvitationResponse, error) {
	id, err := rpc.InvitationID(r)
	if err != nil {
		return nil, err
	}
	found, err := h.find(ctx, id)
	switch {
	case err != nil:
		return nil, err
	case found.GetCallerDevice() != string(Device) && !r.GetAnyDevice():
		return nil, apierror.Call(invitation.Forbidden,
			"one of the caller's devices sent this invitation: set any_device to cancel it")
	case wasCanceled(found):
		return &apipb.CancelInvitationResponse{Invitation: found}, nil
	case found.GetStage() == apipb.Stage_STAGE_ENDED:
		return nil, apierror.Ended(found)
	}
	if found.GetCallerDevice() != string(Device) && !h.agents.records.has(id) {
		found, err = h.cancelOfDevice(ctx, id, found)
		return &apipb.CancelInvitationResponse{Invitation: found}, err
	}
	if err := h.agents.agentOf(invitation.User(found.GetCaller())).cancelInvitation(ctx, id); err != nil {
		return nil, err
	}
	if again, err := h.find(ctx, id); err == nil {
		found = again
	}
	return &apipb.CancelInvitationResponse{Invitation: found}, nil
}

func wasCanceled(i *apipb.Invitation) bool {
	return i.GetStage() == apipb.Stage_STAGE_ENDED && i.GetReason() == clientpb.Reason_REASON_CALLER_CANCELED
}

// cancelInvitation cancels an invitation of the agent, which may be nil.
func (of *agent) cancelInvitation(ctx context.Context, id invitation.ID) error {
	if c := of.findID(id); c != nil {
		for _, l := range c.invitations() {
			if l.ID() == id {
				return canceled(l.Cancel(ctx))
			}
		}
	}
	return apierror.Moved() // the call is on its way to this node, or has just ended
}

func canceled(err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, client.ErrClosed) { // the agent was stopped, and the next one cancels
		return apierror.Moved()
	}
	if code, ok := errors.AsType[invitation.CallError](err); ok {
		return apierror.Call(code, "it was not canceled: %s", code.Row().When)
	}
	return apierror.Unavailable("the cancel timed out, and the node is still retrying it: check the invitation")
}
