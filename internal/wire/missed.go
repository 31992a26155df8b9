package wire

import (
	"math"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// MissedQuery queries the calls that the device has missed.
type MissedQuery struct {
	ByUser bool // only the calls that the user did not answer on any device
}

// Missed answers a [MissedQuery].
type Missed struct {
	Calls []invitation.MissedCall
}

// Announced implements [RequestBody].
func (MissedQuery) Announced(info *Info) bool { return info.MaxMissed > 0 }

func (q MissedQuery) encode(id uint64) *clientpb.ClientFrame {
	m := &clientpb.QueryMissed{RequestId: id, ByUser: q.ByUser}
	return &clientpb.ClientFrame{Frame: &clientpb.ClientFrame_QueryMissed{QueryMissed: m}}
}

func missedQueryFrame(m *clientpb.QueryMissed) (ClientFrame, error) {
	return requestFrame("query for missed calls", m.GetRequestId(), MissedQuery{ByUser: m.GetByUser()})
}

func (a Missed) encode(r *Reply) *clientpb.ServerFrame {
	m := &clientpb.Missed{RequestId: r.ID, Error: r.code(), RetryAfterMs: milliseconds(r.RetryAfter)}
	for _, c := range a.Calls {
		m.Calls = append(m.Calls, &clientpb.MissedCall{
			InvitationId: c.ID.String(), Caller: string(c.Caller), ChannelId: c.ChannelID, Reason: clientpb.Reason(c.Reason),
			EndedTimeMs: unixMilliseconds(c.Ended),
		})
	}
	return &clientpb.ServerFrame{Frame: &clientpb.ServerFrame_Missed{Missed: m}}
}

func missedFrame(m *clientpb.Missed) (ServerFrame, error) {
	var a Missed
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
	return replyFrame("missed calls", m, a)
}
