package call

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// A device whose login has ended stays connected until its invitations have their outcomes. So an invitation can still
// end as accepted when the logout has ended its leg. The back end then gets the event `accepted`, and needs the end of
// that call, too. The connection may close before the device reports the answer of its leg, so the home takes the
// answer from the report about the invitation.

// reportAfterLogout handles a leg that a device brings to this home after its login has ended.
func (h *Home) reportAfterLogout(s *Step, r *protocol.Leg) {
	rings := !r.Answered && r.End == nil && r.Replaces == 0
	if !rings || r.Group != nil || h.find(r.ID) != nil {
		return
	}
	if l := h.open(s, r); l != nil {
		l.loginEnded(s, invitation.CallLoggedOut)
		h.update(s, l)
	}
}

// awaitsOutcome reports whether the logout has ended the leg of an invitation that may still be accepted.
func (l *leg) awaitsOutcome() bool {
	session := &l.home.session
	if !session.LoggedOut || session.Conn == 0 {
		return false
	}
	return l.group == nil && l.stage == ended && !l.own.answered()
}

// acceptAfterLogout turns a leg that awaits its outcome into a call without talk time, if w reports an accept.
func (h *Home) acceptAfterLogout(s *Step, w *invitation.Word) {
	accepted := w.Local == invitation.LocalAcceptedByRemote || w.Remote == invitation.RemoteAccepted
	l := h.find(w.ID)
	if !accepted || l == nil || !l.awaitsOutcome() {
		return
	}
	if l.side == invitation.Caller && l.anyPeer((*peer).heard) {
		return // the callee has got the outcome first, so its home reports the call
	}
	l.own.Source, l.own.answeredAt = Measured, s.Now
	l.finale.at = s.Now
	l.changed()
	h.update(s, l)
}
