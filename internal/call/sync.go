package call

import (
	"slices"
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

// receive merges a Sync, and reports whether it comes from the other side of this leg.
func (l *leg) receive(s *Step, e *Envelope) bool {
	in, from := e.Sync, e.From.Device
	if from.User != l.peerUser || in.Side == l.side || l.peerDevice != "" && from.Name != l.peerDevice {
		return false
	}
	if in.Gone {
		l.receiveGone(s.Now, from.Name, in.Version.Number)
		return true
	}
	l.matched = true
	if in.Permitted {
		l.permit(true)
	}
	p := l.peerFor(s, from.Name, in)
	switch {
	case p == nil:
	case in.Version.Number < p.version.Number:
		if in.WantReply { // the reply's Seen tells the sender that its device has a later home
			s.send(&Envelope{From: l.home.address(s), To: e.From, Sync: l.sync(s.Now, p)})
		}
	case in.Version.Number == p.version.Number && in.Version.Round < p.version.Round && e.From.Node == p.node:
		p.sendNow = p.sendNow || in.WantReply
	default:
		l.merge(s.Now, p, e)
	}
	return true
}

// peerFor returns the entry for a leg of the other side, which it adds if needed. It returns nil if this leg does not
// pair with that leg.
func (l *leg) peerFor(s *Step, device invitation.Device, in *Sync) *peer {
	taken := func(p peer) bool { return p.legID == in.LegID && p.device != device } // messages name a leg by its id
	if !l.permitted || slices.ContainsFunc(l.peers, taken) {
		return nil
	}
	if l.peerDevice == "" && (l.side == invitation.Callee || l.answered) {
		l.name(s.Now, device)
	}
	i := slices.IndexFunc(l.peers, func(p peer) bool { return p.device == device || p.device == "" })
	if i < 0 && len(l.peers) >= s.Config.MaxPeers {
		i = slices.IndexFunc(l.peers, func(p peer) bool { return p.shown != shownConnected })
		if i < 0 {
			return nil
		}
		l.peers[i] = newPeer(s.Now, device)
	} else if i < 0 {
		i, l.peers = len(l.peers), append(l.peers, newPeer(s.Now, device))
	}
	p := &l.peers[i]
	p.device = device
	if !p.heard() || p.legID == in.LegID {
		return p
	}
	// The app on that device was started again, so it has a later connection. Only an invitation that still rings gets
	// a new leg.
	if in.Version.Number <= p.version.Number || p.answered || l.side == invitation.Callee {
		return nil
	}
	*p = newPeer(s.Now, device)
	return p
}

// merge applies the latest Sync of a leg of the other side.
func (l *leg) merge(now Time, p *peer, e *Envelope) {
	in, own := e.Sync, l.version.Number
	if in.Seen.Number > own && l.awayAt != 0 {
		l.superseded = true
		return
	}
	// Messages to the earlier location were lost. A view makes the device repeat them at once.
	l.viewDue = l.viewDue || p.heard() && in.Version.Number != p.version.Number && l.end == nil
	p.merge(now, e.From.Node, in)
	l.peerSeen = l.peerSeen || l.peerDevice != ""
	if in.Seen.Number == own && in.Seen.Round > l.version.Round { // the device had this leg here before
		l.version.Round = in.Seen.Round
		l.changed()
	}
	p.acked = in.Seen == l.version
	p.sendNow = p.sendNow && !p.acked || in.WantReply
	l.mergeBegin(now, in)
	l.mergeTalk(p)
}

// receiveGone handles the answer that a device of the other side has no leg.
func (l *leg) receiveGone(now Time, device invitation.Device, number uint64) {
	i := slices.IndexFunc(l.peers, func(p peer) bool { return p.device == device })
	if i < 0 || number < l.peers[i].version.Number {
		return
	}
	p := &l.peers[i]
	restarted := p.heard() && facts.Place{Number: number}.Login() != facts.Place{Number: p.version.Number}.Login()
	switch {
	case l.end != nil:
		p.done = true
	case restarted && p.end == nil:
		p.end = &invitation.CallEnd{Reason: invitation.CallLost, By: opposite(l.side), Talk: l.certainTalk(now)}
		p.done = true
	}
}

// inform sends the leg to the homes of the other side where that is due. last is set if the leg is being removed.
func (l *leg) inform(s *Step, last bool) {
	for i := range l.peers {
		p := &l.peers[i]
		at := l.askAt(s, p)
		ask := at != 0 && at <= s.Now
		if p.sendNow || ask {
			l.sendSync(s, p, !last && (ask || !p.acked))
			at = l.askAt(s, p)
		}
		l.wakeAt(at)
	}
}

// askAt returns when to ask the home of a leg of the other side; 0: never.
func (l *leg) askAt(s *Step, p *peer) Time {
	if p.done || !l.permitted { // a leg that may be forged is sent only when it changes
		return 0
	}
	if p.askedAt != 0 || !p.acked {
		limit := askIdle
		if l.peerSeen && (l.end == nil || s.Now < l.endedAt.Add(s.Config.Grace)) {
			limit = retryLast
		}
		return p.sentAt.Add(min(retryFirst<<min(max(p.tries-1, 0), 10), limit))
	}
	last := max(p.sentAt, p.heardAt)
	if p.missingSince(s.Now) != 0 {
		at := last.Add(askMissing)
		if lost := l.peerLostAt(s); l.end == nil && lost > s.Now { // a last try before the call ends
			at = min(at, max(lost.Add(-retryLast), last.Add(time.Second)))
		}
		return at
	}
	if l.side == invitation.Callee {
		return last.Add(askIdle + silentAfter)
	}
	return last.Add(askIdle)
}

// sendSync sends the leg to the last known home of the other device. It also sends it through the directory if the
// device may have another home.
func (l *leg) sendSync(s *Step, p *peer, wantReply bool) {
	e := &Envelope{From: l.home.address(s), To: l.addressOf(p), Sync: l.sync(s.Now, p)}
	e.Sync.WantReply = wantReply
	direct := s.View.Members.Has(p.node)
	if direct {
		s.send(e)
	}
	if !direct || p.tries > 1 || p.awayAt != 0 {
		s.send(lookup(s.View, *e))
	}
	p.sendNow = false
	if wantReply {
		p.askedAt, p.sentAt = invitation.Earliest(p.askedAt, s.Now), s.Now
		p.tries++
	}
}

func (l *leg) addressOf(p *peer) facts.Address {
	return facts.Address{Node: p.node, Device: facts.Device{User: l.peerUser, Name: p.device}}
}

// sync returns the state of the leg for a home of the other side.
func (l *leg) sync(now Time, p *peer) *Sync {
	m := &Sync{
		ID: l.id, Side: l.side, LegID: l.legID, Version: l.version, Seen: p.version,
		Permitted: l.permitted, End: l.end, Done: l.deviceDone, Emitted: l.emitted || p.emitted,
	}
	if l.answered {
		m.Answered, m.Talk, m.Measured = true, now.Sub(l.answeredAt), l.measured
	}
	if l.awayAt != 0 {
		m.Away, m.AwayFor = true, now.Sub(l.awayAt)
	}
	return m
}
