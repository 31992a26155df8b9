package wire

import (
	"math"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// HistoryQuery asks for a page of the user's history.
type HistoryQuery struct {
	Token string // "": the first page
}

// History answers a [HistoryQuery].
type History struct {
	Page invitation.HistoryPage
}

// Announced implements [RequestBody].
func (HistoryQuery) Announced(info *Info) bool { return info.History }

func (q HistoryQuery) encode(id uint64) *clientpb.ClientFrame {
	m := &clientpb.QueryHistory{RequestId: id, PageToken: q.Token}
	return &clientpb.ClientFrame{Frame: &clientpb.ClientFrame_QueryHistory{QueryHistory: m}}
}

func historyQueryFrame(m *clientpb.QueryHistory) (ClientFrame, error) {
	return requestFrame("query for history", m.GetRequestId(), HistoryQuery{Token: m.GetPageToken()})
}

func (a History) encode(r *Reply) *clientpb.ServerFrame {
	m := &clientpb.History{
		RequestId: r.ID, Error: r.code(), RetryAfterMs: milliseconds(r.RetryAfter), NextPageToken: a.Page.Next,
	}
	for _, c := range a.Page.Calls {
		m.Calls = append(m.Calls, &clientpb.PastCall{
			InvitationId: c.ID.String(), Side: clientpb.Side(c.Side), Peer: string(c.Peer), ChannelId: c.ChannelID,
			Group: c.Group, Accepted: c.Accepted, Missed: c.Missed, Reason: clientpb.Reason(c.Reason),
			EndedTimeMs: unixMilliseconds(c.Ended), TalkMs: milliseconds(c.Talk), Video: c.Video,
			PeerName: c.PeerProfile.Name, PeerPicture: c.PeerProfile.Picture, Members: MemberMessages(c.Members),
		})
	}
	return &clientpb.ServerFrame{Frame: &clientpb.ServerFrame_History{History: m}}
}

func historyFrame(m *clientpb.History) (ServerFrame, error) {
	a := History{Page: invitation.HistoryPage{Next: m.GetNextPageToken()}}
	for _, c := range m.GetCalls() {
		id, err := invitation.ParseID(c.GetInvitationId())
		hasSide := c.GetSide() == clientpb.Side_SIDE_CALLER || c.GetSide() == clientpb.Side_SIDE_CALLEE
		if err != nil || !hasSide || c.GetReason() < 0 || c.GetReason() > math.MaxUint8 {
			return ServerFrame{}, badFrame("a past call with a malformed id, side or reason")
		}
		a.Page.Calls = append(a.Page.Calls, invitation.PastCall{
			ID: id, Side: invitation.Side(c.GetSide()), Peer: invitation.User(c.GetPeer()), ChannelID: c.GetChannelId(),
			Group: c.GetGroup(), Accepted: c.GetAccepted(), Missed: c.GetMissed(), Reason: invitation.Reason(c.GetReason()),
			Ended: wallClock(c.GetEndedTimeMs()), Talk: duration(c.GetTalkMs()), Video: c.GetVideo(),
			PeerProfile: invitation.Profile{Name: c.GetPeerName(), Picture: c.GetPeerPicture()},
			Members:     ParseMembers(c.GetMembers()),
		})
	}
	return replyFrame("history", m, a)
}
