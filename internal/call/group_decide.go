package call

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file says when a seat of a group is lost, and when a leg ends. Each function whose name ends in At returns 0 if
// its rule does not apply.

// newcomerTime is how long a new member gives way if it turns out that the call was full.
const newcomerTime = 10 * time.Second

func (l *leg) decideGroup(s *Step) {
	for i := range l.peers {
		if p := &l.peers[i]; s.reached(l.memberLostAt(s, p)) {
			p.depart(s.Now, ticket.Lost, nil)
			p.sendNow = true
		}
	}
	before := l.countPeers(func(p *peer) bool { return p.seated() && l.precedes(p) })
	switch {
	case !l.stage.seated():
	case s.reached(l.limitAt()):
		l.endCall(s, timeIsUp, endedHere)
	case before >= invitation.MaxMembers && l.own.clock(s.Now) < newcomerTime: // two members have filled the last seat
		l.endCall(s, invitation.CallEnd{Reason: invitation.CallLimitExceeded, Text: string(invitation.CallFull)}, endedHere)
	case l.alone(s.Now):
		l.endAlone(s)
	case s.reached(l.giveUpAt(s)):
		l.giveUp(s)
	}
}

// alone reports whether nobody else is in the call or about to enter it.
func (l *leg) alone(now Time) bool {
	return !l.anyPeer((*peer).seated) && !l.awaitsGuests(now) && now >= l.deservesWaitUntil()
}

// deservesWaitUntil returns until when a leg that has heard nobody waits. Its guests may be looking for it, and its
// device may still repeat its invitations.
func (l *leg) deservesWaitUntil() Time {
	if l.group.accepted || l.anyPeer((*peer).heard) {
		return 0
	}
	return l.link.reportedAt.Add(arrivalTime)
}

// endAlone ends the leg in the way in which the last other member has left.
func (l *leg) endAlone(s *Step) {
	var last *peer
	for i := range l.peers {
		if p := &l.peers[i]; p.goneAt != 0 && (last == nil || p.goneAt > last.goneAt) {
			last = p
		}
	}
	end := invitation.CallEnd{Reason: invitation.CallLost, By: opposite(l.side)}
	if last != nil {
		end = seenBy(end.By, new(last.departure()))
	}
	l.endCall(s, end, endedAlone)
	if last != nil && last.status == ticket.Lost { // the wait for that member is not part of the call
		l.own.Held = min(l.own.Held, max(l.together()-l.group.offset(l.own.Stay), l.own.lastHeard()))
		l.finale.end.Talk = l.own.Held
	}
}

// departure returns how a member has left.
func (p *peer) departure() invitation.CallEnd {
	switch {
	case p.end != nil:
		return *p.end
	case p.status == ticket.Lost:
		return invitation.CallEnd{Reason: cmp.Or(p.Vacated, invitation.CallLost), By: invitation.Callee}
	case p.status == ticket.Removed:
		return invitation.CallEnd{Reason: invitation.CallHungUp}
	}
	return invitation.CallEnd{Reason: invitation.CallHungUp, By: invitation.Callee}
}

// memberLostAt returns when another seat counts as lost. A home whose own device is missing does not judge the others,
// because the device may have a newer home.
func (l *leg) memberLostAt(s *Step, p *peer) Time {
	since := p.missingSince(s.Now)
	judges := l.link.awayAt == 0 && l.stage.seated() || l.stage.over() && l.link.doubtedSince == 0
	if since == 0 || !p.seated() || !judges || !s.informed() {
		return 0
	}
	at, longest := since.Add(s.Config.Grace), since.Add(s.Config.MaxAbsence)
	switch {
	case p.Vacated != 0:
		at = p.vacatedAt.Add(vacancy)
	case p.heard() && p.Media == invitation.MediaUnreported:
	case l.hears(p) && l.stage.seated(), l.stage.over() && l.mayTalkOn(p):
		at = longest
	case p.mutedAt > lastTrace(s.Now, p):
		at = min(max(p.mutedAt.Add(s.Config.Grace), p.heardUntil), longest)
	default:
		at = min(max(at, p.heardUntil), longest)
	}
	return max(at, l.link.reportedAt.Add(settleTime), l.home.holdUntil, p.keptUntil)
}

// mayTalkOn reports whether a missing member may still have media with a third one, and has a home to report its end.
func (l *leg) mayTalkOn(p *peer) bool {
	return p.Media == invitation.MediaConnected && p.nodeLostAt == 0 && l.countPeers((*peer).seated) > 1
}

// giveUpAt returns when the home gives up its own leg. Usually another member says earlier that the seat is lost.
func (l *leg) giveUpAt(s *Step) Time {
	wait := s.Config.Grace
	switch admitted := l.group.admitted; {
	case admitted != l.own.answered(): // the device does not take its seat, or nobody knows the seat that it claims
		return max(l.link.openedAt, l.own.answeredAt).Add(s.Config.Grace)
	case l.link.awayAt == 0 || !l.stage.seated() || !s.informed():
		return 0
	case l.stage == vacant:
		return max(l.own.vacatedAt.Add(vacancy+ownExtraGrace), l.home.holdUntil)
	case l.own.Media == invitation.MediaConnected:
		wait = s.Config.MaxAbsence
	}
	return max(l.link.awayAt.Add(wait+ownExtraGrace), l.home.holdUntil)
}

// giveUp forgets a leg whose device is gone. The other homes are not told, because an end is final and the device may
// have a newer home. If they have no devices either, this home reports the end of the call.
func (l *leg) giveUp(s *Step) {
	if !l.anyPeer(func(p *peer) bool { return p.seated() && p.missingSince(s.Now) == 0 }) {
		for i := range l.peers {
			if p := &l.peers[i]; p.seated() {
				p.depart(s.Now, ticket.Lost, nil)
			}
		}
		l.endCall(s, invitation.CallEnd{Reason: cmp.Or(l.own.Vacated, invitation.CallLost), By: l.side}, endedHere)
	}
	l.emit(s)
	l.fire(onDropped)
}

// groupSettled reports whether a leg that has ended can be forgotten. Once a connected member knows the end, that member
// tells the missing ones.
func (l *leg) groupSettled(s *Step) bool {
	connected := func(p *peer) bool { return p.seated() && p.missingSince(s.Now) == 0 }
	switch {
	case s.reached(l.forgetAt(s)):
		return true
	case l.stage != ended, l.ownEventAt() != 0, l.lastEventAt(s.Now) != 0, len(l.ownGuests(s.Now)) > 0,
		l.anyPeer(func(p *peer) bool { return connected(p) && !p.acked || l.memberEventAt(p) != 0 }):
		return false
	}
	return l.anyPeer(connected) || l.alone(s.Now)
}
