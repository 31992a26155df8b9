package call

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// A leg gets a seat in a group in one of these ways:
//
//   - Its call of two becomes a group, or its device begins an open call.
//   - Its home has an invitation to the call whose accept was confirmed.
//   - Its ticket proves the seat.
//   - It asks the members that its device names, and one of them knows the user's seat. That is how a leg joins, returns
//     to an open call, or recovers without a valid ticket.
//
// In each case the other homes can still deny the seat, because they know that it was left (group_roster.go).

// knowsGroups reports whether all apps in the call can continue with a further member.
func (l *leg) knowsGroups() bool {
	return l.group != nil || l.joinable() && l.own.Details.Groups && l.partner().Details.Groups
}

// pairCharter returns the charter that a call of two gets as a group.
func (l *leg) pairCharter(s *Step) ticket.Charter {
	c, p := *l.charter(), l.partner()
	c.Started = s.WallClock - min(uint64(min(l.own.clock(s.Now), p.clock(s.Now)).Milliseconds()), s.WallClock-1)
	c.Video, c.ChannelID = l.own.Details.Video && p.Details.Video, l.own.Details.ChannelID
	return c
}

// becomeGroup turns an answered call of two into a group.
func (l *leg) becomeGroup(s *Step, c ticket.Charter) {
	l.group, l.peers = &group{Charter: c, admitted: true}, l.peers[:1]
	p := l.partner()
	p.membership, p.standing, l.trust.permission = &membership{status: ticket.Seated}, seen, permitted
	if l.own.Media == invitation.MediaConnected {
		l.group.hears = []invitation.User{p.user}
	}
	if p.end != nil {
		p.depart(s.Now, ticket.Left, p.end)
	}
	if p.heard() {
		l.accept(s)
	}
	l.changed()
}

// openInGroup completes the record for the first report of a leg. It returns false if the call has two users.
func (l *leg) openInGroup(s *Step, r *invitation.Leg) bool {
	terms, _ := s.Home.Addition(r.ID)
	if r.Group == nil && terms == nil {
		return false
	}
	l.group, l.peers, l.trust.permission = new(group), nil, permitted
	switch {
	case r.Replaces != 0:
		l.stage, l.trust.paid = joining, true
	case r.Answered:
		l.stage, l.own.Source, l.own.Held = talking, Reported, min(r.Talk, maxReportedTalk)
		if r.End != nil {
			l.own.Source = Guessed
		}
		l.enterByTicket(s, r.Ticket)
		l.own.answeredAt = s.Now.Add(-l.own.Held)
	}
	return true
}

// reportGroup applies what the device knows of its group, if the home knows nothing better.
func (l *leg) reportGroup(s *Step, r *invitation.Leg) {
	g := l.group
	if l.reportHearing(s.Now, r); g.admitted || r.Group == nil || !g.ID.IsZero() || !r.Answered && l.stage != joining {
		return
	}
	if r.Group.ID.IsZero() {
		if l.stage != joining && l.own.Held <= 2*s.Config.Grace {
			l.enter(s, l.home.openCall(r.Group.Name, r.Video, r.ChannelID))
			l.trust.proof = matched
		}
		return
	}
	g.ID = r.Group.ID
	for _, user := range r.Group.Users {
		l.ask(s.Now, user)
	}
}

// ask makes a leg without a seat ask a user's home for it.
func (l *leg) ask(now Time, user invitation.User) {
	if user.Valid() && user != l.user() && len(l.peers) < 2*invitation.MaxMembers {
		l.entryFor(now, user)
	}
}

// enter gives the leg a seat in a group. The caller has set the seat's stay.
func (l *leg) enter(s *Step, known *ticket.Group) {
	g := l.group
	g.Charter, g.admitted, l.peers, l.link.viewDue = known.Charter, true, nil, true
	l.own.Details = cmp.Or(l.own.Details, &Details{Video: g.Video, ChannelID: g.ChannelID})
	l.adoptDetails(s)
	l.learn(s, known)
	l.changed()
}

// nextStay returns the stay of a user who enters the call now.
func nextStay(s *Step, known *ticket.Group) uint64 {
	stay := s.WallClock
	for i := range known.Members {
		stay = max(stay, known.Members[i].Stay+1)
	}
	return stay
}

// enterByInvitation gives the leg a seat if the caller has confirmed its accept.
func (l *leg) enterByInvitation(s *Step) {
	terms, confirmed := s.Home.Addition(l.id)
	if !confirmed {
		l.home.useGroups().awaiting = true
		return
	}
	known := ticket.ParseGroup(terms.Adds.Seats)
	if known == nil || !s.Home.OpenCall(l.id, l.side, terms.Caller) {
		return
	}
	l.unregister()
	l.own.Stay, l.own.Details = nextStay(s, known), &Details{Video: terms.Video, ChannelID: terms.ChannelID}
	l.trust.proof, l.trust.paid, known.Started = invited, true, cmp.Or(known.Started, l.own.Stay)
	l.link.openedAt, l.own.answeredAt, l.own.Held = s.Now, s.Now, 0
	l.enter(s, known)
	if terms.MaxTalkSeconds != 0 {
		l.setLimit(firstLimit(l.group.offset(l.own.Stay) + time.Duration(terms.MaxTalkSeconds)*time.Second))
	}
	if l.link.awayAt == 0 && s.Config.Keys != nil {
		// The ticket overtakes the outcome, so that a device which knows that it is in the call can always prove it.
		s.show(l.home.session.Conn, &invitation.LegView{ID: l.id, LegID: l.own.LegID, Ticket: l.ticket(s)})
		last := len(s.Out) - 1
		s.Out = slices.Insert(s.Out[:last], 0, s.Out[last])
	}
}

// enterByTicket gives a new leg the seat that its ticket proves.
func (l *leg) enterByTicket(s *Step, text string) {
	t, age := l.openTicket(s, text)
	if t == nil || t.Group == nil {
		return
	}
	if fromFuture(age) || age > s.Config.MaxAbsence+ticketMargin || !t.Arrived && age > ticketMargin {
		l.group.expired = t.Group
		return
	}
	own := t.Group.Members[0]
	l.own.Stay, l.own.Rank, l.own.Comebacks = own.Stay, own.Rank, own.Comebacks
	l.own.Held = max(min(l.own.Held, t.Talk+age+ticketMargin), t.Talk)
	l.trust.proof, l.group.arrived = matched, t.Arrived
	l.setLimit(Limit{t.MaxTalk, t.LimitVersion})
	l.enter(s, t.Group)
}

// enterByAnswer handles a member's Sync for a leg that asks for a seat.
func (l *leg) enterByAnswer(s *Step, e *Envelope) {
	in, legID := e.Sync, l.own.LegID
	mine := in.Group.Find(l.user())
	switch {
	case mine == nil:
	case l.stage != joining:
		if mine.Status != ticket.Invited {
			l.recoverSeat(s, mine, e)
		}
	case in.End != nil && in.Group.Count(ticket.Seated) > 1: // the sender has left, but knows whom to ask
		for _, m := range in.Group.Members {
			if m.Status == ticket.Seated {
				l.ask(s.Now, m.User)
			}
		}
	default:
		if why := l.joinError(s, mine, in); why != "" {
			l.refuse(s, why)
			return
		}
		if mine.Status == ticket.Seated {
			l.own, l.group.arrived = in.Yours.local(s.Now), true
		} else {
			l.own.Stay, l.own.Source, l.own.answeredAt = nextStay(s, &in.Group.Group), Measured, s.Now
		}
		l.trust.proof = matched
		l.enter(s, &in.Group.Group)
		l.takeSeat(s.Now, legID)
		l.receiveMember(s, e)
	}
}

// joinError returns why a joining leg cannot have a seat, or "". mine is what a member knows of its user.
func (l *leg) joinError(s *Step, mine *ticket.Member, in *Sync) invitation.Cause {
	otherDevice := mine.Device != l.own.Device
	switch seated := mine.Status == ticket.Seated; {
	case mine.Status == ticket.Removed:
		return invitation.MemberRemoved
	case !s.Home.KnowsGroups():
		return invitation.NotJoinable
	case in.End != nil, !seated && !in.Group.Open(), seated && (!in.Yours.answered() || !in.Yours.recent(s)),
		mine.LegID == l.own.LegID && (otherDevice || !seated):
		return invitation.NoSuchCall
	case !seated && in.Group.Count(ticket.Seated) >= invitation.MaxMembers:
		return invitation.CallFull
	case seated && mine.LegID != l.link.replaces && otherDevice && in.Yours.Vacated == 0:
		return invitation.CallMoved
	}
	return ""
}

// recoverSeat gives a leg without a valid ticket the seat that a member knows.
func (l *leg) recoverSeat(s *Step, mine *ticket.Member, e *Envelope) {
	if mine.LegID != l.own.LegID || mine.Status == ticket.Seated && mine.Device != l.own.Device {
		if mine.Status == ticket.Seated && mine.LegID != 0 {
			l.outranked(s.Now)
		}
		return
	}
	l.own.Stay, l.own.Rank, l.own.Comebacks = mine.Stay, mine.Rank, mine.Comebacks
	l.trust.proof, l.group.arrived = matched, true
	l.enter(s, &e.Sync.Group.Group)
	l.learnFromExpired(s)
	l.receiveMember(s, e)
}

// learnFromExpired merges the roster of an expired ticket, after a member has confirmed this leg's seat. That member
// may have been replaced or removed while it was offline, and only the ticket still knows that. This leg's device has
// then given up that member's messages, so the two could never talk again. An old roster does no harm, because newer
// entries win.
func (l *leg) learnFromExpired(s *Step) {
	if known := l.group.expired; known != nil && l.group.Same(&known.Charter) {
		l.learn(s, known)
	}
	l.group.expired = nil
}

// advanceRinging handles a leg whose device has not answered. No other home knows of it.
func (l *leg) advanceRinging(s *Step) {
	if l.stage.over() || s.reached(l.giveUpAt(s)) {
		l.dismiss(s)
	}
}

// advanceSeeking handles an answered leg that has nothing to prove its seat.
func (l *leg) advanceSeeking(s *Step) {
	if s.reached(l.giveUpAt(s)) {
		l.dismiss(s)
	} else if l.pay(s); l.trust.paid {
		l.inform(s, false)
	}
}

// dismiss drops a leg without ending its call, and makes its device forget it.
func (l *leg) dismiss(s *Step) {
	l.emit(s)
	if l.link.awayAt == 0 {
		end := cmp.Or(l.finale.end, &invitation.CallEnd{Reason: invitation.CallLost, By: l.side, Talk: l.own.Held})
		s.show(l.home.session.Conn, &invitation.LegView{ID: l.id, LegID: l.own.LegID, End: end, Settled: true})
	}
	l.fire(onDropped)
}

// register makes the leg get the envelopes of its call. A user who enters a call again has a new leg, and the leg of the
// earlier stay is dismissed. register returns false if that is this leg.
func (l *leg) register(s *Step) bool {
	h, id := l.home, l.group.ID
	switch other := h.inCall(id); {
	case other == l, id.IsZero():
		return true
	case other == nil:
	case l.stage.over(), other.stage.seated() && l.stage != joining && other.own.Stay > l.own.Stay:
		l.dismiss(s)
		return false
	default:
		other.dismiss(s)
		h.remove(s, other)
	}
	h.useGroups().legs[id] = l
	return true
}

func (l *leg) unregister() {
	if g := l.home.groups; g != nil && g.legs[l.callID()] == l {
		delete(g.legs, l.callID())
	}
}

// joinGroup handles a request to join a group call for which the home has a leg. It returns the new leg, or why there
// is none.
func (h *Home) joinGroup(s *Step, known *leg, r *invitation.Leg) (*leg, invitation.Cause) {
	switch g := known.group; {
	case !s.Home.KnowsGroups():
		return nil, invitation.NotJoinable
	case g.removed:
		return nil, invitation.MemberRemoved
	case known.stage.over() && !g.Open(), known.stage.seated() && known.link.awayAt == 0:
		return nil, invitation.NoSuchCall
	}
	known.emit(s)
	if h.remove(s, known); !known.open(s) || known.link.doubtedSince != 0 {
		return h.open(s, r), ""
	}
	known.id, known.side, known.link.peer, known.link.busy = r.ID, r.Side, r.Peer, false
	h.add(s, known)
	known.takeSeat(s.Now, r.LegID)
	return known, ""
}

// handOverGroup passes a vacant seat to the device's next home. The other members could do that, too, but their homes
// may be leaving as well.
func (l *leg) handOverGroup(s *Step) {
	if l.stage == vacant && l.link.doubtedSince == 0 && l.group.admitted {
		own := l.own.describe(s.Now)
		s.send(lookup(s.View, Envelope{From: l.home.address(s), To: l.home.address(s), Sync: &Sync{
			ID: l.group.ID, Side: l.side, Limit: l.limit, Own: own, Yours: own,
			Group: &GroupSync{Group: *l.describeGroup(s.Now)},
		}}))
	}
}

// handedOverLeg returns a leg for the seat that handOverGroup has sent, or nil if the Sync is from another user.
func handedOverLeg(s *Step, h *Home, e *Envelope) *leg {
	in := e.Sync
	if e.From.Device != h.session.Device {
		return nil
	}
	l := newLeg(s, h, in.ID, in.Side, facts.Device{})
	l.group, l.own, l.limit = &group{arrived: true}, in.Own.local(s.Now), in.Limit
	l.trust.permission, l.trust.proof = permitted, matched
	l.enter(s, &in.Group.Group)
	l.fire(onSeated)
	l.vacate(s.Now, in.Own.Vacated)
	return l
}
