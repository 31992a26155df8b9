package call

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// In a group each home exchanges Syncs with the home of each other seat, and each Sync has the sender's whole roster. This
// file merges such a roster; precedence.go says which entry wins. A home that learns of a seat asks that seat's home, so
// two users who enter at the same time find each other.

// wordTime is how long a home relies on what another home has said about a third user. It outlasts askIdle.
const wordTime = askIdle + 15*time.Second

// entryFor returns the entry of a user, which it adds if needed; nil if there is no room.
func (l *leg) entryFor(now Time, user invitation.User) *peer {
	if p := l.member(user); p != nil || 1+len(l.peers) >= invitation.MaxRoster {
		return p
	}
	p := newPeer(now, facts.Device{User: user})
	p.membership = new(membership)
	p.status, p.standing = ticket.Invited, seen
	l.peers = append(l.peers, p)
	return &l.peers[len(l.peers)-1]
}

// senderInRoster returns the entry for the sender of a Sync, or nil if the Sync needs no merge.
func (l *leg) senderInRoster(s *Step, e *Envelope) *peer {
	in, from := e.Sync, e.From.Device
	if in.Group != nil {
		sender := in.Own.entry(from.User)
		sender.Status, sender.Talk = ticket.Seated, in.Own.Talk // the merge applies its end
		l.learnMember(s, &sender, l.own.clock(s.Now))
	}
	p := l.member(from.User)
	if p == nil || !in.Own.answered() {
		return nil
	}
	otherLeg := p.Stay != in.Own.Stay || p.LegID != in.Own.LegID
	otherDevice := p.seated() && p.Device != from.Name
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
		return
	}
	p.guests = p.guests[:0]
	for _, guest := range in.Group.Guests {
		p.guests = append(p.guests, awaited{guest.User, guest.After, s.Now.Add(guest.For), guest.Joins})
	}
	l.learn(s, withDetails(&in.Group.Group, in.Own.Talk))
	l.learnOwn(s, in)
}

// withDetails completes the roster of a node that writes no details. clock is the clock of its first member. The other
// clocks then come from the wall clocks at which the stays began, and nobody is asked about that member again.
func withDetails(in *ticket.Group, clock time.Duration) *ticket.Group {
	if in.Detailed || len(in.Members) == 0 {
		return in
	}
	out := &ticket.Group{Charter: in.Charter, Members: slices.Clone(in.Members), Detailed: true}
	first := out.Members[0]
	callClock := clock + sinceStart(&in.Charter, first.Stay)
	for i := range out.Members {
		m := &out.Members[i]
		m.Talk = max(callClock-sinceStart(&in.Charter, m.Stay), m.Held)
		if m.Status == ticket.Seated {
			out.Cover(first.User, m.User)
		}
	}
	return out
}

// learn merges a roster that was written a moment ago, or that has this leg's own stay.
func (l *leg) learn(s *Step, in *ticket.Group) {
	g := l.group
	startsEarlier := g.Started == 0 || in.Started < g.Started
	if startsEarlier && in.Started != 0 {
		g.Started = in.Started
		l.link.viewDue = l.link.viewDue || l.limit.MaxTalk != 0
	}
	ownClock := l.own.clock(s.Now) // when the roster was written
	if mine := in.Find(l.user()); mine != nil && l.isOwnStay(mine) {
		ownClock = mine.Talk
		g.ledger.learn(mine)
	}
	for i := range in.Members {
		l.learnMember(s, &in.Members[i], ownClock)
	}
	if in.Earlier.Talk > g.earlierCall.Talk {
		g.earlierCall = in.Earlier
		g.earlierCall.Until = ownClock - in.Earlier.Until
	}
	in.EachCovered(g.cover)
}

func (l *leg) isOwnStay(m *ticket.Member) bool { return m.LegID != 0 && m.Stay == l.own.Stay }

// learnMember merges a roster's entry for another user. ownClock is this seat's clock when the entry was written.
func (l *leg) learnMember(s *Step, m *ticket.Member, ownClock time.Duration) {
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
	if m.Stay == p.Stay {
		l.learnStay(s.Now, p, m, ownClock)
	}
	if m.Status == ticket.Removed {
		l.remove(s.Now, p, nil)
	}
}

// learnStay merges a roster's entry for the stay that this home knows. The member's own home has the last word.
func (l *leg) learnStay(now Time, p *peer, m *ticket.Member, ownClock time.Duration) {
	p.ledger.learn(m)
	if !l.bothTimed(p) {
		p.lead = ownClock - m.Talk
	}
	if !p.heard() && p.Source == Guessed {
		p.Held, p.Media = max(p.Held, m.Held), max(p.Media, m.Media)
		p.answeredAt = now.Add(-max(m.Talk, p.Held))
	}
	sameLeg := m.LegID == p.LegID && m.Comebacks == p.Comebacks
	switch {
	case m.Status >= ticket.Left:
		l.depart(now, p, ticket.Left, nil)
		if !p.hasEnded && m.Confirmed {
			p.Held, p.Witness = m.Held, Left
		}
	case m.Status == ticket.Lost && sameLeg && !p.heard():
		l.depart(now, p, ticket.Lost, nil)
	case m.Heard && sameLeg:
		p.vouchedUntil = now.Add(wordTime)
	}
	isOver := !p.seated() || l.stage.over()
	aboutThisEnd := m.Status >= ticket.Left || sameLeg
	if aboutThisEnd && isOver {
		p.ledger.learnEvent(m)
	}
}

// replace gives a user's entry to a later stay, a later leg or a comeback.
func (l *leg) replace(s *Step, p *peer, m *ticket.Member) {
	var next peer
	kept := membership{listed: p.listed, guests: p.guests}
	if m.Stay == p.Stay && p.answered() {
		next = p.successor(s.Now, occupantOf(m))
		kept.ledger, kept.lead = p.ledger, p.lead
		kept.event = Event{} // if its end was reported, it has come back since
	} else {
		l.endStay(s, p)
		next = l.newStay(s.Now, m)
	}
	next.membership = &kept
	l.reseat(s, p, next, nil)
}

// endStay completes the stay of a user who has entered the call again.
func (l *leg) endStay(s *Step, p *peer) {
	if !p.answered() {
		return
	}
	seated := p.seated()
	if seated { // the user was added again while the device was missing
		l.depart(s.Now, p, ticket.Lost, nil)
	}
	if l.otherLeftAt(s.Now, p) != 0 {
		l.emitOtherLeft(s, p)
	}
	if l.closeStay(s.Now, p); seated {
		p.status = ticket.Seated // so that reseat tells the home of that leg
	}
}

// newStay returns the entry for a stay that this home knows only from a roster.
func (l *leg) newStay(now Time, m *ticket.Member) peer {
	p := newPeer(now, facts.Device{User: m.User, Name: m.Device})
	p.Occupant = *occupantOf(m)
	p.Source, p.Held = Guessed, m.Held
	p.answeredAt = now.Add(-max(m.Talk, m.Held))
	p.Details = &Details{
		Profile: invitation.Profile{Name: m.Name}, Video: l.group.Video, ChannelID: l.group.ChannelID, Groups: true,
	}
	return p
}

// learnOwn applies what another home says about this leg's seat.
func (l *leg) learnOwn(s *Step, in *Sync) {
	o, m := &l.own, in.Group.Find(l.user())
	switch {
	case m == nil:
		return
	case m.Status == ticket.Removed:
		l.learnOwnEnd(s, m, in.Group.YourEnd)
		return
	case m.LegID == 0, m.Stay < o.Stay: // the sender does not know this stay yet
		return
	}
	if in.End != nil && m.Stay == o.Stay { // the sender may have reported this stay together with the call's end
		l.group.ledger.learnEvent(m)
	}
	onOtherDevice := m.Status == ticket.Seated && m.Device != o.Device
	otherLeg := m.LegID != o.LegID || onOtherDevice
	otherLegWins := m.Stay > o.Stay || !o.outranks(occupantOf(m))
	switch {
	case otherLeg && otherLegWins:
		l.outranked(s.Now)
	case m.Status == ticket.Left:
		l.learnOwnEnd(s, m, in.Group.YourEnd)
	case otherLeg: // the sender does not know this leg yet
	case m.Status == ticket.Lost && m.Comebacks >= o.Comebacks:
		l.refute(s, m)
	default:
		o.Stay, o.Comebacks = m.Stay, max(o.Comebacks, m.Comebacks)
		l.accept(s)
	}
}

// learnOwnEnd ends the leg because another home knows that its stay is over. known is nil if it does not know how.
func (l *leg) learnOwnEnd(s *Step, m *ticket.Member, known *invitation.CallEnd) {
	g, end := l.group, invitation.CallEnd{Reason: invitation.CallHungUp}
	g.removed = g.removed || m.Status == ticket.Removed
	if !g.accepted { // an earlier home of the device may have reported the end
		g.ledger.learnEvent(m)
	}
	if known != nil {
		end = *known
	}
	if end.By != 0 {
		end.By = l.side
		if !g.arrived { // the device has hung up right after its answer
			l.accept(s)
		}
	}
	l.endCall(s, end, endedHere)
}

// refute answers a home that has given this seat up. If the device is still missing, the home forgets the leg, and the
// device can bring it back later.
func (l *leg) refute(s *Step, m *ticket.Member) {
	switch {
	case l.stage.over():
	case l.link.awayAt != 0:
		l.fire(onDropped)
	case l.countPeers((*peer).seated) >= invitation.MaxMembers:
		l.endCall(s, invitation.CallEnd{Reason: invitation.CallLost, By: l.side}, endedHere)
	default:
		l.own.Comebacks, l.group.arrived = m.Comebacks+1, false
		l.accept(s)
		l.changed()
	}
}
