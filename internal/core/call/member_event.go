package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/record"
	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Back ends know two shapes of events. A call of two has one event, which is also the record of both users. A group has
// a further event for the start and the end of each stay. This file has what the second shape adds.
//
// A member's own home emits the events of a stay. If that home is lost or has no device, the other homes emit the end,
// one after another, until one has said so in its Sync.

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

	// End is nil if the member has joined. Its Talk is the length of the stay. By is 0 for the back end.
	End       *protocol.CallEnd
	Last      bool // the member's call has ended because all others had left
	Removed   bool
	Estimated bool // no home has seen both the member's answer and its end
	Recovered bool // as in [Ended]

	// Together is the talk time: the part of the stay in which at least one other user was in the call.
	Together time.Duration
	Quality  Quality // of Together
	// MediaTime is the part of Together with connected media; nil: it is not known.
	MediaTime *time.Duration

	// Met has the users who were in the call during this stay. It may lack those who left before the stay ended, because
	// their own events name this member.
	Met *[]invitation.User // a pointer keeps the event comparable; nil with a join

	MediaQuality *invitation.Quality // the app's summary of its media; nil: it has reported none
}

// nameCall says in the event of an end which call it is about.
func (l *leg) nameCall(e *Ended) {
	if l.group != nil {
		e.ID, e.Group = l.group.ID, true
		e.Caller.User, e.Callee.User = l.group.Caller, l.group.Callee
		return
	}
	e.ID = l.id
	e.Caller, e.Callee = l.home.session.Device, l.partner().address().Device
	if l.side == invitation.Callee {
		e.Caller, e.Callee = e.Callee, e.Caller
	}
}

// ownEvent returns the last event that has the record of this leg's user.
func (l *leg) ownEvent() Event {
	if l.group != nil {
		return l.group.event
	}
	return l.finale.event
}

// goesOn reports whether this leg disproves an end that another home has reported. A leg that waits alone for a guest
// does not while its own device is missing.
func (l *leg) goesOn() bool {
	missingAndAlone := l.link.awayAt != 0 && !l.anyPeer((*peer).seatKept)
	return l.stage.seated() && !missingAndAlone
}

// forgetEvents forgets that another home has reported an end, because the call goes on for this leg.
func (l *leg) forgetEvents() {
	l.finale.event = Event{}
	if l.group != nil {
		if e := l.group.event; e.Grade != NotEmitted && e != l.group.disproved {
			l.group.mayBeReported, l.group.disproved = true, e
		}
		l.group.event = Event{}
	}
}

// reportReturn tells the back end that a user is in the call again, whose end another home may have reported. A home
// that gives up a call whose devices are all missing tells no other home, so the event can be a mere repeat.
func (l *leg) reportReturn(s *Step) {
	inTouch := l.stage == talking && l.link.awayAt == 0 && !l.link.silent(s.Now)
	hasCompany := func(p *peer) bool { return p.heard() && p.connected(s.Now) }
	if !inTouch || !l.anyPeer(hasCompany) {
		return
	}
	if l.sighting.overdue {
		l.sighting.overdue = false
		l.changed()
	}
	if l.group.mayBeReported && l.mayReport() {
		l.emitJoin(s)
	}
}

func (l *leg) aboutOwnStay() *MemberEvent {
	return &MemberEvent{
		Call: l.group.Charter, Member: l.home.session.Device, Name: l.own.profile().Name, Stay: l.own.Stay, Invitation: l.id,
		MediaQuality: l.own.Quality, Recovered: l.trust.proof != invited,
	}
}

// mayReportStays is mayReport for the events about stays.
func (l *leg) mayReportStays() bool {
	onlyTicket := l.finale.origin == endedBefore && !l.may(standing.ReportToldEnd)
	return l.mayReport() && !onlyTicket
}

// ownLeftAt returns when the home reports that its own user has left; 0: it owes no such event.
func (l *leg) ownLeftAt(now Time) Time {
	g, endedAt := l.group, l.finale.at
	switch {
	case !l.stage.over(), !l.mayReportStays():
		return 0
	case g.event.Grade != NotEmitted:
		if l.owesCorrection(now, l.stayKey(), g.event) {
			return now
		}
		return 0
	case !l.may(standing.Bill): // the other homes know the seat's clock
		return endedAt.Add(eventDelay)
	case !l.awaitsConfirmation(now, l.stayKey()):
		return now
	case l.stage != ended:
		return endedAt.Add(confirmTime)
	}
	return endedAt.Add(eventDelay)
}

// otherLeftAt returns when the home reports that another user has left; 0: it owes no such event. The stay of a user
// who is left alone ends with the call.
func (l *leg) otherLeftAt(now Time, p *peer) Time {
	if p.status == ticket.Invited || p.LegID == 0 || p.event.Grade != NotEmitted || !l.mayReportStays() {
		return 0
	}
	hasNoLeg := p.done && !p.heard()
	mayHaveFinished := !l.may(standing.ReportOthers) || l.group.claiming.fate == fateClosed
	if hasNoLeg && mayHaveFinished { // its own home has reported it
		return 0
	}
	since := p.goneAt
	if p.seatKept() {
		if !l.callOver(now) || l.finale.origin == endedBefore {
			return 0
		}
		since = max(l.overAt(), p.heardAt) // a member who returns late needs a moment to learn of the end
	}
	return since.Add(eventDelay + turnTime + l.turn((*peer).seatKept))
}

func (l *leg) eachStayEventAt(now Time, f func(Time)) {
	f(l.ownLeftAt(now))
	for i := range l.peers {
		f(l.otherLeftAt(now, &l.peers[i]))
	}
}

// emitStays emits the events about stays that are due.
func (l *leg) emitStays(s *Step, due func(Time) bool) {
	for i := range l.peers {
		if p := &l.peers[i]; due(l.otherLeftAt(s.Now, p)) {
			l.emitOtherLeft(s, p)
		}
	}
	if due(l.ownLeftAt(s.Now)) {
		l.emitOwnLeft(s)
	}
}

// awaitsSecondSide reports whether the word of a further member may correct this leg's events about stays. A device
// that has had media gets corrections only for its time with media.
func (l *leg) awaitsSecondSide() bool { return l.isOneSided() && !l.own.hadMedia() }

func (l *leg) emitOwnLeft(s *Step) {
	g, o, e := l.group, &l.own, l.aboutOwnStay()
	l.agreeOnTalk(s.Now)
	e.End = new(*l.finale.end)
	believed, company := l.presence(s.Now, l.stayKey()), l.company(s.Now, l.stayKey())
	e.End.Talk = believed.Until
	learnedLate := l.cameEnded() || l.finale.origin == endedByPeer
	if learnedLate && e.End.Reason == invitation.CallLost { // the device counts its wait for a node, too
		e.End.Talk = company.Until
	}
	e.Removed, e.Last = g.removed, l.finale.alone

	_, clock := l.compareClocks()
	sawAnswer := o.Source == Measured && clock != record.ClockDisputed && l.may(standing.Bill)
	wasThere := believed.Witness == record.Present && o.clock(l.finale.at)-believed.Until <= tolerance
	sawEnd := believed.Witness == record.Left || wasThere
	e.Estimated = !sawAnswer || !sawEnd || e.End.Reason == invitation.CallLost
	e.Together, e.Quality = l.nextEvent(s.Now, l.stayKey(), &g.event)
	if !l.may(standing.Bill) {
		e.Quality.Estimated = true
	}
	if l.awaitsSecondSide() && g.event.Grade == Estimate {
		g.event.Grade = OneSided
	}
	e.MediaTime, _ = l.mediaTime(l.stayKey(), e.Together)
	e.Met = &company.Met
	l.noteOwnLeft(s, e)
	s.Effects = append(s.Effects, Effect{Member: e})
}

func (l *leg) emitOtherLeft(s *Step, p *peer) {
	e := &MemberEvent{
		Call: l.group.Charter, Member: p.address().Device, Name: p.profile().Name, Stay: p.Stay,
		End: new(l.departure(p)), Removed: p.status == ticket.Removed, Estimated: true, MediaQuality: p.Quality,
		Recovered: l.trust.proof != invited,
	}
	if p.seatKept() { // its call has ended with this leg's
		e.End, e.Last = new(*l.finale.end), true
	}
	if p.inCall() && l.finale.mayGoOn && l.lostSinceEnd(s.Now, p) {
		e.End = &protocol.CallEnd{Reason: invitation.CallLost, By: opposite(l.side)}
	}
	company := l.company(s.Now, p.stayKey())
	e.End.Talk = l.presence(s.Now, p.stayKey()).Until
	outlastsCall := l.callOver(s.Now) && e.End.Talk > p.clock(l.overAt())+tolerance
	if outlastsCall && e.End.Reason == invitation.CallLost { // its device has returned too late
		e.End.Talk = company.Until
	}
	e.Together, e.Quality = l.nextEvent(s.Now, p.stayKey(), &p.event)
	e.MediaTime, _ = l.mediaTime(p.stayKey(), e.Together)
	e.Quality.Estimated, p.event.Grade = true, Estimate // the user's own home knows more
	if l.awaitsSecondSide() {
		p.event.Grade = OneSided
	}
	e.Met = &company.Met
	s.Effects = append(s.Effects, Effect{Member: e})
}

// lostSinceEnd reports whether a member is missing, and the call has ended because another member was lost after this
// leg's end. That end then says nothing about the missing member.
func (l *leg) lostSinceEnd(now Time, p *peer) bool {
	lostLater := func(o *peer) bool { return o.status == ticket.Lost && o.goneAt > l.finale.at }
	return p.missingSince(now) != 0 && l.anyPeer(lostLater)
}
