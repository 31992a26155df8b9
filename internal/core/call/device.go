package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/record"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file applies what a device reports, and what happens to its connection and its login.

// maxReportedTalk bounds the duration that a device may report for a call that no home has measured.
const maxReportedTalk = 24 * time.Hour

// link is what a leg knows about its device.
type link struct {
	peer invitation.User // the other side of the invitation

	openedAt   Time // when this home has got the leg
	reportedAt Time // when the device first reported the leg on its current connection
	acceptedAt Time // when the home noticed that the invitation was accepted; see starting.go
	signAt     Time // the last sign of life of a device in this seat
	// awayAt is when the device disconnected. It stays set until the device reports the leg again, because a program may
	// resume a login without its calls. It is 0 if the leg was reported on the current connection.
	awayAt Time
	// doubtedSince is the start of a pause in which the call may have ended elsewhere (pause.go); 0: there is no doubt.
	doubtedSince Time
	viewAt       Time // when the device got its last view
	ticketAt     Time // when it got its last ticket; 0: never

	statedTalk time.Duration // the longest time that the device has reported here without an end

	openName   string            // the name that the device has given to its open call, until the answer; see starting.go
	orderedEnd *protocol.CallEnd // the back end has ended the leg of a group before its answer; see starting.go

	recalledSerial uint64 // see recallSerial

	predatesNode bool // the device has brought a ticket that was issued before this node started

	interruptions uint32 // of the media, as of the last ticket; see [record.Log.Interruptions]

	replaces    uint32 // as in the device's last report
	inherits    bool   // the device is joining, and will take the seat's hold and inputs from its view
	busy        bool
	keepsTicket bool

	hasUnpairedTicket bool // see unpaired.go

	takesEarlyOffer bool // as in the device's last report
	hasEarlyOffer   bool // the device was sent one

	sentAway bool // the node has sent the device to another node, and has no further sign of life from it
	cameBack bool // the device has brought the answered leg on a new connection
	orders   orderState

	ownQuestion ownQuestion

	inRoster bool // another home of a group has listed this leg as seated

	viewDue  bool
	endShown bool
	// samePaths is set from a view until this device or another one has a new connection. Texts may have been lost then,
	// and the next view makes the device repeat them.
	samePaths bool
}

// silent reports whether the device's last sign of life is clearly before a time.
func (k *link) silent(at Time) bool { return at.Sub(k.signAt) > tolerance }

// reportedLeg returns the record for the first report of a leg to this home.
func reportedLeg(s *Step, h *Home, r *protocol.Leg) *leg {
	l := newLeg(s, h, r.ID, r.Side, facts.Device{User: r.Peer, Name: r.PeerDevice})
	l.own.LegID = r.LegID
	l.beginSighting(r)
	joins := r.Replaces != 0
	if !joins { // a leg that joins gets its role with its seat
		l.takeDirection(s, s.Home.DirectionOf(r.ID, r.Side))
	}
	switch terms, _ := s.Home.Addition(r.ID); {
	case r.Group != nil || terms != nil:
		l.group, l.peers = newGroup(s), nil
		l.trust.permission, l.trust.paid = permitted, joins
	case joins:
		l.peers[0] = newPeer(s.Now, facts.Device{User: r.Peer})
	default:
		l.takeInvitation(s, r)
	}
	switch {
	case joins:
		l.stage = joining
	case r.Answered:
		l.resumeTalk(s, r)
	}
	return l
}

// takeInvitation applies what the home knows of the invitation to a call of two.
func (l *leg) takeInvitation(s *Step, r *protocol.Leg) {
	if caller, ok := s.Home.CallerOf(r.ID); ok && r.Side == invitation.Callee && caller.Device.User == r.Peer {
		l.trust.permission, l.peers[0] = permitted, newPeer(s.Now, caller.Device)
		l.peers[0].node = caller.Node
	}
	l.setLimit(firstLimit(s.Home.MaxTalk(r.ID)))
	l.takeInvitationTag(s)
	if r.Talk <= settleTime && s.Home.OpenCall(r.ID, r.Side, r.Peer) {
		l.trust.proof, l.trust.paid = invited, true
	}
	if r.Talk <= settleTime {
		l.noteInvitation(s, r.Answered && r.PeerSeen)
	}
}

// resumeTalk seats a new leg whose device has answered before it came to this home.
func (l *leg) resumeTalk(s *Step, r *protocol.Leg) {
	o := &l.own
	l.stage, l.link.cameBack = talking, true
	o.Source, l.link.signAt = Reported, s.Now
	if r.End != nil { // the device does not say how long ago
		o.Source = Guessed
	}
	o.answeredAt = s.Now.Add(-min(r.Talk, maxReportedTalk))
	l.redeem(s, r.Ticket)
	l.noteNamed(r)
}

// report merges a report of the device.
func (l *leg) report(s *Step, r *protocol.Leg) {
	if l.link.awayAt != 0 && l.stage != moved && l.stage != ended {
		l.beginSighting(r)
	}
	l.link.busy = l.link.busy || r.Busy
	l.link.keepsTicket, l.link.replaces = r.KeepsTicket, r.Replaces
	l.link.inherits = r.Inherits && r.Replaces != 0
	l.link.takesEarlyOffer = r.TakesEarlyOffer
	if l.group != nil {
		l.reportGroup(s, r)
	}
	switch {
	case l.stage == moved || l.stage == ended:
	case l.stage == joining && r.End != nil, r.End != nil && r.End.Moved && !l.anyPeer((*peer).heard):
		l.fire(onDropped)
	case l.stage != joining:
		if l.group == nil {
			l.reportPartner(s.Now, r)
		}
		l.reportAnswer(s, r)
		l.reportMedia(s.Now, r)
		if r.End != nil {
			l.reportEnd(s, r)
		} else if l.stage == ending {
			l.sighting.statement.Outlived = true
		}
	}
	if l.link.awayAt != 0 {
		l.returned(s.Now, r)
	}
}

// returned handles the first report on a new connection.
func (l *leg) returned(now Time, r *protocol.Leg) {
	k := &l.link
	k.awayAt, k.reportedAt = 0, now
	k.ticketAt, k.endShown = 0, false
	k.samePaths, k.cameBack = false, l.own.answered()
	l.version.Number = l.home.session.Number
	l.sighting.epoch = l.version.Number
	if r.End == nil { // the call has not ended elsewhere
		k.doubtedSince = 0
	}
	k.viewDue = l.group != nil || l.limit.Version != 0 || l.anyPeer(func(p *peer) bool { return p.shown != notShown })
	l.changed()
}

// reportAnswer starts the seat's clock. A later report can still move the start back, because the first one may have
// been delayed.
func (l *leg) reportAnswer(s *Step, r *protocol.Leg) {
	if !r.Answered {
		return
	}
	o := &l.own
	if !o.answered() {
		l.noteRing(s)
		o.Source, o.answeredAt = Measured, s.Now
		if l.link.doubtedSince != 0 { // the report may have waited during the pause
			o.Source = Guessed
		}
		l.changed()
	}
	o.answeredAt = min(o.answeredAt, max(s.Now.Add(-r.Talk), l.link.openedAt))
	if r.End == nil {
		stated := r.Talk - r.Waited // a device that has lost its network may have hung up during that wait
		l.link.statedTalk = max(l.link.statedTalk, min(stated, o.clock(s.Now)))
	}
	if r.Joinable && o.Details == nil {
		o.Details = &Details{Video: r.Video}
		if invitation.ValidText(r.ChannelID, invitation.MaxChannel) {
			o.Details.ChannelID = r.ChannelID
		}
		l.adoptDetails(s)
		l.changed()
	}
	if l.stage.allows(onSeated) {
		o.Vacated = 0
		l.fire(onSeated)
	}
}

// reportEnd handles the first report of an end by the device.
func (l *leg) reportEnd(s *Step, r *protocol.Leg) {
	end, from := l.endOf(s.Now, r)
	known := l.finale.end
	agrees := known != nil && r.End.Reason == known.Reason
	l.endCall(s, end, from)
	if known != nil && known.Reason == invitation.CallLost && end.Reason == invitation.CallHungUp && l.link.awayAt != 0 {
		end.Talk = known.Talk // the user had hung up before a home gave up the call
		l.finale.end = &end
	}
	kind := record.HungUp
	// A device that was away may have missed an extension of its limit, and then has ended the call before its home did.
	usedOldLimit := r.End.TimeLimit && l.limit.Version != 0 && l.link.silent(l.finale.at)
	switch {
	case from == endedBefore && known != nil && !usedOldLimit:
		kind = record.Acknowledged
	case from == endedBefore:
		kind = record.Repeated
	case end.Reason == invitation.CallLost:
		kind = record.GaveUp
	case agrees && (r.Talk-known.Talk).Abs() <= tolerance && l.link.awayAt == 0:
		// The device repeats the talk time of its view, which is not on the seat's clock if the user has waited alone.
		kind = record.Agreed
	}
	l.noteStatement(s.Now, kind, r.Talk)
	if agrees {
		l.link.doubtedSince = 0
	}
	l.fire(onDeviceEnded)
}

// endOf returns what the home believes of an end that the device reports.
func (l *leg) endOf(now Time, r *protocol.Leg) (protocol.CallEnd, origin) {
	end := protocol.CallEnd{Reason: r.End.Reason, By: l.side}
	switch {
	case r.End.TimeLimit && l.maxTalk() != 0 && min(r.Talk, l.own.clock(now)) >= l.maxTalk()-tolerance:
		return timeIsUp, endedHere
	case r.End.By != l.side || end.Reason > invitation.CallNotAccepted:
		// The device repeats what an earlier home has told it. If the other side does not know that end, the call ends as
		// lost. Otherwise a device could falsely claim that the other side or the back end has hung up.
		end.Reason = invitation.CallLost
		if r.End.TimeLimit && l.finale.end == nil { // the device has missed an extension, and has ended the call itself
			return end, endedHere
		}
		return end, endedBefore
	case end.Reason == invitation.CallNotAccepted && l.own.answered():
		end.Reason = invitation.CallHungUp
	}
	if invitation.ValidText(r.End.Text, invitation.MaxEndText) {
		end.Text = r.End.Text
	}
	return end, endedHere
}

// sessionChanged applies a change of the device's session or of the members.
func (l *leg) sessionChanged(s *Step, before home.Session) {
	now := l.home.session
	reconnected := now.Conn != 0 && now.Conn != before.Conn
	l.noteSignOfLife(s, before.Conn)
	if reconnected {
		l.recheckOrders(s)
	}
	switch {
	case l.followMove(before.MovedAt), l.link.awayAt != 0:
	case reconnected: // the device's report follows at once, so the other side is not told of the short absence
		l.link.awayAt = s.Now
	case now.Conn == 0:
		l.link.awayAt = s.Now
		l.changed()
	case now.Number != l.version.Number: // the directory has increased the epoch
		l.version.Number = now.Number
		l.sighting.epoch = now.Number
		l.changed()
	}
	switch {
	case now.LoggedOut && !now.Displaced && !before.LoggedOut: // the device has logged out here
		if l.stage == talking && l.link.doubtedSince == 0 && !l.link.silent(s.Now) {
			l.noteStatement(s.Now, record.LoggedOut, 0)
		}
		l.loginEnded(s, invitation.CallLoggedOut)
		l.link.doubtedSince = 0
	case now.LoggedOut:
		l.loginEnded(s, invitation.CallLoggedOut)
	case now.Replaced, reconnected && !sameLogin(now.Number, before.Number): // the app was started again
		l.loginEnded(s, invitation.CallLost)
	}
	for i := range l.peers {
		l.peers[i].membersChanged(s, l.rest.resting)
	}
	if now.Conn != before.Conn {
		l.observe(s.Now)
	}
}

// loginEnded handles the end of the device's login. That program will not report the leg again.
func (l *leg) loginEnded(s *Step, why invitation.CallEndReason) {
	switch {
	case l.stage == vacant:
	case l.stage == moved:
		l.fire(onDropped)
	case l.waitsForJoin(s):
		l.vacate(s.Now, why)
	default:
		l.endCall(s, protocol.CallEnd{Reason: why, By: l.side}, endedHere)
		l.fire(onDeviceEnded)
	}
}

func sameLogin(a, b uint64) bool {
	return facts.Place{Number: a}.Login() == facts.Place{Number: b}.Login()
}
