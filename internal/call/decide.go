package call

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// This file says when a call ends. Each function whose name ends in At returns 0 if its rule does not apply.

const (
	// unsupportedAfter is how long after the answer the other side may take to open its leg.
	unsupportedAfter = 15 * time.Second
	// ownExtraGrace is how much longer than the other side's home a home waits for its own device. The device may have
	// connected to another node. The other side's home would know that, so that home must decide first.
	ownExtraGrace = 15 * time.Second
)

// timeIsUp is the end of a call that has reached its time limit.
var timeIsUp = invitation.CallEnd{Reason: invitation.CallHungUp, TimeLimit: true}

// decide ends a call in which no other seat is held, whose own device is gone, or whose time is up.
func (l *leg) decide(s *Step) {
	switch p := l.partner(); {
	case s.reached(l.aloneAt(s)) && p.end != nil:
		end := *p.end
		if l.trust.permission != permitted {
			end.Text = ""
		}
		l.endCall(s, end, endedByPeer)
	case s.reached(l.limitAt()):
		l.endCall(s, timeIsUp, endedHere)
	case s.reached(l.ownSeatLostAt(s)):
		l.endCall(s, invitation.CallEnd{Reason: cmp.Or(l.own.Vacated, invitation.CallLost), By: l.side}, endedHere)
	case s.reached(l.aloneAt(s)):
		l.endCall(s, invitation.CallEnd{Reason: cmp.Or(p.Vacated, invitation.CallLost), By: opposite(l.side)}, endedHere)
		// The wait for the other side is not part of the call, except while this device had media.
		held := l.own.clock(lastTrace(s.Now, p))
		if p.Vacated == 0 {
			held = max(held, l.own.lastHeard())
		}
		l.own.Held = min(l.own.Held, held)
	}
}

// lastTrace returns since when this home has had no sign of a missing device.
func lastTrace(now Time, p *peer) Time {
	if !p.heard() {
		return p.missingSince(now)
	}
	return p.aliveAt(now)
}

// aloneAt returns when the last of the other seats is left or lost.
func (l *leg) aloneAt(s *Step) (last Time) {
	for i := 0; i < len(l.peers) && l.stage.allows(onCallEnded); i++ {
		p := &l.peers[i]
		at := l.seatLeftAt(p)
		if p.end == nil && l.link.awayAt == 0 && s.informed() {
			at = l.seatLostAt(s, p)
		}
		if at == 0 {
			return 0
		}
		last = max(last, at)
	}
	return last
}

// seatLeftAt returns when the end of another leg counts. If the callee's app was started again while the invitation
// rang, the leg that has ended is not the one that has accepted. So the caller's home waits a moment for a later leg of
// that device.
func (l *leg) seatLeftAt(p *peer) Time {
	switch {
	case p.end == nil || p.standing == candidate:
		return 0
	case l.side == invitation.Callee || p.answered():
		return p.heardAt
	case l.own.answered():
		return max(l.own.answeredAt.Add(settleTime), 1)
	}
	return 0
}

// seatLostAt returns when another seat counts as lost. Before the answer the invitation's timers apply instead.
func (l *leg) seatLostAt(s *Step, p *peer) Time {
	if l.group != nil {
		return l.memberLostAt(s, p)
	}
	since := p.missingSince(s.Now)
	if since == 0 || p.standing != seen || !l.stage.seated() {
		return 0
	}
	at, longest := since.Add(s.Config.Grace), since.Add(s.Config.MaxAbsence)
	switch stoppedAt := l.own.answeredAt.Add(l.own.Heard); {
	case p.Vacated != 0:
		at = p.vacatedAt.Add(vacancy)
	case p.heard() && p.Media == invitation.MediaUnreported, l.trust.permission == denied:
	case l.own.Media == invitation.MediaConnected:
		at = longest
	case l.own.Media == invitation.MediaStopped && stoppedAt > lastTrace(s.Now, p):
		at = min(stoppedAt.Add(s.Config.Grace), longest)
	}
	return max(at, l.link.reportedAt.Add(settleTime), l.home.holdUntil, p.keptUntil)
}

// ownSeatLostAt returns when this home gives up its own device.
func (l *leg) ownSeatLostAt(s *Step) Time {
	if l.link.awayAt == 0 || !l.stage.seated() || !s.informed() {
		return 0
	}
	if l.stage == vacant {
		return max(l.own.vacatedAt.Add(vacancy+ownExtraGrace), l.home.holdUntil)
	}
	at, longest := l.link.awayAt.Add(s.Config.Grace), l.link.awayAt.Add(s.Config.MaxAbsence)
	for i := 0; i < len(l.peers) && l.own.Media != invitation.MediaUnreported; i++ {
		hadMedia := l.own.Media == invitation.MediaConnected
		switch p := &l.peers[i]; {
		case p.Media == invitation.MediaConnected && (hadMedia || p.missingSince(s.Now) == 0), !p.heard() && hadMedia:
			at = longest
		case p.Media == invitation.MediaStopped:
			at = min(max(at, p.answeredAt.Add(p.Heard+s.Config.Grace)), longest)
		}
	}
	return max(at.Add(ownExtraGrace), l.home.holdUntil)
}

// limitAt returns when the call reaches its time limit.
func (l *leg) limitAt() Time {
	if l.limit.MaxTalk == 0 || !l.stage.seated() {
		return 0
	}
	return max(l.own.answeredAt.Add(l.maxTalk()), 1)
}

// maxTalk returns the call's time limit on the clock of this seat; 0: it has none.
func (l *leg) maxTalk() time.Duration {
	if l.limit.MaxTalk == 0 {
		return 0
	}
	return max(l.limit.MaxTalk-l.group.offset(l.own.Stay), time.Millisecond)
}

// abandonedAt returns when the leg is dropped without ending the call, because its device has stayed disconnected. A
// device that returns while the invitation rings opens the leg again. The devices of a node that is cut off were sent
// to other nodes.
func (l *leg) abandonedAt(s *Step) Time {
	if l.stage == ringing || l.stage.seated() && s.View.CutOff {
		return after(l.link.awayAt, s.Config.Grace+ownExtraGrace)
	}
	return 0
}

// searchEndsAt returns when the other side of an answered call has had enough time to open its leg.
func (l *leg) searchEndsAt() Time {
	if p := l.partner(); !l.own.answered() || p.standing == seen || p.heard() {
		return 0
	}
	return max(l.own.answeredAt.Add(unsupportedAfter), l.link.reportedAt.Add(settleTime))
}

// forgetAt returns when the home stops waiting for a leg that has no call.
func (l *leg) forgetAt(s *Step) Time {
	if l.stage == joining {
		return l.link.openedAt.Add(joinTime)
	}
	return after(l.finale.at, s.Config.Linger)
}

// settled reports whether a leg whose call has ended can be forgotten.
func (l *leg) settled(s *Step) bool {
	switch {
	case s.reached(l.forgetAt(s)):
		return true
	case l.stage != ended || l.owesEvent(s.Now):
		return false
	case !l.own.answered() && l.finale.end.Reason == invitation.CallNotAccepted:
		return true // the other side learns the end from the invitation
	}
	searches := l.own.answered() && !s.reached(l.searchEndsAt())
	return !l.anyPeer(func(p *peer) bool { return !p.done && (p.heard() || p.standing == seen || searches) })
}
