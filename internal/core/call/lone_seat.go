package call

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// After a transfer a user waits alone for a guest. No other member can then say that the user has a seat, or that the
// call still goes on. This file has what replaces their word:
//
//   - A new leg of the user gets the seat from the home of the earlier leg, and then tells that home that it has it.
//   - The agent's renewal of a ring proves a seat that has come from a ticket; see [standing.Renewed].

// succession is what a leg keeps after it has taken a lone seat from an earlier leg of its user.
type succession struct {
	guests []awaited // for whom the earlier leg has waited, until the agent has told this home about them

	earlier facts.Address // the home of the earlier leg
	tellAt  Time          // when to tell that home of this leg; 0: never
	tellGap time.Duration
}

// ownQuestion is what a joining leg remembers of its questions to the other devices of its own user.
type ownQuestion struct {
	nextAt Time // 0: it has not asked yet
	gap    time.Duration
}

// promise is the new leg to which a home has offered its lone seat. Two new legs would not learn of each other.
type promise struct {
	legID uint32
	until Time
}

// lone reports whether no other user has a seat. Unlike alone, it ignores the guests for whom the leg waits.
func (l *leg) lone() bool { return !l.anyPeer((*peer).seatKept) }

// askOwnDevices asks the homes of this user's devices for the seat. If the device has named other members, they get a
// moment to answer first.
func (l *leg) askOwnDevices(s *Step) {
	q := &l.link.ownQuestion
	if q.nextAt == 0 && len(l.peers) > 0 {
		q.nextAt = s.Now.Add(retryFirst)
	}
	if s.Now < q.nextAt {
		return
	}
	q.gap = min(max(2*q.gap, retryFirst), retryLast)
	q.nextAt = s.Now.Add(q.gap)
	own := facts.Address{Device: facts.Device{User: l.user()}}
	s.send(lookup(s.View, *l.syncTo(s, &nobody, own, wholeRoster)))
}

// ownQuestionAt returns when a joining leg calls askOwnDevices again; 0: never.
func (l *leg) ownQuestionAt() Time {
	if l.stage != joining {
		return 0
	}
	return l.link.ownQuestion.nextAt
}

// receiveOwn handles a Sync from a leg of this user in a group.
func (l *leg) receiveOwn(s *Step, e *Envelope) {
	in := e.Sync
	switch {
	case e.From.Device == l.home.session.Device:
	case in.Replaces != 0:
		l.offerSeat(s, e)
	case in.Group != nil && in.Own.Stay == l.own.Stay && in.Own.outranks(&l.own.Occupant):
		l.remindNow(s)
		l.outranked(s.Now)
	}
}

// offerSeat answers a new leg of this user, if no other member can. The seat must last until that leg has taken it.
func (l *leg) offerSeat(s *Step, e *Envelope) {
	p, asker := &l.group.promise, e.Sync.Own.LegID
	lostAt := l.ownSeatLostAt(s)
	switch {
	case !l.lone(), !l.open(s), l.dormant(s.Now), e.Sync.Own.answered():
	case lostAt != 0 && lostAt < s.Now.Add(settleTime):
	case p.legID != asker && s.Now < p.until:
	default:
		p.legID, p.until = asker, s.Now.Add(settleTime)
		s.send(&Envelope{From: l.home.address(s), To: e.From, Sync: l.syncForOwnUser(s.Now)})
	}
}

// syncForOwnUser describes a seat in a group to another home of its user. Permitted says that another member has
// confirmed the seat.
func (l *leg) syncForOwnUser(now Time) *Sync {
	own, confirmed := l.ownSeat(now), l.standing().Proof == standing.Confirmed
	return &Sync{
		ID: l.group.ID, Side: l.side, Limit: l.limit, Own: own, Yours: own, Permitted: confirmed,
		Group: &GroupSync{Group: *l.shareRoster(now), Guests: l.ownGuests(now)},
	}
}

// remindNow makes the agent renew the rings at once, so that the user's next leg gets them.
func (l *leg) remindNow(s *Step) {
	for i := range l.home.guests() {
		if g := &l.home.groups.guests[i]; g.charter.ID == l.group.ID && g.live(s.Now) {
			g.ring.remindAt = s.Now
			l.remind(s, g)
		}
	}
}

// succeed continues the wait of an earlier leg of this user, whose seat this leg has just inherited from a Sync.
func (l *leg) succeed(s *Step, e *Envelope) {
	if e.From.Device.User != l.user() || !l.lone() {
		return
	}
	in, next := e.Sync, &l.group.succession
	for _, g := range in.Group.Guests {
		next.guests = append(next.guests, awaited{g.User, g.After, s.Now.Add(min(g.For, arrivalTime)), g.Joins})
	}
	if e.From.Device != l.home.session.Device { // an earlier home of this device has dropped its leg
		next.earlier, next.tellAt = e.From, s.Now
	}
	if in.Permitted {
		l.link.inRoster = true
		l.prove(s, standing.Confirmed)
	}
}

// tellEarlierLeg tells the home of the earlier leg that this leg has the seat. That home does not answer, so the Sync
// is repeated for as long as a vacant seat is kept.
func (l *leg) tellEarlierLeg(s *Step) {
	next := &l.group.succession
	if !s.reached(next.tellAt) {
		return
	}
	s.send(&Envelope{From: l.home.address(s), To: next.earlier, Sync: l.syncForOwnUser(s.Now)})
	next.tellGap = max(2*next.tellGap, retryFirst)
	next.tellAt = s.Now.Add(next.tellGap)
	if next.tellGap > vacancy {
		next.tellAt = 0
	}
}

// inheritedGuests returns the users for whom the leg waits only because an earlier leg did.
func (l *leg) inheritedGuests(now Time) (out []Guest) {
	for _, a := range l.group.succession.guests {
		if now < a.until && !l.hasArrived(a) {
			out = append(out, Guest{User: a.user, After: a.after, For: a.until.Sub(now), Joins: a.joins})
		}
	}
	return out
}

// hearOfRing notes that the agent has renewed or ended the ring of a user at this home.
func (l *leg) hearOfRing(s *Step, user invitation.User, r Ring) {
	g := l.group
	if r.For > 0 {
		g.claiming.fate = fateRings
		l.prove(s, standing.Renewed)
	}
	g.succession.guests = slices.DeleteFunc(g.succession.guests, func(a awaited) bool { return a.user == user })
}

// cancelInherited stops a ring whose id was unknown when the waiting user hung up.
func (h *Home) cancelInherited(s *Step, ring invitation.ID, user invitation.User, call invitation.ID) {
	if h.groups == nil || ring.IsZero() {
		return
	}
	l := h.groups.legs[call]
	if l == nil || !l.leftOnPurpose() || !l.lone() {
		return
	}
	if slices.ContainsFunc(l.inheritedGuests(s.Now), func(g Guest) bool { return g.User == user }) {
		s.Effects = append(s.Effects, Effect{CancelRing: ring})
	}
}

// noteUnheldRings keeps the users who ring according to a ticket, although no agent has sent their invitations. Only the
// host of an open call sends such invitations, and they are over if the ticket is older than the linger.
func (l *leg) noteUnheldRings(t *ticket.Ticket) {
	if l.group.Caller != l.user() || !l.may(standing.KeepFirstRings) {
		return
	}
	for _, m := range t.Group.Members {
		held := slices.ContainsFunc(t.Rings, func(r ticket.Ring) bool { return r.Guest == m.User })
		if m.Rings && !held {
			l.group.unheldRings = append(l.group.unheldRings, m.User)
		}
	}
}

// bringsOwnRing reports whether a send resumes a first ring of an open call that is listed in the host's ticket.
func (l *leg) bringsOwnRing(send *protocol.Call) bool {
	return send.Resumed != nil && slices.Contains(l.group.unheldRings, send.Callee)
}
