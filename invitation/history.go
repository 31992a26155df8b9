package invitation

import "time"

// MaxPastCalls is the largest number of calls in a [HistoryPage].
const MaxPastCalls = 50

// PastCall is a call from or to the user, in the history that the nodes store.
type PastCall struct {
	ID        ID
	Side      Side // the user's side
	Peer      User // another member if that user of a group call was erased
	ChannelID string
	Group     string // the same in all invitations of one call to several users; "": none
	Accepted  bool
	// Missed means that the user was the callee, and that nobody answered or declined the call for the user.
	Missed bool
	Reason Reason        // the caller's reason if it was not accepted; NoReason if the callee declined it
	Ended  time.Time     // when the invitation had its outcome, by the wall clock of a node
	Talk   time.Duration // 0 until the call has ended, and if neither app uses calls

	PeerProfile Profile // at the time of the call, as far as it was known
	Video       bool

	// Members are the other users who were in a group call together with this user. If the user has not been in the call,
	// they are as in [MissedCall.Members]. It is nil for a call of two.
	Members *[]Member
}

// HistoryPage is a part of a user's history.
type HistoryPage struct {
	Calls []PastCall // the newest first
	Next  string     // the token of the page with the next older calls; "": there are none
}
