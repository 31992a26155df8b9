package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
)

// Some news reaches all members of a group from one source, such as a ring of the agent or a removal. If each member
// passed it on to each other member, the Syncs would grow with the square of the seats. This file says who does so.

// leastRenewal is the smallest change of the wait for a guest that a home announces. The agent renews a ring at each
// change of its state, which can happen several times within a second.
const leastRenewal = time.Second

// changedFor is like changed, but only some of the other homes need the change now.
func (l *leg) changedFor(needs func(*peer) bool) {
	l.version.Round++
	for i := range l.peers {
		if p := &l.peers[i]; needs(p) {
			p.acked, p.sendNow = false, true
		}
	}
}

// announceGuest tells the other homes of a new guest or of a longer wait, if that is this leg's job.
func (l *leg) announceGuest(now Time, g *guest) {
	toldAlready := g.announcedUntil != 0 && g.until.Sub(g.announcedUntil).Abs() < leastRenewal
	if l.speaksFor(now, g) && !toldAlready && !l.hasArrived(g.awaited) {
		g.announcedUntil = g.until
		l.changed()
	}
}

// retractGuest tells the other homes that a ring has ended. A leg that does not speak for the guest tells only the
// homes to which it has named guests, because those would go on waiting.
func (l *leg) retractGuest(now Time, g *guest) {
	if l.speaksFor(now, g) || !l.stage.seated() {
		l.changed()
		return
	}
	l.changedFor(func(p *peer) bool { return now < after(p.namedGuestsUntil, settleTime) })
}

// noteNamedGuests notes for how long the guests in a Sync make its receiver wait.
func (p *peer) noteNamedGuests(now Time, guests []Guest) {
	if p.membership == nil { // the receiver has no entry
		return
	}
	for _, g := range guests {
		p.namedGuestsUntil = max(p.namedGuestsUntil, now.Add(g.For))
	}
}

// learnRemoval applies a removal that another home has passed on. That home tells all members, and so does the home of
// a removed member who is connected. So this home tells only the removed member, unless there is no such second source.
func (l *leg) learnRemoval(now Time, p *peer, wasConnected bool) {
	if !wasConnected || !l.stage.seated() {
		l.remove(now, p, nil)
		return
	}
	l.depart(now, p, ticket.Removed, nil)
	p.acked, p.sendNow = false, true
	l.group.passOnUntil = now.Add(wordTime)
}

// passOnRemoval tells all members of a recent removal if the node of any user was recently lost. The two sources may
// have been lost before they have reached everybody. Later the routine Syncs have spread the removal.
func (l *leg) passOnRemoval(now Time) {
	if now >= l.group.passOnUntil {
		return
	}
	if l.anyPeer(func(p *peer) bool { return now < after(p.nodeLostAt, wordTime) }) {
		l.group.passOnUntil = 0
		l.changed()
	}
}
