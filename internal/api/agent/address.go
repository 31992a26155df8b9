package agent

import (
	"context"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// A send to an address goes on as a call to a team, whose key is the id of that send.

// addressError is the rejection of a send whose callee is an address.
type addressError struct {
	error
	address *protocol.Address
}

// knownAddress returns the call of an earlier request with the same key whose callee was an address, or nil.
func (h *Handlers) knownAddress(ctx context.Context, terms *protocol.Terms) (*apipb.Group, error) {
	key := groupKey(string(terms.Caller), terms.ID.String())
	if !h.agents.knows(key) {
		return nil, nil //nolint:nilnil // there is none, which is no error
	}
	found, err := h.findGroup(ctx, h.config.Users.Agent, terms.Caller, key.key)
	for _, i := range found.GetInvitations() {
		if invitation.User(i.GetAddress()) != terms.Callee {
			return nil, keyUsed()
		}
	}
	return found, err
}

// sendToAddress calls the users of an address.
func (h *Handlers) sendToAddress(
	ctx context.Context, r *apipb.SendInvitationRequest, address *protocol.Address,
) (*apipb.SendInvitationResponse, error) {
	// sendGranted looks only for the invitations to these users, but the earlier request may have rung others.
	lookup, cancel := context.WithTimeout(ctx, historyWait)
	defer cancel()
	if h.config.RecordedAddress(lookup, invitation.User(r.GetCallee()), address.Group) {
		return nil, keyInHistory()
	}
	team := &apipb.SendGroupRequest{
		Caller: r.GetCaller(), Key: address.Group, Content: r.GetContent(), ChannelId: r.GetChannelId(),
		Timers: r.GetTimers(), CallerName: r.GetCallerName(), CallerPicture: r.GetCallerPicture(), Video: r.GetVideo(),
		Tag: r.GetTag(),
	}
	for _, callee := range address.Callees {
		team.Callees = append(team.Callees, string(callee))
	}
	sent, err := h.sendGranted(ctx, team, address.Grant)
	if err != nil {
		return nil, err
	}
	return &apipb.SendInvitationResponse{Group: sent.GetGroup()}, nil
}
