package home

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// Acknowledge records that a device of the callee shows the invitation without a connection, because a push has woken
// it. The effect is the same as for the first report "seen": the stage Ringing begins. After that, and after the
// deadline of the offer, Acknowledge changes nothing, so it may be repeated.
//
// The device does not become a recipient. It gets an offer when it connects, like any other device.
func (v *Invitation) Acknowledge(s *Step) {
	f := &v.facts
	switch {
	case f.Invite == nil || !v.admitted || v.uncounted():
	case v.state.Stage == protocol.Offering && s.Now < v.state.Deadline:
		f.Deadlines[protocol.Ringing] = s.Now.Add(f.Invite.Timers.Expire)
		v.rangByPush = v.sentHere
		if v.reached(s) { // the home of a suspended device must learn the new deadline before the old one has passed
			v.retry.at = s.Now
		}
	case v.readClaims().rang: // the invitation was recreated, and keeps the deadline that the caller's device has reported
		v.claims.rang = false
	}
	v.update(s, nil)
}
