package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// A leg stays unpaired if the other side is the API, or an app that uses invitations alone. Only the accept then shows
// that the device has not made up its call. The device gets one ticket that says so, because its next home has not seen
// the accept. That ticket gives no seat, so it needs no renewal.

// unpairedTime is how long after the answer an unpaired leg gets its ticket, unless the other side is the API. Other
// legs have paired by then.
const unpairedTime = 2 * time.Second

// noteRing applies what the home learns about the invitation of a leg that has not paired yet.
//
// A leg can stay unpaired because its device has opened it only after the other side's leg was gone. So a caller's leg
// never proves a time of the callee. A callee's leg proves the caller's time only if it was there before the accept.
func (l *leg) noteRing(s *Step) {
	t := &l.trust
	if l.group != nil || t.backing != protocol.Unbacked {
		return
	}
	if l.stage == ringing {
		l.noteInvitation(s, false)
	}
	if !t.hasInvitation || !l.own.answered() || l.anyPeer((*peer).answered) {
		return
	}
	acceptance := s.Home.Acceptance(l.id)
	t.withAPI = acceptance == home.AcceptedWithAPI
	switch {
	case acceptance == home.NotAccepted:
	case l.side == invitation.Caller:
		t.backing = protocol.CallerSawAccept
	case t.withAPI, !t.cameLate:
		t.backing = protocol.CalleeSawAccept
	}
	if t.withAPI && l.serial() == 0 { // no callee's leg gives it one
		l.adoptSerial(newSerial(s))
	}
}

// earnsUnpairedTicket reports whether the leg's invitation was accepted, and the other side has not been found.
func (l *leg) earnsUnpairedTicket(s *Step) bool {
	sawAccept := l.trust.backing == sawAcceptAs(l.side)
	return sawAccept && l.stage == talking && l.searchEndsAt() != 0 && l.link.keepsTicket && s.Config.Keys != nil
}

func sawAcceptAs(side invitation.Side) protocol.Backing {
	if side == invitation.Caller {
		return protocol.CallerSawAccept
	}
	return protocol.CalleeSawAccept
}

// unpairedTicketAt returns when the device gets a view only because of that ticket; 0: never.
func (l *leg) unpairedTicketAt(s *Step) Time {
	switch {
	case l.link.hasUnpairedTicket, !l.earnsUnpairedTicket(s):
		return 0
	case l.trust.withAPI:
		return s.Now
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
	l.identity, l.trust.backing = t.Identity, sawAcceptAs(l.side)
	l.link.hasUnpairedTicket = true
	talk := min(l.own.clock(s.Now), t.Talk+age+ticketMargin)
	l.own.answeredAt = s.Now.Add(-max(talk, t.Talk))
}
