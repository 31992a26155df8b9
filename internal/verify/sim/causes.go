package sim

// Cause is a known way in which faults and lost messages break a promise. docs/verification.md lists how often each
// occurs.
type Cause string

// The known causes.
const (
	EarlierHome     Cause = "an earlier home of the caller has not learned of the later one"
	EndNotTold      Cause = "the caller's phone left its node before it was told the end"
	OfferUnderWay   Cause = "the offer was on its way at the end, and the end did not arrive"
	Silence         Cause = "a phone reconnected, and no message with the other side's end arrived in time"
	CalleeLeft      Cause = "the caller's phone came back after the callee's had been told the end and logged out"
	LogoutAtConfirm Cause = "the caller logged out while it confirmed the accept of another device"
	TwoDecisions    Cause = "the caller's phone changed nodes, a message was lost, and the two nodes decided differently"
	SecondGrace     Cause = "the caller's phone changed nodes after its confirm, so that the grace for a lost callee " +
		"began again"
	LoginTimeLost    Cause = "the time of a login had not reached the directory, so wall clocks decided"
	NeverArrived     Cause = "every message that could have prevented it was lost"
	OutcomeLost      Cause = "the caller's phone has reconnected since the end, and its new home does not know the outcome"
	RefusalOvertaken Cause = "a later message of the directory overtook its refusal"
	CalleeHomeAlone  Cause = "a home of the callee did not reach the caller's node, and ended the call by itself"
)

// causes lists which cause can explain which kind of failure. The checks are in evidence.go; the first check that finds
// its evidence wins. A new cause must not hide the bug of a mutant (TestMutants).
var causes = []struct {
	kind  Kind
	cause Cause
	check func(h *history, c *call, p *handset) bool
}{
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
	{Forgotten, OutcomeLost, (*history).outcomeLost},
	{Late, SecondGrace, (*history).secondGrace},
	{OldLogin, LoginTimeLost, (*history).loginTimeLost},
	{Needless, NeverArrived, (*history).registrationsLost},
	{Needless, LoginTimeLost, (*history).earlierLoginOutranks},
	{NotRung, LoginTimeLost, (*history).earlierCallerOutranks},
	{NotRung, NeverArrived, (*history).offersLost},
	{Abandoned, NeverArrived, (*history).callerNotHeard},
	{Disturbed, RefusalOvertaken, (*history).refusalOvertaken},
	{Unfair, EarlierHome, (*history).returnedToEarlierHome},
	{Overwritten, EarlierHome, (*history).returnedToEarlierHome},
	{Overwritten, CalleeHomeAlone, (*history).endedByCalleeHome},
	{Overwritten, EarlierHome, (*history).endedByEarlierHome},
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
