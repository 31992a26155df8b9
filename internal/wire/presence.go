package wire

import (
	"math"
	"slices"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

func presenceQueryFrame(m *clientpb.QueryPresence) (ClientFrame, error) {
	if m.GetRequestId() == 0 {
		return ClientFrame{}, badFrame("presence query without a request id")
	}
	names := m.GetUsers()
	names = names[:min(len(names), invitation.MaxPresenceUsers+1)] // one name too many is enough to reject the query
	return ClientFrame{Presence: &PresenceQuery{RequestID: m.GetRequestId(), Users: users(names)}}, nil
}

func presenceMessage(p *Presence) *clientpb.Presence {
	m := &clientpb.Presence{
		RequestId: p.RequestID, Error: clientpb.InvitationApiCallError(p.Error), RetryAfterMs: milliseconds(p.RetryAfter),
	}
	for user, presence := range p.Users {
		switch presence {
		case invitation.PresenceOnline:
			m.Online = append(m.Online, string(user))
		case invitation.PresenceOffline:
			m.Offline = append(m.Offline, string(user))
		default:
			m.Unknown = append(m.Unknown, string(user))
		}
	}
	slices.Sort(m.Online)
	slices.Sort(m.Offline)
	slices.Sort(m.Unknown)
	return m
}

func presenceFrame(m *clientpb.Presence) (ServerFrame, error) {
	if code := m.GetError(); code < 0 || code > math.MaxUint8 {
		return ServerFrame{}, badFrame("presence with error %d", code)
	}
	p := &Presence{
		RequestID: m.GetRequestId(), Error: invitation.CallError(m.GetError()), RetryAfter: duration(m.GetRetryAfterMs()),
		Users: map[invitation.User]invitation.Presence{},
	}
	for _, list := range []struct {
		users    []string
		presence invitation.Presence
	}{
		{m.GetUnknown(), invitation.PresenceUnknown},
		{m.GetOffline(), invitation.PresenceOffline},
		{m.GetOnline(), invitation.PresenceOnline},
	} {
		for _, user := range list.users {
			p.Users[invitation.User(user)] = list.presence
		}
	}
	return ServerFrame{Presence: p}, nil
}

// users returns nil for none.
func users(names []string) []invitation.User {
	var list []invitation.User
	for _, name := range names {
		list = append(list, invitation.User(name))
	}
	return list
}

func names(users []invitation.User) []string {
	list := make([]string, len(users))
	for i, user := range users {
		list[i] = string(user)
	}
	return list
}
