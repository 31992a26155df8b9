package call

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file says when a leg ends, and when its home forgets it. absence.go says when a missing device loses its seat.
// Each function whose name ends in At returns 0 if its rule does not apply.

const (
	// unsupportedAfter is how long after the answer the other side may take to open its leg.
	unsupportedAfter = 15 * time.Second
	// newcomerTime is how long a new member gives way if it turns out that the call was full.
	newcomerTime = 10 * time.Second
)

var (
	// timeIsUp is the end of a call that has reached its time limit.
	timeIsUp = protocol.CallEnd{Reason: invitation.CallHungUp, TimeLimit: true}
	// noRoom is the end for the later of two users who have taken the last seat at the same time.
	noRoom = protocol.CallEnd{Reason: invitation.CallLimitExceeded, Text: string(invitation.CallFull)}
)

// byLimit reports whether the homes have ended a call by their own timers, and not on anybody's request.
func byLimit(end *protocol.CallEnd) bool { return end.TimeLimit || end.NoMedia }

// decide frees the seats that were left or lost. It ends the leg if no other seat is held, if its time is up, or if its
// own device is gone.
func (l *leg) decide(s *Step) {
	l.freeSeats(s)
	if !l.stage.allows(onCallEnded) {
		return
	}
	l.noteWaiting(s.Now)
	l.noteNoMedia(s)
	alone := l.alone(s.Now)
	switch {
	case l.link.orderedEnd != nil:
		l.endCall(s, *l.link.orderedEnd, endedHere)
	case alone && l.last().status >= ticket.Left:
		l.endAfter(s, l.last())
	case s.reached(l.limitAt()):
		l.endCall(s, timeIsUp, endedHere)
	case s.reached(l.noMediaAt(s)):
		l.endCall(s, mediaIsGone, endedHere)
	case l.surplus(s.Now):
		l.endCall(s, noRoom, endedHere)
	case alone:
		l.endWithout(s, l.last())
	case l.cutOff(s):
		l.endCall(s, protocol.CallEnd{Reason: invitation.CallLost, By: l.side}, endedHere)
	case s.reached(l.ownSeatLostAt(s)):
		l.giveUp(s)
	}
}

func (l *leg) freeSeats(s *Step) {
	for i := range l.peers {
		switch p := &l.peers[i]; {
		case s.reached(l.seatLeftAt(p)):
			l.depart(s.Now, p, ticket.Left, nil)
		case s.reached(l.stayEndsAt(p)):
			l.depart(s.Now, p, ticket.Left, new(timeIsUp))
			l.changed()
		case s.reached(l.seatLostAt(s, p)) && !l.mayTalkOn(s, p):
			l.depart(s.Now, p, ticket.Lost, nil)
			p.sendNow = true
		}
	}
}

// depart notes that a user no longer has a seat. end is nil if the home has it already, or does not know it.
func (l *leg) depart(now Time, p *peer, status ticket.Status, end *protocol.CallEnd) {
	if p.seatKept() {
		p.stopClock(now)
		p.goneAt, p.inquireAt = now, 0
		p.sharesEnd = l.stage.over() && p.mayAnswer(status)
	}
	p.status = max(p.status, status)
	p.end = cmp.Or(p.end, end)
}

// mayAnswer reports whether the home of a user who departs with a status can be expected to have the leg.
func (p *peer) mayAnswer(status ticket.Status) bool { return p.hasEnded || status == ticket.Lost }

// seatLeftAt returns when the end of another leg frees its seat. If the callee's app was started again while the
// invitation rang, the leg that has ended is not the one that has accepted. So the caller's home waits a moment for a
// later leg of that device. An end with a text waits for the permission, because a device gets the end only once.
func (l *leg) seatLeftAt(p *peer) Time {
	switch {
	case p.end == nil, p.certainty == candidate, p.status >= ticket.Left:
		return 0
	case l.trust.permission == undecided && hasUsersText(p.end):
		return l.trust.metAt.Add(permissionTime)
	case l.side == invitation.Callee, p.answered():
		return p.heardAt
	case l.own.answered():
		return max(l.own.answeredAt.Add(settleTime), 1)
	}
	return 0
}

// stayEndsAt returns when the limit of another user's stay frees its seat. Usually that user's own home is first, but a
// device can stay away from its home.
func (l *leg) stayEndsAt(p *peer) Time {
	limit := p.known().maxStay
	if limit == 0 || !p.inCall() || !l.stage.seated() {
		return 0
	}
	return max(p.answeredAt.Add(limit+eventDelay), 1)
}

// alone reports whether nobody else is in the call or about to enter it.
func (l *leg) alone(now Time) bool {
	return !l.anyPeer((*peer).seatKept) && !l.awaitsGuests(now) && now >= l.looksForOthersUntil()
}

// othersGoOn reports whether the call can continue without this leg's user, because two others are in it or on their
// way. Once the call has gone on, one connected member is enough: this home no longer learns who rings or enters.
func (l *leg) othersGoOn(now Time) bool {
	mayGoOn := func(p *peer) bool { return p.connected(now) || l.mayWaitElsewhere(p) }
	if l.finale.wentOn && l.anyPeer(mayGoOn) {
		return true
	}
	users := l.countPeers((*peer).inCall)
	var guest invitation.User
	l.eachAwaited(now, func(a awaited) {
		p := l.member(a.user)
		entered := p != nil && p.inCall()
		if !entered && a.user != guest { // two members may wait for the same guest
			guest = a.user
			users++
		}
	})
	return users > 1
}

// mayWaitElsewhere reports whether a member was waiting for a guest when its node was lost. The member's next home
// goes on waiting, but does not tell the home of a user who has left.
func (l *leg) mayWaitElsewhere(p *peer) bool {
	awaits := func(a awaited) bool { return !l.hasArrived(a) }
	return p.inCall() && p.nodeLostAt != 0 && slices.ContainsFunc(p.known().guests, awaits)
}

// noteWentOn notes that the call goes on after this leg has ended.
func (l *leg) noteWentOn(now Time) {
	knowsEnd := func(p *peer) bool { return p.connected(now) && p.acked }
	if l.anyPeer(knowsEnd) && l.othersGoOn(now) {
		l.finale.wentOn = true
	}
}

// callOver reports whether this leg has ended, and the whole call has ended with it or since.
func (l *leg) callOver(now Time) bool {
	// A guest may have entered while this node was paused or cut off.
	outdated := l.link.doubtedSince != 0 && l.finale.mayGoOn && l.anyPeer((*peer).inCall)
	return l.stage.over() && !outdated && !l.lacksMembers && !l.othersGoOn(now)
}

// last returns another seat that is still held, or else the one that was freed last. Of seats that were freed together
// it prefers one whose end is known. In a call of two the result is the other side. If the call has never had another
// user, the result is the shared value `nobody`, which must not be changed.
func (l *leg) last() *peer {
	last := &nobody
	for i := range l.peers {
		p := &l.peers[i]
		if p.seatKept() {
			return p
		}
		together := p.goneAt != 0 && p.goneAt == last.goneAt
		if p.goneAt > last.goneAt || together && p.endKnownBetter(last) {
			last = p
		}
	}
	return last
}

// endKnownBetter reports whether this home knows more about the end of a seat than about the end of another seat.
func (p *peer) endKnownBetter(other *peer) bool {
	if p.hasEnded != other.hasEnded {
		return p.hasEnded
	}
	return p.end != nil && other.end == nil
}

// nobody stands for the other side of a call whose guests have never arrived.
var nobody = peer{status: ticket.Lost, certainty: seen, done: true}

// endAfter ends the leg in the way in which the last other user has left.
func (l *leg) endAfter(s *Step, p *peer) {
	end := l.departure(p)
	if l.trust.permission != permitted && hasUsersText(&end) {
		end.Text = ""
	}
	justAdded := l.own.Stay != 0 && l.own.clock(s.Now) < newcomerTime
	wasUnseen := justAdded || l.link.cameBack && len(l.peers) > 1
	if wasUnseen && end.Reason == invitation.CallHungUp && end.By == l.side { // a third user has ended that leg's call
		end.By = opposite(l.side)
	}
	from := endedHere // the back end's order has come here, or a third home has passed on the end
	if p.hasEnded {
		from = endedByPeer
	}
	l.finale.alone = true
	l.endCall(s, end, from)
}

// endWithout ends the leg because the last other user is lost.
func (l *leg) endWithout(s *Step, p *peer) {
	l.finale.alone = true
	l.endCall(s, l.departure(p), endedHere)
	l.finale.desertedAt = l.aloneSince(s.Now, p, p.lastTrace(s.Now))
}

// aloneSince returns since when this leg's user has been alone, if the last other user has been missing since a moment.
// A further user may have left while that user was missing.
func (l *leg) aloneSince(now Time, last *peer, missing Time) Time {
	at := max(missing, 1)
	for i := range l.peers {
		if o := &l.peers[i]; o != last && o.answered() {
			at = max(at, o.aliveAt(now))
		}
	}
	return at
}

// departure returns how another user has left.
func (l *leg) departure(p *peer) protocol.CallEnd {
	switch {
	case p.end != nil:
		return *p.end
	case p.status == ticket.Lost:
		return protocol.CallEnd{Reason: cmp.Or(p.Vacated, invitation.CallLost), By: opposite(l.side)}
	case p.status == ticket.Removed:
		return protocol.CallEnd{Reason: invitation.CallHungUp}
	}
	return protocol.CallEnd{Reason: invitation.CallHungUp, By: opposite(l.side)}
}

// surplus reports whether the leg has just entered a call that was full without it.
func (l *leg) surplus(now Time) bool {
	if len(l.peers) < invitation.MaxMembers || !l.stage.seated() || l.own.clock(now) >= newcomerTime {
		return false
	}
	return l.countPeers(func(p *peer) bool { return p.seatKept() && !l.before(p) }) >= invitation.MaxMembers
}

// giveUp ends a leg whose device is gone. If the others can go on, their homes are not told, because an end is final
// and the device may have a newer home. If their devices are missing, too, this home reports that its own user is lost.
// It reports the other users and the end of the call only when no two of them can return.
func (l *leg) giveUp(s *Step) {
	end := protocol.CallEnd{Reason: cmp.Or(l.own.Vacated, invitation.CallLost), By: l.side}
	if !l.othersGoOn(s.Now) || !l.anyPeer((*peer).seatKept) {
		l.endCall(s, end, endedHere)
		return
	}
	if !l.anyConnected(s.Now) {
		othersLost := s.Now >= l.othersMayReturnUntil(s)
		for i := range l.peers {
			if p := &l.peers[i]; p.seatKept() && othersLost {
				l.depart(s.Now, p, ticket.Lost, nil)
			}
		}
		l.endCall(s, end, endedHere)
	}
	l.emit(s)
	l.fire(onDropped)
}

// limitAt returns when the seat reaches its time limit.
func (l *leg) limitAt() Time {
	if l.maxTalk() == 0 || !l.stage.seated() {
		return 0
	}
	return max(l.own.answeredAt.Add(l.maxTalk()), 1)
}

// maxTalk returns the time limit on the clock of this seat; 0: it has none. That is the limit of the call or of the
// stay, whichever comes first.
func (l *leg) maxTalk() time.Duration {
	var ofCall time.Duration
	if l.limit.MaxTalk != 0 {
		ofCall = max(l.limit.MaxTalk-l.group.offset(l.own.Stay), time.Millisecond)
	}
	return shorterLimit(ofCall, l.ownLedger().maxStay)
}

// shorterLimit returns the shorter of two limits. 0 is no limit.
func shorterLimit(a, b time.Duration) time.Duration {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}

// searchEndsAt returns when the other side of an answered call has had enough time to open its leg.
func (l *leg) searchEndsAt() Time {
	unfound := func(p *peer) bool { return p.certainty != seen && !p.heard() }
	if !l.own.answered() || !l.anyPeer(unfound) {
		return 0
	}
	return max(l.own.answeredAt.Add(unsupportedAfter), l.link.reportedAt.Add(settleTime))
}

// forgetAt returns when the home stops waiting for a leg that has no call.
func (l *leg) forgetAt(s *Step) Time {
	if l.stage == joining {
		return l.link.openedAt.Add(joinTime)
	}
	if l.outlivesHomes() {
		return l.finale.at.Add(s.Config.Linger + s.Config.MaxAbsence)
	}
	return max(after(l.finale.at, s.Config.Linger), after(l.withholdsEndUntil(), settleTime))
}

// awaitsLostUntil returns until when a leg that has ended waits for the users who were lost before. Their devices may
// still come back, and must then learn that the call is over.
func (l *leg) awaitsLostUntil(s *Step) (until Time) {
	for i := range l.peers {
		if p := &l.peers[i]; p.status == ticket.Lost && l.former(p) {
			until = max(until, p.goneAt.Add(s.Config.Linger))
		}
	}
	return until
}

// mayCorrectLater reports whether the return of a missing device would lengthen an estimate for this leg's user.
func (l *leg) mayCorrectLater(now Time) bool {
	if slices.ContainsFunc(l.estimates(), func(e estimate) bool { return l.measure(now, e.stayKey()).AwaitsReturn }) {
		return true
	}
	return l.ownEvent().Grade == Estimate && l.measure(now, l.stayKey()).AwaitsReturn
}

// settled reports whether a leg that has ended can be forgotten.
func (l *leg) settled(s *Step) bool {
	switch {
	case s.reached(l.forgetAt(s)):
		return true
	case l.stage != ended, l.owesEvents(s.Now), len(l.ownGuests(s.Now)) > 0, l.awaitsCancel(s.Now):
		return false
	case !l.own.answered() && l.finale.end.Reason == invitation.CallNotAccepted:
		return true // the other side learns the end from the invitation
	case l.awaitsOutcome(), s.Now < l.mayArriveUntil(), l.awaitsRings(), s.Now < l.withholdsEndUntil():
		return false
	case s.Now < l.awaitsSeekersUntil(), l.anyPeer(func(p *peer) bool { return l.mustTellInviter(s.Now, p) }):
		return false
	case l.guessed() && l.home.probe.running(): // the home owes the event if the device is still here
		return false
	case l.othersGoOn(s.Now) && l.anyConnected(s.Now): // the connected members tell the missing ones
		unaware := func(p *peer) bool { return p.connected(s.Now) && !p.acked }
		return !l.anyPeer(unaware) && !l.mayCorrectLater(s.Now)
	case l.othersGoOn(s.Now) && l.awaitsGuests(s.Now), s.Now < l.awaitsLostUntil(s):
		return false
	}
	searches := l.own.answered() && !s.reached(l.searchEndsAt())
	return !l.anyPeer(func(p *peer) bool {
		hasLeg := p.heard() || p.certainty == seen || searches
		return hasLeg && !p.done && !l.former(p)
	})
}
