package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// A leg sends its Syncs to the members whom it knows. All of them may have left, and the host of an open call may know
// nobody after a change of nodes. So this file introduces the leg to further users who may have a seat:
//
//   - A guest contacts the members in the last listing that its device was shown.
//   - A seat that no member has seen asks for the call's claim. In an open call it also contacts the other invited
//     users, and the host contacts the callee whose answer its device has reported.
//   - A leg contacts the newer members in a claim, and waits for them (claim_news.go).
//
// The leg sends those users an ordinary Sync. Only a home that has a leg in the same call merges it, and answers.

// looksForOthersUntil returns until when a leg of a group is not alone, although it knows no other seat. If it has
// heard nobody, its guests may be looking for it, and its device may still repeat its invitations.
func (l *leg) looksForOthersUntil() Time {
	if l.group == nil || l.may(standing.EndAlone) || l.anyPeer((*peer).heard) {
		return l.awaitsNewsUntil()
	}
	return l.link.reportedAt.Add(arrivalTime)
}

// searchAt returns when a seat that no member has seen searches again; 0: never. The intervals double.
func (l *leg) searchAt() Time {
	hasSeat := l.may(standing.Describe) && l.own.answered()
	if !hasSeat || l.may(standing.WaitToBeFound) || l.anyPeer((*peer).heard) {
		return 0
	}
	since := max(l.link.reportedAt, l.own.answeredAt)
	last := max(l.group.searchedAt, since)
	if last.Sub(since) >= arrivalTime {
		return 0
	}
	return last.Add(min(max(last.Sub(since), retryFirst), retryLast))
}

// search looks for members whom the leg does not know, if that is due.
func (l *leg) search(s *Step) {
	if !s.reached(l.searchAt()) {
		return
	}
	l.group.searchedAt = s.Now
	l.askForClaim(s)
	if !l.group.Open() {
		return
	}
	for i := range l.peers {
		if p := &l.peers[i]; p.status == ticket.Invited {
			l.contact(s, p.user)
		}
	}
	if answerer := l.link.peer; answerer.Valid() && answerer != l.user() && l.member(answerer) == nil {
		l.contact(s, answerer)
	}
}

// contact sends the leg to all devices of a user. It makes no entry, because an entry would let that user join.
func (l *leg) contact(s *Step, user invitation.User) {
	e := l.syncTo(s, &nobody, facts.Address{Device: facts.Device{User: user}}, wholeRoster)
	e.Sync.WantReply = true
	s.send(lookup(s.View, *e))
}

// isNewcomer reports whether a roster's entry has a seat for another user of which this leg does not know.
func (l *leg) isNewcomer(m *ticket.Member) bool {
	if m.Status != ticket.Seated || m.User == l.user() {
		return false
	}
	p := l.member(m.User)
	return p == nil || !p.seatKept()
}

// contactNewcomers sends the leg to the members of a roster whose seats it does not know. The call waits for them for
// the given time, unless this leg knows that those stays are over.
func (l *leg) contactNewcomers(s *Step, known *ticket.Group, wait time.Duration) {
	for i := range known.Members {
		m := &known.Members[i]
		if !l.isNewcomer(m) {
			continue
		}
		l.contact(s, m.User)
		if p := l.entryFor(s.Now, m.User); p != nil && p.supersededBy(m) && wait > 0 {
			p.joinsUntil = s.Now.Add(wait)
			l.changed()
		}
	}
}

// contactBriefed sends a new guest's leg to the members who have entered the call since its invitation was sent.
func (l *leg) contactBriefed(s *Step) {
	known := l.group.briefing
	if known == nil || !l.stage.seated() {
		return
	}
	l.group.briefing = nil
	if l.group.Same(&known.Charter) {
		l.contactNewcomers(s, known, 0)
	}
}

// awaitsSeekersUntil returns until when the home keeps an ended leg for the guests who are looking for it; 0: it does
// not. A guest repeats its Sync at least every retryLast.
func (l *leg) awaitsSeekersUntil() Time {
	if l.may(standing.ForgetEarly) {
		return 0
	}
	return l.link.openedAt.Add(settleTime)
}
