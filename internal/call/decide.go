package call

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// unsupportedAfter is how long after the answer the other side may take to open its leg.
	unsupportedAfter = 15 * time.Second
	// ownExtraGrace is how much longer than the grace a home waits for its own device. The device may have connected to
	// another node. The other side's home would know that, so that home must decide first.
	ownExtraGrace = 15 * time.Second
)

// abandoned reports whether the leg must be dropped without ending the call, because its device has stayed
// disconnected. A device that returns while the invitation rings opens the leg again. The devices of a node that is cut
// off were sent to other nodes.
func (l *leg) abandoned(s *Step) bool {
	return l.end == nil && (!l.answered || s.View.CutOff) && l.deviceLost(s)
}

// deviceLost reports whether the home's own device has been disconnected for too long.
func (l *leg) deviceLost(s *Step) bool {
	return l.awayAt != 0 && l.reached(s.Now, l.awayAt.Add(s.Config.Grace+ownExtraGrace))
}

// decide ends a leg if the other side has ended or if either device is gone. It does nothing before the call is
// answered. Until then the invitation's timers apply, and the device ends the leg when it learns the outcome.
func (l *leg) decide(s *Step) {
	p := &l.peers[0]
	if l.end != nil || l.peerDevice == "" && !l.answered {
		return
	}
	if p.end != nil && l.peerEndCounts(s.Now, p) {
		l.end, l.origin = p.end, endedByPeer
		l.setTalk(l.plausibleTalk(s, p.end.Talk))
		l.changed()
		return
	}
	if !l.answered {
		return
	}
	unsupported := !l.peerSeen && !p.heard() && l.searchIsOver(s.Now)
	if unsupported != l.unsupported {
		l.unsupported, l.viewDue = unsupported, true
	}
	lost := invitation.CallEnd{Reason: invitation.CallLost, By: l.side, Talk: l.certainTalk(s.Now)}
	switch {
	case s.View.CutOff || s.View.Quiet:
	case l.deviceLost(s) && l.reached(s.Now, l.home.holdUntil):
		l.endHere(lost)
	case l.awayAt == 0 && l.peerLostAt(s) != 0 && l.reached(s.Now, l.peerLostAt(s)):
		lost.By = opposite(l.side)
		l.endHere(lost)
	}
}

// searchIsOver reports whether the other side of an answered call has had enough time to open its leg.
func (l *leg) searchIsOver(now Time) bool {
	return l.reached(now, max(l.answeredAt.Add(unsupportedAfter), l.reportedAt.Add(settleTime)))
}

// peerEndCounts reports whether the end of the other side's leg ends this one. If the callee's app was started again
// while the invitation rang, the leg that has ended is not the one that has accepted. So the caller's home waits a
// moment for a later leg of that device.
func (l *leg) peerEndCounts(now Time, p *peer) bool {
	return l.side == invitation.Callee || p.answered || l.answered && l.reached(now, l.answeredAt.Add(settleTime))
}

// peerLostAt returns when the other side counts as lost; 0: it is not missing.
func (l *leg) peerLostAt(s *Step) Time {
	since := l.peers[0].missingSince(s.Now)
	if since == 0 || !l.peerSeen || !l.answered {
		return 0
	}
	return max(since.Add(s.Config.Grace), l.reportedAt.Add(settleTime), l.home.holdUntil)
}

// settled reports whether a leg that has ended can be forgotten.
func (l *leg) settled(s *Step) bool {
	if l.home.session.Left || l.reached(s.Now, l.endedAt.Add(s.Config.Linger)) {
		return true
	}
	if !l.deviceDone || l.owesEvent() {
		return false
	}
	if !l.answered && l.end.Reason == invitation.CallNotAccepted { // the other side learns the end from the invitation
		return true
	}
	return !slices.ContainsFunc(l.peers, func(p peer) bool {
		if p.heard() || l.peerSeen {
			return !p.done
		}
		return !p.done && l.answered && !l.searchIsOver(s.Now)
	})
}
