package invitation

import "time"

// MaxDeletedCalls is the greatest number of ids in a [Deletion].
const MaxDeletedCalls = 100

// Deletion selects the calls that a user deletes from the own missed and recent calls.
type Deletion struct {
	IDs   []ID
	Until time.Time // unless it is zero: also all calls that ended up to this time
}
