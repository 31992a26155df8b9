package protocol

import (
	"github.com/ringfleet/ringfleet/invitation"
)

// Terms are the parameters of an invitation, set by the caller. They never change, and are shared by pointer.
type Terms struct {
	ID             invitation.ID
	Caller         invitation.User
	Device         invitation.Device // the caller's sending device, the only one that confirms and cancels
	Callee         invitation.User
	Content        string // at most MaxContent bytes of UTF-8
	ChannelID      string // at most MaxChannel bytes of UTF-8; carried, never interpreted
	Timers         invitation.Timers
	Group          string // the caller's name for a call to several users; "": none
	Important      bool   // set by the back end: it rings even if the callee is busy
	Video          bool
	Conference     bool               // all callees of the group may join
	MaxTalkSeconds uint32             // the time limit of the call that follows; 0: none
	Tag            string             // see [invitation.Decision.Tag]; it must not reach a device
	Profile        invitation.Profile // the caller's
	Adds           *Addition          // nil: the invitation does not lead into a group call
	Direction      *Direction         // nil: none
}

// Separate reports whether the invitation is something other than a private call from a person. A device never merges
// such an invitation with its own call to the caller.
func (t *Terms) Separate() bool { return t.Conference || t.Adds != nil || t.Device == invitation.Agent }

// IDs returns the ids by which the back end can name the call of an invitation. The first one is the invitation's.
// A second one belongs to the group call into which it leads, or to the send that has dialed its address.
func (t *Terms) IDs() []invitation.ID {
	if t.Adds != nil && t.Adds.Roster != nil {
		return []invitation.ID{t.ID, t.Adds.Roster.ID}
	}
	if dialed := t.Direction.OrZero().Dialed; !dialed.IsZero() {
		return []invitation.ID{t.ID, dialed}
	}
	return []invitation.ID{t.ID}
}

// MaySkipDevices reports whether the call needs something that not every app can do. Other apps do not ring for it.
func (t *Terms) MaySkipDevices() bool { return t.Adds != nil || t.Direction.OrZero().RelayOnly }

// Check returns InvalidArgument for invalid terms, else OK. It does not check the caller, its device and the id, which
// the node sets.
func (t *Terms) Check() invitation.CallError {
	if t.Refusal() != nil {
		return invitation.InvalidArgument
	}
	return invitation.OK
}

// Repeats reports whether a send with the same key repeats an earlier send, which means that it has the same callee,
// content and channel. Timers are not compared, because the timers of the first send apply.
func (t *Terms) Repeats(first *Terms) bool {
	return t == first || t.Callee == first.Callee && t.Content == first.Content && t.ChannelID == first.ChannelID
}

// Refusal returns the rule that [Terms.Check] found broken, or nil.
func (t *Terms) Refusal() *invitation.Refusal {
	switch {
	case !t.Callee.Valid():
		return &invitation.Refusal{
			Cause:   invitation.CalleeID,
			Message: invitation.CalleeID.Row().When + ": " + t.Callee.Check().Error(),
		}
	case t.Callee == t.Caller:
		return invitation.CalleeIsCaller.Refusal()
	case !invitation.ValidText(t.Content, invitation.MaxContent):
		return invitation.TextRefusal(invitation.ContentText, t.Content)
	case !invitation.ValidText(t.ChannelID, invitation.MaxChannel):
		return invitation.TextRefusal(invitation.ChannelText, t.ChannelID)
	case !t.Timers.InBounds():
		return invitation.TimerRange.Refusal()
	}
	return nil
}
