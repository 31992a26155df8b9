package call

import (
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// A call of two has no roster. Its legs find each other by the id of the invitation, while several devices of the
// callee may still ring. This file says which leg has the other seat.

// partner returns the other side of a call of two.
func (l *leg) partner() *peer { return &l.peers[0] }

// forOtherDevice reports whether a Sync belongs to a leg on another device of one of the two users.
func (l *leg) forOtherDevice(e *Envelope) bool {
	in, p := e.Sync, l.partner()
	if l.own.answered() && in.Yours.outranks(&l.own.Occupant) {
		return false
	}
	hasAnswered := l.own.answered() && l.own.Rank == 0
	otherHasSeat := in.Yours.answered() && in.Yours.Device != l.own.Device
	if hasAnswered && otherHasSeat { // the Sync is a search for that device
		return true
	}
	if p.outranks(&in.Own.Occupant) || l.takesOtherSeat(in) {
		return false
	}
	return p.certainty != candidate && e.From.Device.Name != p.Device
}

// takesOtherSeat reports whether a Sync is from a new leg that has joined the call.
func (l *leg) takesOtherSeat(in *Sync) bool {
	return in.Own.outranks(&l.partner().Occupant) && l.own.Details != nil
}

// senderInPair returns the entry for the sender of a Sync, or nil if the Sync needs no merge.
func (l *leg) senderInPair(s *Step, e *Envelope) *peer {
	in, p := e.Sync, l.partner()
	switch {
	case l.own.answered() && in.Yours.outranks(&l.own.Occupant):
		l.outranked(s.Now)
		return nil
	case p.outranks(&in.Own.Occupant):
		l.correct(s, p, e)
		return nil
	case l.takesOtherSeat(in):
		l.reseat(s, p, p.successor(s.Now, &in.Own.Occupant), e)
		p.startInquiries(s.Now)
	}
	l.trust.proof = max(l.trust.proof, matched)
	if in.Permitted {
		l.permit(s.Now, permitted)
	}
	return l.peerFor(s, e.From.Device, in)
}

// pairsWith reports whether this leg may pair with the sender of a Sync. While the host does not say whether a call in
// progress is permitted, its legs pair, so that the call is not lost. They carry no messages then.
func (l *leg) pairsWith(d facts.Device, in *Sync) bool {
	if l.anyPeer(func(p *peer) bool { return p.LegID == in.Own.LegID && p.Device != d.Name }) {
		return false // messages name a leg by its id
	}
	if l.trust.permission == undecided {
		return l.own.answered() && in.Own.answered()
	}
	return l.trust.permission == permitted
}

// peerFor returns the entry for a leg of the other side, which it adds if needed. It returns nil if this leg does not
// pair with that leg.
func (l *leg) peerFor(s *Step, d facts.Device, in *Sync) *peer {
	if !l.pairsWith(d, in) {
		return nil
	}
	onlyOne := l.side == invitation.Callee || l.own.answered()
	if onlyOne && l.partner().certainty == candidate {
		l.choose(s.Now, d.Name)
	}
	p := l.findPeer(func(p *peer) bool { return p.Device == d.Name || p.Device == "" })
	switch {
	case p == nil:
		return l.addCandidate(s, d.User)
	case p.LegID == 0, p.LegID == in.Own.LegID:
		return p
	case in.Version.Number <= p.version.Number, p.answered(), l.side == invitation.Callee:
		return nil
	}
	// The app on that device was started again while the invitation rang.
	next := newPeer(s.Now, d)
	next.certainty = p.certainty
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

// reportPartner applies what the device knows of the other side.
func (l *leg) reportPartner(now Time, r *protocol.Leg) {
	switch p := l.partner(); {
	case p.certainty != candidate:
	case r.PeerDevice != "":
		l.choose(now, r.PeerDevice)
	case r.Answered && p.Device != "": // a faulty device: an answered call must name the other device
		l.choose(now, p.Device)
	}
	if p := l.partner(); r.PeerSeen && p.certainty == chosen {
		p.certainty = seen
	}
}

// choose makes the leg pair with one device of the other side only.
func (l *leg) choose(now Time, device invitation.Device) {
	user := l.partner().user
	l.link.viewDue = l.link.viewDue || len(l.peers) > 1
	l.peers = slices.DeleteFunc(l.peers, func(p peer) bool { return p.Device != device })
	if len(l.peers) == 0 {
		l.peers = append(l.peers, newPeer(now, facts.Device{User: user, Name: device}))
	}
	p := l.partner()
	l.adoptSerial(p.serial)
	p.certainty = chosen
	if p.heard() {
		p.certainty = seen
	}
}
