package call

import (
	"cmp"
	"maps"
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Two users talk in a group only if a question to may-invite has covered them together. The question for an invitation
// covers its callee with everybody who is in the call or rings. But the call can gain users while that callee rings, is
// lost or has left. So homes pass on which pairs are covered, and the home of a user who meets somebody new asks again.
// Until the answer the two exchange no messages, and that user gets no room.
//
// The back end may have changed its mind about a user whose stay it has ended. So the earlier answers let a user return
// to an open call only if that user is known to have hung up. A member may not know how a stay has ended, because its
// home is new or the user was lost, and then the home asks, too.

// maxCovered is more than the pairs of a full roster. At that size a leg forgets the guests who have never come.
const maxCovered = invitation.MaxRoster * invitation.MaxRoster / 2

// keptOut is the end of a stay that may-invite has not allowed.
var keptOut = protocol.CallEnd{Reason: invitation.CallHungUp, Text: string(invitation.MemberRemoved)}

// consent is what a leg knows of the back end's answers about its group.
type consent struct {
	covered  map[[2]invitation.User]struct{} // each pair in ascending order
	askedAt  Time                            // when an unanswered question was asked; 0: there is none
	granted  Verdict                         // the limits for a leg that is still joining
	required bool                            // the deployment decides who may invite whom
	outdated bool                            // the earlier answers do not let this leg join
	renewed  bool                            // may-invite has allowed this leg to join

	lacksAlias bool // see hideLogin
}

func pairOf(a, b invitation.User) [2]invitation.User { return [2]invitation.User{min(a, b), max(a, b)} }

func (c *consent) cover(a, b invitation.User) {
	if !c.required || a == b {
		return
	}
	if c.covered == nil {
		c.covered = map[[2]invitation.User]struct{}{}
	}
	c.covered[pairOf(a, b)] = struct{}{}
}

// coverAll notes that may-invite has allowed a user together with the members in its question.
func (c *consent) coverAll(user invitation.User, asked *invitation.Roster) {
	for _, m := range asked.Members {
		c.cover(user, m.User)
	}
}

// covers reports whether two users may talk. The first invitation has covered the first two users.
func (g *group) covers(a, b invitation.User) bool {
	_, found := g.covered[pairOf(a, b)]
	return found || !g.required || pairOf(a, b) == pairOf(g.Caller, g.Callee)
}

// cleared reports whether this leg's user may talk to another one.
func (l *leg) cleared(p *peer) bool { return l.group == nil || l.group.covers(l.user(), p.user) }

// mustAskAbout reports whether this home has to ask before its user may talk to another one. That is the job of the one
// who has come back after being lost, and otherwise of the one who has entered later.
func (l *leg) mustAskAbout(p *peer) bool {
	if !p.seatKept() || l.cleared(p) {
		return false
	}
	if cameBack := l.own.Comebacks > 0; cameBack != (p.Comebacks > 0) {
		return cameBack
	}
	return !l.before(p)
}

// consentAt returns when a leg with a seat asks about the users whom it has met; 0: never.
func (l *leg) consentAt() Time {
	if !l.stage.seated() || !l.may(standing.Describe) {
		return 0
	}
	seeksAlias := l.group.lacksAlias && l.anyPeer((*peer).seatKept)
	if !seeksAlias && !l.anyPeer(l.mustAskAbout) {
		return 0
	}
	return max(after(l.group.askedAt, checkAgain), 1)
}

func (l *leg) askConsent(s *Step) {
	if len(l.group.covered) > maxCovered {
		known := l.describeGroup(s.Now)
		maps.DeleteFunc(l.group.covered, func(pair [2]invitation.User, _ struct{}) bool {
			return known.Find(pair[0]) == nil || known.Find(pair[1]) == nil
		})
	}
	if s.reached(l.consentAt()) {
		l.askToEnter(s, l.describeGroup(s.Now))
	}
}

// hungUpByUser reports whether a device has chosen to end a stay. end is nil if it is unknown.
func hungUpByUser(end *protocol.CallEnd) bool {
	return end != nil && end.Reason == invitation.CallHungUp && end.By != 0
}

// consentsToJoin reports whether this leg's user may talk to all members of a roster, and otherwise asks. lastEnd is
// the end of the user's last stay, or nil.
func (l *leg) consentsToJoin(s *Step, known *ticket.Group, lastEnd *protocol.CallEnd) bool {
	g := l.group
	returns := known.Find(l.user()).Status != ticket.Invited
	if g.required && returns && !hungUpByUser(lastEnd) {
		g.outdated = true
	}
	g.Charter = known.Charter
	known.EachCovered(g.cover)
	uncovered := func(m ticket.Member) bool {
		return m.Status == ticket.Seated && m.User != l.user() && !g.covers(l.user(), m.User)
	}
	answersHold := !g.outdated || g.renewed
	if answersHold && !g.lacksAlias && !slices.ContainsFunc(known.Members, uncovered) {
		return true
	}
	if s.Now >= after(g.askedAt, checkAgain) {
		l.askToEnter(s, known)
	}
	return false
}

// askToEnter asks whether this leg's user may be in a call with its present members. The question names the user who
// has invited this one. If nobody has, it names the first member.
func (l *leg) askToEnter(s *Step, known *ticket.Group) {
	members := known.Roster(l.user())
	l.pay(s)
	if !l.trust.paid || len(members.Members) == 0 {
		return
	}
	l.group.askedAt = s.Now
	inviter := known.Find(l.user()).Inviter
	if l.user() != known.Caller {
		inviter = cmp.Or(inviter, known.Caller)
	}
	purpose := invitation.PurposeAdd
	if inviter == "" {
		inviter, purpose = members.Members[0].User, invitation.PurposeMeet
	}
	s.Effects = append(s.Effects, Effect{Check: &Check{
		ID: l.id, Caller: inviter, Callee: l.user(), Purpose: purpose, Call: members, Entering: true,
		ChannelID: known.ChannelID, Video: known.Video, Tag: known.Tag,
	}})
}

// consented handles the answer to askToEnter.
func (l *leg) consented(s *Step, c *Check, v Verdict) {
	g := l.group
	g.askedAt = 0
	l.takeAnsweredRole(s, v.Direction.Role(invitation.Callee))
	switch {
	case v.Permitted:
		g.coverAll(l.user(), c.Call)
		l.changed() // a joining leg asks the members again
		if l.may(standing.Describe) {
			l.grant(v)
			l.adoptTag(v.Tag)
		} else {
			g.renewed = true
			g.granted.MaxTalk = shorterLimit(g.granted.MaxTalk, v.MaxTalk)
			g.granted.MaxStay = shorterLimit(g.granted.MaxStay, v.MaxStay)
		}
	case l.stage == joining:
		l.refuse(s, invitation.MemberRemoved)
	case l.anyPeer(l.mustAskAbout):
		l.endCall(s, keptOut, endedHere)
	}
}

// grant applies the limits in an answer about this leg's user. They count from the user's answer, and extend no limit.
func (l *leg) grant(v Verdict) {
	g := l.group
	if v.MaxTalk > 0 {
		l.setLimit(firstLimit(g.offset(l.own.Stay) + v.MaxTalk))
	}
	if limit := shorterLimit(g.maxStay, v.MaxStay); limit != g.maxStay {
		g.maxStay, l.link.viewDue = limit, true
		l.changed()
	}
}
