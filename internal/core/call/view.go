package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// switchViews is the shortest interval between views that only change the other side's switches. Views are never
// dropped, so a flood of them would close the connection of a device that reads slowly.
const switchViews = 250 * time.Millisecond

// switches is the part of a view that another user can change at will.
type switches struct {
	hold   bool
	inputs invitation.Inputs
}

// switches returns what the other devices see. A vacant seat only keeps its hold for the next leg.
func (o *Occupant) switches() switches { return switches{o.Hold && o.Vacated == 0, o.Inputs} }

// shown is how another seat appears in the device's view.
type shown uint8

const (
	notShown shown = iota
	shownUnsupported
	shownAway
	shownConnected
)

// toShow returns how another seat appears in a view now.
func (l *leg) toShow(s *Step, p *peer) shown {
	missing := p.missingSince(s.Now) != 0
	wasSeen := p.certainty == seen
	switch {
	case s.reached(l.searchEndsAt()):
		return shownUnsupported
	case !wasSeen && p.end != nil, !wasSeen && !p.heard(), !p.heard() && !missing:
		return notShown
	case missing || p.end != nil || l.trust.permission != permitted:
		return shownAway
	}
	return shownConnected
}

// switchViewAt returns when the device may get a view with changed switches; 0: none have changed.
func (l *leg) switchViewAt() Time {
	if l.anyPeer(func(p *peer) bool { return p.shown == shownConnected && p.shownAs != p.switches() }) {
		return l.link.viewAt.Add(switchViews)
	}
	return 0
}

// updateShown makes a view due if another seat appears differently now.
func (l *leg) updateShown(s *Step) {
	if l.group != nil {
		l.updateRoster(s.Now)
		return
	}
	for i := range l.peers {
		p := &l.peers[i]
		if now := l.toShow(s, p); now != p.shown {
			p.shown, l.link.viewDue = now, true
		}
	}
	if s.reached(l.switchViewAt()) {
		l.link.viewDue = true
	}
}

// show sends a view to the device if something has changed.
func (l *leg) show(s *Step, settled bool) {
	k := &l.link
	if !l.stage.over() {
		l.updateShown(s)
	}
	showEnd := l.showsEnd(s.Now, settled)
	due := k.viewDue || settled || showEnd != k.endShown || l.needsTicket(s)
	if !due || k.awayAt != 0 {
		return
	}
	for i := range l.peers {
		l.peers[i].shownAs = l.peers[i].switches()
	}
	v := l.view(s.Now)
	v.Settled, v.OnlySettles = settled, settled && k.endShown && l.stage == ended
	if showEnd {
		v.End = l.endToShow(s.Now)
	}
	if l.earnsTicket(s) {
		v.Ticket, k.ticketAt = l.ticket(s), s.Now
		k.interruptions = l.log.Interruptions()
		if s.Room != nil {
			v.Room = s.Room(l.charter().Room(), l.user(), l.profile(s))
		}
	} else if l.earnsUnpairedTicket(s) {
		v.Ticket, k.hasUnpairedTicket = l.unpairedTicket(s), true
	}
	k.viewDue, k.viewAt = false, s.Now
	k.endShown = showEnd
	v.SamePaths, k.samePaths = k.samePaths, true
	s.show(l.home.session.Conn, v)
}

// showsEnd reports whether the device's view has the end. If this device has ended the call, that is only after the
// other homes have acknowledged the end. From then on no user is busy, unless a directory is slow; see delayEnd.
func (l *leg) showsEnd(now Time, settled bool) bool {
	if l.stage == ending && l.endedAtLimit() && !l.link.endShown && !settled {
		// All homes reach the limit together, and another one may know that its device has been silent for long.
		return !l.anyPeer(func(p *peer) bool { return p.heard() && p.connected(now) && p.heardAt < l.finale.at })
	}
	if l.stage != ended {
		return l.stage == ending
	}
	unaware := func(p *peer) bool {
		// A user who had gone before the end is not busy, and after a restart no home may have that user's leg.
		// The device does not wait long enough for such a home to count as silent.
		mayLackLeg := !p.heard() || p.missingSince(now) != 0
		goneBefore := !p.seatKept() && p.goneAt < l.finale.at && mayLackLeg
		return !p.acked && !p.done && !l.former(p) && !goneBefore
	}
	return l.link.endShown || settled || !l.anyPeer(unaware)
}

// endedAtLimit reports whether the leg has run until a time limit. It is false if the back end has set a limit that had
// already passed. A device must get such a limit together with the end, or it would report the limit as its talk time.
func (l *leg) endedAtLimit() bool {
	overdue := l.maxTalk() != 0 && l.own.clock(l.finale.at) > l.maxTalk()+tolerance
	return byLimit(l.finale.end) && !overdue
}

func (l *leg) view(now Time) *protocol.LegView {
	v := &protocol.LegView{
		ID: l.id, LegID: l.own.LegID, MaxTalk: l.maxTalk(), Joinable: l.joinable() || l.group != nil, CanAdd: l.knowsGroups(),
	}
	if l.link.replaces != 0 && l.own.Details != nil {
		v.Joined = l.ongoing(now)
	}
	if l.group != nil {
		v.Roster = l.group.shown
		return v
	}
	for i := range l.peers {
		p := &l.peers[i]
		v.Unsupported = v.Unsupported || p.shown == shownUnsupported
		if p.heard() && p.shown >= shownAway {
			v.Peers = append(v.Peers, protocol.PeerLeg{
				LegID: p.LegID, Device: p.Device, Connected: p.shown == shownConnected, Joined: p.Rank > 0,
				Hold: p.shownAs.hold, Inputs: p.shownAs.inputs,
			})
		}
	}
	return v
}

// endToShow returns the end for the device. While another device is missing, the record has only the time that two
// devices have confirmed. The user has talked for as long as the media was connected.
func (l *leg) endToShow(now Time) *protocol.CallEnd {
	end := l.finale.end
	missing := func(p *peer) bool { return !l.former(p) && !p.done && p.missingSince(now) != 0 }
	lacksOtherSide := l.anyPeer(missing) || l.endedUnheard()
	sawTheLoss := func(p *peer) bool { return p.heard() && p.hasEnded && p.Source == Measured }
	var talk time.Duration
	switch {
	case l.lacksEarlierStays():
		talk = l.ownSeat(now).Held
	case l.sighting.tooLate && l.own.Media == protocol.MediaStopped:
		talk = l.talkIfPresent(now, l.own.answeredAt.Add(l.own.Heard))
	case l.sighting.tooLate && !l.anyPeer(sawTheLoss): // the home may know the others only from an old ticket
		talk = l.talkIfPresent(now, l.link.reportedAt)
	case l.own.hadMedia() && lacksOtherSide:
		own := l.ownSeat(now)
		talk = l.talkIfPresent(now, l.own.answeredAt.Add(own.lastHeard()))
	}
	if talk > end.Talk+tolerance {
		end = new(*end)
		end.Talk = talk
	}
	if l.finale.alone && l.group != nil && l.group.waitsAlone {
		end = new(*end)
		end.NobodyCame = true
	}
	return end
}

// endedUnheard reports whether an order of the back end has ended the leg before any other home has answered. The home
// then knows the other seats only from the ticket.
func (l *leg) endedUnheard() bool {
	byOrder := l.finale.origin == endedHere && l.finale.end.By == 0 && !l.finale.end.TimeLimit
	return byOrder && l.own.answered() && !l.anyPeer((*peer).heard)
}
