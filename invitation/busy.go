package invitation

import "time"

// Busy is sent for a user who wants no calls for a while. New invitations to the user are refused at once. The zero
// value means that the user takes calls.
type Busy struct {
	For      time.Duration // from the time of sending
	Response string        // sent to the callers, as with any refusal
}
