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
}

// Adder describes an [Add] in the invitation that the [Agent] sends for it. The zero value means that the invitation does
// not come from an Add.
type Adder struct {
	Device    Device // the invitation has the id that this device's own send would have
	Transfer  bool   // the ring goes on after the adder has left the call
	Consulted bool   // the ring reaches a callee who is busy only with another call of the adder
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
