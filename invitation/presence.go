package invitation

// Presence says whether a user is online, which means that the user has a connected device now (docs/spec.md §1).
type Presence uint8

// The values of Presence.
const (
	PresenceUnknown Presence = 0 // the responsible node did not answer in time; an invitation may still reach the user
	PresenceOffline Presence = 1
	PresenceOnline  Presence = 2
)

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
