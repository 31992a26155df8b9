package protocol

import "github.com/ringfleet/ringfleet/invitation"

// shownRoster returns the roster for the callee's devices.
func (a *Addition) shownRoster() *invitation.Roster {
	if a.For.Returned == (invitation.Return{}) {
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

// Addition makes an invitation lead into a group call. A device sets one of the first two fields, and its node the rest.
type Addition struct {
	To   invitation.ID // the id of the sender's [Leg] in that call
	Open bool          // the invitations of a [Call.Group] begin an open call

	Roster *invitation.Roster // as the callee sees it
	Seats  string             // for the callee's node; not a text
	For    Adder
	// Limits are the limits of the device in For, or nil. Only the node that sends the invitation has them.
	Limits *invitation.Limits
	// Session is the [invitation.Login.Session] of the device in For. Only the node that sends the invitation has it.
	Session string
	// Alias is the profile that may-invite has given to the sender in this call, or nil. Only the sender's node has it.
	Alias *invitation.Profile
}

// LegGroup is what a device knows of its group call. A node uses the first three fields only without a valid ticket.
type LegGroup struct {
	ID    invitation.ID     // from the last [invitation.Roster]
	Name  string            // until the caller of an open call has a Roster: its [Call.Group]
	Users []invitation.User // the seated members of the last Roster
	Hears []invitation.User // the members from whom the media is connected
}
