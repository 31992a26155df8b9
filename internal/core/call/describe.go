package call

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file writes the roster of a group: for other homes, for tickets and invitations, and for the device.

// describeGroup returns this leg's seat, followed by its peers in their order, and then the other users who ring.
func (l *leg) describeGroup(now Time) *ticket.Group {
	out := &ticket.Group{Charter: l.group.Charter, Rebuilt: l.group.rebuilt}
	out.Members = make([]ticket.Member, 0, 1+len(l.peers))
	clock := l.provenClock(now)
	out.Members = append(out.Members, l.describeOwn(now, clock))
	for i := range l.peers {
		out.Members = append(out.Members, l.describeMember(now, &l.peers[i], clock))
	}
	l.eachAwaited(now, func(a awaited) {
		if !a.joins {
			markRinging(out, a.user, true)
		}
	})
	return out
}

// shareRoster is describeGroup with all that another home needs to continue the call.
func (l *leg) shareRoster(now Time) *ticket.Group {
	return l.addDetails(now, l.describeGroup(now), l.shareLog(now))
}

// addDetails completes a roster for another home.
func (l *leg) addDetails(now Time, out *ticket.Group, observations string) *ticket.Group {
	out.Detailed, out.Observations = true, observations
	l.addConclusions(now, out)
	for pair := range l.group.covered {
		out.Cover(pair[0], pair[1])
	}
	return out
}

// endForRoster returns the value of [ticket.Member.End]. A hang-up needs none, because a home assumes it.
func (p *peer) endForRoster() *protocol.CallEnd {
	if p.status < ticket.Left || p.end == nil {
		return nil
	}
	if p.end.Reason == invitation.CallHungUp && p.end.By != 0 {
		return nil
	}
	return p.end
}

func (l *leg) describeOwn(now Time, clock time.Duration) ticket.Member {
	m := new(l.ownSeat(now)).entry(l.user())
	m.Talk, m.Away = clock, l.link.awayAt != 0
	switch {
	case l.group.removed:
		m.Status = ticket.Removed
	case l.stage.over():
		m.Status = ticket.Left
	default:
		m.Status = ticket.Seated
	}
	l.group.ledger.describe(&m)
	return m
}

func (l *leg) describeMember(now Time, p *peer, ownClock time.Duration) ticket.Member {
	m := p.entry(p.user)
	m.Status, m.End = p.status, p.endForRoster()
	p.ledger.describe(&m)
	if p.status < ticket.Left { // that invitation may have begun an earlier stay
		m.Invitation = 0
	}
	if p.answered() {
		lead, _ := l.lead(p)
		m.Talk = max(ownClock-lead, 0)
	}
	switch {
	case p.seatKept():
		m.Held, m.Away = p.clock(p.aliveAt(now)), p.missingSince(now) != 0
		m.Heard = l.hears(p) && l.link.awayAt == 0 && l.stage == talking
	case p.status == ticket.Lost && l.stage.over() && !l.outlasted(now, p): // the others may still hear that member
		m.Status, m.Away = ticket.Seated, true
	}
	return m
}

// outlasted reports whether the call has gone on after a user's seat was freed, and is over now.
func (l *leg) outlasted(now Time, p *peer) bool { return l.former(p) && l.callOver(now) }

func (o *Occupant) entry(user invitation.User) ticket.Member {
	return ticket.Member{
		User: user, Name: o.profile().Name, Device: o.Device, Stay: o.Stay, Rank: o.Rank, LegID: o.LegID,
		Comebacks: o.Comebacks, Held: o.Held, Detail: ticket.Detail{Media: o.Media, Confirmed: o.Witness == Left},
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

// roster returns the other members as the device sees them. A member has a leg id once messages can reach it. Until
// may-invite has allowed the two users together, the member is shown as ringing, so that apps send it no media.
func (l *leg) roster(now Time) *invitation.Roster {
	r := &invitation.Roster{ID: l.group.ID, Open: l.group.Open()}
	for i, m := range l.describeGroup(now).Members[1:] {
		shown := invitation.Member{User: m.User, State: m.State(), Profile: invitation.Profile{Name: m.Name}}
		if i < len(l.peers) {
			switch p := &l.peers[i]; {
			case p.seatKept() && !l.cleared(p):
				shown.State = invitation.MemberRinging
			case p.seatKept() && p.heard():
				shown.Profile = p.profile()
				shown.Hold, shown.Inputs = p.switches().hold, p.Inputs
				shown.LegID, shown.Leads = l.linkID(p, p.LegID), !l.before(p)
			}
		}
		if m.Rings && shown.Profile.Name == "" {
			shown.Profile.Name = l.ringingName(m.User)
		}
		shown.Cancelable = m.Rings && shown.State == invitation.MemberRinging && l.hasAdded(now, m.User)
		if shown.State != 0 {
			r.Members = append(r.Members, shown)
		}
	}
	return r
}

// updateRoster makes a view and the listings due if the roster has changed.
func (l *leg) updateRoster(now Time) {
	if l.firstGuest(now) != nil || now < l.awaitsNamedUntil() {
		return
	}
	g, r := l.group, l.roster(now)
	if g.shown != nil && slices.Equal(g.shown.Members, r.Members) {
		return
	}
	sameState := func(a, b invitation.Member) bool { return a.State == b.State }
	if g.shown == nil || !slices.EqualFunc(g.shown.Members, r.Members, sameState) {
		g.listAt = now
	}
	g.shown, l.link.viewDue = r, true
}
