package invitation

// Outcome says how an invitation ended.
type Outcome uint8

// The outcomes (the rows of the table in docs/spec.md §5).
const (
	NoOutcome   Outcome = 0
	Accepted    Outcome = 1
	Refused     Outcome = 2
	Canceled    Outcome = 3
	Undelivered Outcome = 4 // not acknowledged in time
	Unanswered  Outcome = 5 // acknowledged, then neither canceled, accepted nor refused in time
	Unconfirmed Outcome = 6 // accepted, but the caller's device did not confirm in time
	Lost        Outcome = 7 // confirmed, but the callee's device was disconnected beyond the grace
	Forgotten   Outcome = 8 // the server has lost the outcome
)

// Outcomes is the number of outcomes, NoOutcome included.
const Outcomes = 9

// String returns the outcome's name, as used in metrics and results.
func (o Outcome) String() string {
	return name([]string{
		"none", "accepted", "refused", "canceled", "undelivered", "expired", "unconfirmed", "callee_lost", "forgotten",
	}, int(o))
}
