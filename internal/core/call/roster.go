package call

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// In a group each home exchanges Syncs with the home of each other seat, and each Sync has the sender's roster. This
// file merges such a roster; precedence.go says which entry wins, and abridge.go which entries a Sync may lack. A home
// that learns of a seat asks that seat's home, so two users who enter at the same time find each other.

// entryFor returns the entry of a user, which it adds if needed; nil if there is no room.
func (l *leg) entryFor(now Time, user invitation.User) *peer {
	if p := l.member(user); p != nil || 1+len(l.peers) >= invitation.MaxRoster {
		return p
	}
	p := newPeer(now, facts.Device{User: user})
	p.membership = new(membership)
	p.status, p.certainty = ticket.Invited, seen
	l.peers = append(l.peers, p)
	return &l.peers[len(l.peers)-1]
}

// senderInRoster returns the entry for the sender of a Sync, or nil if the Sync needs no merge.
func (l *leg) senderInRoster(s *Step, e *Envelope) *peer {
	in, from := e.Sync, e.From.Device
	if in.Group != nil {
		sender := in.Own.entry(from.User)
		sender.Status, sender.Talk = ticket.Seated, in.Own.Talk // the merge applies its end
		if own := in.Group.Find(from.User); own != nil && own.Status == ticket.Removed {
			sender.Status = ticket.Removed // that holds even if the user has a later leg
		} else if own != nil {
			sender.Invitation = own.Invitation
		}
		if p := l.member(from.User); p == nil || p.supersededBy(&sender) || sender.Status == ticket.Removed {
			l.learnMember(s, &sender)
		}
	}
	p := l.member(from.User)
	if p == nil || !in.Own.answered() {
		return nil
	}
	otherLeg := p.Stay != in.Own.Stay || p.LegID != in.Own.LegID
	otherDevice := p.seatKept() && p.Device != from.Name
	unawareOfEnd := l.former(p) && p.status >= ticket.Left && in.End == nil
	if otherLeg || otherDevice || unawareOfEnd {
		l.correct(s, p, e)
		return nil
	}
	return p
}

// mergeRoster applies the part of a member's latest Sync that is about the group.
func (l *leg) mergeRoster(s *Step, p *peer, in *Sync) {
	if in.Group == nil {
		p.acked = false // the sender has not understood that the call is a group
		p.digest = 0
		return
	}
	p.guests = p.guests[:0]
	for _, guest := range in.Group.Guests {
		p.guests = append(p.guests, awaited{guest.User, guest.After, s.Now.Add(guest.For), guest.Joins})
	}
	known := withDetails(&in.Group.Group, in.Own.Talk)
	mine := known.Find(l.user())
	if mine != nil && !mine.Heard && !in.Away {
		p.missedUsAt = s.Now
	}
	senderIsThere := p.aliveAt(s.Now) == s.Now
	l.learn(s, known)
	if senderIsThere {
		l.noteHeardBySender(s.Now, known)
	}
	if in.Away {
		l.noteMissedBySender(s.Now, known)
	}
	l.noteDigest(s.Now, p, in.Group)
	l.learnOwn(s, mine, in)
}

// noteHeardBySender vouches for the members from whom the sender of a roster has media. The times in that roster can
// be too short, because a new home knows the clocks of missing members only from its ticket.
func (l *leg) noteHeardBySender(now Time, in *ticket.Group) {
	for i := range in.Members {
		m := &in.Members[i]
		if p := l.member(m.User); m.Heard && p != nil && p.Stay == m.Stay && p.missingSince(now) != 0 {
			p.vouchedFor = max(p.vouchedFor, p.clock(now))
		}
	}
}

// noteMissedBySender takes from a roster since when a member has been away, if that member's home has not answered this
// home. The sender's home has already waited for the member, so this home must not wait a second grace. The roster
// counts from the member's last sign of life, and the connection may have ended up to pingTime later.
func (l *leg) noteMissedBySender(now Time, in *ticket.Group) {
	const pingTime = 27 * time.Second
	for i := range in.Members {
		m := &in.Members[i]
		p, stay := l.member(m.User), l.log.Find(stayOf(m))
		if p == nil || stay == nil || p.heard() || p.Stay != m.Stay || m.MissingFor() <= l.home.grace {
			continue
		}
		if last := stay.Current().Latest(); m.Away && last != nil && !last.Open {
			p.awayAt = mono.Earliest(p.awayAt, max(now.Add(pingTime-m.MissingFor()), 1))
		}
	}
}

// withDetails completes the roster of a node that writes no details. clock is the clock of its first member. The other
// clocks then come from the wall clocks at which the stays began, and nobody is asked about that member again.
func withDetails(in *ticket.Group, clock time.Duration) *ticket.Group {
	if in.Detailed || len(in.Members) == 0 {
		return in
	}
	out := &ticket.Group{Charter: in.Charter, Members: slices.Clone(in.Members), Detailed: true, GuestStay: in.GuestStay}
	first := out.Members[0]
	callClock := clock + sinceStart(&in.Charter, first.Stay)
	for i := range out.Members {
		m := &out.Members[i]
		m.Talk = max(callClock-sinceStart(&in.Charter, m.Stay), m.Held)
		if m.Heard {
			m.Vouched = m.Talk
		}
		m.Estimate, m.ReportedTalk = m.Status <= ticket.Lost, m.Held
		if m.Status == ticket.Seated {
			out.Cover(first.User, m.User)
		}
	}
	return out
}

// learn merges a roster that was written a moment ago, or that has this leg's own stay.
func (l *leg) learn(s *Step, in *ticket.Group) {
	g := l.group
	l.adoptSerial(in.Serial)
	l.learnGroupTag(in)
	g.RelayOnly, g.Named = g.RelayOnly || in.RelayOnly, g.Named || in.Named
	startsEarlier := g.Started == 0 || in.Started < g.Started
	if startsEarlier && in.Started != 0 {
		g.Started = in.Started
		l.link.viewDue = l.link.viewDue || l.limit.MaxTalk != 0
	}
	observed := l.mergeLog(in.Observations)
	if !observed {
		l.recallRoster(in)
	}
	if mine := in.Find(l.user()); mine != nil && l.isOwnStay(mine) {
		g.ledger.learn(mine)
	}
	for i := range in.Members {
		l.learnMember(s, &in.Members[i])
	}
	in.EachCovered(g.cover)
}

func (l *leg) isOwnStay(m *ticket.Member) bool { return m.LegID != 0 && m.Stay == l.own.Stay }

// learnMember merges a roster's entry for another user.
func (l *leg) learnMember(s *Step, m *ticket.Member) {
	onlyRings := m.Status == ticket.Invited && !l.group.Open() // only an open call lets such a user enter later
	if m.User == l.user() || onlyRings {
		return
	}
	p := l.entryFor(s.Now, m.User)
	if p == nil {
		return
	}
	if m.Status == ticket.Invited {
		if p.status == ticket.Invited {
			p.ledger.learn(m)
		}
		return
	}
	if p.supersededBy(m) {
		l.replace(s, p, m)
	}
	wasConnected := p.heard() && p.seatKept() && p.missingSince(s.Now) == 0
	if m.Stay == p.Stay {
		l.learnStay(s.Now, p, m)
	}
	if m.Status == ticket.Removed {
		l.learnRemoval(s.Now, p, wasConnected)
	}
}

// learnStay merges a roster's entry for the stay that this home knows. The member's own home has the last word.
func (l *leg) learnStay(now Time, p *peer, m *ticket.Member) {
	p.ledger.learn(m)
	if !p.heard() && p.Source == Guessed {
		p.Held, p.Media = max(p.Held, m.Held), max(p.Media, m.Media)
		// The earliest start wins, so a roster that only repeats a sign of life does not renew it.
		p.answeredAt = min(p.answeredAt, now.Add(-m.Held-m.MissingFor()))
	}
	sameLeg := m.LegID == p.LegID && m.Comebacks == p.Comebacks
	switch {
	case m.Status >= ticket.Left:
		l.depart(now, p, ticket.Left, l.endOfMember(m.End))
	case m.Status == ticket.Lost && sameLeg && (!p.heard() || p.Vacated != 0): // a new leg learns late of a vacancy
		l.depart(now, p, ticket.Lost, nil)
	}
	isOver := !p.seatKept() || l.stage.over()
	aboutThisEnd := m.Status >= ticket.Left || sameLeg
	if aboutThisEnd && isOver {
		p.ledger.learnEvent(m)
	}
}

// endOfMember returns an end of another member that a third party has passed on, with the sides as this leg sees them.
func (l *leg) endOfMember(in *protocol.CallEnd) *protocol.CallEnd {
	if in == nil || in.By == 0 {
		return in
	}
	end := *in
	end.By = opposite(l.side)
	return &end
}

// replace gives a user's entry to a later stay, a later leg or a comeback.
func (l *leg) replace(s *Step, p *peer, m *ticket.Member) {
	var next peer
	kept := membership{listed: p.listed, guests: p.guests, addedAgainUntil: p.addedAgainUntil}
	kept.namedGuestsUntil = p.namedGuestsUntil
	if m.Stay == p.Stay && p.answered() {
		next = p.successor(s.Now, occupantOf(m))
		next.startInquiries(s.Now) // the back end may have removed the user while the nodes were separated
		kept.ledger = p.ledger
		kept.event = Event{} // if its end was reported, it has come back since
	} else {
		l.endStay(s, p)
		next = l.newStay(s.Now, m)
		kept.ledger = p.afterStay(s.Now, m)
	}
	next.membership = &kept
	l.reseat(s, p, next, nil)
}

// endStay completes the stay of a user who has entered the call again.
func (l *leg) endStay(s *Step, p *peer) {
	if !p.answered() {
		return
	}
	seated := p.seatKept()
	if seated { // the user was added again while the device was missing
		l.depart(s.Now, p, ticket.Lost, nil)
	}
	// A leg that has just come knows the stay only from a ticket, and another home may have reported its end.
	justCame := s.Now < l.link.openedAt.Add(settleTime)
	outdated := seated && !p.heard() && justCame
	if !outdated && l.otherLeftAt(s.Now, p) != 0 {
		l.emitOtherLeft(s, p)
	}
	if seated {
		p.status = ticket.Seated // so that reseat tells the home of that leg
	}
}

// newStay returns the entry for a stay that this home knows only from a roster.
func (l *leg) newStay(now Time, m *ticket.Member) peer {
	p := newPeer(now, facts.Device{User: m.User, Name: m.Device})
	p.Occupant = *occupantOf(m)
	p.Source, p.Held = Guessed, m.Held
	p.answeredAt = now.Add(-m.Held - m.MissingFor())
	p.Details = &Details{
		Profile: invitation.Profile{Name: m.Name}, Video: l.group.Video, ChannelID: l.group.ChannelID, Groups: true,
	}
	return p
}
