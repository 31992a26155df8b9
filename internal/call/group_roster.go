package call

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// Each home exchanges Syncs with the home of each other seat, and each Sync has the sender's whole roster. For one user
// a later stay wins, then the end of that stay, then a higher rank. A removal wins against everything. A home that
// learns of a seat asks that seat's home, so two users who enter at the same time find each other.

// wordTime is how long a home relies on what another home has said about a third user. It outlasts askIdle.
const wordTime = askIdle + 15*time.Second

// describeGroup returns this leg's seat, followed by its peers in their order, and then the other users who ring.
func (l *leg) describeGroup(now Time) *ticket.Group {
	g, o := l.group, &l.own
	own := o.entry(l.user())
	own.Status, own.Away = ticket.Seated, l.link.awayAt != 0
	if l.stage.over() {
		own.Status, own.Reported = ticket.Left, g.reported
	}
	if g.removed {
		own.Status = ticket.Removed
	}
	out := &ticket.Group{Charter: g.Charter, Members: append(make([]ticket.Member, 0, 1+len(l.peers)), own)}
	for i := range l.peers {
		p := &l.peers[i]
		m := p.entry(p.user)
		if m.Status, m.Reported = p.status, p.reported; p.seated() {
			m.Held, m.Away = p.clock(p.aliveAt(now)), p.missingSince(now) != 0
			m.Heard = l.hears(p) && !own.Away && l.stage == talking
		}
		if p.status == ticket.Lost && l.stage.over() { // a leg that has left cannot tell whom the others still hear
			m.Status, m.Away = ticket.Seated, true
		}
		out.Members = append(out.Members, m)
	}
	l.eachAwaited(now, func(a awaited) { markRinging(out, a.user, true) })
	return out
}

func (o *Occupant) entry(user invitation.User) ticket.Member {
	return ticket.Member{
		User: user, Name: o.profile().Name, Device: o.Device, Stay: o.Stay, Rank: o.Rank, LegID: o.LegID,
		Comebacks: o.Comebacks, Held: o.Held,
	}
}

// markRinging makes sure that a guest has an entry.
func markRinging(g *ticket.Group, user invitation.User, rings bool) {
	if m := g.Find(user); m != nil {
		m.Rings = m.Rings || rings
	} else if len(g.Members) < invitation.MaxRoster {
		g.Members = append(g.Members, ticket.Member{User: user, Rings: rings})
	}
}

// entryFor returns the entry of a user, which it adds if needed; nil if there is no room.
func (l *leg) entryFor(now Time, user invitation.User) *peer {
	if p := l.member(user); p != nil || 1+len(l.peers) >= invitation.MaxRoster {
		return p
	}
	p := newPeer(now, facts.Device{User: user})
	p.membership, p.standing = new(membership), seen
	l.peers = append(l.peers, p)
	return &l.peers[len(l.peers)-1]
}

// receiveInGroup handles a Sync if this leg or the sender knows that the call is a group. It reports whether the Sync
// belongs to this leg.
func (l *leg) receiveInGroup(s *Step, e *Envelope) bool {
	in, g := e.Sync, l.group
	switch {
	case l.stage == moved:
	case g == nil:
		return l.receiveAsPair(s, e)
	case !g.admitted && in.Group != nil:
		l.enterByAnswer(s, e)
	case !g.admitted:
	case in.Group != nil && !g.Same(&in.Group.Charter):
		return false
	case in.Replaces != 0:
		l.answerQuestion(s, e)
	case in.Gone:
		l.receiveMemberGone(s.Now, e)
	default:
		l.receiveMember(s, e)
	}
	return true
}

// receiveAsPair handles the first Sync that shows that a call of two has become a group.
func (l *leg) receiveAsPair(s *Step, e *Envelope) bool {
	c := e.Sync.Group.Charter
	switch {
	case !l.charter().Same(&c):
		return false
	case l.stage == joining:
		l.group, l.partner().membership, l.trust.permission = &group{Charter: c}, new(membership), permitted
		l.enterByAnswer(s, e)
	case l.own.answered():
		if l.own.Details == nil || !l.own.Details.Groups { // the user has just moved to an app that does not know groups
			end := invitation.CallEnd{Reason: invitation.CallHungUp, Text: string(invitation.GroupsUnsupported)}
			l.endCall(s, end, endedHere)
		}
		l.becomeGroup(s, c)
		l.receiveMember(s, e)
	}
	return true
}

// answerQuestion tells a leg that asks for a seat what this home knows.
func (l *leg) answerQuestion(s *Step, e *Envelope) {
	if p := l.member(e.From.Device.User); p != nil {
		if lost := l.memberLostAt(s, p); p.keptUntil < lost { // once, so that questions cannot keep a seat
			p.keptUntil = s.Now.Add(settleTime)
		}
		l.correct(s, p, e)
	}
}

// receiveMemberGone handles the answer that a member's device has no leg. Its app was restarted, and may still join.
func (l *leg) receiveMemberGone(now Time, e *Envelope) {
	p := l.member(e.From.Device.User)
	if p != nil && p.seated() && p.LegID != 0 && p.Device == e.From.Device.Name && p.Vacated == 0 &&
		e.Sync.Version.Number >= p.version.Number && !sameLogin(e.Sync.Version.Number, p.version.Number) {
		p.Vacated, p.vacatedAt = invitation.CallLost, now
	}
}

// receiveMember handles the state of a leg that has a seat according to its own home.
func (l *leg) receiveMember(s *Step, e *Envelope) {
	in, user := e.Sync, e.From.Device.User
	if in.Group != nil {
		sender := in.Own.entry(user)
		sender.Status = ticket.Seated // merge applies its end
		l.learnMember(s, &sender)
	}
	p := l.member(user)
	switch {
	case p == nil || !in.Own.answered():
	case p.Stay != in.Own.Stay || p.LegID != in.Own.LegID || p.seated() && p.Device != e.From.Device.Name,
		p.status >= ticket.Left && in.End == nil, in.Version.Number < p.version.Number:
		l.correct(s, p, e)
	case in.Version.Number == p.version.Number && in.Version.Round < p.version.Round && e.From.Node == p.node:
		p.replyDue = p.replyDue || in.WantReply
	default:
		l.mergeMember(s, p, e)
	}
}

// mergeMember applies the latest Sync of a member.
func (l *leg) mergeMember(s *Step, p *peer, e *Envelope) {
	in, newcomer := e.Sync, !p.heard() && min(e.Sync.Own.Talk, l.own.clock(s.Now)) < settleTime
	if l.merge(s, p, e); l.stage == dropped {
		return
	}
	if newcomer && l.stage.seated() { // no node was lost, so one question for orders is enough
		p.inquiries, p.inquireAt = 1, s.Now
	}
	if p.replyDue = p.replyDue || in.WantReply; in.End != nil {
		p.depart(s.Now, ticket.Left, in.End)
		p.done = true
	}
	if in.Group == nil {
		p.acked = false // the sender has not understood that the call is a group
		return
	}
	p.guests = p.guests[:0]
	for _, guest := range in.Group.Guests {
		p.guests = append(p.guests, awaited{guest.User, guest.After, s.Now.Add(guest.For)})
	}
	l.learn(s, &in.Group.Group)
	l.learnOwn(s, in.Group)
}

// learn merges what another home knows about the other members.
func (l *leg) learn(s *Step, in *ticket.Group) {
	if g := l.group; in.Started != 0 && (g.Started == 0 || in.Started < g.Started) {
		g.Started, l.link.viewDue = in.Started, l.link.viewDue || l.limit.MaxTalk != 0
	}
	for i := range in.Members {
		l.learnMember(s, &in.Members[i])
	}
}

func (l *leg) learnMember(s *Step, m *ticket.Member) {
	if m.User == l.user() || m.Status == ticket.Invited && !l.group.Open() {
		return
	}
	p := l.entryFor(s.Now, m.User)
	if p == nil || m.Status == ticket.Invited {
		return
	}
	if p.supersededBy(m) {
		l.replace(s, p, m)
	}
	sameStay := m.Stay == p.Stay
	sameLeg := sameStay && m.LegID == p.LegID && m.Comebacks == p.Comebacks
	if sameStay && !p.heard() && p.Source == Guessed && m.Held > p.Held {
		p.Held, p.answeredAt = m.Held, s.Now.Add(-m.Held)
	}
	switch {
	case m.Status == ticket.Removed:
		l.remove(s.Now, p, nil)
	case m.Status == ticket.Left && sameStay:
		p.depart(s.Now, ticket.Left, nil)
	case m.Status == ticket.Lost && sameLeg && !p.heard():
		p.depart(s.Now, ticket.Lost, nil)
	case m.Heard && sameLeg:
		p.heardUntil = s.Now.Add(wordTime)
	}
	if m.Reported && (m.Status >= ticket.Left && sameStay || p.status == ticket.Lost && sameLeg) {
		p.reported = true
	}
}

// supersededBy reports whether an entry describes a later stay, a later leg or a comeback of the member.
func (p *peer) supersededBy(m *ticket.Member) bool {
	switch {
	case p.status == ticket.Removed:
		return false
	case p.status == ticket.Invited || m.Stay != p.Stay:
		return m.Stay >= p.Stay
	case p.status == ticket.Left:
		return false
	case m.LegID == p.LegID:
		return m.Comebacks > p.Comebacks
	}
	return p.LegID == 0 || (&Occupant{Rank: m.Rank, LegID: m.LegID}).outranks(&p.Occupant)
}

// replace gives a member's seat to a leg that this home has not heard yet, and tells the home of the earlier leg.
func (l *leg) replace(s *Step, p *peer, m *ticket.Member) {
	earlier, next := p.address(), newPeer(s.Now, facts.Device{User: m.User, Name: m.Device})
	tell := p.seated() && p.LegID != m.LegID && s.View.Members.Has(earlier.Node)
	if m.Stay == p.Stay && p.answered() {
		next.seat = p.seat
		next.Device, next.Vacated = m.Device, 0
	} else {
		l.emitMemberLeft(s, p)
		next.Source, next.Held, next.answeredAt = Guessed, m.Held, s.Now.Add(-m.Held)
		next.Details = &Details{
			Profile: invitation.Profile{Name: m.Name}, Video: l.group.Video, ChannelID: l.group.ChannelID, Groups: true,
		}
	}
	next.Stay, next.Rank, next.LegID, next.Comebacks = m.Stay, m.Rank, m.LegID, max(next.Comebacks, m.Comebacks)
	next.standing, next.membership = seen, &membership{status: ticket.Seated, listed: p.listed, guests: p.guests}
	if *p = next; tell {
		s.send(&Envelope{From: l.home.address(s), To: earlier, Sync: l.sync(s.Now, p)})
	}
}

// depart notes that a member no longer has a seat. end is nil if the home knows that only from a third member.
func (p *peer) depart(now Time, status ticket.Status, end *invitation.CallEnd) {
	if p.seated() {
		p.Held, p.goneAt, p.inquireAt = p.clock(p.aliveAt(now)), now, 0
	}
	p.status, p.end = max(p.status, status), cmp.Or(p.end, end)
}

// remove keeps a user out of the call, and tells the other homes.
func (l *leg) remove(now Time, p *peer, end *invitation.CallEnd) {
	if p.status != ticket.Removed {
		p.depart(now, ticket.Removed, end)
		l.changed()
	}
}

// learnOwn applies what another home says about this leg's seat.
func (l *leg) learnOwn(s *Step, in *GroupSync) {
	g, o, m := l.group, &l.own, in.Find(l.user())
	if m == nil || m.Status != ticket.Removed && (m.LegID == 0 || m.Stay < o.Stay) {
		return
	}
	other := m.LegID != o.LegID || m.Status == ticket.Seated && m.Device != o.Device
	outdated := m.Stay > o.Stay && other || other && !o.outranks(&Occupant{Rank: m.Rank, LegID: m.LegID})
	switch {
	case outdated && m.Status != ticket.Removed:
		l.outranked(s.Now)
	case m.Status >= ticket.Left:
		g.removed, g.reported = g.removed || m.Status == ticket.Removed, g.reported || m.Reported && !g.accepted
		if in.YourEnd != nil && in.YourEnd.By != 0 && !g.arrived { // the device has hung up right after its answer
			l.accept(s)
		}
		l.endCall(s, seenBy(l.side, in.YourEnd), endedHere)
	case other:
	case m.Status == ticket.Lost && m.Comebacks >= o.Comebacks:
		l.refute(s, m)
	default:
		o.Stay, o.Comebacks = m.Stay, max(o.Comebacks, m.Comebacks)
		l.accept(s)
	}
}

// seenBy returns the end of a seat as an end by the given side, unless the back end has caused it.
func seenBy(side invitation.Side, known *invitation.CallEnd) invitation.CallEnd {
	if known == nil {
		return invitation.CallEnd{Reason: invitation.CallHungUp}
	}
	end := *known
	if end.By != 0 {
		end.By = side
	}
	return end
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

// concerns reports whether the home of a member needs this leg's changes. For a while that includes a member whom the
// back end has removed, and one who may be about to report the end of the call, too.
func (l *leg) concerns(s *Step, p *peer) bool {
	return !l.former(p) || p.heard() && s.Now < p.goneAt.Add(vacancy) && (!p.done || l.finale.event.Grade != NotEmitted)
}

// former reports whether an entry is a user of a group who has no seat.
func (l *leg) former(p *peer) bool { return l.group != nil && l.group.admitted && !p.seated() }

// askFormerAt is askAt for a member without a seat. A lost member is asked for as long as its ticket may be valid, so
// that two parts of a call find each other after a partition.
func (l *leg) askFormerAt(p *peer) (at Time) {
	switch {
	case p.status == ticket.Lost && l.stage.seated() && p.sentAt < p.goneAt.Add(OrderTime):
		return max(p.sentAt, p.goneAt).Add(askIdle)
	case p.status >= ticket.Left && p.heard() && !p.done && p.sentAt < p.goneAt.Add(settleTime):
		return max(p.sentAt, p.goneAt).Add(time.Second)
	}
	return 0
}
