package protocol

import "github.com/ringfleet/ringfleet/invitation"

// Add is a device's request that the node rings a further user for its call, or stops that. Repeating it with the same
// Key rings nobody again. See docs/clients/protocol-groups.md.
type Add struct {
	To      invitation.ID // the id of the device's [Leg] in the call
	User    invitation.User
	Key     string // as in [Call]; it may be empty with Cancel
	Content string
	Timers  invitation.Timers

	Transfer, Consulted bool // as in [Adder]
	Cancel              bool
	Returns             bool // the node ignores it, because every transfer returns
	TakeBack            bool // with the Key of a transfer: the ring stops, and the call returns at once
}

// Adder describes an [Add] in the invitation that the [invitation.Agent] sends for it. The zero value means that the invitation does
// not come from an Add.
type Adder struct {
	Device    invitation.Device // the invitation has the id that this device's own send would have
	Transfer  bool              // the ring goes on after the adder has left the call
	Consulted bool              // the ring reaches a callee who is busy only with another call of the adder
	Returns   bool              // the adder rings again if nobody takes the call; only an older node leaves it out of a transfer
	// Returned is set, without the fields above, in the invitation that rings the adder again.
	Returned invitation.Return
	// ReturnedName is the name of the user Returned.From. It is empty unless a connected device of that user has rung.
	ReturnedName string
}

// CallerDevice returns the device on which the caller has asked for the invitation. Events and records name that device.
func (t *Terms) CallerDevice() invitation.Device {
	if d := t.Adds.Adder().Device; d != "" {
		return d
	}
	return t.Device
}
