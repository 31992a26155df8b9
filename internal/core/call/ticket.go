package call

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// A home gives its device a signed copy of the seats. The device shows this ticket to its next home, which then neither
// has to believe the device nor ask the host again. The wall clock decides only whether a ticket is still valid, and
// never enters a record that is not an estimate.

const (
	// renewTicket is the age at which a ticket is renewed, together with the next Sync. Idle homes
	// exchange Syncs every askIdle, so that is once a minute, and not much later after a further Sync.
	renewTicket = askIdle + silentAfter + time.Second
	// renewAtRest is the same age for a leg that rests, and so gets no Syncs.
	renewAtRest = time.Minute
	// renewInterrupted is the same age after media has stopped or resumed. If all homes are lost, only the tickets have
	// these moments. It is not 0, because another user could otherwise flood the device with views.
	renewInterrupted = time.Second
	// ticketMargin is how much longer than the longest absence a ticket is valid. It covers the time to the next renewal,
	// the time that a device needs to notice a lost connection, and three minutes between the wall clocks of two nodes.
	ticketMargin = 5 * time.Minute
)

// agreed reports whether another home agrees that the call was answered and is permitted.
func (l *leg) agreed() bool {
	if l.group != nil {
		return l.may(standing.Publish) && !l.awaitsGrant() && !l.anyPeer(l.mustAskAbout)
	}
	silent := func(p *peer) bool { return !p.heard() || !p.answered() }
	return l.trust.permission == permitted && !l.anyPeer(silent)
}

func (l *leg) earnsTicket(s *Step) bool {
	if !l.link.keepsTicket || l.stage != talking || s.Config.Keys == nil {
		return false
	}
	provenAlone := l.may(standing.LoneTicket) && l.lone() && !l.awaitsGrant()
	return provenAlone || l.agreed()
}

// needsTicket reports whether the device has no recent ticket, although the home knows something newer.
func (l *leg) needsTicket(s *Step) bool {
	if s.reached(l.renewTicketAt(s)) || s.reached(l.unpairedTicketAt(s)) {
		return true
	}
	due := after(l.link.ticketAt, renewTicket)
	return l.earnsTicket(s) && l.anyPeer(func(p *peer) bool { return p.heardAt > due })
}

// renewTicketAt returns when an interruption of the media or the other node's lease renews the ticket; 0: only a Sync
// does.
func (l *leg) renewTicketAt(s *Step) Time {
	interrupted := l.link.awayAt == 0 && l.log.Interruptions() != l.link.interruptions
	switch {
	case interrupted && l.earnsTicket(s):
		return l.link.ticketAt.Add(renewInterrupted)
	case l.rest.resting && l.earnsTicket(s):
		return l.link.ticketAt.Add(renewAtRest)
	}
	return 0
}

// RenewTickets gives the device a new ticket for each of its calls. The node may be stopping, and the other device of
// a call may never reconnect. Then only this ticket says for how long the other device was in the call.
//
// The home also emits the events that it owes for the calls that have ended. The node may exit before their time has
// come, and the device's next home cannot verify those ends.
func (h *Home) RenewTickets(s *Step) {
	h.follow(s)
	for _, l := range slices.Clone(h.legs) { // a copy, because update removes legs
		switch {
		case l.earnsTicket(s), l.earnsUnpairedTicket(s):
			l.link.viewDue = true
			h.update(s, l)
		case l.stage == ended && !l.cameEnded(): // a late hang-up may be from a call that goes on
			l.emit(s)
			h.update(s, l)
		}
	}
	h.finish(s)
}

func (l *leg) holder() ticket.Holder {
	d := l.home.session.Device
	return ticket.Holder{ID: l.id, User: d.User, Device: d.Name, Side: l.side, LegID: l.own.LegID}
}

func (l *leg) ticket(s *Step) string {
	t := ticket.Ticket{
		IssuedAt: s.WallClock, Rank: l.own.Rank, Talk: l.own.clock(s.Now), MaxTalk: l.limit.MaxTalk,
		LimitVersion: l.limit.Version, Roles: ticket.Roles{Own: l.role(), Dialed: l.dialed()},
	}
	if l.group != nil {
		t.Group, t.Arrived = l.shareRoster(s.Now), l.may(standing.Report)
		t.Rings = l.heldRings(s.Now)
		return s.Sealer.Seal(*s.Config.Keys, l.holder(), &t)
	}
	t.Identity, t.Roles.Other = l.identity, l.direction.Role(opposite(l.side)).Profile
	t.Marks = l.log.EncodeMarks(l.stayKey(), l.peers[0].stayKey())
	t.OtherAway = l.peers[0].missingSince(s.Now) != 0
	t.Others = make([]ticket.Seat, len(l.peers))
	for i := range l.peers {
		p, o := &l.peers[i], &t.Others[i]
		now := p.describe(s.Now)
		*o = ticket.Seat{User: p.user, Device: p.Device, LegID: p.LegID, Rank: p.Rank, Talk: now.Talk, Held: now.Held}
		if d := p.Details; d != nil {
			o.Joinable = true
			o.Video, o.ChannelID = d.Video, d.ChannelID
		}
	}
	return s.Sealer.Seal(*s.Config.Keys, l.holder(), &t)
}

// openTicket returns the content and the age of a ticket; nil if it is not this leg's.
func (l *leg) openTicket(s *Step, text string) (*ticket.Ticket, time.Duration) {
	if s.Config.Keys == nil {
		return nil, 0
	}
	t := s.Config.Keys.Open(l.holder(), text)
	if t == nil {
		return nil, 0
	}
	return t, time.Duration(int64(s.WallClock)-int64(t.IssuedAt)) * time.Millisecond
}

// fromFuture reports whether a ticket of this age was issued by a node whose clock is too far ahead to tell if the
// ticket is still valid. Such a ticket counts as expired.
func fromFuture(age time.Duration) bool { return age < -ticketMargin }

// redeem gives a new leg the seats that its ticket proves.
func (l *leg) redeem(s *Step, text string) {
	t, age := l.openTicket(s, text)
	if t != nil {
		l.takeTicketRoles(s, t)
	}
	switch {
	case t != nil && l.fits(t) && valid(s, t, age):
	case l.group == nil && t != nil && t.Unpaired == l.link.peer:
		l.redeemUnpaired(s, t, age)
		return
	case l.group == nil:
		l.recallSerial(s, ticket.Unverified(text))
		l.recallTag(t)
		return
	case t != nil:
		l.keepUnproven(s, t, true)
		return
	default:
		l.keepUnproven(s, ticket.Unverified(text), false)
		return
	}
	o := &l.own
	l.link.predatesNode = age > s.Now.Sub(s.NodeStart)
	l.trust.permission, l.trust.proof = permitted, max(l.trust.proof, matched)
	l.identity, l.trust.backing = t.Identity, protocol.ByTicket
	talk := o.clock(s.Now)
	if t.Group != nil { // the length of a stay is reported, too, and no other seat bounds it
		talk = min(talk, t.Talk+age+ticketMargin)
	}
	talk = max(talk, t.Talk)
	o.Rank, o.answeredAt = t.Rank, s.Now.Add(-talk)
	l.setLimit(Limit{t.MaxTalk, t.LimitVersion})
	if t.Group != nil {
		l.resume(&t.Group.Members[0])
		l.group.mayBeReported = mayBeGivenUp(s, t.Group, max(age, talk-t.Talk))
		if l.group.mayBeReported {
			l.group.rollCallAt = s.Now.Add(matchTime)
			l.sighting.overdue = true
		}
		from, with := standingOf(s, t, age)
		l.enter(s, withDetails(t.Group, t.Talk), from, with)
		l.noteMissed(t)
		l.redeemRings(s.Now, t.Rings, age)
		l.noteUnheldRings(t)
		return
	}
	elapsed := max(min(age, talk-t.Talk), 0) // neither a clock nor the device alone can make it longer
	l.peers = l.peers[:0]
	for _, other := range t.Others {
		l.peers = append(l.peers, peerFromTicket(s.Now, &other, &t.Roles, elapsed))
		l.recall(&ticket.Member{User: other.User, Rank: other.Rank, LegID: other.LegID, Held: other.Held})
	}
	l.noteMissed(t)
	l.recall(&ticket.Member{User: l.user(), Rank: o.Rank, LegID: o.LegID, Held: t.Talk})
	l.log.MergeMarks(t.Marks, l.stayKey(), l.peers[0].stayKey())
}

// noteMissed notes the other users who were missing when a ticket was issued. It takes that moment from the clock of
// this leg's seat, because the wall clocks of two nodes may differ. The last sign of a missing device would be too
// early, because that device may have talked on while its node was stuck.
func (l *leg) noteMissed(t *ticket.Ticket) {
	for i := range l.peers {
		if p := &l.peers[i]; t.Misses(p.user) {
			p.missedAt = max(l.own.answeredAt.Add(t.Talk), 1)
		}
	}
}

// standingOf returns what the valid ticket of a group proves.
func standingOf(s *Step, t *ticket.Ticket, age time.Duration) (from standing.Origin, with standing.Proof) {
	hasCompany := slices.ContainsFunc(t.Group.Members[1:], func(m ticket.Member) bool { return m.Status == ticket.Seated })
	switch {
	case age <= s.Config.Linger:
		from = standing.Ticket
	case hasCompany:
		from = standing.OldTicket
	default:
		from = standing.OldLoneTicket
	}
	if t.Arrived {
		return from, standing.Known
	}
	return from, standing.Admitted
}

// mayBeGivenUp reports whether the other homes may have ended the call since a ticket of this age was issued, without
// telling the ticket's holder. A home usually waits for the grace and ownExtraGrace. If the ticket shows that a member
// was already away, that member's home has begun its wait earlier. It then ends the call after the others' grace.
func mayBeGivenUp(s *Step, known *ticket.Group, age time.Duration) bool {
	if slices.ContainsFunc(known.Members, func(m ticket.Member) bool { return m.Status == ticket.Seated && m.Away }) {
		return age > s.Config.Grace
	}
	return age > s.Config.Grace+ownExtraGrace
}

// callRoll makes the members count as missing whose homes have not answered a leg with an old ticket. Such a ticket is
// no reason to show them as connected until silentAfter is over.
func (l *leg) callRoll(s *Step) {
	if !s.reached(l.group.rollCallAt) {
		return
	}
	l.group.rollCallAt = 0
	for i := range l.peers {
		if p := &l.peers[i]; p.seatKept() && !p.heard() {
			p.awayAt = mono.Earliest(p.awayAt, s.Now)
		}
	}
}

// fits reports whether a ticket has the form and the other side that the device reports.
func (l *leg) fits(t *ticket.Ticket) bool {
	if l.group != nil {
		return t.Group != nil
	}
	return len(t.Others) > 0 && t.Others[0].User == l.link.peer
}

// valid reports whether a ticket has not expired. Its life counts from the last sign of another user, so a device
// cannot keep a call alive alone by having its ticket renewed.
func valid(s *Step, t *ticket.Ticket, age time.Duration) bool {
	switch {
	case fromFuture(age):
		return false
	case t.Group != nil && !t.Arrived:
		return age <= ticketMargin
	}
	return age+othersMissingFor(t) <= s.Config.MaxAbsence+ticketMargin
}

// othersMissingFor returns for how long all other seats in a ticket had been without a sign of life.
func othersMissingFor(t *ticket.Ticket) time.Duration {
	if t.Group == nil {
		return t.Others[0].Talk - t.Others[0].Held
	}
	var all []time.Duration
	for _, m := range t.Group.Members[1:] {
		if m.Status == ticket.Seated {
			all = append(all, m.MissingFor())
		}
	}
	if len(all) == 0 { // the user waits for a guest
		return 0
	}
	return slices.Min(all)
}

func peerFromTicket(now Time, o *ticket.Seat, roles *ticket.Roles, elapsed time.Duration) peer {
	p := newPeer(now, facts.Device{User: o.User, Name: o.Device})
	p.certainty = seen
	p.LegID, p.Rank = o.LegID, o.Rank
	p.Source, p.Held = Guessed, o.Held
	p.answeredAt = now.Add(-o.Talk - elapsed)
	if o.Joinable {
		p.Details = &Details{Video: o.Video, ChannelID: o.ChannelID, Profile: roles.Other, RelayOnly: roles.Own.RelayOnly}
		p.Details.Named = roles.Other != (invitation.Profile{})
	}
	return p
}
