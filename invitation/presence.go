package invitation

// Presence says whether a user is online, which means that the user has a connected device now (docs/spec.md §1).
type Presence uint8

// The values of Presence.
const (
	PresenceUnknown Presence = 0 // the responsible node did not answer in time; an invitation may still reach the user
	PresenceOffline Presence = 1
	PresenceOnline  Presence = 2
)

// Activity says whether it is a good time to call a user.
type Activity struct {
	InCall       bool // a device of the user is in an answered call, also on hold or with call waiting
	DoNotDisturb bool // the user has do-not-disturb, or a device has said that the user is busy
}

// PresenceDetails are a user's presence and activity.
type PresenceDetails struct {
	Presence Presence
	Activity *Activity // nil: the node could not find out, or its operator does not allow it to tell
}

// MaxPresenceUsers is the largest number of users that one presence query may name.
const MaxPresenceUsers = 256

// String returns the name of the presence.
func (p Presence) String() string { return name([]string{"unknown", "offline", "online"}, int(p)) }

// ValidPresenceQuery reports whether a presence query may name these users: 1 to [MaxPresenceUsers], all of them valid.
func ValidPresenceQuery(users []User) bool {
	for _, user := range users {
		if !user.Valid() {
			return false
		}
	}
	return len(users) > 0 && len(users) <= MaxPresenceUsers
}
