package sim

// Cause is a known way in which faults and lost messages break a promise. docs/contributors/causes.md lists each
// cause in the same words (TestCausesArePublished).
type Cause string

// The known causes.
const (
	VerdictLost Cause = "the confirmed phone restarted, or was out of reach for the grace, before its report reached " +
		"the caller's home"
	Separated Cause = "a fault of one of the call's nodes, or a phone's absence, separated the sides " +
		"until a timer expired"
	Silence      Cause = "a phone reconnected, and no message with the other side's outcome arrived in time"
	TwoDecisions Cause = "the caller's phone changed nodes, a message was lost, and the two nodes decided " +
		"differently"
	CalleeLeft Cause = "the caller's phone returned after the callee's phones had seen the outcome and " +
		"logged out"
	LogoutAtConfirm Cause = "the caller logged out while it confirmed the accept of another device"
	EndedTwice      Cause = "the caller's phone reconnected, and both its previous and its new home ended the call"
	CalleeHomeAlone Cause = "a home of the callee did not reach the caller's node, and ended the call by itself"
	EarlierHome     Cause = "the caller's previous home had not learned of the new home"
	EndNotTold      Cause = "the caller's phone left its node before it received the outcome"
	OfferUnderWay   Cause = "an offer was on its way when the call ended, and the outcome did not arrive"
	OutcomeLost     Cause = "the caller's phone has reconnected since the end, and its new home does not " +
		"know the outcome"
	CallerNotFound   Cause = "the callee's phone reconnected, and its new home did not find the caller's side"
	SecondGrace      Cause = "the caller's phone changed nodes after its confirm"
	OwnNodeAway      Cause = "a phone stayed connected to a node that was paused or cut off"
	NeverArrived     Cause = "every message that could have prevented the failure was lost"
	RefusalOvertaken Cause = "a later message of the directory overtook its refusal"
	LoginTimeLost    Cause = "the time of a login had not reached the directory, so wall clocks ordered the logins"
)

// causes lists which cause can explain which kind of failure. The checks are in evidence.go; the first check that finds
// its evidence wins. A new cause must not hide the bug of a mutant (TestMutants).
var causes = []struct {
	kind  Kind
	cause Cause
	check func(h *history, c *call, p *handset) bool
}{
	{OneSided, VerdictLost, (*history).acceptedAlone},
	{Misrecorded, VerdictLost, (*history).acceptedAlone},
	{Forgotten, VerdictLost, (*history).outOfReach},
	{Ghost, EndNotTold, (*history).endNotTold},
	{Ghost, EarlierHome, (*history).offeredByEarlierHome},
	{Ghost, OfferUnderWay, (*history).offerUnderWay},
	{Again, EndNotTold, (*history).endNotTold},
	{Again, EarlierHome, (*history).offeredByEarlierHome},
	{Again, OfferUnderWay, (*history).offerUnderWay},
	{OtherKind, LogoutAtConfirm, (*history).logoutAtConfirm},
	{OtherKind, Silence, (*history).silence},
	{OtherKind, CalleeLeft, (*history).calleeLeft},
	{OtherKind, NeverArrived, (*history).ringNotHeard},
	{OtherKind, TwoDecisions, (*history).twoDecisions},
	{OtherKind, NeverArrived, (*history).endLost},
	{OtherKind, Separated, (*history).gaveUpApart},
	{OtherKind, EndedTwice, (*history).decidedApart},
	{Forgotten, OutcomeLost, (*history).outcomeLost},
	{Late, SecondGrace, (*history).secondGrace},
	{Late, OwnNodeAway, (*history).toldAfterPause},
	{Late, CallerNotFound, (*history).callerNotFound},
	{OldLogin, LoginTimeLost, (*history).loginTimeLost},
	{Needless, NeverArrived, (*history).registrationsLost},
	{Needless, LoginTimeLost, (*history).earlierLoginOutranks},
	{NotRung, LoginTimeLost, (*history).earlierCallerOutranks},
	{NotRung, OwnNodeAway, (*history).ownNodeAway},
	{NotRung, NeverArrived, (*history).offersLost},
	{Abandoned, OwnNodeAway, (*history).ownNodeAway},
	{Abandoned, NeverArrived, (*history).callerNotHeard},
	{Disturbed, RefusalOvertaken, (*history).refusalOvertaken},
	{Unfair, EarlierHome, (*history).returnedToEarlierHome},
	{Overwritten, EarlierHome, (*history).returnedToEarlierHome},
	{Overwritten, CalleeHomeAlone, (*history).endedByCalleeHome},
	{Overwritten, EarlierHome, (*history).endedByEarlierHome},
	{Overwritten, EndedTwice, (*history).endedTwice},
	{Misrecorded, EndedTwice, (*history).endedTwice},
	{Misrecorded, CalleeHomeAlone, (*history).keptFromCalleeHome},
}

// explain returns the cause of a failure that has just happened to a phone, or "" if no cause is known.
func (h *history) explain(k Kind, c *call, p *handset) Cause {
	for _, known := range causes {
		if known.kind == k && known.check(h, c, p) {
			return known.cause
		}
	}
	return ""
}
