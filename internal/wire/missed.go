package wire

import (
	"math"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// Missed answers a query for missed calls.
type Missed struct {
	RequestID  uint64
	Error      invitation.CallError
	RetryAfter time.Duration // with LimitExceeded and Unavailable: when to ask again
	Calls      []invitation.MissedCall
}

func missedQueryFrame(m *clientpb.QueryMissed) (ClientFrame, error) {
	if m.GetRequestId() == 0 {
		return ClientFrame{}, badFrame("query for missed calls without a request id")
	}
	return ClientFrame{Missed: m.GetRequestId(), ByUser: m.GetByUser()}, nil
}

func missedMessage(a *Missed) *clientpb.Missed {
	m := &clientpb.Missed{
		RequestId: a.RequestID, Error: clientpb.InvitationApiCallError(a.Error), RetryAfterMs: milliseconds(a.RetryAfter),
	}
	for _, c := range a.Calls {
		m.Calls = append(m.Calls, &clientpb.MissedCall{
			InvitationId: c.ID.String(), Caller: string(c.Caller), ChannelId: c.ChannelID, Reason: clientpb.Reason(c.Reason),
			EndedTimeMs: unixMilliseconds(c.Ended),
		})
	}
	return m
}

func missedFrame(m *clientpb.Missed) (ServerFrame, error) {
	if code := m.GetError(); code < 0 || code > math.MaxUint8 {
		return ServerFrame{}, badFrame("missed calls with error %d", code)
	}
	a := &Missed{
		RequestID: m.GetRequestId(), Error: invitation.CallError(m.GetError()), RetryAfter: duration(m.GetRetryAfterMs()),
	}
	for _, c := range m.GetCalls() {
		id, err := invitation.ParseID(c.GetInvitationId())
		if err != nil || c.GetReason() < 0 || c.GetReason() > math.MaxUint8 {
			return ServerFrame{}, badFrame("a missed call with a malformed id or reason")
		}
		a.Calls = append(a.Calls, invitation.MissedCall{
			ID: id, Caller: invitation.User(c.GetCaller()), ChannelID: c.GetChannelId(),
			Reason: invitation.Reason(c.GetReason()), Ended: wallClock(c.GetEndedTimeMs()),
		})
	}
	return ServerFrame{Missed: a}, nil
}
