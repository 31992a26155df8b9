package wire

import (
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// CallsQuery asks for the user's calls that a new leg can take over.
type CallsQuery struct{}

// OngoingCalls answers a [CallsQuery].
type OngoingCalls struct {
	Calls []invitation.OngoingCall
}

// Announced implements [RequestBody].
func (CallsQuery) Announced(info *Info) bool { return info.OngoingCalls }

func (CallsQuery) encode(id uint64) *clientpb.ClientFrame {
	return &clientpb.ClientFrame{Frame: &clientpb.ClientFrame_QueryCalls{QueryCalls: &clientpb.QueryCalls{RequestId: id}}}
}

func (a OngoingCalls) encode(r *Reply) *clientpb.ServerFrame {
	m := &clientpb.OngoingCalls{RequestId: r.ID, Error: r.code(), RetryAfterMs: milliseconds(r.RetryAfter)}
	for i := range a.Calls {
		m.Calls = append(m.Calls, OngoingCallMessage(&a.Calls[i]))
	}
	return &clientpb.ServerFrame{Frame: &clientpb.ServerFrame_OngoingCalls{OngoingCalls: m}}
}

func ongoingCallsFrame(m *clientpb.OngoingCalls) (ServerFrame, error) {
	var a OngoingCalls
	for _, c := range m.GetCalls() {
		parsed, err := ParseOngoingCall(c)
		if err != nil {
			return ServerFrame{}, err
		}
		a.Calls = append(a.Calls, *parsed)
	}
	return replyFrame("ongoing calls", m, a)
}

// OngoingCallMessage encodes a call.
func OngoingCallMessage(c *invitation.OngoingCall) *clientpb.OngoingCall {
	return &clientpb.OngoingCall{
		InvitationId: c.ID.String(), Side: clientpb.Side(c.Side), LegId: c.LegID, Device: string(c.Device),
		Connected: c.Connected, Peer: string(c.Peer), PeerName: c.PeerProfile.Name, PeerPicture: c.PeerProfile.Picture,
		Video: c.Video, ChannelId: c.ChannelID, TalkMs: milliseconds(c.Talk), Roster: RosterMessage(c.Roster),
		Hold: c.Hold, Muted: c.Muted, CameraOff: c.CameraOff, RelayOnly: c.RelayOnly,
	}
}

// ParseOngoingCall is the inverse of [OngoingCallMessage].
func ParseOngoingCall(m *clientpb.OngoingCall) (*invitation.OngoingCall, error) {
	id, err := invitation.ParseID(m.GetInvitationId())
	if err != nil || m.GetSide() != clientpb.Side_SIDE_CALLER && m.GetSide() != clientpb.Side_SIDE_CALLEE {
		return nil, badFrame("ongoing call with a malformed invitation id or an unknown side")
	}
	return &invitation.OngoingCall{
		ID: id, Side: invitation.Side(m.GetSide()), LegID: m.GetLegId(), Device: invitation.Device(m.GetDevice()),
		Connected: m.GetConnected(), Peer: invitation.User(m.GetPeer()), Video: m.GetVideo(),
		PeerProfile: invitation.Profile{Name: m.GetPeerName(), Picture: m.GetPeerPicture()},
		ChannelID:   m.GetChannelId(), Talk: duration(m.GetTalkMs()), Roster: parseRoster(m.GetRoster()),
		Hold: m.GetHold(), Muted: m.GetMuted(), CameraOff: m.GetCameraOff(), RelayOnly: m.GetRelayOnly(),
	}, nil
}
