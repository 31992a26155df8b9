package peerwire

import (
	"errors"

	"github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/internal/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// This file encodes what homes tell each other about a group call.

func groupMessage(g *ticket.Group) *peerpb.CallGroup {
	p := &peerpb.CallGroup{
		CallId: idBytes(g.ID), Caller: string(g.Caller), Callee: string(g.Callee), StartedMs: g.Started, Video: g.Video,
		ChannelId: g.ChannelID,
	}
	for i := range g.Members {
		m := &g.Members[i]
		p.Members = append(p.Members, &peerpb.CallMember{
			User: string(m.User), Name: m.Name, Device: string(m.Device), LegId: m.LegID, Stay: m.Stay, Rank: m.Rank,
			Comebacks: m.Comebacks, Status: uint32(m.Status), HeldUs: microseconds(m.Held), Away: m.Away, Heard: m.Heard,
			Rings: m.Rings, Reported: m.Reported,
		})
	}
	return p
}

func groupOf(p *peerpb.CallGroup) (ticket.Group, error) {
	id, err := parseID(p.GetCallId())
	g := ticket.Group{Charter: ticket.Charter{
		ID: id, Caller: invitation.User(p.GetCaller()), Callee: invitation.User(p.GetCallee()), Started: p.GetStartedMs(),
		Video: p.GetVideo(), ChannelID: p.GetChannelId(),
	}}
	for _, m := range p.GetMembers() {
		if m.GetStatus() > uint32(ticket.Removed) {
			return g, unknown("status of a member")
		}
		g.Members = append(g.Members, ticket.Member{
			User: invitation.User(m.GetUser()), Name: m.GetName(), Device: invitation.Device(m.GetDevice()),
			LegID: m.GetLegId(), Stay: m.GetStay(), Rank: m.GetRank(), Comebacks: m.GetComebacks(),
			Status: ticket.Status(m.GetStatus()), Held: duration(m.GetHeldUs()), Away: m.GetAway(), Heard: m.GetHeard(),
			Rings: m.GetRings(), Reported: m.GetReported(),
		})
	}
	return g, err
}

func setGroupSync(p *peerpb.LegSync, g *call.GroupSync) {
	p.Group, p.YourEnd = groupMessage(&g.Group), legEndMessage(g.YourEnd)
	for _, guest := range g.Guests {
		p.Guests = append(p.Guests, &peerpb.CallGuest{
			User: string(guest.User), AfterStay: guest.After, RemainingUs: microseconds(guest.For),
		})
	}
}

func groupSyncOf(p *peerpb.LegSync) (*call.GroupSync, error) {
	group, groupErr := groupOf(p.GetGroup())
	end, endErr := legEndOf(p.GetYourEnd())
	g := &call.GroupSync{Group: group, YourEnd: end}
	for _, guest := range p.GetGuests() {
		g.Guests = append(g.Guests, call.Guest{
			User: invitation.User(guest.GetUser()), After: guest.GetAfterStay(), For: duration(guest.GetRemainingUs()),
		})
	}
	return g, errors.Join(groupErr, endErr)
}

func listingOf(p *peerpb.CallListing) (*call.Listing, error) {
	group, err := groupOf(p.GetGroup())
	l := &call.Listing{Group: &group, Withdrawn: p.GetWithdrawn()}
	if err == nil && len(p.GetInvitationId()) > 0 {
		l.Invitation, err = parseID(p.GetInvitationId())
	}
	return l, err
}

// additionOf returns nil for an invitation that does not lead into a group call.
func additionOf(p *peerpb.Terms) (*invitation.Addition, error) {
	if len(p.GetCallGroup()) == 0 {
		return nil, nil //nolint:nilnil // most calls have two users
	}
	g := ticket.ParseGroup(string(p.GetCallGroup()))
	if g == nil {
		return nil, malformed("the group of an invitation")
	}
	return g.Addition(invitation.User(p.GetCallee())), nil
}
