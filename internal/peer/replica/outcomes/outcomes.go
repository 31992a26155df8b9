// Package outcomes stores the outcomes of invitations in memory, for missed calls and for the API, until their linger
// is over. An outcome is stored on the nodes that own the caller's and the callee's parts of the directory.
package outcomes

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/strength"
	"github.com/ringfleet/ringfleet/invitation"
)

// Outcome is the outcome of an invitation for one of its sides.
type Outcome struct {
	ID           invitation.ID
	Side         invitation.Side
	Caller       invitation.User
	CallerDevice invitation.Device
	Callee       invitation.User
	CalleeDevice invitation.Device // the device that answered
	ChannelID    string
	Address      invitation.User // see [protocol.Direction]
	Tag          string          // see [invitation.Decision.Tag]
	Group        string          // of a call to several users; "": none
	Outcome      invitation.Outcome
	Local        invitation.LocalState
	Code         invitation.LocalError
	Reason       invitation.Reason
	Replied      bool // a device had accepted or refused; CalleeDevice is empty if the caller then canceled
	Unattended   bool // see [protocol.View.Unattended]; also set for the other callees of such a call
	Attended     bool // a colleague has talked, or the callee has entered the call later; see [Outcome.Revise]
	Team         bool // see [IsTeam]
	Video        bool
	Sent         int64 // Unix microseconds; 0: not known
	Rang         int64 // when a device first showed it, in the same unit; 0 if unknown or never
	Ended        int64 // when the first node stored the outcome, in the same unit

	CallerProfile, CalleeProfile invitation.Profile
	// Roster is the group call into which the invitation has led, when the callee was called; nil: none. It is immutable.
	Roster *invitation.Roster
}

// User returns the user of the outcome's side.
func (o *Outcome) User() invitation.User {
	if o.Side == invitation.Caller {
		return o.Caller
	}
	return o.Callee
}

// For returns the outcome for one side.
func (o *Outcome) For(side invitation.Side) Outcome {
	one := *o
	one.Side = side
	return one
}

// Of returns the outcome of an invitation for one of its users. A zero sent means that the time is unknown.
func Of(user invitation.User, v *protocol.View, sent, now time.Time) Outcome {
	o := Outcome{
		ID: v.Terms.ID, Side: invitation.Callee, Caller: v.Terms.Caller, CallerDevice: v.Terms.CallerDevice(),
		Callee:       v.Terms.Callee,
		CalleeDevice: v.Chosen, ChannelID: v.Terms.ChannelID, Group: v.Terms.Group, Outcome: v.Outcome, Sent: micro(sent),
		Ended: micro(now), Unattended: v.Unattended, Video: v.Terms.Video, Tag: v.Terms.Tag,
		Address:       v.Terms.Direction.OrZero().Address,
		CallerProfile: v.Terms.Profile, CalleeProfile: v.CalleeProfile, Team: IsTeam(v.Terms), Roster: RosterOf(v.Terms),
	}
	if user == v.Terms.Caller {
		o.Side = invitation.Caller
	}
	o.Local, o.Code, o.Reason = v.Local()
	return o
}

// order implements replica.Config.Order. Of two equally strong outcomes, the invitation's own outcome wins over the
// outcome from a callee's home, which does not know when the invitation was sent. After that the earlier outcome wins.
// The result of [Outcome.Revise] wins over its original.
func order(a, b *Outcome) int {
	revision := func(o *Outcome) int {
		switch {
		case o.Attended:
			return 2
		case o.Unattended:
			return 1
		}
		return 0
	}
	return cmp.Or(cmp.Compare(strength.Of(a.Outcome, a.Reason), strength.Of(b.Outcome, b.Reason)),
		cmp.Compare(min(a.Sent, 1), min(b.Sent, 1)), cmp.Compare(b.Ended, a.Ended), revision(a)-revision(b))
}

// micro returns a time in Unix microseconds; 0 for the zero time.
func micro(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMicro()
}

// Point is a position in the list of a user's outcomes.
type Point struct {
	Ended int64 // Unix milliseconds
	ID    invitation.ID
}

// PointOf returns the position of an outcome.
func PointOf(o *Outcome) Point { return Point{o.Ended / 1_000, o.ID} }

func (p Point) compare(other Point) int {
	return cmp.Or(cmp.Compare(p.Ended, other.Ended), p.ID.Compare(other.ID))
}
