package call

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// A reload, a restart of the app and a move to another device are one operation: a new leg takes its user's seat with a
// higher rank. If the device's home has the seat, the leg gets it at once. Otherwise the leg first asks the other side's
// home, and publishes its rank only after the answer. So a leg can enter only a call in which its user has a seat.

const (
	// vacancy is how long a seat waits for a new leg after its login has ended. A closed page looks like a reload.
	vacancy = 15 * time.Second
	// joinTime is how long a leg waits for an answer from the other side's home.
	joinTime = 15 * time.Second
)

// joinable reports whether all apps in the call can continue with a new leg.
func (l *leg) joinable() bool {
	if l.group != nil {
		return l.group.arrived && l.own.Details != nil
	}
	return l.own.Details != nil && l.trust.permission == permitted &&
		!l.anyPeer(func(p *peer) bool { return p.Details == nil })
}

// open reports whether a new leg can take this leg's seat.
func (l *leg) open(s *Step) bool {
	own := l.own.describe(s.Now)
	return l.stage.seated() && l.joinable() && own.recent(s)
}

// recent reports whether the seat's device has not been gone for long. The time until a new leg comes counts as talk,
// so the other side must not be able to stretch it by saying that it has media.
func (t *Seat) recent(s *Step) bool { return t.Talk-t.Held <= 2*s.Config.Grace+vacancy }

// vacate makes the seat wait for a new leg.
func (l *leg) vacate(now Time, why invitation.CallEndReason) {
	l.own.stopMedia()
	l.own.Vacated, l.own.vacatedAt, l.own.Hold, l.link.awayAt = why, now, false, cmp.Or(l.link.awayAt, now)
	l.fire(onVacated)
}

// takeSeat gives the seat to a new leg on this device.
func (l *leg) takeSeat(now Time, legID uint32) {
	o, device := &l.own, l.home.session.Device.Name
	if o.LegID != legID || o.Device != device {
		o.Rank, o.LegID, o.Device = o.nextRank(device), legID, device
	}
	o.stopMedia()
	o.Vacated, o.Witness, o.Hold, o.Held, l.link.viewDue = 0, Presumed, false, o.clock(now), true
	l.fire(onSeated)
	l.changed()
}

// joinHere handles a request for the seat that this home has. It returns why the new leg cannot have it, or "".
func (l *leg) joinHere(s *Step, r *invitation.Leg) invitation.Cause {
	switch {
	case l.stage.seated() && !l.joinable():
		return invitation.NotJoinable
	case !l.open(s) || l.link.awayAt == 0 || r.Side != l.side || r.Peer != l.partner().user:
		return invitation.NoSuchCall
	}
	l.link.busy = false
	l.adoptDetails(s)
	l.takeSeat(s.Now, r.LegID)
	return ""
}

// answerJoin tells a leg that asks for a seat what this home knows of that seat.
func (l *leg) answerJoin(s *Step, e *Envelope) {
	p := l.findPeer(func(p *peer) bool { return p.user == e.From.Device.User && p.answered() })
	if p == nil || !l.own.answered() || l.trust.permission != permitted {
		return
	}
	if lost := l.seatLostAt(s, p); lost != 0 && p.keptUntil < lost { // once, so that questions cannot keep a call open
		p.keptUntil = s.Now.Add(settleTime)
	}
	s.send(&Envelope{From: l.home.address(s), To: e.From, Sync: l.sync(s.Now, p)})
}

// receiveAnswer handles a Sync for a leg that asks for a seat.
func (l *leg) receiveAnswer(s *Step, e *Envelope) {
	in, legID := e.Sync, l.own.LegID
	switch {
	case !in.Own.answered() || !in.Yours.answered() || !in.Permitted:
	case in.End != nil:
		l.refuse(s, invitation.NoSuchCall)
	case in.Own.Details == nil || in.Yours.Details == nil:
		l.refuse(s, invitation.NotJoinable)
	case !in.Yours.recent(s), in.Yours.LegID == legID && in.Yours.Device != l.own.Device: // a move needs a new leg id
		l.refuse(s, invitation.NoSuchCall)
	case in.Yours.LegID != l.link.replaces && in.Yours.Device != l.own.Device && in.Yours.Vacated == 0:
		l.refuse(s, invitation.CallMoved)
	default:
		l.inherit(s, e)
		l.takeSeat(s.Now, legID)
	}
}

// inherit takes both seats from a Sync of the other side.
func (l *leg) inherit(s *Step, e *Envelope) {
	in := e.Sync
	l.own, l.limit, l.trust.permission, l.trust.proof = in.Yours.local(s.Now), in.Limit, permitted, matched
	l.adoptDetails(s)
	l.peers[0] = newPeer(s.Now, e.From.Device)
	l.peers[0].merge(s, e)
	l.peers[0].startInquiries(s.Now)
}

// adoptDetails puts what the device's login says into the details of a seat that it takes over.
func (l *leg) adoptDetails(s *Step) {
	details := *l.own.Details
	details.Profile, details.Groups = s.Home.Profile(), s.Home.KnowsGroups()
	l.own.Details = &details
}

func (l *leg) advanceJoining(s *Step) {
	switch {
	case l.link.awayAt != 0: // the device asks again on its next connection
		l.fire(onDropped)
	case s.reached(l.forgetAt(s)):
		l.refuse(s, invitation.NoSuchCall)
	case l.group == nil || l.register(s):
		l.inform(s, false)
	}
}

func (l *leg) refuse(s *Step, why invitation.Cause) {
	l.home.refuseJoin(s, l.id, l.own.LegID, why)
	l.fire(onDropped)
}

func (h *Home) refuseJoin(s *Step, id invitation.ID, legID uint32, why invitation.Cause) {
	s.show(h.session.Conn, &invitation.LegView{ID: id, LegID: legID, JoinError: why, Settled: true})
}

// reseat gives another user's seat to the leg that has sent a Sync, and tells the home of the earlier leg.
func (l *leg) reseat(s *Step, p *peer, e *Envelope) {
	earlier, next := p.address(), newPeer(s.Now, e.From.Device)
	next.seat, next.standing = p.seat, seen
	*p = next
	p.merge(s, e)
	p.startInquiries(s.Now)
	if earlier != e.From && s.View.Members.Has(earlier.Node) {
		s.send(&Envelope{From: l.home.address(s), To: earlier, Sync: l.sync(s.Now, p)})
	}
}

// outranked ends the leg, but not its seat.
func (l *leg) outranked(now Time) {
	l.finale.at = now
	l.fire(onOutranked)
}

// advanceMoved tells the device that its call continues elsewhere.
func (l *leg) advanceMoved(s *Step) {
	if l.link.awayAt == 0 {
		s.show(l.home.session.Conn, &invitation.LegView{ID: l.id, LegID: l.own.LegID, Settled: true, End: &invitation.CallEnd{
			Reason: invitation.CallHungUp, By: l.side, Talk: l.own.clock(l.finale.at), Moved: true,
		}})
	}
	if l.link.awayAt == 0 || l.home.session.Left || s.reached(l.forgetAt(s)) {
		l.fire(onDropped)
	}
}

// handOver passes a vacant seat to the device's next home, in the form of the Sync that the other side's home would
// send. That home may itself be leaving, because a new version of a site reloads both pages at once.
func (l *leg) handOver(s *Step) {
	if l.group != nil {
		l.handOverGroup(s)
	} else if p := l.partner(); l.stage == vacant && l.link.doubtedSince == 0 && p.heard() {
		since := p.missingSince(s.Now)
		s.send(lookup(s.View, Envelope{From: p.address(), To: l.home.address(s), Sync: &Sync{
			ID: l.id, Side: opposite(l.side), Version: p.version, Seen: l.version, Permitted: true, Limit: l.limit,
			Own: p.describe(s.Now), Yours: l.own.describe(s.Now), Away: since != 0, AwayFor: s.Now.Sub(cmp.Or(since, s.Now)),
		}}))
	}
}

// vacatedLeg returns a leg for the seat that an earlier login of the device has left. It returns nil if the Sync does
// not describe such a seat.
func vacatedLeg(s *Step, h *Home, e *Envelope) *leg {
	in := e.Sync
	if in.Group != nil {
		return handedOverLeg(s, h, e)
	}
	earlierLogin := in.Yours.Device == h.session.Device.Name && in.Seen.Number != 0 &&
		in.Seen.Number < h.session.Number && !sameLogin(in.Seen.Number, h.session.Number)
	open := in.End == nil && in.Permitted && in.Own.Details != nil && in.Yours.Details != nil && in.Yours.recent(s)
	if !earlierLogin || !open {
		return nil
	}
	l := newLeg(s, h, in.ID, opposite(in.Side), e.From.Device)
	l.inherit(s, e)
	l.fire(onSeated)
	l.vacate(s.Now, cmp.Or(in.Yours.Vacated, invitation.CallLost))
	return l
}

// ongoing describes the call for a device that joins it.
func (l *leg) ongoing(now Time) *invitation.OngoingCall {
	if l.group != nil {
		return l.ongoingGroup(now)
	}
	o, p := &l.own, l.partner()
	return &invitation.OngoingCall{
		ID: l.id, Side: l.side, LegID: o.LegID, Device: o.Device, Connected: l.link.awayAt == 0, Peer: p.user,
		Video: o.Details.Video, ChannelID: o.Details.ChannelID, Talk: o.clock(now), PeerProfile: p.profile(),
	}
}
