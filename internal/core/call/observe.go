package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/record"
	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file writes what the home sees into the leg's log. It draws no conclusions; package record does that.

// sighting is what the home has seen on the connection on which the device has last reported the leg. Its moments are
// on the node's clock, because the start of the seat's clock can still be corrected.
type sighting struct {
	epoch     uint64
	live      bool // see [record.Observation]
	tooLate   bool // see discountLateReturn
	overdue   bool // the device has brought an old ticket, and has neither found a connected member nor an end
	statement record.Statement
	statedAt  Time
	storedAs  record.Connection // zero: it is not in the log yet

	reportedMedia bool          // the device has reported the state of its media on this connection
	pendingMedia  []mediaChange // the changes that the log lacks
}

func (l *leg) stayKey() record.Key { return record.Key{User: l.user(), Number: l.own.Stay} }

func (p *peer) stayKey() record.Key { return record.Key{User: p.user, Number: p.Stay} }

// beginSighting is called for the device's first report on a connection.
func (l *leg) beginSighting(r *protocol.Leg) {
	l.sighting = sighting{epoch: l.home.session.Number, live: r.End == nil && !l.stage.over()}
}

// noteSignOfLife brings the device's last sign of life up to date, from its connection.
func (l *leg) noteSignOfLife(s *Step, conn uint64) {
	if l.stage == talking && l.link.awayAt == 0 && !l.link.sentAway {
		l.link.signAt = mono.Earliest(s.Now.Add(-s.silence(conn)), l.link.doubtedSince)
	}
}

// discountLateReturn is called when the leg ends as lost. A device that has only come back to learn of that has not
// been in the call meanwhile. Two such devices would otherwise prove each other's absences.
func (l *leg) discountLateReturn(now Time) {
	justReturned := l.link.cameBack && now <= l.link.reportedAt.Add(2*tolerance)
	if justReturned && l.sighting.live && l.group != nil {
		l.sighting.live, l.sighting.tooLate = false, true
	}
}

// mayBeTooLate reports whether discountLateReturn may still apply, and the user has never had media. Another home must
// not count the absence meanwhile, because it cannot take back an exact time.
func (l *leg) mayBeTooLate() bool {
	return l.sighting.overdue && !l.own.hadMedia()
}

// noteStatement notes what the device says about its end.
func (l *leg) noteStatement(now Time, kind record.Kind, talk time.Duration) {
	said := &l.sighting.statement
	said.Kind, said.Talk = kind, talk
	firstReport := !l.sighting.live && !said.Outlived
	said.Late = firstReport || l.link.doubtedSince != 0
	l.sighting.statedAt = now
}

// observes reports whether the leg has a stay of which it can write observations.
func (l *leg) observes() bool { return l.own.answered() && l.may(standing.Describe) }

// observe brings the log up to date. It must precede each use of the log, and each input that replaces a connection.
func (l *leg) observe(now Time) {
	if !l.observes() {
		return
	}
	ahead, clock := l.compareClocks()
	own := l.observation(now)
	own.Ahead, own.Clock = ahead, clock
	stay := l.log.Enter(l.stayKey())
	if before := l.sighting.storedAs; before != own.Connection && before.LegID == l.own.LegID {
		stay.Current().Withdraw(before) // with a rank or an epoch that is too low, an end would hide later signs of life
	}
	l.sighting.storedAs = own.Connection
	stay.Write(&own)
	// A live observation with media has replaced all older ones of its period, so revising it would erase that period.
	if l.sighting.tooLate && !l.own.hadMedia() {
		stay.Revise(&own)
	}
	l.markMedia()

	origin := l.own.answeredAt.Add(ahead - stay.Start)
	for i := range l.peers {
		if p := &l.peers[i]; p.answered() && p.certainty != candidate {
			l.place(now, p, origin)
			l.watch(now, p, origin)
		}
	}
}

// observation returns what the home has seen of its device, except for the state of the clock.
func (l *leg) observation(now Time) record.Observation {
	own, sight := &l.own, &l.sighting
	opened := time.Duration(l.link.openedAt).Milliseconds()
	o := record.Observation{
		Connection: record.Connection{Rank: own.Rank, LegID: own.LegID, Epoch: sight.epoch, Opened: uint64(opened)},
		Revision:   record.Revision{Round: l.version.Round, Direct: true},
		Live:       sight.live && !l.mayBeTooLate(),
		Accepted:   l.link.inRoster,
		Media:      own.Media,
		MediaUntil: own.Heard,
		Statement:  sight.statement,
	}
	o.Statement.Talk = min(o.Statement.Talk, own.clock(sight.statedAt))
	o.Statement.Before = l.link.statedTalk
	if o.Live {
		o.LastSign = own.clock(l.link.signAt)
		o.Open = l.stage == talking && l.link.awayAt == 0 && !l.link.silent(now)
	}
	aloneAt := l.desertedAt(now)
	if p := l.last(); p != &nobody && !p.answered() {
		o.Unpaired = true
		if p.certainty == seen && aloneAt == 0 {
			aloneAt = p.missingSince(now)
		}
	}
	if aloneAt != 0 {
		o.Deserted, o.AloneFrom = true, own.clock(aloneAt)
	}
	if l.finale.end != nil {
		o.End = record.End{
			Cause: l.finale.cause(), At: own.clock(l.finale.at), OtherVacant: l.last().Vacated != 0,
			WentOn: l.finale.wentOn || l.othersGoOn(now), Done: l.stage == ended,
		}
	}
	return o
}

// desertedAt is [finale.desertedAt] for the log. If the last other user was missing in this leg's ticket, the wait
// counts from that ticket, so that a move does not turn it into unconfirmed talk time. That user may have come back
// after the ticket was issued, so the ticket no longer counts once that user's home has been heard.
func (l *leg) desertedAt(now Time) Time {
	p := l.last()
	if l.finale.desertedAt == 0 || p.missedAt == 0 || p.heard() {
		return l.finale.desertedAt
	}
	return l.aloneSince(now, p, p.missedAt)
}

func (f *finale) cause() record.Cause {
	switch {
	case f.end.Reason != invitation.CallHungUp:
		return record.ByLoss
	case f.end.By == 0 && f.origin == endedHere:
		return record.ByOrder
	}
	return record.OnPurpose
}

// watch notes until when this home has heard of another seat, and this device has had media from it. origin is when the
// call's clock has started.
func (l *leg) watch(now Time, p *peer, origin Time) {
	stay := l.log.Enter(p.stayKey())
	start := origin.Add(stay.Start)
	if p.lacksLog {
		l.retell(stay, p, start)
	}
	// Neither of the two devices can make a time longer with its own clock.
	clock := func(at Time) time.Duration { return min(p.clock(at), at.Sub(start)) }
	period := stay.Current()
	if until := p.known().mediaUntil; until != 0 {
		period.Hear(clock(l.own.answeredAt.Add(until)))
	}
	o := period.Latest()
	if o == nil {
		return
	}
	aliveAt := p.aliveAt(now)
	if p.heard() {
		o.Note.Until = clock(aliveAt)
	}
	o.Note.Missing = !p.heard() || aliveAt < now
	o.Note.FreedAt = 0
	if p.goneAt != 0 {
		o.Note.FreedAt = max(p.goneAt.Sub(start), time.Millisecond)
	}
}

// noteGivenUp notes the lost users without whom the call has gone on.
func (l *leg) noteGivenUp(now Time) {
	for i := range l.peers {
		p := &l.peers[i]
		if p.status != ticket.Lost || !l.former(p) || !p.answered() {
			continue
		}
		if l.stage.over() && !l.outlasted(now, p) { // the others may still hear that member
			continue
		}
		if l.log.Enter(p.stayKey()).Current().GivenUp == 0 {
			lastSign := l.presence(now, p.stayKey()).Until
			l.log.Find(p.stayKey()).Current().GiveUp(lastSign)
		}
	}
}

// beginPeriod notes that this leg's user has been back since a moment, after the group had given the user up.
func (l *leg) beginPeriod(now, since Time) {
	l.observe(now)
	l.log.Enter(l.stayKey()).Resume(l.provenClock(since))
}

// mergeLog adds the observations of another home or of a ticket, and reports whether there were any.
func (l *leg) mergeLog(encoded string) bool {
	ok := l.log.Merge(encoded)
	l.log.Trim(l.home.grace)
	return ok
}

// mergeSendersLog adds the observations in the Sync of a call of two, and notes if a Sync of either form has none. A
// device that may only ring must not write the record of its user, nor must a home that does not know the rank of its
// leg.
func (l *leg) mergeSendersLog(p *peer, in *Sync) {
	switch {
	case in.Group != nil: // they come with the roster
		p.lacksLog = in.Group.Observations == ""
	case p.certainty == candidate, in.Own.Rank < p.Rank:
		p.lacksLog = true
	default:
		p.lacksLog = !l.mergeLog(in.Observations)
	}
}

// shareLog returns the observations for another home.
func (l *leg) shareLog(now Time) string {
	l.observe(now)
	return l.log.Encode()
}
