package wire

import (
	"maps"
	"slices"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// PresenceQuery queries which users are online.
type PresenceQuery struct {
	Users        []invitation.User // see [invitation.ValidPresenceQuery]
	WithActivity bool
}

// Presence answers a [PresenceQuery]. Users that the asking user may not invite are missing.
type Presence struct {
	Users      map[invitation.User]invitation.Presence
	Activities map[invitation.User]invitation.Activity // only those that are known; nil if there are none
}

// Details returns the presence and the activity of each user.
func (a Presence) Details() map[invitation.User]invitation.PresenceDetails {
	details := make(map[invitation.User]invitation.PresenceDetails, len(a.Users))
	for user, presence := range a.Users {
		d := invitation.PresenceDetails{Presence: presence}
		if activity, known := a.Activities[user]; known {
			d.Activity = &activity
		}
		details[user] = d
	}
	return details
}

// Announced implements [RequestBody].
func (PresenceQuery) Announced(info *Info) bool { return info.MaxPresence > 0 }

func (q PresenceQuery) encode(id uint64) *clientpb.ClientFrame {
	m := &clientpb.QueryPresence{RequestId: id, Users: names(q.Users), WithActivity: q.WithActivity}
	return &clientpb.ClientFrame{Frame: &clientpb.ClientFrame_QueryPresence{QueryPresence: m}}
}

func presenceQueryFrame(m *clientpb.QueryPresence) (ClientFrame, error) {
	names := m.GetUsers()
	names = names[:min(len(names), invitation.MaxPresenceUsers+1)] // one name too many is enough to reject the query
	q := PresenceQuery{Users: users(names), WithActivity: m.GetWithActivity()}
	return requestFrame("presence query", m.GetRequestId(), q)
}

func (a Presence) encode(r *Reply) *clientpb.ServerFrame {
	m := &clientpb.Presence{RequestId: r.ID, Error: r.code(), RetryAfterMs: milliseconds(r.RetryAfter)}
	for user, presence := range a.Users {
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
	for _, user := range slices.Sorted(maps.Keys(a.Activities)) {
		activity := a.Activities[user]
		m.Activities = append(m.Activities, &clientpb.UserActivity{
			User: string(user), InCall: activity.InCall, DoNotDisturb: activity.DoNotDisturb,
		})
	}
	return &clientpb.ServerFrame{Frame: &clientpb.ServerFrame_Presence{Presence: m}}
}

func presenceFrame(m *clientpb.Presence) (ServerFrame, error) {
	p := Presence{Users: map[invitation.User]invitation.Presence{}}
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
	if len(m.GetActivities()) > 0 {
		p.Activities = map[invitation.User]invitation.Activity{}
	}
	for _, a := range m.GetActivities() {
		p.Activities[invitation.User(a.GetUser())] = invitation.Activity{
			InCall: a.GetInCall(), DoNotDisturb: a.GetDoNotDisturb(),
		}
	}
	return replyFrame("presence", m, p)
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
