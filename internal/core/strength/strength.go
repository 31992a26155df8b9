// Package strength orders the outcomes that different nodes report for one invitation. A stronger outcome replaces a
// weaker outcome, and never the other way round.
package strength

import "github.com/ringfleet/ringfleet/invitation"

// Level is the strength of an outcome.
type Level uint8

// The strengths, from the weakest to the strongest.
const (
	None      Level = iota
	Forgotten       // the node does not know the outcome
	Inferred        // the node has concluded it from a timer, a lost connection or a busy user
	LoggedOut       // the caller has logged out, or the node has learned of a later login
	Chosen          // a user has refused or canceled
	Accepted
)

// Of returns the strength of an outcome with the caller's reason.
func Of(o invitation.Outcome, why invitation.Reason) Level {
	switch {
	case o == invitation.NoOutcome:
		return None
	case o == invitation.Forgotten:
		return Forgotten
	case o == invitation.Accepted:
		return Accepted
	case o == invitation.Refused && why != invitation.CalleeBusy,
		why == invitation.CallerCanceled, why == invitation.AnsweredElsewhere:
		return Chosen
	case why == invitation.CallerLoggedOut:
		return LoggedOut
	}
	return Inferred
}
