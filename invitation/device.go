package invitation

import "time"

// This file has the messages between a device and its node. The gateway and the client carry them over WebSockets as
// protobuf; in process they travel without encoding.

// MaxLoginWords is the largest number of reports in a [Login]. A device with more reports sets MoreWords, and sends the
// others after the [Welcome].
const MaxLoginWords = 1_000

// Login is the first message on a connection. It has the user, the device, and the reports that the device has sent
// before.
type Login struct {
	User   User
	Device Device
	Resume bool   // a reconnect within the login that Stamp names, not a new login
	Stamp  uint64 // from the Welcome of that login
	Words  []Word // the device's report about each invitation that it still keeps
	Busy   Busy   // the last value that the device has sent

	// MoreWords is set if the device keeps more invitations than Words has room for.
	MoreWords bool
	// MissedWelcomes is how many earlier logins with this Stamp the device has sent without receiving a Welcome.
	MissedWelcomes uint32

	// Age is how long the login was delayed on nodes and between them, as far as they can measure it.
	Age time.Duration

	// Profile is the user's name and picture. For a login over the network the node's authenticator decides them.
	Profile Profile
	// Leaving is set by the gateway if the login resumes only to log out. It never replaces a newer login of the device.
	Leaving bool
	// Groups is set if the app can be in a call with more than two users.
	Groups bool
	// Limits are the user's own limits, or nil. The gateway sets them.
	Limits *Limits
	// Session is the user's session on the platform, or "". The gateway sets it.
	Session string
}

// Busy is sent for a user who wants no calls for a while. New invitations to the user are refused at once. The zero
// value means that the user takes calls.
type Busy struct {
	For      time.Duration // from the time of sending
	Response string        // sent to the callers, as with any refusal
}

// Welcome is the answer to an accepted [Login]. Views of the user's live invitations follow.
type Welcome struct {
	Stamp uint64 // identifies the login on resume; a later login has a higher one
	// Tell requests a report about every invitation that the device keeps, as on a resume. Only nodes of earlier versions
	// set it, in a Welcome that may come at any time after the first.
	Tell bool
	// CallGrace is how long a call waits for a device that is not connected. It is 0 if the node does not know [Talk].
	CallGrace time.Duration
	// MaxAbsence replaces CallGrace for a call whose media is connected. It is 0 if the node does not know [Media].
	MaxAbsence time.Duration
	// MaxMembers is how many users can be in a call. It is 0 if the node or the [Login] does not know groups.
	MaxMembers int
	// Adds is set if the node takes an [Add] from this device.
	Adds bool
}

// Retell requests the state of one invitation, which the server may have lost. The device that sent a live invitation
// repeats its send with [Resumed], and every device sends its report.
type Retell struct {
	ID   ID
	Side Side
}

// Ending is the last message from the server on a connection.
type Ending struct {
	End        End
	RetryAfter time.Duration // 0: use the client's own back-off
	Refusal    *Refusal      // the exact cause; nil: none beyond End
}

// Up is a message from a device after its login. Exactly one field is set.
type Up struct {
	Call   *Call
	Word   *Word
	Logout bool
	Busy   *Busy
	Talk   *Talk // only to a node whose Welcome has a CallGrace
}

// Down is a message to a device. Exactly one field is set.
type Down struct {
	Welcome *Welcome
	Answer  *Answer
	Notice  *Notice
	Retell  *Retell
	Ending  *Ending
	Talk    *Talk
}
