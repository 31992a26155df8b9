package home

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Everybody who was invited to an open call may join it while it lasts. So once that call is in progress, the host's
// device has nothing left to decide, and the invitation confirms an accept if the device does not.

// standInDelay is how long after an accept the caller's device may take to confirm it.
const standInDelay = 500 * time.Millisecond

// StandIn says whether an invitation that the device has sent may go on, and confirm an accept, without the device.
func (h *Home) StandIn(s *Step, id invitation.ID, allowed bool) {
	h.toInvitation(s, &ToInvitation{ID: id, standsIn: &allowed})
}

// standInAt returns when the invitation confirms the accept itself; 0: never.
func (v *Invitation) standInAt() Time {
	undecided := v.asking() || v.heldUntil != 0 || v.readClaims().confirmed != ""
	if !v.standsIn || undecided || v.state.Stage != protocol.Accepting {
		return 0
	}
	return max(v.state.Deadline.Add(standInDelay-v.facts.Invite.Timers.AcceptWindow), 1)
}

func (v *Invitation) standIn(s *Step) {
	if at := v.standInAt(); at != 0 && at <= s.Now {
		v.confirm(v.state.Answerer)
		v.deriveState()
		v.updateWait(s)
	}
}
