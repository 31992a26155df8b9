package call

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// A reload, a restart of the app and a move to another device are one operation: a new leg takes its user's seat with a
// higher rank. If the device's home has the seat, the leg gets it at once. Otherwise the leg first asks the other
// homes, and publishes its rank only after an answer. So a leg can enter only a call in which its user has a seat, or
// an open call to which its user was invited. If the user is alone in the call, the home of the earlier leg answers
// (lone_seat.go).

// joinTime is how long a leg waits for an answer from the other homes.
const joinTime = 15 * time.Second

// joinable reports whether all apps in the call can continue with a new leg. Each app in a group can.
func (l *leg) joinable() bool {
	if l.own.Details == nil || l.trust.permission != permitted || !l.may(standing.OfferSeat) {
		return false
	}
	return l.group != nil || !l.anyPeer(func(p *peer) bool { return p.Details == nil })
}

// open reports whether a new leg can take this leg's seat.
func (l *leg) open(s *Step) bool {
	own := l.ownSeat(s.Now)
	return l.stage.seated() && l.joinable() && own.recent(s)
}

// recent reports whether the seat's device has not been gone for long. The time until a new leg comes counts as talk,
// so another device must not be able to stretch it by saying that it has media.
func (t *Seat) recent(s *Step) bool { return t.Talk-t.Held <= 2*s.Config.Grace+vacancy }

// seeksSeat reports whether the leg asks the other homes for a seat.
func (l *leg) seeksSeat() bool { return l.stage == joining || !l.may(standing.Describe) }

// takeSeat gives the seat to a new leg on this device.
func (l *leg) takeSeat(now Time, legID uint32) {
	o, device := &l.own, l.home.session.Device.Name
	if o.LegID != legID || o.Device != device {
		o.Rank = o.nextRank(o.Device == device)
		o.LegID, o.Device = legID, device
	}
	l.dropMedia(now)
	o.Vacated, o.Inputs.Microphone = 0, invitation.MicrophoneOK
	o.Inputs.MicrophoneSilence = invitation.SilenceNone
	if !l.link.inherits {
		o.Hold, o.Inputs = false, invitation.Inputs{}
	}
	l.link.signAt = now
	l.link.viewDue = true
	l.fire(onSeated)
	l.changed()
}

// joinHere handles a request to join a call for which the home has a leg. It returns the new leg, or why there is none.
func (h *Home) joinHere(s *Step, known *leg, r *protocol.Leg) (*leg, invitation.Cause) {
	if why := known.barsJoin(s); why != "" {
		return nil, why
	}
	if known.leavesJoinToOthers() {
		known.emit(s)
		h.remove(s, known)
		l := h.open(s, r)
		if l != nil {
			l.keepEstimates(known)
		}
		return l, ""
	}
	switch {
	case known.stage.seated() && !known.joinable():
		return nil, invitation.NotJoinable
	case !known.open(s), known.link.awayAt == 0, !known.namedBy(r):
		return nil, invitation.NoSuchCall
	}
	h.remove(s, known) // the new leg of a group can have another id
	known.id, known.side = r.ID, r.Side
	known.link.peer, known.link.busy = r.Peer, false
	known.link.inherits = r.Inherits
	h.add(s, known)
	known.adoptDetails(s)
	known.takeSeat(s.Now, r.LegID)
	return known, ""
}

// acceptsAdd reports whether the device is about to enter a group by an accept. It must not join that group meanwhile:
// the accepted leg would take the seat from the joined one, and the device would give up both.
func (h *Home) acceptsAdd(s *Step, g *protocol.LegGroup) bool {
	stillReports := s.Now < h.session.ConnectedAt.Add(settleTime) // on a new connection the join can overtake the leg
	return g != nil && slices.ContainsFunc(h.legs, func(l *leg) bool {
		isGuest := l.standing().Origin == standing.Invitation && l.group.ID == g.ID
		awaitsConfirm := s.Home.AwaitsConfirm(l.id, g.ID)
		hasLeg := l.link.awayAt == 0 || stillReports
		isEntering := hasLeg && !l.own.answered() && !l.stage.over()
		return (isGuest || awaitsConfirm) && isEntering
	})
}

// barsJoin returns why this device cannot have any seat in the leg's group, or "".
func (l *leg) barsJoin(s *Step) invitation.Cause {
	switch {
	case l.group == nil:
	case !s.Home.KnowsGroups():
		return invitation.NotJoinable
	case l.group.removed:
		return invitation.MemberRemoved
	}
	return ""
}

// leavesJoinToOthers reports whether only the other homes know if a new leg can have a seat.
func (l *leg) leavesJoinToOthers() bool {
	if l.stage.over() {
		return l.charter().Open()
	}
	unsure := l.link.doubtedSince != 0 || !l.may(standing.OfferSeat) // a call may have ended elsewhere during a pause
	return unsure && l.stage.seated() && l.deviceAbsent()
}

// namedBy reports whether a new leg is for the same side of the same call. In a group the id of the call says so.
func (l *leg) namedBy(r *protocol.Leg) bool {
	if l.group != nil {
		return true
	}
	return r.ID == l.id && r.Side == l.side && r.Peer == l.link.peer
}

// answerQuestion tells a leg that asks for a seat what this home knows of its user.
func (l *leg) answerQuestion(s *Step, e *Envelope) {
	if l.dormant(s.Now) {
		return
	}
	user := e.From.Device.User
	p := l.findPeer(func(p *peer) bool {
		onlyRings := p.seatKept() && !p.answered()
		return p.user == user && !onlyRings
	})
	if p == nil && l.group != nil {
		l.meet(s, e)
	}
	if p == nil || !l.own.answered() || l.trust.permission != permitted {
		return
	}
	if lost := l.seatLostAt(s, p); p.keptUntil < lost { // once, so that questions cannot keep a seat
		p.keptUntil = s.Now.Add(settleTime)
	}
	if !e.Sync.Own.answered() {
		l.awaitJoin(s.Now, p)
	}
	l.reply(s, p, e)
}

// awaitJoin makes the members of an open call wait for a user who is about to enter it. Otherwise the last but one
// could leave, and the last one would end the call that the user has just joined. Joins alone do not keep a call going.
func (l *leg) awaitJoin(now Time, p *peer) {
	mayEnter := l.charter().Open() && !p.seatKept() && p.status != ticket.Removed
	if !mayEnter || !l.stage.seated() {
		return
	}
	goesOn := l.anyPeer((*peer).seatKept)
	l.eachAwaited(now, func(a awaited) { goesOn = goesOn || !a.joins })
	if goesOn {
		p.joinsUntil = now.Add(settleTime)
	}
}

// receiveAnswer handles a Sync for a leg that asks for a seat.
func (l *leg) receiveAnswer(s *Step, e *Envelope) {
	in := e.Sync
	if l.group != nil && in.Group == nil {
		if in.Replaces != 0 && l.stage != joining {
			l.meet(s, e)
		}
		return
	}
	mine := in.entryOf(l.user())
	switch {
	case mine == nil:
	case l.meetsOwnGuest(s, mine, in):
		l.trust.proof = max(l.trust.proof, matched)
		l.takeRoleFrom(s, mine, in)
		l.enter(s, withDetails(&in.Group.Group, in.Own.Talk), standing.Founder, standing.Admitted)
		l.receiveState(s, e)
	case l.stage != joining:
		if mine.Status != ticket.Invited {
			l.recoverSeat(s, mine, e)
		}
	case in.Doubted && in.Away: // a dormant leg gives no answer, but it still searches for this user
	case in.knowsWhomToAsk(mine):
		for _, m := range in.Group.Members {
			if m.Status == ticket.Seated {
				l.ask(s.Now, m.User)
			}
		}
	default:
		if why := l.joinError(s, mine, in); why != "" {
			l.refuse(s, why)
		} else {
			l.join(s, mine, e)
		}
	}
}

// entryOf returns what a Sync says about the user of its receiver, or nil if the sender cannot vouch for that user.
func (m *Sync) entryOf(user invitation.User) *ticket.Member {
	if m.Group != nil {
		return m.Group.Find(user)
	}
	if !m.Own.answered() || !m.Yours.answered() || !m.Permitted {
		return nil
	}
	entry := m.Yours.entry(user)
	entry.Status = ticket.Seated
	return &entry
}

// knowsWhomToAsk reports whether the sender has left a call that can go on with the receiver's user, whose entry is
// mine.
func (m *Sync) knowsWhomToAsk(mine *ticket.Member) bool {
	if m.End == nil || m.Group == nil {
		return false
	}
	seats := m.Group.Count(ticket.Seated)
	if m.Group.Open() && mine.Status != ticket.Seated && mine.Status != ticket.Removed {
		seats++
	}
	rings := slices.ContainsFunc(m.Group.Members, func(o ticket.Member) bool { return o.Rings })
	waitsAlone := mine.Status == ticket.Seated && rings // the home of the user's earlier leg will answer
	return seats > 1 || waitsAlone
}

// joinError returns why a joining leg cannot have a seat, or "". mine is what the sender of in knows of its user.
func (l *leg) joinError(s *Step, mine *ticket.Member, in *Sync) invitation.Cause {
	sameLeg, otherDevice := mine.LegID == l.own.LegID, mine.Device != l.own.Device
	needsRelay := in.demandsRelay() || l.role().RelayOnly
	switch {
	case mine.Status == ticket.Removed:
		return invitation.MemberRemoved
	case in.Group != nil && !s.Home.KnowsGroups():
		return invitation.NotJoinable
	case in.End != nil:
		return invitation.NoSuchCall
	case needsRelay && !s.Home.ObeysRelayOnly():
		return invitation.RelayUnsupported
	case mine.Status != ticket.Seated:
		return entryError(&in.Group.Group, mine, sameLeg)
	case in.Own.Details == nil, in.Yours.Details == nil:
		return invitation.NotJoinable
	case !in.Yours.answered(), !in.Yours.recent(s):
		return invitation.NoSuchCall
	case sameLeg && otherDevice: // a move needs a new leg id
		return invitation.NoSuchCall
	case mine.LegID != l.link.replaces && otherDevice && in.Yours.Vacated == 0:
		return invitation.CallMoved
	}
	return ""
}

// entryError is joinError for a user who has no seat, and wants a new stay.
func entryError(known *ticket.Group, mine *ticket.Member, sameLeg bool) invitation.Cause {
	switch {
	case !known.Open(), sameLeg:
		return invitation.NoSuchCall
	case mine.MaxStay != 0 && mine.MaxStay-mine.Held < tolerance: // the back end's limit is used up
		return invitation.MemberRemoved
	case known.Count(ticket.Seated) >= invitation.MaxMembers:
		return invitation.CallFull
	}
	return ""
}

// join gives a joining leg its user's seat, or a new stay.
func (l *leg) join(s *Step, mine *ticket.Member, e *Envelope) {
	legID := l.own.LegID
	l.takeRoleFrom(s, mine, e.Sync)
	if mine.Status == ticket.Seated {
		l.inherit(s, e)
		if mine.Heard && l.own.Source == Guessed { // the sender has only a ticket's sign of life, but it still has media
			l.link.signAt = s.Now
		}
	} else if !l.beginStay(s, mine, e.Sync) {
		return
	}
	l.takeSeat(s.Now, legID)
	if l.group != nil {
		l.receiveState(s, e)
	}
}

// beginStay lets a user enter an open call, unless may-invite has to be asked first. A user who returns has what is
// left of the limit of the earlier stay.
func (l *leg) beginStay(s *Step, mine *ticket.Member, in *Sync) bool {
	g, known := l.group, withDetails(&in.Group.Group, in.Own.Talk)
	if !l.consentsToJoin(s, known, in.Group.YourEnd) {
		return false
	}
	l.own.Stay = nextStay(s, known)
	l.own.Source, l.own.answeredAt = Measured, s.Now
	l.trust.proof = matched
	l.enter(s, known, standing.Members, standing.Admitted)
	l.guessStart(known)
	g.inviter = mine.Inviter
	if mine.MaxStay != 0 {
		g.maxStay = mine.MaxStay - mine.Held
	}
	l.grant(g.granted)
	return true
}

// inherit takes the seat of this leg's user, and the other seats, from a Sync.
func (l *leg) inherit(s *Step, e *Envelope) {
	in := e.Sync
	l.own, l.limit = in.Yours.local(s.Now), in.Limit
	l.link.signAt = l.own.answeredAt.Add(in.Yours.Held)
	l.trust.permission, l.trust.proof = permitted, matched
	if in.Group != nil {
		l.enter(s, withDetails(&in.Group.Group, in.Own.Talk), standing.Members, standing.Known)
		l.catchUp(s, e)
		l.succeed(s, e)
		return
	}
	l.identity = in.Identity
	l.takeDirection(s, in.Direction)
	l.adoptDetails(s)
	p := l.partner()
	*p = newPeer(s.Now, e.From.Device)
	p.merge(s, e, in.End)
	l.mergeSendersLog(p, in)
	if p.lacksLog {
		l.recall(new(in.Yours.entry(l.user())))
	}
	p.startInquiries(s.Now)
}

func (l *leg) advanceJoining(s *Step) {
	switch {
	case l.link.awayAt != 0: // the device asks again on its next connection
		l.fire(onDropped)
	case s.reached(l.forgetAt(s)):
		l.refuse(s, invitation.NoSuchCall)
	case l.group == nil || l.register(s):
		l.inform(s, false)
		l.askOwnDevices(s)
	}
}

func (l *leg) refuse(s *Step, why invitation.Cause) {
	l.home.refuseJoin(s, l.id, l.own.LegID, why)
	l.fire(onDropped)
}

func (h *Home) refuseJoin(s *Step, id invitation.ID, legID uint32, why invitation.Cause) {
	s.show(h.session.Conn, &protocol.LegView{ID: id, LegID: legID, JoinError: why, Settled: true})
}

// outranked ends the leg, but not its seat.
func (l *leg) outranked(now Time) {
	l.finale.at = now
	l.fire(onOutranked)
}

// advanceMoved tells the device that its call continues elsewhere.
func (l *leg) advanceMoved(s *Step) {
	if l.link.awayAt == 0 {
		s.show(l.home.session.Conn, &protocol.LegView{ID: l.id, LegID: l.own.LegID, Settled: true, End: &protocol.CallEnd{
			Reason: invitation.CallHungUp, By: l.side, Talk: l.talkIfPresent(s.Now, l.finale.at), Moved: true,
		}})
	}
	if l.link.awayAt == 0 || l.home.session.Left || s.reached(l.forgetAt(s)) {
		l.fire(onDropped)
	}
}

// ongoing describes the call for a device that joins it.
func (l *leg) ongoing(now Time) *invitation.OngoingCall {
	o := &l.own
	c := &invitation.OngoingCall{}
	if l.group != nil {
		*c, _ = joinableCall(l.describeGroup(now), l.user())
	}
	c.ID, c.Side = l.id, l.side
	c.LegID, c.Device = o.LegID, o.Device
	c.Connected, c.Talk = l.link.awayAt == 0, o.clock(now)
	c.Video, c.ChannelID = o.Details.Video, o.Details.ChannelID
	c.Hold, c.RelayOnly = o.Hold, l.role().RelayOnly
	c.Muted, c.CameraOff = o.Inputs.Muted, o.Inputs.CameraOff
	if p := l.member(l.link.peer); p != nil {
		c.Peer, c.PeerProfile = p.user, p.profile()
	}
	c.Peer = cmp.Or(c.Peer, l.link.peer)
	return c
}
