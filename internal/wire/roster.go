package wire

import (
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// This file has the parts of frames that belong to group calls. Each function returns nil for nil.

// RosterMessage encodes a roster.
func RosterMessage(r *invitation.Roster) *clientpb.Roster {
	if r == nil {
		return nil
	}
	out := &clientpb.Roster{CallId: r.ID.String(), Open: r.Open}
	out.ReturnedFrom, out.ReturnReason = string(r.Returned.From), string(r.Returned.Reason)
	out.ReturnedFromName = r.ReturnedName
	for _, m := range r.Members {
		out.Members = append(out.Members, &clientpb.CallMember{
			User: string(m.User), Name: m.Profile.Name, Picture: m.Profile.Picture, State: clientpb.MemberState(m.State),
			LegId: m.LegID, Hold: m.Hold, Leads: m.Leads, Cancelable: m.Cancelable,
			Muted: m.Inputs.Muted, CameraOff: m.Inputs.CameraOff, Microphone: clientpb.Microphone(m.Inputs.Microphone),
			MicrophoneSilence: clientpb.MicrophoneSilence(m.Inputs.MicrophoneSilence),
		})
	}
	return out
}

// parseRoster reads a state that this version does not know as left.
func parseRoster(r *clientpb.Roster) *invitation.Roster {
	if r == nil {
		return nil
	}
	out := &invitation.Roster{ID: callID(r.GetCallId()), Open: r.GetOpen()}
	out.Returned, out.ReturnedName = ParseReturn(r), r.GetReturnedFromName()
	for _, m := range r.GetMembers() {
		state := invitation.MemberLeft
		if s := m.GetState(); s > 0 && s < clientpb.MemberState_MEMBER_STATE_LEFT {
			state = invitation.MemberState(s)
		}
		out.Members = append(out.Members, invitation.Member{
			User: invitation.User(m.GetUser()), Profile: invitation.Profile{Name: m.GetName(), Picture: m.GetPicture()},
			State: state, LegID: m.GetLegId(), Hold: m.GetHold(), Leads: m.GetLeads(), Inputs: parseInputs(m),
			Cancelable: m.GetCancelable(),
		})
	}
	return out
}

// MemberMessages encodes the members in an entry of the call log, who have only a user and a profile.
func MemberMessages(members *[]invitation.Member) (out []*clientpb.CallMember) {
	if members == nil {
		return nil
	}
	for _, m := range *members {
		out = append(out, &clientpb.CallMember{User: string(m.User), Name: m.Profile.Name, Picture: m.Profile.Picture})
	}
	return out
}

// ParseMembers decodes the result of [MemberMessages].
func ParseMembers(list []*clientpb.CallMember) *[]invitation.Member {
	if len(list) == 0 {
		return nil
	}
	members := make([]invitation.Member, len(list))
	for i, m := range list {
		members[i].User = invitation.User(m.GetUser())
		members[i].Profile = invitation.Profile{Name: m.GetName(), Picture: m.GetPicture()}
	}
	return &members
}

func legGroupMessage(g *protocol.LegGroup) *clientpb.LegGroup {
	if g == nil {
		return nil
	}
	m := &clientpb.LegGroup{Name: g.Name, Users: convertTexts[string](g.Users), Hears: convertTexts[string](g.Hears)}
	if !g.ID.IsZero() {
		m.CallId = g.ID.String()
	}
	return m
}

func parseLegGroup(m *clientpb.LegGroup) (*protocol.LegGroup, error) {
	if m == nil {
		return nil, nil //nolint:nilnil // most calls have two users
	}
	g := &protocol.LegGroup{
		ID: callID(m.GetCallId()), Name: m.GetName(),
		Users: convertTexts[invitation.User](m.GetUsers()), Hears: convertTexts[invitation.User](m.GetHears()),
	}
	switch {
	case g.ID.IsZero() && !invitation.ValidKey(g.Name):
		return nil, badFrame("leg of a group without a valid call id or name")
	case max(len(g.Users), len(g.Hears)) > invitation.MaxRoster:
		return nil, badFrame("leg of a group with more than %d users", invitation.MaxRoster)
	}
	return g, nil
}

func convertTexts[To, From ~string](texts []From) (out []To) {
	for _, text := range texts {
		out = append(out, To(text))
	}
	return out
}

func parseAddition(m *clientpb.Send) *protocol.Addition {
	if m.GetAddTo() == "" && !m.GetOpen() {
		return nil
	}
	return &protocol.Addition{To: callID(m.GetAddTo()), Open: m.GetAddTo() == ""}
}

// addTo returns the field add_to of a Send.
func addTo(a *protocol.Addition) string {
	if a == nil || a.Open {
		return ""
	}
	return a.To.String()
}

// EncodeRoster encodes a roster for a message between nodes. A nil roster has no bytes.
func EncodeRoster(r *invitation.Roster) ([]byte, error) { return proto.Marshal(RosterMessage(r)) }

// DecodeRoster is the inverse of [EncodeRoster].
func DecodeRoster(data []byte) (*invitation.Roster, error) {
	m := new(clientpb.Roster)
	if err := proto.Unmarshal(data, m); err != nil || len(data) == 0 {
		return nil, err
	}
	return parseRoster(m), nil
}

// ParseReturn decodes the fields of a message that say why a transfer returns.
func ParseReturn(m interface {
	GetReturnedFrom() string
	GetReturnReason() string
},
) invitation.Return {
	return invitation.Return{
		From: invitation.User(m.GetReturnedFrom()), Reason: invitation.ReturnReason(m.GetReturnReason()),
	}
}
