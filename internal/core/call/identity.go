package call

import (
	"cmp"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// The id of an invitation comes from a key that its sender chooses, so two calls can have the same id. Their serials
// tell them apart in events and records. A serial is the wall clock of a node. The callee's home gives it when its
// device rings, and the host's home when an open call begins. Syncs and tickets pass it on.
//
// If two legs meet with different serials, the later one wins. So an old ticket cannot turn a new call into an old one.

// newSerial returns the serial for a call that begins now. It is 0 while a member would report the call without it.
func newSerial(s *Step) uint64 {
	if s.View.LacksSerials {
		return 0
	}
	return s.WallClock
}

// beginIdentity applies the invitation of a new leg. A callee's leg gives the call its serial.
func (l *leg) beginIdentity(s *Step, r *protocol.Leg) {
	l.identity.ChannelID = s.Home.ChannelOf(l.id)
	hasOneElsewhere := r.Answered && r.PeerSeen
	if l.side == invitation.Callee && !hasOneElsewhere && r.Ticket == "" {
		l.identity.Serial = newSerial(s)
	}
}

// learnIdentity applies what a Sync from the other side of a call of two says. Each device of the callee rings with a
// serial of its own, so the caller's leg takes a serial only when it has chosen the device.
func (l *leg) learnIdentity(p *peer, in *Sync) {
	if in.Identity.Serial > max(l.identity.Serial, p.serial) {
		p.serial, l.identity.ChannelID = in.Identity.Serial, in.Identity.ChannelID
	}
	if p.certainty != candidate {
		l.raiseSerial(p.serial)
	}
	if l.serial() == 0 && in.Own.answered() && l.link.recalled != nil {
		l.identity = *l.link.recalled
	}
}

// recallIdentity notes what a ticket says that has expired, or whose key is gone. The leg uses it only if the other
// side's home knows no serial either. The call then keeps the id under which an earlier home may have reported it.
func (l *leg) recallIdentity(s *Step, t *ticket.Ticket) {
	if t == nil {
		return
	}
	named := t.Identity
	if t.Group != nil {
		named.Serial = t.Group.Serial
	}
	if isPast(s, named.Serial) && invitation.ValidText(named.ChannelID, invitation.MaxChannel) {
		l.link.recalled = &named
	}
}

// isPast reports whether a serial that a device has named cannot win against the serial of a later call.
func isPast(s *Step, serial uint64) bool { return serial < s.WallClock }

// raiseSerial applies the serial that another home has for the call.
func (l *leg) raiseSerial(serial uint64) {
	if l.group != nil {
		l.group.Serial = max(l.group.Serial, serial)
	} else {
		l.identity.Serial = max(l.identity.Serial, serial)
	}
}

func (l *leg) serial() uint64 {
	if l.group != nil {
		return l.group.Serial
	}
	return l.identity.Serial
}

// channelID returns the channel id of the call. It is the device's word only if the home has not learned it otherwise.
func (l *leg) channelID() string {
	switch {
	case l.group != nil:
		return l.group.ChannelID
	case l.identity != ticket.Identity{}:
		return l.identity.ChannelID
	}
	return cmp.Or(l.own.Details, new(Details)).ChannelID
}
