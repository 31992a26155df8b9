package call

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/record"
	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// A leg of a call of two knows its call from its id and its other side. A leg of a group has to be admitted, in one of
// the ways below. Package standing says what it may do then.
//
//   - Its call of two becomes a group (group.go), or its device begins an open call.
//   - A callee of its open call finds it.
//   - Its home has an invitation to the call whose accept was confirmed.
//   - Its ticket proves the seat (ticket.go).
//   - It asks the members that its device names. That is how a leg joins (join.go), or recovers without a valid ticket
//     (unproven.go).
//
// In each case the other homes can still deny the seat, because they know that it was left (roster.go).

// reportGroup applies what the device knows of its group, if the home knows nothing better.
func (l *leg) reportGroup(s *Step, r *protocol.Leg) {
	g := l.group
	awayForLong := l.stage.seated() && s.Now.Sub(l.link.signAt) > s.Config.Grace
	if awayForLong && l.link.awayAt != 0 {
		g.mayBeReported = true
	}
	l.reportHearing(s.Now, r)
	l.reportUnproven(r)
	if r.Group != nil {
		l.link.openName = r.Group.Name
	}
	l.noteHostsInvitation(s)
	wantsSeat := r.Answered || l.stage == joining
	if l.may(standing.Describe) || r.Group == nil || !g.ID.IsZero() || !wantsSeat {
		return
	}
	if r.Group.ID.IsZero() {
		if l.mayBeginOpenCall(s) {
			l.trust.awaitsRole = s.Config.Restricted && !l.trust.hasInvitation
			l.enter(s, l.home.openCall(r.Group.Name, r.Video, r.ChannelID), standing.Founder, standing.Admitted)
			l.trust.proof = matched
		}
		return
	}
	g.ID = r.Group.ID
	for _, user := range r.Group.Users {
		l.ask(s.Now, user)
	}
	if len(r.Group.Users) == 0 && r.Answered { // an earlier home has shown a roster before it has found any member
		l.ask(s.Now, r.Peer)
	}
}

// noteHostsInvitation gives the host of an open call its role, as soon as the home has the leg's invitation. After a
// change of nodes that can be later than the leg.
func (l *leg) noteHostsInvitation(s *Step) {
	isHost := l.link.openName != "" && l.side == invitation.Caller
	if isHost && !l.may(standing.Describe) && s.Home.Has(l.id) {
		l.trust.hasInvitation = true
		l.takeDirection(s, s.Home.DirectionOf(l.id, l.side))
	}
}

// mayBeginOpenCall reports whether the leg is young enough to begin an open call without a ticket.
func (l *leg) mayBeginOpenCall(s *Step) bool {
	return l.stage != joining && l.own.clock(s.Now) <= 2*s.Config.Grace
}

// meetsOwnGuest reports whether a Sync is from a callee who has answered one of the first invitations of this device's
// open call, and so knows no leg of the host. mine is the host's entry in that Sync. A device gets the id of its open
// call a moment before its ticket. If it changes its node in between, the members whom it names may all have left.
func (l *leg) meetsOwnGuest(s *Step, mine *ticket.Member, in *Sync) bool {
	if in.Group == nil || !l.mayBeginOpenCall(s) || l.group.unproven != nil {
		return false
	}
	isHost := in.Group.Open() && in.Group.Caller == l.user() && mine.Device == l.own.Device
	return isHost && mine.Status == ticket.Seated && mine.LegID == 0
}

// ask makes a leg without a seat ask a user's home for it.
func (l *leg) ask(now Time, user invitation.User) {
	if user.Valid() && user != l.user() && len(l.peers) < 2*invitation.MaxMembers {
		l.entryFor(now, user)
	}
}

// enter gives the leg a seat in a group. The caller has set the seat's stay and its clock.
func (l *leg) enter(s *Step, known *ticket.Group, from standing.Origin, with standing.Proof) {
	g := l.group
	g.Charter = known.Charter
	g.standing.Enter(from, with)
	if g.rebuilt { // nothing proves the observations of that call
		l.log = record.Log{}
	}
	g.rebuilt = known.Rebuilt
	l.peers, l.link.viewDue = nil, true
	l.own.Details = cmp.Or(l.own.Details, &Details{Video: g.Video, ChannelID: g.ChannelID})
	l.takeRole(s, protocol.Role{RelayOnly: g.RelayOnly})
	g.RelayOnly, g.Named = l.role().RelayOnly, g.Named || l.hasAlias()
	l.adoptDetails(s)
	l.learn(s, known)
	l.changed()
}

// advanceEntry does what is due for a leg of a group before it has a seat. It reports whether the leg has one.
func (l *leg) advanceEntry(s *Step) bool {
	if !l.may(standing.Describe) && !l.stage.over() {
		l.enterByInvitation(s)
	}
	l.showFirstTicket(s)
	switch {
	case !l.own.answered(): // no other home knows of the leg
		if l.stage.over() || s.reached(l.entryFailsAt(s)) {
			l.dismiss(s)
		}
		return false
	case !l.register(s):
		return false
	case l.may(standing.Describe):
		return true
	case s.reached(l.entryFailsAt(s)):
		l.dismiss(s)
		return false
	}
	l.pay(s)
	if l.trust.paid {
		l.inform(s, false)
	}
	return false
}

// entryFailsAt returns when the home gives up a leg whose device does not take its seat, or claims a seat that nobody
// knows; 0: neither is the case.
func (l *leg) entryFailsAt(s *Step) Time {
	g := l.group
	if l.may(standing.Describe) == l.own.answered() {
		return 0
	}
	since := max(l.link.openedAt, l.own.answeredAt)
	if g.unproven != nil {
		since = max(since, min(g.unproven.metAt, since.Add(s.Config.MaxAbsence)))
	}
	return since.Add(s.Config.Grace)
}

// enterByInvitation gives the leg a seat if the caller has confirmed its accept.
func (l *leg) enterByInvitation(s *Step) {
	terms, confirmed := s.Home.Addition(l.id)
	if !confirmed {
		l.home.useGroups().awaiting = true
		return
	}
	known := ticket.ParseGroup(terms.Adds.Seats)
	if known == nil || len(known.Members) == 0 || !s.Home.OpenCall(l.id, l.side, terms.Caller) {
		return
	}
	s.Home.ReleaseOutcome(s.Step, l.id)
	l.unregister()
	l.takeRole(s, terms.Direction.Role(invitation.Callee))
	g, o := l.group, &l.own
	o.Stay, o.Details = nextStay(s, known), &Details{Video: terms.Video, ChannelID: terms.ChannelID}
	for _, other := range l.home.legs { // two members may have added the user at the same time
		if other != l && other.callID() == known.ID {
			o.Stay = max(o.Stay, other.own.Stay+1)
		}
	}
	o.answeredAt = s.Now
	l.link.openedAt = s.Now
	l.trust.proof, l.trust.paid = invited, true
	known.Started = cmp.Or(known.Started, o.Stay)
	known = withDetails(known, known.Members[0].Held)
	l.enter(s, known, standing.Invitation, standing.Admitted)
	l.guessStart(known)
	l.noteAliasOf(terms.Caller, terms.Direction.Role(invitation.Caller).Profile)

	g.inviter, g.invitation = terms.Caller, markOf(l.id, known, l.user())
	g.coverAll(l.user(), terms.Adds.Roster)
	l.grant(Verdict{MaxTalk: time.Duration(terms.MaxTalkSeconds) * time.Second, MaxStay: known.GuestStay})
}

// showFirstTicket gives a guest a ticket on each of its connections, until another home knows its seat. The ticket
// overtakes the outcome, so that a device which knows that it is in the call can prove it.
func (l *leg) showFirstTicket(s *Step) {
	g, conn := l.group, l.home.session.Conn
	isNewGuest := l.may(standing.FirstTicket) && !l.may(standing.Publish) && !l.stage.over()
	mayGetOutcome := l.stage == ringing && conn != 0 // the outcome does not wait for the device's report of the leg
	hasLeg := l.link.awayAt == 0 || mayGetOutcome
	if !isNewGuest || !hasLeg || g.ticketConn == conn || s.Config.Keys == nil {
		return
	}
	v := &protocol.LegView{ID: l.id, LegID: l.own.LegID}
	if g.ticketConn != 0 { // the device may be in the call by now, and takes each view as its whole state
		v = l.view(s.Now)
	}
	g.ticketConn = conn
	v.Ticket = l.ticket(s)
	s.showFirst(conn, v)
}

// firstGuest returns the callee who has answered this device's open call, as long as the leg waits for that callee's
// home. The device already counts the callee as a member, so it gets no roster until then.
func (l *leg) firstGuest(now Time) *peer {
	justBegun := l.group.shown == nil && l.own.Stay == 0 && l.own.clock(now) < arrivalTime
	if p := l.member(l.link.peer); justBegun && p != nil && p.status == ticket.Invited {
		return p
	}
	return nil
}

// mayArriveUntil returns until when the ended leg of a guest waits for a reply to its first Syncs; 0: it does not.
// A Sync that has crossed them can end the leg. The homes that learn of its stay report the end of that stay, but only
// this home reports the join.
func (l *leg) mayArriveUntil() Time {
	unanswered := func(p *peer) bool { return p.heard() && !p.acked }
	if l.may(standing.Report) || l.trust.proof != invited || !l.anyPeer(unanswered) {
		return 0
	}
	return after(l.finale.at, eventDelay)
}

// dismiss drops a leg without ending its call, and makes its device forget it.
func (l *leg) dismiss(s *Step) {
	l.emit(s)
	l.forget(s)
}

// forget is like dismiss, but emits no event.
func (l *leg) forget(s *Step) {
	if l.link.awayAt == 0 {
		end := cmp.Or(l.finale.end, &protocol.CallEnd{Reason: invitation.CallLost, By: l.side, Talk: l.ownSeat(s.Now).Held})
		s.show(l.home.session.Conn, &protocol.LegView{ID: l.id, LegID: l.own.LegID, End: end, Settled: true})
	}
	l.fire(onDropped)
}

// register makes the leg of a group get the envelopes of its call. A user who enters a call again has a new leg, and
// the leg of the earlier stay is dismissed. register returns false if that is this leg.
func (l *leg) register(s *Step) bool {
	h, id := l.home, l.group.ID
	other := h.inCall(id)
	if other == l || id.IsZero() {
		return true
	}
	if other != nil {
		otherIsLater := other.stage.seated() && l.stage != joining && other.own.Stay > l.own.Stay
		if otherIsLater || l.stage.over() {
			l.dismiss(s)
			return false
		}
		other.emit(s)
		l.keepEstimates(other)
		other.giveWay(s)
		h.remove(s, other)
	}
	h.useGroups().legs[id] = l
	return true
}

// giveWay tells the device that another of its legs has entered this leg's call.
func (l *leg) giveWay(s *Step) {
	switch {
	case l.stage == joining:
		l.refuse(s, invitation.NoSuchCall)
	case l.stage == talking && l.link.awayAt == 0:
		l.outranked(s.Now)
		l.advanceMoved(s)
	default:
		l.dismiss(s)
	}
}

func (l *leg) unregister() {
	if g := l.home.groups; g != nil && g.legs[l.callID()] == l {
		delete(g.legs, l.callID())
	}
}
