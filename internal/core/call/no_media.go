package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// A call in which nobody can talk has a further time limit, [Config.NoMediaTimeout]. Each home times it by itself from
// the Syncs that it gets anyway, so the rule needs no message, and no timer while any media is connected. The wait
// begins when a home learns that no media is connected. So no device can shorten it with an invented time, and a
// new home waits for the whole timeout again.

// mediaIsGone is the end of a call that has reached that limit.
var mediaIsGone = protocol.CallEnd{Reason: invitation.CallHungUp, NoMedia: true}

// noteNoMedia begins or ends the wait.
func (l *leg) noteNoMedia(s *Step) {
	if s.Config.NoMediaTimeout != 0 && l.nobodyCanTalk(s) {
		l.noMediaSince = mono.Earliest(l.noMediaSince, s.Now)
	} else {
		l.noMediaSince = 0
	}
}

// nobodyCanTalk reports whether all members are connected, have reported that they have no media, and wait for
// nothing.
func (l *leg) nobodyCanTalk(s *Step) bool {
	if l.stage != talking || !l.own.cannotTalk() {
		return false
	}
	here := !l.deviceAbsent() && !l.link.silent(s.Now)
	knowsAll := l.link.doubtedSince == 0 && s.informed() && !l.lacksMembers
	if !here || !knowsAll || l.awaitsGuests(s.Now) || l.anyPeer(l.hasTakenMediaAlong) {
		return false
	}
	keepsAlive := func(p *peer) bool {
		present := p.heard() && p.missingSince(s.Now) == 0 && p.aliveAt(s.Now) == s.Now
		idle := present && p.cannotTalk()
		return p.inCall() && !idle
	}
	return l.anyPeer((*peer).inCall) && !l.anyPeer(keepsAlive)
}

// departureTime is how far apart a member's departure and the resulting stop of another member's media can be.
const departureTime = 5 * time.Second

// hasTakenMediaAlong reports whether the media of all remaining members has stopped when another member left. The SDK
// reports such a stop by itself. An app that reports only the media of its first peer may still talk to the others.
// A seat whose media has never connected proves nothing, because its app may report only the member who has left.
func (l *leg) hasTakenMediaAlong(gone *peer) bool {
	if gone.goneAt == 0 || !gone.answered() || gone.hasTimedOut() {
		return false
	}
	lastSign := min(gone.answeredAt.Add(gone.Held), gone.goneAt) // a lost member keeps its seat for a while
	stoppedThen := func(s *seat) bool {
		at := s.answeredAt.Add(s.Heard)
		return s.hadMedia() && lastSign.Add(-departureTime) <= at && at <= gone.goneAt.Add(departureTime)
	}
	stoppedApart := func(s *seat) bool { return s.hadMedia() && !stoppedThen(s) }
	anySeat := func(f func(*seat) bool) bool {
		return f(&l.own) || l.anyPeer(func(p *peer) bool { return p.inCall() && f(&p.seat) })
	}
	return anySeat(stoppedThen) && !anySeat(stoppedApart)
}

func (p *peer) hasTimedOut() bool { return p.end != nil && p.end.NoMedia }

// cannotTalk reports whether the seat has no media, and its user has not put the call on hold.
func (o *Occupant) cannotTalk() bool { return o.ReportsStop && !o.Hold }

// noMediaAt returns when the wait is over; 0: there is none. It is over at once if the wait of another member's home
// is, so that a group ends as a whole.
func (l *leg) noMediaAt(s *Step) Time {
	if l.noMediaSince == 0 || !l.stage.seated() {
		return 0
	}
	timedOut := func(p *peer) bool { return p.hasTimedOut() && p.goneAt >= l.noMediaSince }
	if l.anyPeer(timedOut) {
		return s.Now
	}
	return l.noMediaSince.Add(s.Config.NoMediaTimeout)
}
