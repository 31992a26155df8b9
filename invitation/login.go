package invitation

import "time"

// MaxLoginWords is the largest number of reports in a [Login]. A device with more reports sets MoreWords, and sends the
// others after the Welcome.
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

	// Age is for how long the login has waited in the node's queue. The gateway sets it, because such a login is older
	// than the logins and logouts of that time.
	Age time.Duration

	// Profile is the user's name and picture. For a login over the network the node's authenticator decides them.
	Profile Profile
	// Leaving is set by the gateway if the login resumes only to log out. It never replaces a newer login of the device.
	Leaving bool
	// Groups is set if the app can be in a call with more than two users.
	Groups bool
	// ObeysRelayOnly is set if the app can take part in a call with [Decision.RelayOnly].
	ObeysRelayOnly bool
	// Limits are the user's own limits, or nil. The gateway sets them.
	Limits *Limits
	// Session is the user's session on the platform, or "". The gateway sets it.
	Session string
}

// WordKind is the kind of a [Word].
type WordKind uint8

// The kinds of report. A device's report about an invitation only moves forward, in the order of the contract.
const (
	NoWord        WordKind = 0
	WordSeen      WordKind = 1 // callee: the device has shown the invitation (the ack)
	WordConfirmed WordKind = 2 // caller: the accept of Word.Named is confirmed; no cancel can follow
	WordDone      WordKind = 3 // both: the application has received the terminal event; with the final state
	WordSent      WordKind = 4 // caller: it was sent and has not ended; sent only to a server that may have lost it
	// WordAccepting means that this device of the callee has accepted, with Word.Response. It is sent only to a server
	// that may have lost the accept.
	WordAccepting WordKind = 5
)

// String returns the name of the kind.
func (k WordKind) String() string {
	return name([]string{"NONE", "SEEN", "CONFIRMED", "DONE", "SENT", "ACCEPTING"}, int(k))
}

// Word is a device's report about an invitation. The device sends it without any action of its user. Devices agree on
// the outcome through their reports.
type Word struct {
	ID     ID
	Side   Side
	Kind   WordKind
	Named  Device      // confirmed: the callee's device whose accept is confirmed
	Local  LocalState  // done, caller: the terminal state
	Remote RemoteState // done, callee: the terminal state

	Response string // accepting
	// Remaining is the last known time until the state expires. It is set in the reports sent, seen and accepting, on a
	// resume or on request.
	Remaining time.Duration
}
