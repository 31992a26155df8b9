package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// A member's own home tells the back end when the member joins and leaves. If that home is lost or has no device, the
// other members do, one after another, until one has said so in its Sync. The last member reports the end of the call.

// MemberEvent says that a user has joined or left a group call. The first two users join when their call becomes a
// group. After a failure an event may come more than once, and a member who was lost may join again in the same stay.
type MemberEvent struct {
	Call   ticket.Charter
	Member facts.Device
	Name   string
	// Stay tells apart the times that the user has entered the call; see [ticket.Member].
	Stay uint64
	// Invitation is the id by which the member's app knows the call. It is zero if another member's home reports.
	Invitation invitation.ID

	// End is nil if the member has joined. Its Talk is the member's own time in this stay. By is 0 for the back end.
	End       *invitation.CallEnd
	Last      bool // the member's call has ended because all others had left
	Removed   bool
	Estimated bool // no home has seen both the member's answer and its end
}

// turnTime is how long a home waits for each member before it, who may emit the same event.
const turnTime = 500 * time.Millisecond

// accept notes that another member knows this leg's seat.
func (l *leg) accept(s *Step) {
	g := l.group
	if !g.arrived {
		s.Effects = append(s.Effects, Effect{Member: l.ownEvent()})
	}
	g.arrived, g.accepted, l.link.viewDue = true, true, l.link.viewDue || !g.accepted
}

func (l *leg) ownEvent() *MemberEvent {
	return &MemberEvent{
		Call: l.group.Charter, Member: l.home.session.Device, Name: l.own.profile().Name, Stay: l.own.Stay, Invitation: l.id,
	}
}

// mayReport reports whether the home knows enough for events. A leg whose end comes from an earlier home knows only its
// ticket, and a doubted leg may have gone on elsewhere.
func (l *leg) mayReport() bool {
	sure := l.link.doubtedSince == 0 || l.stage.over() && !l.guessed()
	return l.group.arrived && sure && (l.finale.origin != endedBefore || l.group.accepted)
}

// ownEventAt returns when the home reports that its own user has left. A leg that comes from a ticket first waits for
// the other homes, which know its clock.
func (l *leg) ownEventAt() Time {
	switch g := l.group; {
	case !l.stage.over() || g.reported || !l.mayReport():
		return 0
	case g.accepted:
		return l.finale.at
	}
	return l.finale.at.Add(eventDelay)
}

// turn returns how long this home waits before an event that others may emit, too.
func (l *leg) turn() time.Duration {
	return eventDelay + time.Duration(1+min(l.countPeers(l.precedes), invitation.MaxMembers))*turnTime
}

// memberEventAt returns when the home reports that another member has left.
func (l *leg) memberEventAt(p *peer) Time {
	switch {
	case p.status < ticket.Lost || p.reported || p.LegID == 0 || !l.mayReport():
		return 0
	case l.finale.origin == endedAlone && p.status == ticket.Lost:
		return p.goneAt
	}
	return p.goneAt.Add(l.turn())
}

// lastEventAt returns when the home reports the end of the call.
func (l *leg) lastEventAt(now Time) Time {
	switch f := &l.finale; {
	case !l.stage.over() || f.event.Grade != NotEmitted || !l.mayReport() || !l.alone(now):
		return 0
	case f.origin == endedAlone:
		return f.at
	}
	return l.finale.at.Add(l.turn())
}

// emitGroup emits the events that are due. With last, it emits all that the home owes, because the leg is being removed.
func (l *leg) emitGroup(s *Step, last bool) {
	due := func(at Time) bool {
		if at == 0 || !last && at > s.Now {
			return false
		}
		l.pay(s)
		return l.trust.paid
	}
	for i := range l.peers {
		if p := &l.peers[i]; due(l.memberEventAt(p)) {
			l.emitMemberLeft(s, p)
		}
	}
	if due(l.ownEventAt()) {
		e := l.ownEvent()
		e.End, e.Removed, e.Last = new(*l.finale.end), l.group.removed, l.finale.origin == endedAlone
		e.End.Talk = l.own.Held
		e.Estimated = l.own.Source != Measured || !l.group.accepted || e.End.Reason == invitation.CallLost ||
			l.own.Witness != Left && l.own.clock(l.finale.at)-l.own.Held > tolerance
		s.Effects, l.group.reported = append(s.Effects, Effect{Member: e}), true
		l.changed()
	}
	if due(l.lastEventAt(s.Now)) {
		s.Effects, l.finale.event.Grade = append(s.Effects, Effect{Ended: l.lastEvent()}), Final
		l.changed()
	}
}

// emitMemberLeft reports that another member has left, if this home owes that.
func (l *leg) emitMemberLeft(s *Step, p *peer) {
	if l.memberEventAt(p) == 0 {
		return
	}
	end := p.departure()
	end.Talk, p.reported = p.Held, true
	s.Effects = append(s.Effects, Effect{Member: &MemberEvent{
		Call: l.group.Charter, Member: p.address().Device, Name: p.profile().Name, Stay: p.Stay, End: &end,
		Removed: p.status == ticket.Removed, Estimated: true,
	}})
	l.changed()
}

// together returns the time from the start of the call until it last had two members.
func (l *leg) together() (second time.Duration) {
	first := l.group.offset(l.own.Stay) + l.own.Held
	for i := range l.peers {
		until := l.group.offset(l.peers[i].Stay) + l.peers[i].Held
		first, second = max(first, until), max(second, min(first, until))
	}
	return second
}

func (l *leg) lastEvent() *Ended {
	g := l.group
	e := &Ended{
		ID: g.ID, Caller: facts.Device{User: g.Caller}, Callee: facts.Device{User: g.Callee}, End: *l.finale.end,
		Group: true, Measured: l.own.Source == Measured, Media: l.mediaResult(),
		Estimated: l.anyPeer(func(p *peer) bool { return p.status == ticket.Lost }),
	}
	e.End.Talk = l.together()
	return e
}
