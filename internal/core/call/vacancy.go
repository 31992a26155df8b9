package call

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file keeps a seat whose login has ended, until a new leg joins. The seat follows its device to the next home.

// vacancy is how long a seat waits for a new leg after its login has ended. A closed page looks like a reload.
const vacancy = 15 * time.Second

// waitsForJoin reports whether the seat stays when its login ends. A leg that has not heard of its group yet cannot
// tell whether it is joinable, and must not end a stay that goes on elsewhere.
func (l *leg) waitsForJoin(s *Step) bool {
	if l.stage != talking {
		return false
	}
	return l.open(s) || !l.may(standing.OfferSeat)
}

// vacate makes the seat wait for a new leg.
func (l *leg) vacate(now Time, why invitation.CallEndReason) {
	l.dropMedia(now)
	l.own.Vacated, l.own.vacatedAt = why, now
	l.link.awayAt = cmp.Or(l.link.awayAt, now)
	l.fire(onVacated)
}

// handOver passes a vacant seat to the device's next home. The other homes could do that, too, but they may be leaving
// as well, because a new version of a site reloads all pages at once. In a call of two the Sync looks as if the other
// side's home had sent it. In a group it comes from this device.
func (l *leg) handOver(s *Step) {
	if l.stage != vacant || l.link.doubtedSince != 0 || !l.may(standing.Describe) {
		return
	}
	self, own := l.home.address(s), l.ownSeat(s.Now)
	if l.group != nil {
		s.send(lookup(s.View, Envelope{From: self, To: self, Sync: l.syncForOwnUser(s.Now)}))
	} else if p := l.partner(); p.heard() {
		since := p.missingSince(s.Now)
		s.send(lookup(s.View, Envelope{From: p.address(), To: self, Sync: &Sync{
			ID: l.id, Side: opposite(l.side), Version: p.version, Seen: l.version, Permitted: true, Limit: l.limit,
			Own: p.describe(s.Now), Yours: own, Away: since != 0, AwayFor: s.Now.Sub(cmp.Or(since, s.Now)),
			Identity: l.identity, TagAskedAgain: l.trust.tagAskedAgain, Observations: l.shareLog(s.Now),
			Direction: l.direction,
		}}))
	}
}

// vacatedLeg returns a leg for the seat that an earlier login of the device has left. It returns nil if the Sync does
// not describe such a seat.
func vacatedLeg(s *Step, h *Home, e *Envelope) *leg {
	in, self := e.Sync, h.session.Device
	handedOver := in.Group != nil && e.From.Device == self
	if !handedOver && !h.hasLeftSeat(s, in) {
		return nil
	}
	side := opposite(in.Side)
	switch {
	case handedOver:
		side = in.Side
	case in.Group != nil:
		side = sideIn(&in.Group.Charter, self.User)
	}
	l := newLeg(s, h, in.ID, side, e.From.Device)
	if in.Group != nil {
		l.group = newGroup(s)
	}
	if handedOver {
		l.link.peer = ""
	}
	l.sighting.epoch = h.session.Number
	l.takeRoleFrom(s, in.entryOf(self.User), in)
	l.inherit(s, e)
	l.fire(onSeated)
	l.vacate(s.Now, cmp.Or(in.Yours.Vacated, invitation.CallLost))
	if in.Doubted {
		l.doubt(s.Now)
	}
	return l
}

// hasLeftSeat reports whether a Sync says that an earlier login of the device has a seat that a new leg can take.
func (h *Home) hasLeftSeat(s *Step, in *Sync) bool {
	mine, seen := in.entryOf(h.session.Device.User), in.Seen.Number
	if mine == nil || mine.Status != ticket.Seated || mine.Device != h.session.Device.Name {
		return false
	}
	earlierLogin := seen != 0 && seen < h.session.Number && !sameLogin(seen, h.session.Number)
	joinable := in.End == nil && in.Own.Details != nil && in.Yours.Details != nil
	return earlierLogin && joinable && in.Yours.recent(s)
}

// sideIn returns the side that a user has in a group without an invitation.
func sideIn(c *ticket.Charter, user invitation.User) invitation.Side {
	if user == c.Caller {
		return invitation.Caller
	}
	return invitation.Callee
}
