package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// A leg stays unpaired if the other side is the API, or an app that uses invitations alone. Only the accept then shows
// that the device has not made up its call. The device gets one ticket that says so, because its next home has not seen
// the accept. That ticket gives no seat, so it needs no renewal.

// unpairedTime is how long after the answer an unpaired leg gets its ticket. Other legs have paired by then.
const unpairedTime = 2 * time.Second

// backing returns what supports the device's word that it has had a call.
func (l *leg) backing(s *Step) protocol.Backing {
	sawAccept := l.trust.proof == invited && s.Home.WasAccepted(l.id)
	if sawAccept {
		l.trust.backing = max(l.trust.backing, protocol.ByAccept)
	}
	return l.trust.backing
}

// earnsUnpairedTicket reports whether the leg's invitation was accepted, and the other side has not been found.
func (l *leg) earnsUnpairedTicket(s *Step) bool {
	isUnpaired := l.stage == talking && l.group == nil && l.searchEndsAt() != 0
	return isUnpaired && l.link.keepsTicket && s.Config.Keys != nil && l.backing(s) == protocol.ByAccept
}

// unpairedTicketAt returns when the device gets a view only because of that ticket; 0: never.
func (l *leg) unpairedTicketAt(s *Step) Time {
	if l.link.hasUnpairedTicket || !l.earnsUnpairedTicket(s) {
		return 0
	}
	return l.own.answeredAt.Add(unpairedTime)
}

func (l *leg) unpairedTicket(s *Step) string {
	t := ticket.Ticket{IssuedAt: s.WallClock, Talk: l.own.clock(s.Now), Identity: l.identity, Unpaired: l.link.peer}
	return s.Sealer.Seal(*s.Config.Keys, l.holder(), &t)
}

// redeemUnpaired applies a ticket that unpairedTicket has returned. The call cannot be longer than the ticket allows.
func (l *leg) redeemUnpaired(s *Step, t *ticket.Ticket, age time.Duration) {
	if fromFuture(age) || age > maxReportedTalk {
		return
	}
	l.identity, l.trust.backing = t.Identity, protocol.ByAccept
	l.link.hasUnpairedTicket = true
	talk := min(l.own.clock(s.Now), t.Talk+age+ticketMargin)
	l.own.answeredAt = s.Now.Add(-max(talk, t.Talk))
}
