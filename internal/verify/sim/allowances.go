package sim

// Allowance is a circumstance in which the contract promises less, so that the judge lets a failed check pass. Unlike a
// [Cause], it needs no evidence from the messages. Each use is counted and printed, so that an allowance cannot hide
// many failures unnoticed.
type Allowance string

// The allowances for invitations.
const (
	LateAfterFault   Allowance = "an outcome is late by at most a takeover, after a fault of one of the call's nodes"
	LateAfterAbsence Allowance = "an outcome is late because its phone was away"
	LateCalleeLost   Allowance = "an outcome is late by the grace for a lost callee"
	ForgottenAtEnd   Allowance = "a phone whose login has ended gets OUTCOME_FORGOTTEN, which agrees with any outcome"
	ForgottenAsleep  Allowance = "a phone that has slept for the linger gets OUTCOME_FORGOTTEN"
	UnknownRequest   Allowance = "a request is rejected after the end, or after a restart of the caller's app"
	ChosenAgain      Allowance = "an accept that was answered with OK loses to another user, or after the caller moved"
	SentUnreported   Allowance = "an ended invitation is sent to a phone whose Login had no room for its report"
	GivenUp          Allowance = "a phone that was told \"accepted\" is sent another outcome, which it ignores"
	JustConnected    Allowance = "a phone that has just connected is not rung, or counts as offline or gone"
	OfflineInCut     Allowance = "a user counts as offline while one of the user's nodes is cut off or unreachable"
	BusyNotKnown     Allowance = "a busy user rings after a fault, or while messages are lost"
	TeamRingsOn      Allowance = "the others of a team ring on after a fault, a reconnect or lost messages"
	NotJoined        Allowance = "calls that cross are not joined after a fault, a reconnect or lost messages"
	LoginsAtOnce     Allowance = "of two logins within 100 ms, the earlier login wins"
)

// allow counts a use of an allowance. Call it only if the check has failed. It returns true, for use in conditions.
func (w *World) allow(a Allowance) bool {
	w.log("    allowed: %s", a)
	if w.allowed == nil {
		w.allowed = map[Allowance]bool{}
	}
	w.allowed[a] = true
	return true
}
