package call

import (
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// A leg that is new to its home knows only the members in its ticket. They may all have left since, after they had
// added others. Then only the claim shows that the call goes on. A leg of a group asks for the claim. A leg of a call
// of two gets it when a Sync of that call passes the directory. The leg contacts the newer members in the claim
// (search.go).
//
// The claim also shows that the call is over, if all members were lost and their homes have forgotten it.
//
// A leg that has come to its home with its end knows no more than its ticket. So a leg that has heard only such legs
// waits a moment for the claim before it concludes that the call is over.
//
// The claim may be from homes that are lost, so that none of its members answers. Two legs that have both ended then
// withhold the event of the call's end until that claim would have expired, and ask again.

// askForNews asks for the claim once, if the leg has heard no other home. The question must precede the leg's own
// claim, which replaces the roster in the directory.
func (l *leg) askForNews(s *Step) {
	g := l.group
	if !l.may(standing.Report) || g.claiming.askedAt != 0 || l.anyPeer((*peer).heard) {
		return
	}
	g.claiming.askedAt, g.claiming.newsUntil = s.Now, s.Now.Add(matchTime)
	l.askForClaim(s)
}

func (l *leg) askForClaim(s *Step) {
	l.sendToFirstUsers(s, &Claim{Group: &ticket.Group{Charter: l.group.Charter}})
}

// noteRosterFrom handles the roster of another home, which is normally newer than the claim. If both legs came to their
// homes with their ends, that roster is only from a ticket. The leg then plans its second question.
func (l *leg) noteRosterFrom(now Time, p *peer, in *Sync) {
	c := &l.group.claiming
	senderCameEnded := in.End != nil && in.Own.Source == Guessed
	if !senderCameEnded {
		c.newsUntil = 0
	}
	switch {
	case !l.lacksMembers:
	case !l.cameEnded() || !senderCameEnded:
		l.forgetNews(now)
	case c.askAgainAt == 0 && !c.askedAgain:
		c.askAgainAt = now.Add(claimTime)
		if !l.before(p) { // so that only one of the two homes emits the event
			c.askAgainAt = c.askAgainAt.Add(eventDelay)
		}
	}
}

// forgetNews lets the leg's own roster decide again whether the call is over.
func (l *leg) forgetNews(now Time) {
	l.lacksMembers = false
	if c := &l.group.claiming; c.askAgainAt != 0 {
		c.askAgainAt, c.releasedAt = 0, now
	}
}

// withholdsEndUntil returns until when the leg withholds the event of the call's end, or has withheld it; 0: never.
func (l *leg) withholdsEndUntil() Time {
	if l.group == nil {
		return 0
	}
	c := &l.group.claiming
	return max(after(c.askAgainAt, matchTime), c.releasedAt)
}

// askAgain asks for the claim a second time. Without an answer nobody has renewed or closed it, so the call is over.
func (l *leg) askAgain(s *Step) {
	switch c := &l.group.claiming; {
	case !s.reached(c.askAgainAt):
	case !c.askedAgain:
		c.askAgainAt, c.askedAgain = s.Now, true
		l.askForClaim(s)
	case s.reached(l.withholdsEndUntil()):
		l.forgetNews(s.Now)
	}
}

// noteSecondAnswer leaves the event of the call's end to the homes that have renewed or closed the claim.
func (c *claiming) noteSecondAnswer() {
	if c.askedAgain {
		c.askAgainAt = 0
	}
}

// noteNews notes whether a claim seats a user whom this leg does not expect in the call. The leg does not merge the
// claim's roster, because the age of its times is unknown.
func (l *leg) noteNews(c *Claim) {
	knowsOnlyTickets := !l.anyPeer((*peer).heard) || l.awaitsNewsUntil() != 0
	if knowsOnlyTickets && l.lacksMembersOf(c) {
		l.lacksMembers = true
	}
}

func (l *leg) lacksMembersOf(c *Claim) bool {
	return slices.ContainsFunc(c.Group.Members, func(m ticket.Member) bool { return l.isNewcomer(&m) })
}

// awaitsNewsUntil returns until when the leg waits for the claim before it concludes that the call is over; 0: it does
// not wait.
func (l *leg) awaitsNewsUntil() Time {
	if l.group == nil {
		return 0
	}
	return l.group.claiming.newsUntil
}

// meetClaimed introduces the leg to the newer members in a claim. A leg that goes on waits for their answers.
func (l *leg) meetClaimed(s *Step, c *Claim) {
	if len(c.Group.Members) > 1 { // a grant names only this leg
		l.group.claiming.newsUntil = 0
	}
	switch {
	case !l.belongsTo(s.Now, c):
	case l.stage.seated():
		l.contactNewcomers(s, c.Group, settleTime)
	default:
		l.contactNewcomers(s, c.Group, 0)
	}
}

// belongsTo reports whether the leg may be part of the claimed call. A Sync from a second call with that charter
// would bring strangers into the claimed call.
func (l *leg) belongsTo(now Time, c *Claim) bool {
	mine := c.Group.Find(l.user())
	mayJoin := c.Group.Open() && mine != nil && mine.Status == ticket.Invited
	knowsNoMember := l.group.Started == 0 // only the host of an open call does
	return mayJoin || knowsNoMember || c.seats(l.user(), &l.own.Occupant) || oneCall(c.Group, l.describeGroup(now))
}

// followClaim makes a call of two a group if a claim has its seat and further members. Both of its devices have then
// missed the add, and have come to their homes with the tickets of a call of two.
func (l *leg) followClaim(s *Step, c *Claim) {
	knowsGroups := l.own.Details != nil && l.own.Details.Groups
	if l.stage.seated() && knowsGroups && c.seats(l.user(), &l.own.Occupant) && l.lacksMembersOf(c) {
		l.becomeGroup(s, c.Group.Charter)
		l.meetClaimed(s, c)
	}
}

// noteClosed notes an answer that a home has reported the end of the call.
func (l *leg) noteClosed(c *Claim) {
	if l.group.claiming.askedAt != 0 && c.isClosed() {
		l.group.claiming.fate = max(l.group.claiming.fate, fateClosed)
	}
}

// isClosed reports whether the directory answers with a call in which nobody has a seat. A claim with one member is a
// grant.
func (c *Claim) isClosed() bool {
	seats := slices.ContainsFunc(c.Group.Members, func(m ticket.Member) bool { return seatedOrLost(&m) })
	return len(c.Group.Members) != 1 && !seats
}

// learnOfClosedGroup handles the answer that a call of two has become a group and has ended, while the device was away.
// The other side's home may have forgotten the call long before its end, so nobody else would tell this leg.
func (l *leg) learnOfClosedGroup(s *Step, c *Claim) {
	if l.stage != talking || !l.link.cameBack || l.anyPeer((*peer).heard) {
		return
	}
	l.becomeGroup(s, c.Group.Charter)
	l.prove(s, standing.Known) // the claim has this leg
	l.group.mayBeReported, l.group.claiming.askedAt = true, s.Now
	l.noteClosed(c)
}

// givenUpAt returns when a leg ends because the other homes have given up the call while its device was away; 0: never.
// They may have been wrong. So the leg goes on if the home of a seated member answers, or if its device has media.
func (l *leg) givenUpAt() Time {
	g := l.group
	awayForLong := g.mayBeReported && l.stage == talking
	showsLife := l.own.Media == protocol.MediaConnected || l.resumesGivenUpCall()
	if g.claiming.fate != fateClosed || !awayForLong || showsLife {
		return 0
	}
	return g.claiming.askedAt.Add(matchTime)
}

// resumesGivenUpCall reports whether the leg goes on with another member, although the homes had given up their call.
func (l *leg) resumesGivenUpCall() bool {
	answers := func(p *peer) bool { return p.heard() && p.seatKept() }
	return l.group != nil && l.group.claiming.fate == fateClosed && l.anyPeer(answers)
}

// endIfGivenUp drops the leg without an event, because the back end has all of them. It closes the claim, which the
// leg's own claim has opened again, because a further member may return.
func (l *leg) endIfGivenUp(s *Step) {
	if s.reached(l.givenUpAt()) {
		l.sighting.live = false // so that the home of another late device does not count the absence as talk time
		end := protocol.CallEnd{Reason: invitation.CallLost, By: l.side}
		if last := l.last(); last.status >= ticket.Left { // the directory has had the back end's order
			end = l.departure(last)
		}
		l.endCall(s, end, endedBefore)
		if end := l.finale.end; end != nil && !l.own.hadMedia() {
			// The ticket knows the others only until it was issued.
			end.Talk = max(end.Talk, l.talkIfPresent(s.Now, l.link.openedAt))
		}
		l.closeClaim(s)
		l.forget(s)
	}
}
