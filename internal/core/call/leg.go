package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/record"
	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// leg is a home's record of its device's part in a call. Each input first changes the record, and then calls advance.
type leg struct {
	home  *Home
	id    invitation.ID
	side  invitation.Side
	stage stage
	// lacksMembers is set while only the directory has said that the call has further members; see claim_news.go.
	lacksMembers bool
	// withholdsAck is set while no Sync of this leg has acknowledged the other side's last change; see ack.go.
	withholdsAck bool

	identity ticket.Identity // of a call of two; see identity.go
	directed *protocol.Role  // nil: the leg has no role; see role.go
	// direction has the roles of both sides of a call of two, or is nil. Its Syncs pass them on to the other home.
	direction *protocol.Direction

	own seat
	// peers are the other seats, and a call of two has at least one. While the invitation rings, a caller has an entry
	// for each device that may get the callee's seat.
	peers []peer
	limit Limit
	group *group // nil: the call has two users
	// adding has a deadline for each add that this leg has prepared. The entry goes when the add rings or fails.
	adding map[invitation.User]Time
	// noMediaSince is since when nobody can talk, as far as this home knows (no_media.go); 0: somebody may.
	noMediaSince Time

	link   link   // the device's connection
	trust  trust  // whether the call is permitted, and who pays for it
	finale finale // set from the stage ending on
	rest   rest

	sighting sighting
	log      record.Log // see observe.go

	version Version
	counted Counts // this leg's part of Home.counts
	due     Time   // when to call advance; 0: never
	// urgentDue is due without the upkeep; see upkeep.go.
	urgentDue Time
}

// finale is how a call has ended.
type finale struct {
	end *protocol.CallEnd // nil: the call goes on. Messages refer to it, so a change needs a copy
	at  Time
	// desertedAt is the last trace of another user if the leg has ended because the last one is lost, and otherwise 0.
	desertedAt Time
	origin     origin
	alone      bool  // the leg has ended because all others had left
	mayGoOn    bool  // two other users were in the call or on their way when the leg ended
	leftTwo    bool  // at least two other users had a seat when the leg ended
	wentOn     bool  // the call has gone on after this end, with a connected member who knows of it
	event      Event // the best event that a home of the call has emitted
}

// origin is where the end of a leg comes from. It decides which home emits the event.
type origin uint8

const (
	endedHere   origin = iota + 1 // by this device, this home, or the back end through this home
	endedByPeer                   // the home of the last other user has sent it
	endedBefore                   // the device repeats an end that it got from an earlier home
)

// newLeg returns a leg that knows nothing but the two users.
func newLeg(s *Step, h *Home, id invitation.ID, side invitation.Side, other facts.Device) *leg {
	l := &leg{
		home: h, id: id, side: side, stage: ringing, peers: []peer{newPeer(s.Now, other)},
		link: link{peer: other.User, openedAt: s.Now, reportedAt: s.Now}, version: Version{h.session.Number, 1},
	}
	l.own.Device = h.session.Device.Name
	if !s.Config.Restricted {
		l.trust.permission = permitted
	}
	return l
}

func (l *leg) user() invitation.User { return l.home.session.Device.User }

// member returns the entry of a user, or nil. The pointer is valid until an entry is added.
func (l *leg) member(user invitation.User) *peer {
	return l.findPeer(func(p *peer) bool { return p.user == user })
}

func (l *leg) countPeers(has func(*peer) bool) (n int) {
	for i := range l.peers {
		if has(&l.peers[i]) {
			n++
		}
	}
	return n
}

// anyConnected reports whether another user is in the call with a device that is not missing.
func (l *leg) anyConnected(now Time) bool {
	return l.anyPeer(func(p *peer) bool { return p.connected(now) })
}

// anyPeer reports whether one of the other seats has a property.
func (l *leg) anyPeer(has func(*peer) bool) bool { return l.findPeer(has) != nil }

// findPeer returns the first of the other seats that has a property, or nil.
func (l *leg) findPeer(has func(*peer) bool) *peer {
	for i := range l.peers {
		if has(&l.peers[i]) {
			return &l.peers[i]
		}
	}
	return nil
}

// changed notes a change that the other homes have to know.
func (l *leg) changed() {
	l.version.Round++
	for i := range l.peers {
		l.peers[i].acked, l.peers[i].sendNow = false, true
	}
}

// setLimit applies a time limit, unless the leg has a newer one.
func (l *leg) setLimit(m Limit) {
	if m.replaces(l.limit) && l.finale.end == nil {
		l.limit, l.link.viewDue = m, true
		l.changed()
	}
}

// endCall ends the call for this leg, unless it has ended. [leg.agreeOnTalk] keeps the talk time up to date.
func (l *leg) endCall(s *Step, end protocol.CallEnd, from origin) {
	if !l.stage.allows(onCallEnded) {
		return
	}
	l.noteSignOfLife(s, l.home.session.Conn)
	if end.Reason == invitation.CallLost {
		l.discountLateReturn(s.Now)
	}
	l.sighting.overdue = false
	if from != endedByPeer || !l.begunWith(l.last()) {
		end.Talk = l.measure(s.Now, l.stayKey()).Talk
	}
	if last := l.last(); last.goneAt != 0 {
		last.sharesEnd = true
	}
	for i := range l.peers { // the back end or a limit may have ended the call for everybody
		p := &l.peers[i]
		removedNow := p.status == ticket.Removed && p.goneAt == s.Now
		sameLimit := byLimit(&end) && p.end != nil && byLimit(p.end) && s.Now < after(p.goneAt, tolerance)
		p.sharesEnd = p.sharesEnd || removedNow || sameLimit
	}
	l.finale.end, l.finale.origin = &end, from
	l.finale.at, l.finale.mayGoOn = s.Now, l.othersGoOn(s.Now)
	l.finale.leftTwo = l.countPeers((*peer).seatKept) > 1
	l.fire(onCallEnded)
	l.home.delayEnd(l)
}

// advance acts on the leg's state, and sends what is due.
func (l *leg) advance(s *Step) {
	l.noteSignOfLife(s, l.home.session.Conn)
	switch {
	case l.stage == dropped:
	case l.stage == moved:
		l.advanceMoved(s)
	case l.stage == joining:
		l.advanceJoining(s)
	case l.home.session.Left:
		l.emit(s)
		if l.knownToOthers() {
			l.inform(s, true) // the device may never report the leg to its next home
			l.promptSearch(s)
		}
		l.handOver(s)
		l.fire(onDropped)
	case s.reached(l.abandonedAt(s)):
		l.fire(onDropped)
	default:
		l.advanceCall(s)
	}
}

// knownToOthers reports whether other homes may have this leg. In a group they learn of it only after its answer.
func (l *leg) knownToOthers() bool { return l.group == nil || l.own.answered() }

func (l *leg) advanceCall(s *Step) {
	l.noteRing(s)
	l.noteRenewal(s)
	l.checkOrders(s)
	for i := range l.peers {
		l.peers[i].excuseSilence(s)
	}
	l.updateDoubt(s)
	l.askPermission(s)
	if l.group != nil {
		if !l.advanceEntry(s) {
			return
		}
		l.advanceGroup(s)
		l.askAgain(s)
	}
	l.excuseLag(s)
	l.decide(s)
	if l.stage == dropped {
		return
	}
	l.noteGivenUp(s.Now)
	if l.stage.over() {
		l.agreeOnTalk(s.Now)
		l.noteWentOn(s.Now)
	} else if l.goesOn() {
		l.forgetEvents()
	}
	l.emitDue(s, s.reached(l.forgetAt(s)))
	settled := l.stage.over() && !l.delayed() && !l.awaitsGrant() && l.settled(s)
	l.updateRest(s)
	l.inform(s, settled)
	l.show(s, settled)
	if l.group != nil {
		l.reportReturn(s)
		l.askForNews(s)
		l.renewClaim(s)
		l.list(s)
	}
	if settled {
		l.cancelLastRings(s)
		l.fire(onDropped)
	}
}

// deadlines returns the next times at which advance has something urgent to do, and upkeep; 0: never.
func (l *leg) deadlines(s *Step) (urgent, upkeep Time) {
	consider := func(times ...Time) {
		for _, at := range times {
			if at > s.Now {
				urgent = mono.Earliest(urgent, at)
			}
		}
	}
	consider(l.forgetAt(s), l.ownQuestionAt())
	if l.stage == moved {
		return urgent, 0
	}
	consider(l.abandonedAt(s), l.payAt(), l.limitAt(), l.noMediaAt(s), l.busyEndsAt(s))
	if l.stage.over() {
		consider(l.addingUntil())
	}
	consider(l.checkAt(), l.searchEndsAt(), l.eventAt(s.Now), l.ownSeatLostAt(s), l.lookAheadAt(s), l.switchViewAt())
	for i := range l.peers {
		p := &l.peers[i]
		consider(p.ackAt, p.silentAt(), p.inquireAt, l.seatLeftAt(p), l.seatLostAt(s, p))
		switch at := l.askAt(s, p); {
		case !l.asksRoutinely(s.Now, p):
			consider(at)
		case at > s.Now, s.DefersUpkeep:
			upkeep = mono.Earliest(upkeep, at)
		}
	}
	consider(l.unpairedTicketAt(s))
	upkeep = mono.Earliest(upkeep, l.renewTicketAt(s))
	if l.group != nil {
		l.groupDeadlines(s, consider)
	}
	return urgent, upkeep
}

// countsAsCaller reports whether this leg's user has been in the call longest. Each call has one such leg.
func (l *leg) countsAsCaller() bool {
	return l.may(standing.Report) && !l.anyPeer(func(p *peer) bool { return p.seatKept() && !l.before(p) })
}

// countsForCluster reports whether this leg is the one that counts its call. It differs from countsAsCaller if the
// caller of a call of two has no leg, because it only uses invitations or because its node is lost.
func (l *leg) countsForCluster() bool {
	if l.group != nil {
		return l.countsAsCaller()
	}
	return !l.anyPeer(func(p *peer) bool { return l.yieldsCountTo(p) && p.nodeLostAt == 0 })
}

// countsForNode reports whether this leg is the one that counts its call among the legs of its node.
func (l *leg) countsForNode(s *Step) bool {
	return !l.anyPeer(func(p *peer) bool { return l.yieldsCountTo(p) && p.node == s.View.Self })
}

// yieldsCountTo reports whether another user has a leg, and has been in the call for longer.
func (l *leg) yieldsCountTo(p *peer) bool { return p.seatKept() && p.heard() && !l.before(p) }

func (l *leg) counts(s *Step) (c Counts) {
	if l.dormant(s.Now) {
		return c
	}
	switch {
	case l.stage.seated() && l.countsAsCaller():
		c.Callers = 1
	case l.stage.seated():
		c.Callees = 1
	}
	if l.stage.seated() && l.link.cameBack {
		c.Returned = 1
	}
	if l.stage.seated() && l.countsForCluster() {
		c.Share = 1
	}
	if l.stage.seated() && l.countsForNode(s) {
		c.Present = 1
	}
	switch {
	case !l.link.busy || s.reached(l.busyEndsAt(s)):
	case l.stage == talking:
		c.Busy = 1
	case l.stage == ringing:
		c.Accepting = 1
	}
	return c
}

// after returns at plus d, or 0 if at is 0.
func after(at Time, d time.Duration) Time {
	if at == 0 {
		return 0
	}
	return at.Add(d)
}
