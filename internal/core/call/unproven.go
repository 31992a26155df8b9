package call

import (
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/call/record"
	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// A ticket that has expired, or whose key is gone, proves no seat, no member and no time. Such a leg of a group asks
// the members that its device names, and usually one of their homes knows its seat.
//
// If none does, the call is built again as a call of two would be: two devices name each other, and may-invite is asked
// with InProgress. Only one of the call's first users can do that for the others, because the charter names that user.
//
// Modified apps can make up such a call at any time, so no call is built again while it has a claim (claim.go). A
// rebuilt call is also marked, and gives way if the proven call comes back later.

// unproven is what a leg of a group keeps if its ticket was not valid.
type unproven struct {
	roster *ticket.Group // from the ticket; its first member is this leg's user
	named  []invitation.User

	// asked has when may-invite was last asked about a user, and answers has its answer.
	asked   map[invitation.User]Time
	answers map[invitation.User]Verdict

	metAt  Time // when a leg without a seat has last asked this one, if one of the two can build the call again
	signed bool // the ticket is genuine, and has only expired
}

// keepUnproven notes a ticket that gives the leg no seat. t may be nil.
func (l *leg) keepUnproven(s *Step, t *ticket.Ticket, signed bool) {
	if t == nil || t.Group == nil || len(t.Group.Members) == 0 {
		return
	}
	l.group.unproven = &unproven{roster: withDetails(t.Group, t.Talk), signed: signed}
	if t.Roles.Own.Profile != (invitation.Profile{}) { // a device that forges this only hides its own name
		l.hideLogin(s, invitation.Profile{})
	}
	l.resume(&t.Group.Members[0]) // this only names the stay and the leg, so that events and messages continue
}

// reportUnproven notes whom the device believes to be in the call, until the leg has a seat. If the call is built
// again, its members arrive one by one, and a device gives up the messages of those whom its roster lacks for a moment.
// So with more than two users that counts as a comeback, after which both devices begin again.
func (l *leg) reportUnproven(r *protocol.Leg) {
	u := l.group.unproven
	if u == nil || r.Group == nil || l.may(standing.Describe) {
		return
	}
	u.named = r.Group.Users
	if len(u.named) > 1 {
		l.own.Comebacks = u.roster.Members[0].Comebacks + 1
	}
}

// recoverSeat gives a leg without a valid ticket the seat that a member knows.
func (l *leg) recoverSeat(s *Step, mine *ticket.Member, e *Envelope) {
	seated := mine.Status == ticket.Seated
	onOtherDevice := seated && mine.Device != l.own.Device
	if mine.LegID != l.own.LegID || onOtherDevice {
		if seated && mine.LegID != 0 {
			l.outranked(s.Now)
		}
		return
	}
	hasNoTicket := l.group.unproven == nil
	l.takeRoleFrom(s, mine, e.Sync)
	l.resume(mine)
	l.trust.proof = matched
	l.enter(s, withDetails(&e.Sync.Group.Group, e.Sync.Own.Talk), standing.Members, standing.Known)
	l.learnFromExpired(s)
	if hasNoTicket && l.group.Open() && l.isCaller() && l.mayBeginOpenCall(s) {
		l.emitJoin(s) // the host's earlier home has issued no ticket, so it may not have reported the stay either
	}
	l.receiveState(s, e)
}

// resume makes the leg continue the stay that a roster has for its user.
func (l *leg) resume(mine *ticket.Member) {
	l.own.Stay, l.own.Rank = mine.Stay, mine.Rank
	l.own.Comebacks = mine.Comebacks
}

// learnFromExpired merges the roster of an expired ticket, after a member has confirmed this leg's seat. That member
// may have been replaced or removed while it was offline, and only the ticket still knows that. This leg's device has
// then given up that member's messages, so the two could never talk again. An old roster does no harm, because newer
// entries win.
func (l *leg) learnFromExpired(s *Step) {
	if u := l.group.unproven; u != nil && u.signed && l.group.Same(&u.roster.Charter) {
		l.learn(s, u.roster)
	}
	l.group.unproven = nil
}

// meet handles a question from a leg whose seat this home does not know. It gives that leg a seat if both are unproven,
// the devices name each other, and may-invite allows it.
func (l *leg) meet(s *Step, e *Envelope) {
	u, user := l.group.unproven, e.From.Device.User
	if u == nil || user == l.user() || !e.Sync.Own.answered() || !slices.Contains(u.named, user) {
		return
	}
	v, answered := u.answers[user]
	if answered && !v.Permitted {
		return
	}
	l.trust.proof = max(l.trust.proof, matched)
	if u.roster.Began(user) || u.roster.Began(l.user()) {
		u.metAt = s.Now
	}
	switch {
	case !l.mayRebuild(s):
	case answered, !s.Config.Restricted:
		l.readmit(s, e, v)
	default:
		l.askInProgress(s, user)
	}
}

// mayRebuild reports whether this leg may give seats to the users that its device names. It first leaves the members a
// moment to answer, because their homes may still know the call.
func (l *leg) mayRebuild(s *Step) bool {
	g := l.group
	if l.may(standing.Describe) {
		return g.rebuilt
	}
	c := &g.unproven.roster.Charter
	validCallee := c.Open() || c.Callee.Valid()
	first := Check{ID: c.ID, Caller: c.Caller, Callee: c.Callee}
	possible := c.ID == g.ID && c.Caller.Valid() && validCallee && first.possible()
	if !c.Began(l.user()) || !possible {
		return false
	}
	return l.unclaimed(s, c) && s.Now >= l.link.reportedAt.Add(matchTime)
}

// askInProgress asks whether a user may be in the call with the others whom the device names.
func (l *leg) askInProgress(s *Step, user invitation.User) {
	u := l.group.unproven
	l.pay(s)
	if !l.trust.paid || s.Now < after(u.asked[user], checkAgain) {
		return
	}
	if u.asked == nil {
		u.asked, u.answers = map[invitation.User]Time{}, map[invitation.User]Verdict{}
	}
	u.asked[user] = s.Now
	c := &Check{ID: l.id, Caller: l.user(), Callee: user, InProgress: true}
	if user == u.roster.Caller { // as in the first invitation
		c.Caller, c.Callee = c.Callee, c.Caller
	}
	firstInvitation := c.Caller == u.roster.Caller && (u.roster.Open() || c.Callee == u.roster.Callee)
	if !firstInvitation {
		c.Purpose = invitation.PurposeMeet
	}
	c.Call = &invitation.Roster{ID: l.group.ID, Open: u.roster.Open()}
	for _, member := range append([]invitation.User{l.user()}, u.named...) {
		if member != c.Callee {
			c.Call.Members = append(c.Call.Members, invitation.Member{User: member, State: invitation.MemberConnected})
		}
	}
	l.askWithDetails(s, c)
}

// checkedInProgress handles the answer to askInProgress. The other leg gets its seat when it repeats its question.
func (l *leg) checkedInProgress(s *Step, c *Check, v Verdict) {
	u, user, side := l.group.unproven, c.Callee, invitation.Caller
	if user == l.user() {
		user, side = c.Caller, invitation.Callee
	}
	if u == nil || u.asked[user] == 0 {
		return
	}
	u.answers[user] = v
	if v.Permitted {
		l.takeAnsweredRole(s, v.Direction.Role(side))
		l.group.coverAll(c.Callee, c.Call)
		return
	}
	allDenied := !slices.ContainsFunc(u.named, func(o invitation.User) bool {
		v, answered := u.answers[o]
		return !answered || v.Permitted
	})
	if allDenied && !l.may(standing.Describe) {
		l.dismiss(s)
	}
}

// readmit gives a seat to the sender of a question, and to this leg if it has none yet.
func (l *leg) readmit(s *Step, e *Envelope, v Verdict) {
	g, u := l.group, l.group.unproven
	if !l.may(standing.Describe) {
		c := ticket.Charter{ID: g.ID, Caller: u.roster.Caller, Callee: u.roster.Callee, Tag: u.roster.Tag}
		c.Started = min(max(u.roster.Started, 1), startedAt(s, 0))
		if isPlausible(s, u.roster.Serial) {
			c.Serial = u.roster.Serial
		}
		if d := l.own.Details; d != nil {
			c.Video, c.ChannelID = d.Video, d.ChannelID
		}
		g.maxStay = u.roster.Members[0].MaxStay
		l.enter(s, &ticket.Group{Charter: c, Rebuilt: true}, standing.Members, standing.Known)
		l.log.Enter(l.stayKey()).Place(sinceStart(&c, l.own.Stay), record.Retold)
	}
	l.setLimit(firstLimit(v.MaxTalk))
	l.adoptTag(v.Tag)
	m := e.Sync.Own.entry(e.From.Device.User)
	m.Device, m.Status = e.From.Device.Name, ticket.Seated
	m.Talk, m.MaxStay = 0, v.MaxStay
	if known := u.roster.Find(m.User); known != nil { // a stay counts from when both devices say that it began
		m.Talk = l.own.clock(s.Now) - (u.roster.Members[0].Talk - known.Talk)
		m.MaxStay = shorterLimit(m.MaxStay, known.MaxStay)
	}
	m.Talk = max(min(m.Talk, e.Sync.Own.Talk), 0)
	m.Held = min(m.Held, m.Talk)
	l.log.Enter(stayOf(&m)).Place(l.callClock(s.Now)-m.Talk, record.Retold)
	l.recall(&m)
	l.learnMember(s, &m)
	l.changed()
}

// meetsOtherVersion reports whether only one of this leg and the sender of a Sync is in a rebuilt call. A roster
// without details lacks the mark.
func (l *leg) meetsOtherVersion(in *Sync) bool {
	return in.Group != nil && in.Group.Detailed && in.Group.Rebuilt != l.rebuilt()
}

// preferProven makes a rebuilt call give way to the proven one. A leg of the proven call only answers. A leg of the
// rebuilt call takes the seat that the proven call has for it, if there is one.
func (l *leg) preferProven(s *Step, e *Envelope) {
	if !l.rebuilt() {
		if p := l.member(e.From.Device.User); p != nil {
			l.correct(s, p, e)
		}
		return
	}
	mine := e.Sync.Group.Find(l.user())
	if mine == nil || mine.Status == ticket.Invited {
		return
	}
	comebacks := max(l.own.Comebacks, mine.Comebacks) + 1 // the device has given up the members that the roster lacked
	l.recoverSeat(s, mine, e)
	if !l.rebuilt() {
		l.own.Comebacks = comebacks
		l.changed()
	}
}

func (l *leg) rebuilt() bool { return l.group != nil && l.group.rebuilt }

// lacksFirstUser reports whether the call was built again without one of the users whom its events name.
func (l *leg) lacksFirstUser() bool {
	absent := func(user invitation.User) bool { return user != "" && user != l.user() && l.member(user) == nil }
	return l.rebuilt() && slices.ContainsFunc([]invitation.User{l.group.Caller, l.group.Callee}, absent)
}

// lacksEarlierStays reports whether the call was built again with other users than its first two. It then knows nothing
// of those who had left.
func (l *leg) lacksEarlierStays() bool {
	hasGuest := l.rebuilt() && l.anyPeer(func(p *peer) bool { return !l.begunWith(p) })
	return hasGuest || l.lacksFirstUser()
}
