package invitation

import "time"

const (
	// MaxMessage is the size of the largest text that devices send each other, in bytes. A control character that JSON
	// writes as \u00XX counts as 6.
	MaxMessage = 32 << 10
	// MaxEndText is the largest text of a hang-up, in bytes.
	MaxEndText = 256
	// DefaultCallGrace is how long a call waits for a device that is not connected. A phone notices after 40 s that the
	// machine of its node has died, so the grace of an invitation would be too short.
	DefaultCallGrace = time.Minute
	// MaxAbsence is how long a call whose media is connected waits for a device that is not connected to a node.
	MaxAbsence = 30 * time.Minute
	// MaxOngoingCalls is the largest number of calls in a list of [OngoingCall].
	MaxOngoingCalls = 100
	// MaxTicket is the largest size of a ticket, in bytes.
	MaxTicket = 24 << 10
)

// OngoingCall is an answered call of a user that a new leg can take over.
type OngoingCall struct {
	ID          ID
	Side        Side   // this user's
	LegID       uint32 // the leg of this user that has the call
	Device      Device // the device of that leg
	Connected   bool   // false: that leg's app is disconnected, was closed or was restarted
	Peer        User
	PeerProfile Profile
	Video       bool
	ChannelID   string
	Talk        time.Duration // the time since the answer
	Roster      *Roster       // of a group call, without the members who have left

	Hold, Muted, CameraOff bool // as in the last Leg of this user
	RelayOnly              bool // see [Decision.RelayOnly]
}

// CallEndReason is why a call has ended.
type CallEndReason uint8

// The reasons.
const (
	CallHungUp        CallEndReason = 1 // a device, or the back end, has hung up
	CallLoggedOut     CallEndReason = 2 // the login of a device has ended
	CallLost          CallEndReason = 3 // a device was not connected for the call grace, or its app was started again
	CallNotAccepted   CallEndReason = 4 // the invitation has ended without being accepted
	CallLimitExceeded CallEndReason = 5 // the device has too many legs
)

// String returns the reason's name.
func (r CallEndReason) String() string {
	return name([]string{"NONE", "HUNG_UP", "LOGGED_OUT", "LOST", "NOT_ACCEPTED", "LIMIT_EXCEEDED"}, int(r))
}
