package invitation

// Add is a device's request that the node rings a further user for its call, or stops that. Repeating it with the same
// Key rings nobody again. See docs/clients/protocol-groups.md.
type Add struct {
	To      ID // the id of the device's [Leg] in the call
	User    User
	Key     string // as in [Call]; it may be empty with Cancel
	Content string
	Timers  Timers

	Transfer, Consulted bool // as in [Adder]
	Cancel              bool
	Returns             bool // the node ignores it, because every transfer returns
	TakeBack            bool // with the Key of a transfer: the ring stops, and the call returns at once
}

// Adder describes an [Add] in the invitation that the [Agent] sends for it. The zero value means that the invitation does
// not come from an Add.
type Adder struct {
	Device    Device // the invitation has the id that this device's own send would have
	Transfer  bool   // the ring goes on after the adder has left the call
	Consulted bool   // the ring reaches a callee who is busy only with another call of the adder
	Returns   bool   // the adder rings again if nobody takes the call; only an older node leaves it out of a transfer
	// Returned is set, without the fields above, in the invitation that rings the adder again.
	Returned Return
	// ReturnedName is the name of the user Returned.From. It is empty unless a connected device of that user has rung.
	ReturnedName string
}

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

// shownRoster returns the roster for the callee's devices.
func (a *Addition) shownRoster() *Roster {
	if a.For.Returned == (Return{}) {
		return a.Roster
	}
	r := *a.Roster
	r.Returned, r.ReturnedName = a.For.Returned, a.For.ReturnedName
	return &r
}

// Adder returns a.For, or the zero value if a is nil.
func (a *Addition) Adder() Adder {
	if a == nil {
		return Adder{}
	}
	return a.For
}

// CallerDevice returns the device on which the caller has asked for the invitation. Events and records name that device.
func (t *Terms) CallerDevice() Device {
	if d := t.Adds.Adder().Device; d != "" {
		return d
	}
	return t.Device
}
