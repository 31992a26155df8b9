package wire

import (
	"math"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// MissedQuery queries the calls that the device has missed.
type MissedQuery struct {
	ByUser bool // only the calls that the user did not answer on any device
	// MarkSeen, unless it is zero, first marks the calls that ended up to this time as seen.
	MarkSeen time.Time
	// Delete, if set, deletes calls instead of listing them. A malformed id is decoded as the zero id.
	Delete *invitation.Deletion
}

// Missed answers a [MissedQuery].
type Missed struct {
	Calls []invitation.MissedCall
}

// Announced implements [RequestBody].
func (q MissedQuery) Announced(info *Info) bool {
	if q.Delete != nil {
		return info.DeletesCalls
	}
	return info.MaxMissed > 0 && (q.MarkSeen.IsZero() || info.MissedSeen)
}

func (q MissedQuery) encode(id uint64) *clientpb.ClientFrame {
	m := &clientpb.QueryMissed{RequestId: id, ByUser: q.ByUser, MarkSeenMs: unixMilliseconds(q.MarkSeen)}
	if q.Delete != nil {
		m.ClearUntilMs = unixMilliseconds(q.Delete.Until)
		for _, id := range q.Delete.IDs {
			m.DeleteIds = append(m.DeleteIds, id.String())
		}
	}
	return &clientpb.ClientFrame{Frame: &clientpb.ClientFrame_QueryMissed{QueryMissed: m}}
}

func missedQueryFrame(m *clientpb.QueryMissed) (ClientFrame, error) {
	q := MissedQuery{ByUser: m.GetByUser(), MarkSeen: wallClock(m.GetMarkSeenMs())}
	if until := wallClock(m.GetClearUntilMs()); len(m.GetDeleteIds()) > 0 || !until.IsZero() {
		q.Delete = &invitation.Deletion{Until: until, IDs: make([]invitation.ID, len(m.GetDeleteIds()))}
		for i, text := range m.GetDeleteIds() {
			if id, err := invitation.ParseID(text); err == nil { // an app's mistake must not close the connection
				q.Delete.IDs[i] = id
			}
		}
	}
	return requestFrame("query for missed calls", m.GetRequestId(), q)
}

func (a Missed) encode(r *Reply) *clientpb.ServerFrame {
	m := &clientpb.Missed{RequestId: r.ID, Error: r.code(), RetryAfterMs: milliseconds(r.RetryAfter)}
	for _, c := range a.Calls {
		m.Calls = append(m.Calls, &clientpb.MissedCall{
			InvitationId: c.ID.String(), Caller: string(c.Caller), ChannelId: c.ChannelID, Reason: clientpb.Reason(c.Reason),
			EndedTimeMs: unixMilliseconds(c.Ended), Video: c.Video, Seen: c.Seen,
			CallerName: c.CallerProfile.Name, CallerPicture: c.CallerProfile.Picture, Members: MemberMessages(c.Members),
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
			CallerProfile: invitation.Profile{Name: c.GetCallerName(), Picture: c.GetCallerPicture()},
			Video:         c.GetVideo(), Seen: c.GetSeen(), Members: ParseMembers(c.GetMembers()),
		})
	}
	return replyFrame("missed calls", m, a)
}
