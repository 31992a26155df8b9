package protocol

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// This file has the messages between a device and its node. The gateway and the client carry them over WebSockets as
// protobuf; in process they travel without encoding.

// Welcome is the answer to an accepted [invitation.Login]. Views of the user's live invitations follow.
type Welcome struct {
	Stamp uint64 // identifies the login on resume; a later login has a higher one
	// Tell requests a report about every invitation that the device keeps, as on a resume. Only nodes of earlier versions
	// set it, in a Welcome that may come at any time after the first.
	Tell bool
	// CallGrace is how long a call waits for a device that is not connected. It is 0 if the node does not know [Talk].
	CallGrace time.Duration
	// MaxAbsence replaces CallGrace for a call whose media is connected. It is 0 if the node does not know [Media].
	MaxAbsence time.Duration
	// MaxMembers is how many users can be in a call. It is 0 if the node or the [invitation.Login] does not know groups.
	MaxMembers int
	// Adds is set if the node takes an [Add] from this device.
	Adds bool
	// TookLegs is set if the node has taken the legs that came with the login.
	TookLegs bool
}

// Retell requests the state of one invitation, which the server may have lost. The device that sent a live invitation
// repeats its send with [Resumed], and every device sends its report.
type Retell struct {
	ID   invitation.ID
	Side invitation.Side
}

// Ending is the last message from the server on a connection.
type Ending struct {
	End        invitation.End
	RetryAfter time.Duration       // 0: use the client's own back-off
	Refusal    *invitation.Refusal // the exact cause; nil: none beyond End
}

// Up is a message from a device after its login. Exactly one field is set.
type Up struct {
	Call   *Call
	Word   *invitation.Word
	Logout bool
	Busy   *invitation.Busy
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
