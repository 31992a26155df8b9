package protocol

import "github.com/ringfleet/ringfleet/invitation"

// Direction is what may-invite has decided about the way in which two users meet. It is immutable, and most calls have
// none.
type Direction struct {
	Address        invitation.User    // what the caller has dialed; "": the callee's own id
	Dialed         invitation.ID      // the id of the send to the address, which may-invite has seen; zero: none
	Caller, Callee invitation.Profile // each replaces the profile of that user, unless it is the zero value
	RelayOnly      bool
	Wakeable       bool // with Address: a push can wake the callee
}

// DirectionOf returns the names and the demand for the relay in a decision, or nil if it has none.
func DirectionOf(d *invitation.Decision) *Direction {
	return Direction{Caller: d.CallerProfile.Clean(), Callee: d.CalleeProfile.Clean(), RelayOnly: d.RelayOnly}.OrNil()
}

// OrNil returns nil for the zero value, and otherwise a copy.
func (d Direction) OrNil() *Direction {
	if d == (Direction{}) {
		return nil
	}
	return new(d)
}

// OrZero is the inverse of [Direction.OrNil].
func (d *Direction) OrZero() Direction {
	if d == nil {
		return Direction{}
	}
	return *d
}

// Role returns the part of a direction that stays with one side for the whole call. d may be nil.
func (d *Direction) Role(side invitation.Side) Role {
	switch {
	case d == nil:
		return Role{}
	case side == invitation.Caller:
		return Role{d.Caller, d.RelayOnly}
	}
	return Role{d.Callee, d.RelayOnly}
}

// Role is how one user takes part in a call that has a [Direction].
type Role struct {
	Profile   invitation.Profile // replaces the profile of the login, unless it is the zero value
	RelayOnly bool
}

// Address lets a device call the users whom may-invite has named for the callee of its send. The device calls them as a
// team.
type Address struct {
	Callees []invitation.User
	Group   string // the name of the team
	Grant   string // for [Call.Grant]
}
