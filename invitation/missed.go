package invitation

import "time"

// MaxMissedCalls is the largest number of missed calls in one message to a device.
const MaxMissedCalls = 100

// MissedCall is a call that has ended without an answer from a device of the user. It counts as missed even if it rang.
type MissedCall struct {
	ID        ID
	Caller    User
	ChannelID string
	Reason    Reason    // CallerCanceled, NoResponse, CalleeBusy, AnsweredElsewhere and so on
	Ended     time.Time // by the wall clock of a node

	CallerProfile Profile
	Video         bool
	Seen          bool // a device of the user has marked the call as seen

	// Members are the other users who were in a group call or rang for it when this user was called, with User and
	// Profile only. It is nil for a call of two, and is a pointer so that MissedCall stays comparable.
	Members *[]Member
}

// AnsweredElsewhere reports whether somebody accepted or declined the call: on another device of the user, or as
// another user of a group.
func (c MissedCall) AnsweredElsewhere() bool {
	return c.Reason == AnsweredElsewhere || c.Reason == RejectedElsewhere
}
