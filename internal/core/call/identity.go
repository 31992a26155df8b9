package call

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// The id of an invitation comes from a key that its sender chooses, so two calls can have the same id. Their serials
// tell them apart in events and records. A serial is the wall clock of a node. The callee's home assigns it when its
// device rings, and the host's home when an open call begins. Syncs and tickets pass it on.
//
// A call can get two serials while it begins, because its callee or its host has changed nodes. Its legs then agree on
// one of them. Any other legs with different serials ignore each other, so that an old ticket cannot disturb a new call.

const (
	// openingTime is how far apart the serials of one open call can be, because its host sends through several nodes.
	openingTime = 4 * time.Minute
	// resumingTime replaces openingTime if the host has brought a ringing invitation to a new home. An odd serial
	// marks that case.
	resumingTime = openingTime + 2*invitation.MaxTimer
)

// newSerial returns the serial for a call that begins now. It is 0 while a member would report the call without it.
func newSerial(s *Step) uint64 {
	if s.View.LacksSerials {
		return 0
	}
	return s.WallClock
}

// openSerial returns the serial for an open call that a send begins at this home.
func openSerial(s *Step, send *protocol.Call) uint64 {
	serial := newSerial(s) &^ 1
	if serial != 0 && send.Resumed != nil {
		serial++
	}
	return serial
}

// noteInvitation applies the invitation to a leg of a call of two, as soon as the home has it. After a change of nodes
// that can be later than the leg. A callee's leg then gives the call its serial, unless it has paired elsewhere.
func (l *leg) noteInvitation(s *Step, pairedElsewhere bool) {
	if l.trust.hasInvitation {
		return
	}
	channelID, ok := s.Home.ChannelOf(l.id, l.side, l.link.peer)
	if !ok {
		return
	}
	l.trust.hasInvitation, l.identity.ChannelID = true, channelID
	l.takeInvitationTag(s)
	l.takeDirection(s, s.Home.DirectionOf(l.id, l.side))
	_, l.trust.directionAskedAgain = s.Home.TagOf(l.id, l.side, l.link.peer)
	l.trust.cameLate = s.Home.Acceptance(l.id) != home.NotAccepted
	if l.side == invitation.Callee && !pairedElsewhere {
		l.adoptSerial(newSerial(s))
	}
}

// hasOtherSerial reports whether a Sync is from another call with this leg's id. A rebuilt call has its serial only from
// a device, so it is still compared with the proven call.
func (l *leg) hasOtherSerial(in *Sync) bool {
	other := in.Identity.Serial
	if in.Group != nil {
		other = in.Group.Serial
	}
	switch {
	case !l.differsFrom(other), l.meetsOtherVersion(in):
		return false
	case in.Group != nil, l.group != nil:
		return true
	case in.Yours.LegID == 0: // the sender has not heard this leg yet
		return other < l.serial()
	}
	return in.Yours.LegID != l.own.LegID
}

// differsFrom reports whether this leg's call and another one with its id both have serials, and not the same ones.
func (l *leg) differsFrom(other uint64) bool {
	own := l.serial()
	switch {
	case own == 0, other == 0:
		return false
	case l.charter().Open():
		later, allowed := max(own, other), openingTime
		if later%2 == 1 {
			allowed = resumingTime
		}
		return later-min(own, other) > uint64(allowed.Milliseconds())
	}
	return own != other
}

// learnIdentity applies what a Sync from the other side of a call of two says. Each device of the callee rings with a
// serial of its own, so the caller's leg takes a serial only when it has chosen the device.
func (l *leg) learnIdentity(p *peer, in *Sync) {
	p.serial = max(p.serial, in.Identity.Serial)
	if p.certainty != candidate {
		l.adoptSerial(p.serial)
	}
	if l.serial() == 0 && in.Own.answered() {
		l.adoptSerial(l.link.recalledSerial)
	}
	l.learnTag(in)
	if !l.trust.hasInvitation {
		l.identity.ChannelID = cmp.Or(l.identity.ChannelID, in.Identity.ChannelID)
	}
}

// recallSerial notes the serial in a ticket that has expired, or whose key is gone. The leg uses it only if the other
// side's home knows no serial either. The call then keeps the id under which an earlier home may have reported it.
func (l *leg) recallSerial(s *Step, t *ticket.Ticket) {
	if t == nil || l.trust.hasInvitation {
		return
	}
	named := t.Identity.Serial
	if t.Group != nil {
		named = t.Group.Serial
	}
	if isPlausible(s, named) {
		l.link.recalledSerial = named
	}
}

// isPlausible reports whether a node can have given a serial that a device has named. The clocks of nodes can differ.
func isPlausible(s *Step, serial uint64) bool {
	return serial < s.WallClock+uint64(ticketMargin.Milliseconds())
}

// adoptSerial merges another serial into the call's. A call of two keeps the later one, which comes from the callee's
// latest home. An open call keeps the earlier one, because a host repeats its invitations during the call.
func (l *leg) adoptSerial(serial uint64) {
	switch g := l.group; {
	case l.group == nil:
		l.identity.Serial = max(l.identity.Serial, serial)
	case g.Serial == 0:
		g.Serial = serial
	case serial != 0:
		g.Serial = min(g.Serial, serial)
	}
}

func (l *leg) serial() uint64 {
	if l.group != nil {
		return l.group.Serial
	}
	return l.identity.Serial
}

// channelID returns the channel id of the call. It is the device's word only if no home has passed the invitation on.
func (l *leg) channelID() string {
	hasIdentity := l.identity.Serial != 0 && l.link.recalledSerial == 0
	switch {
	case l.group != nil:
		return l.group.ChannelID
	case hasIdentity, l.trust.hasInvitation, l.identity.ChannelID != "":
		return l.identity.ChannelID
	}
	return cmp.Or(l.own.Details, new(Details)).ChannelID
}
