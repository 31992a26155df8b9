package invitation

// Return says why a transfer comes back to the user who has made it. The zero value means that a call is no return.
type Return struct {
	From   User // who has not taken the call
	Reason ReturnReason
}

// ReturnReason is why a user has not taken a transfer. Later versions may add reasons.
type ReturnReason string

// The reasons.
const (
	ReturnDeclined    ReturnReason = "declined"
	ReturnBusy        ReturnReason = "busy"
	ReturnUnanswered  ReturnReason = "unanswered"  // the call has rung until its time was over
	ReturnUnreachable ReturnReason = "unreachable" // the user is offline, does not exist, or has lost the connection
	ReturnTakenBack   ReturnReason = "taken_back"  // the user who has made the transfer has taken it back
)
