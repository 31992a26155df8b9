package call

import (
	"cmp"

	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file applies what the roster of another home says about this leg's own seat.

// learnOwn applies what another home says about this leg's seat. m is that entry of the Sync's roster, and may be nil.
func (l *leg) learnOwn(s *Step, m *ticket.Member, in *Sync) {
	o := &l.own
	switch {
	case m == nil:
		return
	case m.Status == ticket.Removed:
		l.learnOwnEnd(s, m, in)
		return
	case m.LegID == 0, m.Stay < o.Stay: // the sender does not know this stay yet
		return
	}
	if in.End != nil && m.Stay == o.Stay { // the sender may have reported this stay together with the call's end
		l.group.ledger.learnEvent(m)
	}
	onOtherDevice := m.Status == ticket.Seated && m.Device != o.Device
	otherLeg := m.LegID != o.LegID || onOtherDevice
	otherLegWins := m.Stay > o.Stay || !o.outranks(occupantOf(m))
	switch {
	case otherLeg && otherLegWins:
		l.outranked(s.Now)
	case m.Status == ticket.Left:
		l.learnOwnEnd(s, m, in)
	case otherLeg: // the sender does not know this leg yet
	case m.Status == ticket.Lost && m.Comebacks >= o.Comebacks && in.End != nil && !l.may(standing.Refute):
		l.endCall(s, protocol.CallEnd{Reason: invitation.CallLost, By: l.side}, endedHere) // the call is over
	case m.Status == ticket.Lost && m.Comebacks >= o.Comebacks:
		l.refute(s, m)
	default:
		o.Stay, o.Comebacks = m.Stay, max(o.Comebacks, m.Comebacks)
		l.link.inRoster = true
		l.prove(s, standing.Confirmed)
	}
}

// learnOwnEnd ends the leg because the sender of a Sync knows that its stay is over.
func (l *leg) learnOwnEnd(s *Step, m *ticket.Member, in *Sync) {
	g := l.group
	g.removed = g.removed || m.Status == ticket.Removed
	// The outdated Sync of a paused node can bring back the seat of an earlier login, and can even confirm it.
	if !l.may(standing.Bill) || l.stage == vacant {
		g.ledger.learnEvent(m) // an earlier home of the device may have reported the end
	}
	end := l.ownEndIn(in, m)
	if end.By != 0 && !l.may(standing.Report) { // the device has hung up right after its answer
		l.prove(s, standing.Confirmed)
	}
	l.endCall(s, end, endedHere)
}

// ownEndIn returns how this leg's stay has ended according to a Sync, with the sides as this leg sees them. mine is
// the entry of this leg's user in its roster. A search is not written for one seat, so only that entry has the end.
func (l *leg) ownEndIn(in *Sync, mine *ticket.Member) protocol.CallEnd {
	end := *cmp.Or(in.Group.YourEnd, mine.End, &protocol.CallEnd{Reason: invitation.CallHungUp})
	switch {
	case end.By == 0:
	case end.By == in.Side && in.Group.Detailed: // the sides are converted only in a roster with details
		end.By = opposite(l.side)
	default:
		end.By = l.side
	}
	return end
}

// refute answers a home that has given this seat up. If the device is still missing, the home forgets the leg, and the
// device can bring it back later.
func (l *leg) refute(s *Step, m *ticket.Member) {
	switch {
	case l.stage.over():
	case l.link.awayAt != 0:
		l.fire(onDropped)
	case l.countPeers((*peer).seatKept) >= invitation.MaxMembers:
		l.endCall(s, protocol.CallEnd{Reason: invitation.CallLost, By: l.side}, endedHere)
	default:
		since := l.link.reportedAt
		if l.may(standing.Refute) { // it has been in another part of the call, during a partition
			since = s.Now
		}
		l.beginPeriod(s.Now, since)
		l.own.Comebacks = m.Comebacks + 1
		if l.may(standing.Report) { // the back end may have the end of this stay
			l.emitJoin(s)
		}
		l.prove(s, standing.Confirmed)
		l.changed()
	}
}
