package protocol

import (
	"cmp"

	"github.com/ringfleet/ringfleet/invitation"
)

// Attempt is a send or an add together with the node's answer. It never reaches a device.
type Attempt struct {
	ID      invitation.ID // the id that the invitation has, or would have had
	Caller  invitation.User
	Device  invitation.Device // the device that has asked, also if the agent has sent the invitation
	Callee  invitation.User   // as in the request, so it may be invalid
	Purpose invitation.Purpose
	Error   invitation.CallError
	Refusal *invitation.Refusal // nil: none beyond Error
}

// Attempt describes a send of a device and its answer. It returns nil for any other request.
func (c *Call) Attempt(
	user invitation.User, device invitation.Device, code invitation.CallError, why *invitation.Refusal,
) *Attempt {
	if c.Request != Send {
		return nil
	}
	return &Attempt{
		ID: c.About(user, device), Caller: user, Device: cmp.Or(c.Adds.Adder().Device, device), Callee: c.Callee,
		Purpose: c.Adds.Purpose(c.Group != ""), Error: code, Refusal: why,
	}
}

// Attempt describes the send that has created an invitation, and its answer.
func (t *Terms) Attempt(code invitation.CallError, why *invitation.Refusal) *Attempt {
	return &Attempt{
		ID: t.ID, Caller: t.Caller, Device: t.CallerDevice(), Callee: t.Callee, Purpose: t.Adds.Purpose(t.Group != ""),
		Error: code, Refusal: why,
	}
}

// Purpose returns what a send with this Addition asks for. The Addition may be nil. opens is set for the first
// invitations of an open call.
func (a *Addition) Purpose(opens bool) invitation.Purpose {
	switch how := a.Adder(); {
	case a == nil, opens:
		return invitation.PurposeCall
	case how.Returned.From != "":
		return invitation.PurposeReturn
	case how.Transfer:
		return invitation.PurposeTransfer
	}
	return invitation.PurposeAdd
}
