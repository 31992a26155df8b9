package wire

import (
	"math"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// HistoryQuery asks for a page of the user's history.
type HistoryQuery struct {
	RequestID uint64 // not 0; chosen by the device
	Token     string // unchecked; "": the first page
}

// History answers a [HistoryQuery].
type History struct {
	RequestID  uint64
	Error      invitation.CallError
	RetryAfter time.Duration // with LimitExceeded and Unavailable: when to ask again
	Page       invitation.HistoryPage
}

func historyQueryFrame(m *clientpb.QueryHistory) (ClientFrame, error) {
	if m.GetRequestId() == 0 {
		return ClientFrame{}, badFrame("query for history without a request id")
	}
	return ClientFrame{History: &HistoryQuery{RequestID: m.GetRequestId(), Token: m.GetPageToken()}}, nil
}

func historyQueryMessage(q *HistoryQuery) *clientpb.QueryHistory {
	return &clientpb.QueryHistory{RequestId: q.RequestID, PageToken: q.Token}
}

func historyMessage(a *History) *clientpb.History {
	m := &clientpb.History{
		RequestId: a.RequestID, Error: clientpb.InvitationApiCallError(a.Error), RetryAfterMs: milliseconds(a.RetryAfter),
		NextPageToken: a.Page.Next,
	}
	for _, c := range a.Page.Calls {
		m.Calls = append(m.Calls, &clientpb.PastCall{
			InvitationId: c.ID.String(), Side: clientpb.Side(c.Side), Peer: string(c.Peer), ChannelId: c.ChannelID,
			Group: c.Group, Accepted: c.Accepted, Missed: c.Missed, Reason: clientpb.Reason(c.Reason),
			EndedTimeMs: unixMilliseconds(c.Ended), TalkMs: milliseconds(c.Talk),
		})
	}
	return m
}

func historyFrame(m *clientpb.History) (ServerFrame, error) {
	if code := m.GetError(); code < 0 || code > math.MaxUint8 {
		return ServerFrame{}, badFrame("history with error %d", code)
	}
	a := &History{
		RequestID: m.GetRequestId(), Error: invitation.CallError(m.GetError()), RetryAfter: duration(m.GetRetryAfterMs()),
		Page: invitation.HistoryPage{Next: m.GetNextPageToken()},
	}
	for _, c := range m.GetCalls() {
		id, err := invitation.ParseID(c.GetInvitationId())
		hasSide := c.GetSide() == clientpb.Side_SIDE_CALLER || c.GetSide() == clientpb.Side_SIDE_CALLEE
		if err != nil || !hasSide || c.GetReason() < 0 || c.GetReason() > math.MaxUint8 {
			return ServerFrame{}, badFrame("a past call with a malformed id, side or reason")
		}
		a.Page.Calls = append(a.Page.Calls, invitation.PastCall{
			ID: id, Side: invitation.Side(c.GetSide()), Peer: invitation.User(c.GetPeer()), ChannelID: c.GetChannelId(),
			Group: c.GetGroup(), Accepted: c.GetAccepted(), Missed: c.GetMissed(), Reason: invitation.Reason(c.GetReason()),
			Ended: wallClock(c.GetEndedTimeMs()), Talk: duration(c.GetTalkMs()),
		})
	}
	return ServerFrame{History: a}, nil
}
