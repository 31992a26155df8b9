package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
)

// This file says when a leg sends a Sync, and to whom.

// The intervals at which a home asks another home.
const (
	retryFirst = 300 * time.Millisecond // for a change that is not acknowledged; doubles with each try
	retryLast  = 4 * time.Second        // the longest such interval, while the call depends on an answer
	askMissing = 10 * time.Second       // while the other device is missing; its new home may lack the leg
	askAbsent  = 5 * time.Minute        // while only its media keeps its seat; see searchInterval
	// askIdle is for all other legs that do not rest, because the other home may be gone although its node is not. The
	// home of the user who has entered later waits silentAfter longer, so that usually only one of the two asks.
	askIdle = 30 * time.Second
)

// inform sends the leg to the other homes where that is due. last is set if the leg is being removed.
func (l *leg) inform(s *Step, last bool) {
	if l.delayed() && !last {
		return
	}
	for i := range l.peers {
		p := &l.peers[i]
		p.replyDue = p.replyDue || s.reached(p.ackAt)
		asks := s.reached(l.askAt(s, p)) && !l.defersQuestion(s, p)
		hasNews := p.sendNow && l.concerns(s, p)
		if asks && !hasNews && !p.replyDue {
			asks = !p.skipsRepeat(s)
		}
		if asks || hasNews || p.replyDue {
			hasAsked := p.ackComing && !p.sendNow // the Syncs of the two homes have crossed
			bothEnded := l.stage.over() && p.done // such a Sync is not repeated; see askAt
			needsAck := !p.acked && !l.former(p) && !hasAsked && !bothEnded
			wantsReply := asks || needsAck || l.mustTellInviter(s.Now, p)
			l.sendSync(s, p, wantsReply && !last)
		}
		l.inquire(s, p)
	}
}

// former reports whether an entry is a user who has no seat, and has no part in the end of this leg either.
func (l *leg) former(p *peer) bool { return !p.seatKept() && !p.sharesEnd && l.may(standing.Describe) }

// concerns reports whether the home of another user needs this leg's changes.
func (l *leg) concerns(s *Step, p *peer) bool {
	switch {
	case !l.former(p):
		return true
	case !p.heard():
		return false
	case p.hasEnded && p.known().event.Grade == Estimate: // its home waits for a chance to correct that
		return s.Now < p.goneAt.Add(s.Config.Linger)
	case l.mustTellInviter(s.Now, p):
		return true
	case s.Now >= p.goneAt.Add(vacancy):
		return false
	}
	// The user may not know of a removal yet, or its home may be about to report the end of the call, too.
	return !p.hasEnded || l.finale.event.Grade != NotEmitted
}

// askAt returns when to ask the home of another seat; 0: never.
func (l *leg) askAt(s *Step, p *peer) Time {
	switch {
	case l.mustTellInviter(s.Now, p):
		return max(p.sentAt, l.finale.at).Add(time.Second)
	case l.former(p):
		return l.askFormerAt(p)
	case p.done, l.mayBeForged(p): // such a leg is sent only when it changes
		return 0
	case p.askedAt != 0, !p.acked:
		return l.retryAt(s, p)
	}
	last := max(p.sentAt, p.heardAt)
	if p.missingSince(s.Now) != 0 {
		at := max(last, p.nodeLostAt).Add(l.searchInterval(s, p))
		if lost := l.seatLostAt(s, p); lost > s.Now { // a last try before the seat is lost
			at = min(at, max(lost.Add(-retryLast), last.Add(time.Second)))
		}
		return at
	}
	at := max(last, l.rest.interruptedAt).Add(l.rest.askInterval())
	if l.before(p) {
		return at
	}
	return at.Add(silentAfter)
}

// searchInterval returns the time between two questions for a missing device. Its next home announces itself, so they
// are needed only if that home lacks the leg. Even then the earlier home tells this home, unless it was lost. If both
// devices return at once, each new home may reach only the other's earlier home, so a new home asks for longer.
func (l *leg) searchInterval(s *Step, p *peer) time.Duration {
	homeWaits := p.awayAt != 0 && p.nodeLostAt == 0
	if homeWaits && p.heardAt > max(p.awayAt, l.link.reportedAt).Add(s.Config.Grace) {
		return askAbsent
	}
	return askMissing
}

// promptSearch is called when this leg's device has left for another node. After a long absence of a device, the
// other homes rarely ask for it. The device's new home may not find them either, because it may know only their earlier
// homes. So this home asks the other homes for a reply, and the directory forwards each reply to the new home.
func (l *leg) promptSearch(s *Step) {
	if !s.reached(after(l.link.awayAt, s.Config.Grace)) {
		return
	}
	for i := range l.peers {
		if p := &l.peers[i]; p.inCall() && p.heard() {
			l.sendSync(s, p, true)
		}
	}
}

// mayBeForged reports whether nothing shows that this leg has a call with another one.
func (l *leg) mayBeForged(p *peer) bool {
	if l.trust.permission == undecided {
		return !p.heard() && l.stage != joining
	}
	return l.trust.permission == denied
}

// retryAt returns when to repeat a Sync that has no answer.
func (l *leg) retryAt(s *Step, p *peer) Time {
	endedLongAgo := s.reached(after(l.finale.at, s.Config.Grace))
	urgent := p.certainty == seen && !endedLongAgo
	limit := askIdle
	if urgent || l.stage == joining {
		limit = retryLast
	}
	return p.sentAt.Add(min(retryFirst<<min(max(p.tries-1, 0), 10), limit))
}

// askFormerAt is askAt for a user without a seat. A lost user is asked for as long as its ticket may be valid, so that
// two parts of a call find each other after a partition. The home of a removed user gets a few Syncs.
func (l *leg) askFormerAt(p *peer) Time {
	last := max(p.sentAt, p.goneAt)
	unaware := p.status >= ticket.Left && p.heard() && !p.hasEnded
	switch {
	case p.status == ticket.Lost && l.stage.seated() && p.sentAt < p.goneAt.Add(OrderTime):
		return last.Add(askIdle)
	case unaware && p.sentAt < p.goneAt.Add(settleTime):
		return last.Add(time.Second)
	}
	return 0
}

// sendSync sends the leg to the last known home of another device. It also sends it through the directory if the device
// may have another home.
func (l *leg) sendSync(s *Step, p *peer, wantReply bool) {
	e := l.syncTo(s, p, p.address(), l.rosterFormFor(s, p))
	e.Sync.WantReply = wantReply
	e.Sync.LeaseTerm = l.grantLease(s, p)
	direct := s.View.Members.Has(p.node)
	if direct {
		s.send(e)
	}
	if p.needsLookup(s) {
		search := lookup(s.View, *e)
		if p.Details != nil { // the seat may have moved to another device
			search.To.Device.Name = ""
		}
		s.send(search)
	}
	p.sendNow, p.replyDue = false, false
	p.ackAt = 0
	l.rest.newFigures = false
	if wantReply {
		p.askedAt, p.sentAt = mono.Earliest(p.askedAt, s.Now), s.Now
		p.tries++
		l.rest.noteQuestion()
		p.ackComing = direct && p.heard()
	}
}

// needsLookup reports whether the device may have another home than the last known one.
func (p *peer) needsLookup(s *Step) bool {
	return !s.View.Members.Has(p.node) || p.tries > 1 || p.awayAt != 0
}

// reply sends the leg to the sender of an envelope, which need not be the home that has p's seat.
func (l *leg) reply(s *Step, p *peer, e *Envelope) { s.send(l.syncTo(s, p, e.From, wholeRoster)) }

// syncTo returns an envelope with the state of the leg for the home of another seat. A call of two ignores form. The
// envelope and its Sync are one allocation.
func (l *leg) syncTo(s *Step, p *peer, to facts.Address, form rosterForm) *Envelope {
	both := &struct {
		envelope Envelope
		sync     Sync
	}{envelope: Envelope{From: l.home.address(s), To: to}}
	l.fillSync(&both.sync, s.Now, p, form)
	both.envelope.Sync = &both.sync
	return &both.envelope
}

// fillSync writes the state of the leg into m.
func (l *leg) fillSync(m *Sync, now Time, p *peer, form rosterForm) {
	l.withholdsAck = false // each Sync has the acknowledgement
	*m = Sync{
		ID: l.callID(), Side: l.side, Version: l.version, Seen: p.version, Permitted: l.trust.permission == permitted,
		Own: l.ownSeat(now), Yours: p.describe(now), Limit: l.limit,
		End: l.finale.end, Done: l.stage == ended, Follows: l.finale.origin == endedByPeer, Event: l.finale.event,
	}
	m.Doubted = l.link.doubtedSince != 0
	m.Away = l.deviceAbsent()
	m.NoOrders = l.link.orders == ordersNone && !m.Doubted
	if !l.may(standing.Describe) { // the device may have made up the leg, and has chosen the receiver
		m.Permitted = false
	}
	switch {
	case l.stage == joining:
		m.Replaces = l.link.replaces
	case !l.may(standing.Describe):
		m.Replaces = l.own.LegID
	case l.group != nil:
		m.Group = l.groupSync(now, p, form)
	case l.own.answered():
		m.Observations = l.shareLog(now)
	}
	if l.group == nil {
		m.Identity, m.TagAskedAgain = l.identity, l.trust.tagAskedAgain
		m.Direction = l.direction
	}
	if l.own.Vacated != 0 {
		m.VacantFor = now.Sub(l.own.vacatedAt)
	}
	if l.link.awayAt != 0 {
		m.AwayFor = now.Sub(l.link.awayAt)
	}
}
