package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// This file says when a missing device loses its seat. Each function whose name ends in At returns 0 if its rule does
// not apply.

// ownExtraGrace is how much longer than the other homes a home waits for its own device. The device may have connected
// to another node. The other homes would know that, so they must decide first.
const ownExtraGrace = 15 * time.Second

// seatLostAt returns when another seat counts as lost. Before the answer the invitation's timers apply instead.
func (l *leg) seatLostAt(s *Step, p *peer) Time {
	since := p.missingSince(s.Now)
	if since == 0 || p.certainty != seen || !p.inCall() || !l.judgesOthers(s) {
		return 0
	}
	at, longest := since.Add(s.Config.Grace), since.Add(s.Config.MaxAbsence)
	switch {
	case p.Vacated != 0:
		at = p.vacatedAt.Add(vacancy)
	case p.heard() && p.Media == protocol.MediaUnreported: // its app gives up after the grace
	case l.trust.permission == denied:
	case l.mayStillTalk(p):
		at = longest
	case l.hasHadGrace(p, since):
		at = since
	default:
		if heard := l.lastHeardAt(p); heard > p.lastTrace(s.Now) {
			at = min(heard.Add(s.Config.Grace), longest)
		}
		if l.cannotTell(s.Now, p) && !l.anyConnected(s.Now) {
			at = max(at, min(l.mayReturnUntil(s, p), l.othersMayReturnUntil(s)))
		}
	}
	return max(at, l.link.reportedAt.Add(settleTime), l.home.holdUntil, p.keptUntil)
}

// hasHadGrace reports whether a member has not come back with the others to a call that the homes had given up.
// A member who goes missing later gets a new grace. If this device has media, each member does, because the media may
// come from that member.
func (l *leg) hasHadGrace(p *peer, missingSince Time) bool {
	staysAway := !p.heard() && missingSince < l.link.openedAt.Add(settleTime)
	return staysAway && l.own.Media != protocol.MediaConnected && l.resumesGivenUpCall()
}

// overdue reports whether the grace of another seat is over, and only the recent return of this device keeps that seat.
func (l *leg) overdue(s *Step, p *peer) bool {
	graceIsOver := s.reached(after(p.missingSince(s.Now), s.Config.Grace))
	return graceIsOver && l.seatLostAt(s, p) == l.link.reportedAt.Add(settleTime)
}

// cannotTell reports whether a missing member may still be talking, although this device has no media from that member.
func (l *leg) cannotTell(now Time, p *peer) bool {
	switch o := &l.own; {
	case !l.stage.seated():
		return false
	case l.stage == talking && l.link.silent(now):
		return true
	case o.Media == protocol.MediaConnected: // it hears another missing member, who may hear this one
		mutedAt := p.known().mutedAt
		outlived := mutedAt != 0 && p.outlived(now, mutedAt)
		return p.known().unheard || p.known().mutedWithAll || outlived
	default:
		return p.outlived(now, o.answeredAt.Add(o.Heard))
	}
}

// outlived reports whether a member has shown a sign of life after its media to this device had stopped.
func (p *peer) outlived(now, stoppedAt Time) bool {
	saidSo := p.known().missedUsAt != 0 && p.known().missedUsAt >= stoppedAt.Add(-tolerance)
	return p.heard() && (saidSo || stoppedAt.Add(tolerance) < p.aliveAt(now))
}

// mayTalkOn reports whether a missing member may still be talking to another one, although this device has lost all
// media. The fault can be in this device's own network. Only the last reports of the others say whether they have
// media, and a member whose connection has fallen silent cannot correct its report.
func (l *leg) mayTalkOn(s *Step, p *peer) bool {
	lostAllMedia := l.stage == talking && l.own.Media == protocol.MediaStopped
	canReport := func(o *peer) bool { return o.connected(s.Now) && o.aliveAt(s.Now) == s.Now }
	if !lostAllMedia || l.anyPeer(canReport) {
		return false
	}
	return l.hadMediaWithAnother(s.Now, p) && s.Now < l.mayReturnUntil(s, p)
}

// cutOff reports whether this leg's user has lost all members, and two of them may go on without that user.
func (l *leg) cutOff(s *Step) bool {
	keptForOthers := func(p *peer) bool { return s.reached(l.seatLostAt(s, p)) && l.mayTalkOn(s, p) }
	mayReturn := func(p *peer) bool { return p.seatKept() && !keptForOthers(p) }
	return l.anyPeer(keptForOthers) && !l.anyPeer(mayReturn) && !l.awaitsGuests(s.Now)
}

// judgesOthers reports whether this home may decide that another seat is lost.
//
// A home whose own device is missing does not, because the device may have a newer home. The home of a user who has
// left does, in case no device is left in the call. But a leg that had ended before it came here knows only its ticket,
// and the others may have finished their call long ago.
func (l *leg) judgesOthers(s *Step) bool {
	switch {
	case !s.informed():
		return false
	case l.stage.seated():
		return l.link.awayAt == 0 && !l.link.sentAway
	case !l.stage.over(), l.link.doubtedSince != 0:
		return false
	}
	sawTheCall := !l.cameEnded() || l.anyPeer((*peer).heard)
	return sawTheCall && l.othersGoOn(s.Now)
}

// cameEnded reports whether the leg had ended before its device brought it to this home.
func (l *leg) cameEnded() bool { return l.finale.at == l.link.openedAt }

// mayStillTalk reports whether the media of a missing device may be connected. After this leg has left, that can only
// be with a third user.
func (l *leg) mayStillTalk(p *peer) bool {
	if l.stage.seated() {
		return l.hears(p)
	}
	return p.Media == protocol.MediaConnected && l.countPeers((*peer).inCall) > 1
}

// outlivesHomes reports whether other members may still talk although all their homes are lost. If they never return,
// only this home can report the end of the call.
func (l *leg) outlivesHomes() bool {
	hasHome := func(p *peer) bool { return p.inCall() && p.nodeLostAt == 0 }
	mayTalk := func(p *peer) bool { return p.inCall() && l.mayStillTalk(p) }
	return l.stage.over() && !l.anyPeer(hasHome) && l.anyPeer(mayTalk)
}

// ownSeatLostAt returns when this home gives up its own device.
func (l *leg) ownSeatLostAt(s *Step) Time {
	if l.link.awayAt == 0 || !l.stage.seated() || !s.informed() {
		return 0
	}
	if l.stage == vacant {
		return max(l.own.vacatedAt.Add(vacancy+ownExtraGrace), l.home.holdUntil, l.lastHomeUntil(s))
	}
	at, longest := l.link.awayAt.Add(s.Config.Grace), l.link.awayAt.Add(s.Config.MaxAbsence)
	// The member who has last had media from the device may have left since.
	if vouched := l.ownLedger().vouchedFor; vouched > 0 && l.own.Media != protocol.MediaUnreported {
		at = min(max(at, l.own.answeredAt.Add(vouched+s.Config.Grace)), longest)
	}
	for i := range l.peers {
		switch p := &l.peers[i]; {
		case !p.seatKept(), l.own.Media == protocol.MediaUnreported:
		case l.mayBeHeardBy(s.Now, p):
			at = longest
		case p.Media == protocol.MediaStopped:
			stoppedAt := p.answeredAt.Add(p.Heard)
			at = min(max(at, stoppedAt.Add(s.Config.Grace)), longest)
		}
	}
	return max(at.Add(ownExtraGrace), l.home.holdUntil, l.lastHomeUntil(s))
}

// forsaken reports whether this leg's device is the last in its call, and has been missing for its whole grace. Its
// home keeps the seat for ownExtraGrace more, but nobody must ring for such a call.
func (l *leg) forsaken(s *Step) bool {
	lostAt := l.ownSeatLostAt(s)
	graceIsOver := lostAt != 0 && s.Now.Add(ownExtraGrace) >= lostAt && s.Now >= l.home.holdUntil
	mayBeReloading := l.stage == vacant && s.Now < l.link.signAt.Add(s.Config.Grace)
	return graceIsOver && !mayBeReloading && !l.anyPeer((*peer).seatKept)
}

// lastHomeUntil returns until when this home keeps its leg because no other home would report the end of the call.
func (l *leg) lastHomeUntil(s *Step) Time {
	reportsEnd := func(p *peer) bool {
		homeAnswers := p.heard() && p.nodeLostAt == 0 && !s.reached(p.silentAt())
		return homeAnswers && s.Now < l.mayReturnUntil(s, p)
	}
	if l.anyConnected(s.Now) || l.anyPeer(reportsEnd) {
		return 0
	}
	return l.othersMayReturnUntil(s)
}

// othersMayReturnUntil returns until when two missing members can continue the call without this leg's user.
func (l *leg) othersMayReturnUntil(s *Step) Time {
	var latest, secondLatest Time
	for i := range l.peers {
		until := l.mayReturnUntil(s, &l.peers[i])
		latest, secondLatest = max(latest, until), max(secondLatest, min(latest, until))
	}
	return secondLatest
}

// mayReturnUntil returns until when a missing member can return to the other members. It returns 0 for any other
// user. The member's own home waits ownExtraGrace longer, so two homes never leave the end to each other.
func (l *leg) mayReturnUntil(s *Step, p *peer) Time {
	switch since := p.missingSince(s.Now); {
	case since == 0, !p.inCall():
		return 0
	case p.Vacated != 0:
		return p.vacatedAt.Add(vacancy)
	case l.hadMediaWithAnother(s.Now, p):
		return since.Add(s.Config.MaxAbsence)
	default:
		return since.Add(s.Config.Grace)
	}
}

// hadMediaWithAnother reports whether a member and a further member have media, according to their last reports.
func (l *leg) hadMediaWithAnother(now Time, p *peer) bool {
	hasMedia := func(o *peer) bool {
		// The member's last report is outdated if this device has since lost its media while it heard others.
		mutedAt := o.known().mutedAt
		heardOthers := l.own.Media == protocol.MediaConnected || l.own.Heard > l.own.clock(mutedAt)+tolerance
		mutedAlone := mutedAt != 0 && heardOthers && !o.known().mutedWithAll
		outdated := mutedAlone && mutedAt.Add(tolerance) >= o.lastTrace(now)
		return o.inCall() && o.Media == protocol.MediaConnected && !outdated
	}
	return hasMedia(p) && l.countPeers(hasMedia) > 1
}

// mayBeHeardBy reports whether another device may have media from this leg's missing device. The last report of another
// missing device counts only if this device had media, too.
func (l *leg) mayBeHeardBy(now Time, p *peer) bool {
	hadMedia := l.own.Media == protocol.MediaConnected
	switch {
	case !p.heard():
		return hadMedia
	case p.Media != protocol.MediaConnected:
		return false
	}
	return hadMedia || p.missingSince(now) == 0
}

// abandonedAt returns when the leg is dropped without ending the call, because its device has stayed disconnected. A
// device that returns while the invitation rings opens the leg again. The devices of a node that is cut off were sent
// to other nodes.
func (l *leg) abandonedAt(s *Step) Time {
	sentAway := l.stage.seated() && s.View.CutOff
	if l.stage == ringing || sentAway {
		return after(l.link.awayAt, s.Config.Grace+ownExtraGrace)
	}
	return 0
}

// busyEndsAt returns when the absence of the device stops making its user busy. So nobody stays busy only because
// another device says that it has media.
func (l *leg) busyEndsAt(s *Step) Time { return after(l.link.awayAt, s.Config.Grace+ownExtraGrace) }
