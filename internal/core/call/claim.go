package call

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// The charter of a call decides its id, its room and its events. The charter follows from what the first caller has
// sent, so that a repeated send gives the same call at any node. But a group goes on after its first users have left,
// and they must not begin a second call with its charter. Their homes cannot know that the call goes on. So the members
// keep a claim in those users' parts of the directory, where the claim stops each way to a second call:
//
//   - A send that would begin an open call looks the claim up first; see [Claims.Find] and [Claim.PrepareAdd].
//   - The first Sync of a call of two passes the directory, which ends the legs that have no seat in the claim.
//   - A leg that would build its call again from a ticket that cannot be verified asks for the claim first.
//   - Each leg of a group sends a claim once. The directory rejects that claim if the leg comes from the ticket of a
//     stay that is over, or if its call is another one than the claimed call.
//
// This file has the part of the homes, and claim_table.go has the part of the directory. claim_wait.go says what a leg
// may not do while its claim is in doubt, and claim_news.go says what a leg with an old ticket learns from the claim.

// renewClaim is the interval at which a call repeats its claim.
const renewClaim = 15 * time.Second

// Claim says that a group call is in progress. Nobody changes a claim after it was sent.
type Claim struct {
	// The first member of Group is the one whose home has made the claim. If no member has a seat, the message says
	// that the call is over. A message to the directory that has no members only asks for the claim on that charter.
	Group *ticket.Group
	// Rejects is set if the directory has rejected the receiver's own claim, because it has this one.
	Rejects bool
}

// claiming is what a leg of a group remembers of its claims.
type claiming struct {
	// These three are as of the last claim. view is nil before the first one.
	view    *home.View
	roster  *invitation.Roster
	started uint64

	renewAt Time
	// retryAt is when the leg repeats a claim that was rejected for another call's; 0: there was none.
	retryAt Time
	// waitUntil is when the leg stops waiting for the directory to grant its claim; 0: it does not wait.
	waitUntil Time
	owesJoin  bool // the event about the start of the stay waits, too

	askedAt Time // when the leg has asked for the claim; see unclaimed and askForNews
	taken   bool // the directory has answered with a claim
	fate    fate
	// newsUntil is until when the leg waits for the answer to askForNews; 0: it has that answer, or a newer roster.
	newsUntil Time

	askAgainAt Time // when a leg that withholds the call's end asks a second time; 0: it does not withhold it
	askedAgain bool
	releasedAt Time // when the leg has stopped withholding the end
}

// fate is what a leg has learned of the end of its call; see givenUpAt. A higher value replaces a lower one.
type fate uint8

const (
	fateUnknown fate = iota
	fateClosed       // the directory has answered that the call is over
	fateRings        // the agent has renewed a ring, so the home that has closed the claim was wrong
)

// renewClaim sends the claim of the leg's call if that is due.
func (l *leg) renewClaim(s *Step) {
	g, c := l.group, &l.group.claiming
	keepsClaim := l.stage.seated() && l.mayPublish(s.Now)
	needsClaim := keepsClaim || l.awaitsGrant()
	if !l.may(standing.Report) || !needsClaim || !l.claimDue(s) {
		return
	}
	if c.view == nil && g.Open() {
		c.waitUntil = s.Now.Add(grantTime)
	}
	c.view, c.roster = s.View, g.shown
	c.started, c.renewAt = g.Started, s.Now.Add(renewClaim)
	if c.retryAt > s.Now {
		c.renewAt = c.retryAt
	}
	l.sendToFirstUsers(s, &Claim{Group: l.describeGroup(s.Now)})
}

// closeClaim tells the directory that a call is over. Then no send of its founder leads into an open call any more, and
// a leg that comes from a ticket learns of the end (claim_news.go).
func (l *leg) closeClaim(s *Step) {
	if l.group != nil {
		l.sendToFirstUsers(s, &Claim{Group: withoutSeats(l.describeGroup(s.Now))})
	}
}

// withoutSeats returns a copy of a group that all members have left.
func withoutSeats(g *ticket.Group) *ticket.Group {
	out := new(*g)
	out.Members = slices.Clone(g.Members)
	for i := range out.Members {
		if m := &out.Members[i]; seatedOrLost(m) {
			m.Status = ticket.Left
		}
	}
	return out
}

// sendToFirstUsers sends a claim to each part of the directory that keeps the claim of the leg's call.
func (l *leg) sendToFirstUsers(s *Step, claim *Claim) {
	for _, user := range []invitation.User{l.group.Caller, l.group.Callee} {
		if user != "" {
			l.sendClaim(s, user, claim)
		}
	}
}

// sendClaim sends a claim to a user's part of the directory.
func (l *leg) sendClaim(s *Step, user invitation.User, c *Claim) {
	s.send(
		lookup(s.View, Envelope{From: l.home.address(s), To: facts.Address{Device: facts.Device{User: user}}, Claim: c}),
	)
}

// claimDue reports whether the leg must send a claim now. Each leg does so at first, and after a change of the members,
// because the directory may have moved. Renewals are the job of the first connected member. The members before that
// one renew the claim, too, so that it lasts while all devices are away.
func (l *leg) claimDue(s *Step) bool {
	g, c := l.group, &l.group.claiming
	if c.view != s.View {
		return true
	}
	if c.renewAt == c.retryAt && s.reached(c.retryAt) {
		return true
	}
	anotherRenews := l.anyPeer(func(p *peer) bool { return p.connected(s.Now) && !l.before(p) })
	if anotherRenews && !l.awaitsGrant() {
		return false
	}
	return s.reached(c.renewAt) || c.roster != g.shown || c.started != g.Started
}

// unclaimed reports whether the directory has no claim on a charter, so that the leg may build that call again. The
// first result is false, because the directory needs a moment to answer. A claim whose homes are all lost soon expires.
func (l *leg) unclaimed(s *Step, charter *ticket.Charter) bool {
	c := &l.group.claiming
	if c.askedAt == 0 || s.Now > c.askedAt.Add(2*settleTime) {
		c.askedAt, c.taken = s.Now, false
		l.sendClaim(s, l.user(), &Claim{Group: &ticket.Group{Charter: *charter}})
	}
	return !c.taken && s.Now >= c.askedAt.Add(matchTime)
}

// receiveClaim ends a leg that has the charter of another call, or notes the answer to a leg's claim or question.
func (h *Home) receiveClaim(s *Step, c *Claim) {
	l := h.inCall(c.Group.ID)
	if l == nil {
		return
	}
	if !l.may(standing.Describe) {
		if u := l.group.unproven; u != nil && u.roster.Same(&c.Group.Charter) {
			l.group.claiming.taken = true
		}
		return
	}
	if !l.charter().Same(&c.Group.Charter) {
		return
	}
	if l.stage == joining || l.stage == moved { // such a leg gets a seat only from another home
		return
	}
	user, own := l.user(), &l.own.Occupant
	excludes := c.Rejects || l.excludedAsPair(c)
	if l.isOtherThan(c) && !excludes {
		return
	}
	l.noteNews(c)
	switch {
	case l.group == nil && c.isClosed():
		l.learnOfClosedGroup(s, c)
	case l.excludedAsPair(c):
		l.disown(s, c)
	case l.group == nil:
		l.followClaim(s, c)
	case !c.Rejects:
		l.meetClaimed(s, c)
		l.noteClosed(c)
		l.group.claiming.noteSecondAnswer()
		if c.grants(user, own) {
			l.stopWaiting(s)
		}
	case l.stage.seated() && c.outlasts(user, own):
		l.disown(s, c)
	case l.continues(c):
		l.adoptStart(s, c)
	case l.stage.seated():
		l.contest(s, c)
	case !l.awaitsGrant(): // the leg has ended, and has had its rights until then
	case oneCall(c.Group, l.describeGroup(s.Now)): // the directory has only heard of the leg's end first
		l.stopWaiting(s)
	default:
		l.contest(s, c)
	}
	h.update(s, l)
}

// isOtherThan reports whether a claim is from another call with this leg's charter, according to their serials.
func (l *leg) isOtherThan(c *Claim) bool {
	return l.differsFrom(c.Group.Serial) && !l.rebuilt() && !c.Group.Rebuilt
}

// excludedAsPair reports whether this is the leg of a call of two, and a group in progress has its charter.
func (l *leg) excludedAsPair(c *Claim) bool {
	return l.group == nil && !c.isClosed() && c.excludesPair(l.user(), &l.own.Occupant)
}

// continues reports whether the leg of an open call's host is in the claimed call, although it knows a later start.
// That happens if the device has come to this home without a ticket, and another callee has answered since. The members
// who knew the first start may have left, so only the claim can connect the two parts of the call.
func (l *leg) continues(c *Claim) bool {
	g := l.group
	isHost := g.Open() && l.isCaller() && l.own.Stay == 0
	startsEarlier := c.Group.Started != 0 && c.Group.Started < g.Started
	return isHost && startsEarlier && c.Group.Rebuilt == g.rebuilt && c.seats(l.user(), &l.own.Occupant)
}

// adoptStart takes the start of the call from a claim, and the stays that are over. The other homes learn both from
// this leg, and then repeat their claims.
func (l *leg) adoptStart(s *Step, c *Claim) {
	claimed := withDetails(c.Group, c.Group.Members[0].Held)
	known := new(*claimed)
	known.Members = nil
	for _, m := range claimed.Members {
		if m.User == l.user() || m.Status >= ticket.Left {
			m.Covered = 0 // it names members by their positions in the claim
			known.Members = append(known.Members, m)
		}
	}
	l.learn(s, known)
	l.changed()
}

// contest handles the claim of a call that has this leg's charter and another start. That may be this leg's own call,
// whose members have not agreed on the start yet. So the leg gives way only if a later claim is rejected, too. It never
// gives up a seat that the rival lists.
func (l *leg) contest(s *Step, rival *Claim) {
	c := &l.group.claiming
	isFirst := c.retryAt == 0 || s.Now > c.retryAt.Add(settleTime)
	keepsSeat := l.stage.seated() && rival.seats(l.user(), &l.own.Occupant)
	switch {
	case isFirst, keepsSeat:
		c.retryAt = s.Now.Add(settleTime)
		c.renewAt = c.retryAt
		c.waitUntil = c.retryAt.Add(settleTime)
	case s.reached(c.retryAt):
		l.disown(s, rival)
	}
}

// disown drops a leg that is not part of the claimed call. Without a serial of its own it emits no event, because the
// back end would take that for an event of the claimed call.
func (l *leg) disown(s *Step, c *Claim) {
	end := l.finale.end
	if end == nil {
		end = &protocol.CallEnd{Reason: invitation.CallHungUp, Talk: l.ownSeat(s.Now).Held}
		switch m := c.Group.Find(l.user()); {
		case m == nil:
		case m.Status == ticket.Seated:
			end.By, end.Moved = l.side, true
		case m.End != nil && m.End.Reason == invitation.CallLoggedOut && m.LegID == l.own.LegID:
			end.Reason, end.By = invitation.CallLoggedOut, l.side
		}
	}
	if l.differsFrom(c.Group.Serial) && !l.rebuilt() {
		l.endCall(s, protocol.CallEnd{Reason: invitation.CallHungUp}, endedHere)
		if l.awaitsGrant() {
			l.stopWaiting(s)
		}
		l.emit(s)
	}
	if l.link.awayAt == 0 {
		s.show(l.home.session.Conn, &protocol.LegView{ID: l.id, LegID: l.own.LegID, End: end, Settled: true})
	}
	l.fire(onDropped)
}

// outlasts reports whether the call knows that the stay of a leg is over.
func (c *Claim) outlasts(user invitation.User, leg *Occupant) bool {
	m := c.Group.Find(user)
	switch {
	case m == nil:
		return false
	case m.Status == ticket.Removed:
		return true
	case m.Status == ticket.Left:
		return m.Stay >= leg.Stay
	}
	return m.Stay > leg.Stay && m.LegID != leg.LegID
}

// seats reports whether a leg has a seat in the call. A lost member has one, because that member can come back.
func (c *Claim) seats(user invitation.User, leg *Occupant) bool {
	m := c.Group.Find(user)
	return m != nil && seatedOrLost(m) && m.LegID == leg.LegID && m.Device == leg.Device
}

func seatedOrLost(m *ticket.Member) bool { return m.Status == ticket.Seated || m.Status == ticket.Lost }

// excludesPair reports whether the leg of a call of two cannot be part of the call. Such a leg can be part of it if its
// home has not learned of the group yet.
func (c *Claim) excludesPair(user invitation.User, leg *Occupant) bool {
	m := c.Group.Find(user)
	switch {
	case m == nil || c.seats(user, leg):
		return false
	case !seatedOrLost(m) || m.Stay != 0:
		return true
	case !leg.answered(): // another device of the callee may not know yet that the invitation has ended
		return false
	case m.LegID == 0 || m.Device == "": // the claim does not say which leg has the seat
		return false
	}
	return leg.Rank <= m.Rank // a leg with a higher rank has taken the seat since the claim
}

// BeginsCall returns the charter of the open call that an invitation would begin. It returns nil if the invitation
// leads into a call that somebody has answered.
func BeginsCall(a *protocol.Addition) *ticket.Charter {
	if g := ticket.ParseGroup(a.Seats); g != nil && g.Open() && g.Started == 0 {
		return &g.Charter
	}
	return nil
}

// PrepareAdd replaces the result of [Home.PrepareAdd] for a send that would begin the claimed call. If the founder
// still has a seat, the send is a repetition at a home that does not know the call yet. Its invitation then leads into
// the call like any other add.
func (c *Claim) PrepareAdd(callee invitation.User) (*protocol.Addition, invitation.Cause) {
	founder := c.Group.Find(c.Group.Caller)
	if founder == nil || !seatedOrLost(founder) {
		return nil, invitation.NoSuchCall
	}
	return additionFor(withFirst(c.Group, founder), callee)
}

// withFirst returns a copy of a group that begins with one of its members, as if that member's home had written it.
func withFirst(g *ticket.Group, first *ticket.Member) *ticket.Group {
	out := *g
	out.Members = []ticket.Member{*first}
	for _, m := range g.Members {
		if m.User != first.User {
			out.Members = append(out.Members, m)
		}
	}
	for i := range out.Members {
		out.Members[i].Covered = 0 // it names members by their positions
	}
	g.EachCovered(out.Cover)
	return &out
}
