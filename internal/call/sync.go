package call

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// The intervals at which a home asks the other side's home.
const (
	retryFirst = 300 * time.Millisecond // for a change that is not acknowledged; doubles with each try
	retryLast  = 4 * time.Second        // the longest such interval, while the call depends on an answer
	askMissing = 10 * time.Second       // while the other device is missing; its new home may lack the leg
	// askIdle is for all other cases, because the other home may be gone although its node is not. The callee's home waits
	// silentAfter longer, so that usually only the caller's home asks.
	askIdle = 30 * time.Second
)

// receive handles a Sync, and reports whether it comes from the other side of this leg.
func (l *leg) receive(s *Step, e *Envelope) bool {
	in, from := e.Sync, e.From.Device
	if l.group != nil || in.Group != nil {
		return l.receiveInGroup(s, e)
	}
	p := l.findPeer(func(p *peer) bool { return p.user == from.User })
	switch {
	case p == nil || in.Side == l.side:
		return false
	case l.stage == moved:
	case l.stage == joining:
		l.receiveAnswer(s, e)
	case in.Replaces != 0:
		l.answerJoin(s, e)
	case in.Gone:
		l.receiveGone(s.Now, from, in.Version.Number)
	case l.own.answered() && in.Yours.outranks(&l.own.Occupant):
		l.outranked(s.Now)
	case l.own.answered() && l.own.Rank == 0 && !in.Older && in.Yours.answered() && in.Yours.Device != l.own.Device:
		return false // the Sync is a search for another device of the user, which has the seat
	case p.outranks(&in.Own.Occupant):
		l.correct(s, p, e)
	case in.Own.outranks(&p.Occupant) && l.own.Details != nil:
		l.reseat(s, p, e)
		l.receiveState(s, e)
	case p.standing != candidate && from.Name != p.Device:
		return false
	default:
		l.receiveState(s, e)
	}
	return true
}

// correct answers an outdated home. The reply tells it that its seat has another leg, or its device a later home.
func (l *leg) correct(s *Step, p *peer, e *Envelope) {
	if e.Sync.WantReply {
		s.send(&Envelope{From: l.home.address(s), To: e.From, Sync: l.sync(s.Now, p)})
	}
}

// receiveState handles a Sync from a device that has the other seat, or may get it.
func (l *leg) receiveState(s *Step, e *Envelope) {
	in := e.Sync
	l.trust.proof = max(l.trust.proof, matched)
	if in.Permitted {
		l.permit(s.Now, permitted)
	}
	switch p := l.peerFor(s, e.From.Device, in); {
	case p == nil:
	case in.Version.Number < p.version.Number:
		l.correct(s, p, e)
	case in.Version.Number == p.version.Number && in.Version.Round < p.version.Round && e.From.Node == p.node,
		in.Version == p.version && in.Older && !p.older: // a copy from which an older directory has removed the seats
		p.sendNow = p.sendNow || in.WantReply
	default:
		l.merge(s, p, e)
	}
}

// peerFor returns the entry for a leg of the other side, which it adds if needed. It returns nil if this leg does not
// pair with that leg. While the host does not say whether a call in progress is permitted, its legs pair, so that the
// call is not lost. They carry no messages then.
func (l *leg) peerFor(s *Step, d facts.Device, in *Sync) *peer {
	pairs := l.trust.permission == permitted || l.trust.permission == undecided && l.own.answered() && in.Own.answered()
	taken := func(p *peer) bool { return p.LegID == in.Own.LegID && p.Device != d.Name } // messages name a leg by its id
	if !pairs || l.anyPeer(taken) {
		return nil
	}
	if l.partner().standing == candidate && (l.side == invitation.Callee || l.own.answered()) {
		l.choose(s.Now, d.Name)
	}
	p := l.findPeer(func(p *peer) bool { return p.user == d.User && (p.Device == d.Name || p.Device == "") })
	switch {
	case p == nil:
		return l.addCandidate(s, d.User)
	case p.LegID == 0 || p.LegID == in.Own.LegID:
		return p
	case in.Version.Number <= p.version.Number || p.answered() || l.side == invitation.Callee:
		return nil
	}
	// The app on that device was started again while the invitation rang.
	next := newPeer(s.Now, d)
	next.standing = p.standing
	*p = next
	return p
}

// addCandidate returns an entry for another device that rings, or nil if there is no room.
func (l *leg) addCandidate(s *Step, user invitation.User) *peer {
	next := newPeer(s.Now, facts.Device{User: user})
	if len(l.peers) < s.Config.MaxPeers {
		l.peers = append(l.peers, next)
		return &l.peers[len(l.peers)-1]
	}
	p := l.findPeer(func(p *peer) bool { return p.shown < shownConnected })
	if p != nil {
		*p = next
	}
	return p
}

// merge applies the latest Sync of a leg of the other side.
func (l *leg) merge(s *Step, p *peer, e *Envelope) {
	in, own := e.Sync, l.version.Number
	if in.Event.Grade > l.finale.event.Grade && p.standing != candidate {
		l.finale.event = in.Event
	}
	seen := in.Seen
	if !in.Older && in.Yours.Device != l.own.Device || in.Yours.Stay != l.own.Stay {
		seen = Version{} // that version is of the leg which had the seat before
	}
	if seen.Number > own && l.link.awayAt != 0 { // a later home of the device has the leg
		l.emit(s)
		l.fire(onDropped)
		return
	}
	relocated := in.Version.Number != p.version.Number && (p.heard() || l.trust.proof != invited) && !l.stage.over()
	// Messages to the earlier location were lost. A view makes the device repeat them at once.
	l.link.viewDue = l.link.viewDue || relocated && p.heard() ||
		l.own.Details != nil && (in.Own.Details == nil) != (p.Details == nil)
	vacated := in.Own.Vacated != 0 && p.Vacated == 0 // the device's next home must learn of the seat
	p.merge(s, e)
	l.mergeOwn(s, &in.Yours)
	if seen.Number == own && seen.Round > l.version.Round { // the device had this leg here before
		l.version.Round = seen.Round
		l.changed()
	}
	l.setLimit(in.Limit)
	p.acked = seen == l.version && (in.Older || !in.Yours.lacks(&l.own.Occupant))
	p.sendNow = p.sendNow && !p.acked || in.WantReply
	if relocated && l.stage.seated() {
		p.startInquiries(s.Now)
	}
	p.sendNow = p.sendNow || vacated
}

// mergeOwn applies what another home remembers of this seat, which this home may know only from its device.
func (l *leg) mergeOwn(s *Step, in *Seat) {
	o := &l.own
	if !o.answered() || !in.answered() || in.Stay != o.Stay {
		return
	}
	learns := in.Source > o.Source
	o.mergeClock(s.Now, in)
	o.Held = min(o.Held, o.clock(s.Now))
	if learns {
		o.atLeast(in.Held, s.Config.Grace)
	}
	if in.LegID == o.LegID {
		o.Rank = max(o.Rank, in.Rank)
	}
}

// receiveGone handles the answer that a device of the other side has no leg.
func (l *leg) receiveGone(now Time, from facts.Device, number uint64) {
	p := l.findPeer(func(p *peer) bool { return p.address().Device == from })
	switch {
	case p == nil || number < p.version.Number:
	case l.stage.over():
		p.done = true
	case p.heard() && p.end == nil && p.Vacated == 0 && !sameLogin(number, p.version.Number):
		p.Held = p.clock(p.aliveAt(now))
		p.end, p.done = &invitation.CallEnd{Reason: invitation.CallLost, By: opposite(l.side), Talk: p.Held}, true
	}
}

// inform sends the leg to the homes of the other side where that is due. last is set if the leg is being removed.
func (l *leg) inform(s *Step, last bool) {
	if l.delayed() && !last {
		return
	}
	for i := range l.peers {
		p := &l.peers[i]
		if ask := s.reached(l.askAt(s, p)); p.sendNow && l.concerns(s, p) || p.replyDue || ask {
			l.sendSync(s, p, !last && (ask || !p.acked && !l.former(p)))
		}
		l.inquire(s, p)
	}
}

// askAt returns when to ask the home of a leg of the other side; 0: never.
func (l *leg) askAt(s *Step, p *peer) Time {
	if l.former(p) {
		return l.askFormerAt(p)
	}
	mayBeForged := l.trust.permission == denied || l.trust.permission == undecided && !p.heard() && l.stage != joining
	if p.done || mayBeForged { // such a leg is sent only when it changes
		return 0
	}
	if p.askedAt != 0 || !p.acked {
		limit := askIdle
		if l.stage == joining || p.standing == seen && !s.reached(after(l.finale.at, s.Config.Grace)) {
			limit = retryLast
		}
		return p.sentAt.Add(min(retryFirst<<min(max(p.tries-1, 0), 10), limit))
	}
	last := max(p.sentAt, p.heardAt)
	if p.missingSince(s.Now) != 0 {
		at := last.Add(askMissing)
		if lost := l.seatLostAt(s, p); lost > s.Now { // a last try before the call ends
			at = min(at, max(lost.Add(-retryLast), last.Add(time.Second)))
		}
		return at
	}
	if l.group == nil && l.side == invitation.Callee || l.group != nil && l.precedes(p) {
		return last.Add(askIdle + silentAfter)
	}
	return last.Add(askIdle)
}

// sendSync sends the leg to the last known home of the other device. It also sends it through the directory if the
// device may have another home.
func (l *leg) sendSync(s *Step, p *peer, wantReply bool) {
	e := &Envelope{From: l.home.address(s), To: p.address(), Sync: l.sync(s.Now, p)}
	e.Sync.WantReply = wantReply
	direct := s.View.Members.Has(p.node)
	if direct {
		s.send(e)
	}
	if !direct || p.tries > 1 || p.awayAt != 0 {
		search := lookup(s.View, *e)
		if p.Details != nil { // the seat may have moved to another device
			search.To.Device.Name = ""
		}
		s.send(search)
	}
	p.sendNow, p.replyDue = false, false
	if wantReply {
		p.askedAt, p.sentAt = invitation.Earliest(p.askedAt, s.Now), s.Now
		p.tries++
	}
}

// sync returns the state of the leg for the home of another seat.
func (l *leg) sync(now Time, p *peer) *Sync {
	m := &Sync{
		ID: l.callID(), Side: l.side, Version: l.version, Seen: p.version, Permitted: l.trust.permission == permitted,
		Own: l.own.describe(now), Yours: p.describe(now), Limit: l.limit,
		End: l.finale.end, Done: l.stage == ended, Follows: l.finale.origin == endedByPeer, Event: l.finale.event,
	}
	m.LegID, m.Answered, m.Talk = m.Own.LegID, m.Own.answered(), m.Own.Talk
	m.Measured, m.Emitted = m.Own.Source == Measured, m.Event.Grade != NotEmitted
	if l.group != nil && !l.group.admitted { // the device may have made up the leg, and has chosen the receiver
		m.Permitted = false
	}
	switch {
	case l.stage == joining:
		m.Replaces = l.link.replaces
	case l.group == nil:
	case l.group.admitted:
		m.Group = &GroupSync{Group: *l.describeGroup(now), Guests: l.ownGuests(now), YourEnd: p.end}
	default:
		m.Replaces = l.own.LegID
	}
	if l.link.awayAt != 0 {
		m.Away, m.AwayFor = true, now.Sub(l.link.awayAt)
	}
	return m
}
