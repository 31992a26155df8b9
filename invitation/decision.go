package invitation

import "time"

// MaxTimeLimit is the longest time limit of a call.
const MaxTimeLimit = 30 * 24 * time.Hour

// Question asks a deployment whether one user may invite another.
type Question struct {
	Caller, Callee User
	// InProgress is set if a device says that the call was already answered, but has no valid ticket that proves it. Skip
	// checks such as "is already in a call" then. Do not skip the others, because a device can lie.
	InProgress bool
	// Call is the group call to which Caller wants to add Callee, or nil. Its members include Caller.
	Call *Roster
	// Entering is set if Callee enters Call without a new invitation, and meets a member whom no earlier question has
	// covered. Caller is the user who has invited Callee, and may have left. Skip checks such as "is already in a call".
	Entering bool
}

// Decision is the answer to a [Question].
type Decision struct {
	Allow bool
	// MaxTalk ends the call this long after its answer. It is rounded up to seconds, and cut to [MaxTimeLimit]. 0 means no
	// limit. A negative value is logged as a mistake, and the call is refused.
	MaxTalk time.Duration
	// MaxStay is like MaxTalk, but ends the call only for Callee. It applies only if the question has a Call.
	MaxStay time.Duration
}
