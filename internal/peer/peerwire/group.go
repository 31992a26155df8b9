package peerwire

import (
	"errors"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// This file encodes what homes tell each other about a group call.

func groupMessage(g *ticket.Group) *peerpb.CallGroup {
	p := &peerpb.CallGroup{
		CallId: idBytes(g.ID), Caller: string(g.Caller), Callee: string(g.Callee), StartedMs: g.Started, Video: g.Video,
		RelayOnly: g.RelayOnly, Named: g.Named, Dialed: idBytes(g.Dialed),
		ChannelId: g.ChannelID, Detailed: g.Detailed, Earlier: tallyMessage(g.Earlier), Rebuilt: g.Rebuilt,
		Observations: []byte(g.Observations), Serial: g.Serial, Tag: g.Tag,
	}
	for i := range g.Members {
		m := &g.Members[i]
		p.Members = append(p.Members, &peerpb.CallMember{
			User: string(m.User), Name: m.Name, Device: string(m.Device), LegId: m.LegID, Stay: m.Stay, Rank: m.Rank,
			Comebacks: m.Comebacks, Status: uint32(m.Status), HeldUs: microseconds(m.Held), Away: m.Away, Heard: m.Heard,
			Rings: m.Rings, Reported: m.Reported,

			TalkUs: microseconds(m.Talk), Earlier: tallyMessage(m.Earlier), MaxStayUs: microseconds(m.MaxStay),
			Inviter: string(m.Inviter), Covered: m.Covered, Media: uint32(m.Media), Confirmed: m.Confirmed,
			Estimate: m.Estimate, ReportedTalkUs: microseconds(m.ReportedTalk), SinceUs: microseconds(m.Since),
			VouchedUs: microseconds(m.Vouched), End: legEndMessage(m.End), Invitation: m.Invitation,
		})
	}
	return p
}

func tallyMessage(t ticket.Tally) *peerpb.CallTally {
	if t == (ticket.Tally{}) {
		return nil
	}
	return &peerpb.CallTally{UntilUs: microseconds(t.Until), TalkUs: microseconds(t.Talk), Rough: t.Rough}
}

func tallyOf(p *peerpb.CallTally) ticket.Tally {
	return ticket.Tally{Until: duration(p.GetUntilUs()), Talk: duration(p.GetTalkUs()), Rough: p.GetRough()}
}

func detailOf(m *peerpb.CallMember) ticket.Detail {
	return ticket.Detail{
		Talk: duration(m.GetTalkUs()), Earlier: tallyOf(m.GetEarlier()), MaxStay: duration(m.GetMaxStayUs()),
		Inviter: invitation.User(m.GetInviter()), Covered: m.GetCovered(), Media: protocol.Media(m.GetMedia()),
		Confirmed: m.GetConfirmed(), Estimate: m.GetEstimate(), ReportedTalk: duration(m.GetReportedTalkUs()),
		Since: duration(m.GetSinceUs()), Vouched: duration(m.GetVouchedUs()), Invitation: m.GetInvitation(),
	}
}

func groupOf(p *peerpb.CallGroup) (ticket.Group, error) {
	id, err := parseID(p.GetCallId())
	g := ticket.Group{Charter: ticket.Charter{
		ID: id, Caller: invitation.User(p.GetCaller()), Callee: invitation.User(p.GetCallee()), Started: p.GetStartedMs(),
		Video: p.GetVideo(), ChannelID: p.GetChannelId(), Serial: p.GetSerial(), Tag: p.GetTag(),
		RelayOnly: p.GetRelayOnly(), Named: p.GetNamed(),
	}}
	g.Dialed, _ = parseID(p.GetDialed()) // most calls have none
	g.Detailed, g.Earlier = p.GetDetailed(), tallyOf(p.GetEarlier())
	g.Rebuilt, g.Observations = p.GetRebuilt(), string(p.GetObservations())
	for _, m := range p.GetMembers() {
		if m.GetMedia() > uint32(protocol.MediaStopped) {
			return g, unknown("media of a member")
		}
		if m.GetStatus() > uint32(ticket.Removed) {
			return g, unknown("status of a member")
		}
		end, endErr := legEndOf(m.GetEnd())
		if endErr != nil {
			return g, endErr
		}
		detail := detailOf(m)
		detail.End = end
		g.Members = append(g.Members, ticket.Member{
			User: invitation.User(m.GetUser()), Name: m.GetName(), Device: invitation.Device(m.GetDevice()),
			LegID: m.GetLegId(), Stay: m.GetStay(), Rank: m.GetRank(), Comebacks: m.GetComebacks(),
			Status: ticket.Status(m.GetStatus()), Held: duration(m.GetHeldUs()), Away: m.GetAway(), Heard: m.GetHeard(),
			Rings: m.GetRings(), Reported: m.GetReported(), Detail: detail,
		})
	}
	return g, err
}

func setGroupSync(p *peerpb.LegSync, g *call.GroupSync) {
	p.Group, p.YourEnd = groupMessage(&g.Group), legEndMessage(g.YourEnd)
	p.Group.Digest, p.Group.Abridged = g.Digest, g.Abridged
	for _, guest := range g.Guests {
		p.Guests = append(p.Guests, &peerpb.CallGuest{
			User: string(guest.User), AfterStay: guest.After, RemainingUs: microseconds(guest.For), Joins: guest.Joins,
		})
	}
}

func groupSyncOf(p *peerpb.LegSync) (*call.GroupSync, error) {
	group, groupErr := groupOf(p.GetGroup())
	end, endErr := legEndOf(p.GetYourEnd())
	g := &call.GroupSync{Group: group, YourEnd: end}
	g.Digest, g.Abridged = p.GetGroup().GetDigest(), p.GetGroup().GetAbridged()
	for _, guest := range p.GetGuests() {
		g.Guests = append(g.Guests, call.Guest{
			User: invitation.User(guest.GetUser()), After: guest.GetAfterStay(), For: duration(guest.GetRemainingUs()),
			Joins: guest.GetJoins(),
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

func claimOf(p *peerpb.CallClaim) (*call.Claim, error) {
	group, err := groupOf(p.GetGroup())
	return &call.Claim{Group: &group, Rejects: p.GetRejects()}, err
}

// additionOf returns nil for an invitation that does not lead into a group call.
func additionOf(p *peerpb.Terms) (*protocol.Addition, error) {
	if len(p.GetCallGroup()) == 0 {
		return nil, nil //nolint:nilnil // most calls have two users
	}
	g := ticket.ParseGroup(string(p.GetCallGroup()))
	if g == nil {
		return nil, malformed("the group of an invitation")
	}
	a := g.Addition(invitation.User(p.GetCallee()))
	a.For = AdderOf(p.GetAdder())
	return a, nil
}

// AdderMessage returns nil for the zero value.
func AdderMessage(a protocol.Adder) *peerpb.Adder {
	if a == (protocol.Adder{}) {
		return nil
	}
	return &peerpb.Adder{
		Device: string(a.Device), Transfer: a.Transfer, Consulted: a.Consulted, Returns: a.Returns,
		ReturnedFrom: string(a.Returned.From), ReturnReason: string(a.Returned.Reason), ReturnedFromName: a.ReturnedName,
	}
}

// AdderOf is the inverse of [AdderMessage].
func AdderOf(p *peerpb.Adder) protocol.Adder {
	return protocol.Adder{
		Device:    invitation.Device(p.GetDevice()),
		Transfer:  p.GetTransfer(),
		Consulted: p.GetConsulted(),
		Returns:   p.GetReturns(),
		Returned:  wire.ParseReturn(p),

		ReturnedName: p.GetReturnedFromName(),
	}
}
