package phone

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Wake handles a sleep in which the phone lost its connection and Now did not advance. gap is how much further the wall
// clock has advanced than Now. As in package client, offers that have expired end immediately, a send without an answer
// may be overdue, and everything ends after the linger.
func (p *Phone) Wake(gap time.Duration) Output {
	var out Output
	for _, l := range slices.Clone(p.lines) {
		if l.Until != 0 {
			l.Until = l.Until.Add(-gap)
		}
		l.Overdue = gap >= l.Send.Timers.Or(invitation.DefaultTimers).NoResponse
		if p.Rings(l) && l.Until != 0 && l.Until <= p.Now {
			p.step(l, &protocol.Notice{
				ID: l.ID, Side: invitation.Callee,
				Remote: invitation.RemoteFailure, Code: uint8(invitation.RemoteExpire), Reason: invitation.Expired,
			}, &out)
		}
	}
	if gap >= invitation.DefaultTimers.Linger {
		out.Events = append(out.Events, p.GiveUp().Events...)
	}
	return out
}

// Rings reports whether an invitation is shown, and the user has not answered it. l may be nil.
func (p *Phone) Rings(l *Line) bool {
	return l != nil && l.Remote != nil && l.Remote.State() == invitation.RemoteInvitationReceived &&
		!p.Awaits(protocol.Refuse, l.ID)
}
