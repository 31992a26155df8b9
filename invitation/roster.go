package invitation

// This file has the vocabulary of calls with more than two users. See docs/apps/groups.md.

const (
	// MaxMembers is how many users can be in a call at once, including those who ring.
	MaxMembers = 16
	// MaxRoster is how many different users a call can have while it lasts.
	MaxRoster = 48
)

// Roster has the other users of a group call. It is never changed, and is shared by pointer.
type Roster struct {
	ID       ID   // the id of the call, which is the same for all members
	Open     bool // everybody who was invited may join, leave and return
	Members  []Member
	Returned Return // set only while an invitation rings
	// ReturnedName is the display name of Returned.From, if it is known.
	ReturnedName string
}

// Member is another user of a call.
type Member struct {
	User    User
	Profile Profile // the zero value: unknown
	State   MemberState
	Hold    bool // the member has put the call on hold
	Leads   bool // toward this device the member has the caller's part, for example in the negotiation of media
	// LegID identifies the member's app in the call; 0: unknown. When it changes, messages and media begin again.
	LegID  uint32
	Inputs Inputs // the member's microphone and camera
	// Cancelable is set while the member rings because this device's user has added the member.
	Cancelable bool
}

// MemberState says whether a member is in the call.
type MemberState uint8

// The states.
const (
	MemberRinging MemberState = iota + 1
	MemberConnected
	MemberReconnecting
	MemberLeft
)

// String returns the name of the state.
func (s MemberState) String() string {
	return name([]string{"unknown", "ringing", "connected", "reconnecting", "left"}, int(s))
}

// Seated reports whether the member is connected or reconnecting.
func (s MemberState) Seated() bool { return s == MemberConnected || s == MemberReconnecting }

// Room lets a member join the call's room on a LiveKit server.
type Room struct {
	URL   string
	Token string
}

// CallError returns the error of a request to add a user or to join a call that has failed with this cause.
func (c Cause) CallError() CallError {
	switch c {
	case NotJoinable, GroupsUnsupported, MemberRemoved, MemberBusy, NotRinging, NobodyToTransfer, RelayUnsupported:
		return Forbidden
	case SendRate, CallFull:
		return LimitExceeded
	case AlreadyMember:
		return InvalidArgument
	case NodeRecovering, NodeBusy:
		return Unavailable
	default:
		return NotFound
	}
}
