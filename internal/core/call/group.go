package call

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// A call has the same rules for any number of seats. A call of two becomes a group with its first guest, which changes
// the form of its Syncs, tickets, views and events. This file has the state that these forms and a third user need, and
// the methods that hide its absence from the rules.
//
// Only homes write the roster. A device says nothing about another member, except that it has media from that member.

// group is what a leg keeps in addition if its call is a group. Its id differs from the leg's if the user was added.
type group struct {
	ticket.Charter
	ledger // of this leg's stay
	consent

	standing    standing.Standing
	succession  succession
	promise     promise
	unheldRings []invitation.User // see noteUnheldRings

	claiming  claiming
	estimates []estimate
	disproved Event // the last end of this stay that another home has reported while the stay went on

	shown    *invitation.Roster // in the device's last view
	named    []invitation.User  // see noteNamed
	hears    []invitation.User  // as in the device's last report
	briefing *ticket.Group      // the last listing for this guest, until contactBriefed has used it
	ended    []endedRing        // the oldest is first
	unproven *unproven          // nil: the device has shown no ticket, or a valid one

	notifiedAt Time // when the other homes were last told of the hold or the media
	notifyAt   Time // when they are told of a further change; 0: there is none
	listAt     Time // when to renew the listings
	rollCallAt Time // see callRoll; 0: never
	searchedAt Time // see search; 0: never

	passOnUntil Time // see passOnRemoval

	ticketConn uint64 // the last connection that showFirstTicket has used

	namesHeard    bool // the device knows of the group, so that hears is valid
	removed       bool
	mayBeReported bool // another home may have reported the end of this stay, and no join has followed
	rebuilt       bool // see [ticket.Group]
	waitsAlone    bool // all other members have left while somebody rang, and nobody has come since
}

// groups is what a home keeps in addition if its device has to do with a group call.
type groups struct {
	legs     map[invitation.ID]*leg // by the id of the call; without those that only ring
	guests   []guest
	due      Time // when a guest needs an update; 0: never
	awaiting bool // a leg waits for the caller to confirm its accept
}

// membership is what a home knows about another seat of a group, beyond [peer].
type membership struct {
	ledger

	guests []awaited // whom the member has invited

	// mediaUntil is until when this device has had media from the member; 0: never. It is on this seat's clock, because
	// the start of that clock can still be corrected.
	mediaUntil time.Duration

	mutedAt    Time // when this device stopped having media from the member, and went on with others
	missedUsAt Time // when the member's home last said that its connected device has no media from this one
	joinsUntil Time // until when the members wait for this user, who has asked for a seat; see awaitReturn, too

	addedAgainUntil  Time // see keepAddedAgain
	namedGuestsUntil Time // see noteNamedGuests

	digest     uint64 // in the member's last Sync; see abridge.go
	needsWhole bool   // this home waits for the member's whole roster; see noteDigest

	unheard bool // this device has had media from others, but none from the member
	// mutedWithAll is set if the member's media has stopped together with all other media, and only others have come back.
	// The fault was probably in this device's own network, and a member without signaling cannot connect again.
	mutedWithAll bool
	listed       bool // this home has listed the call for the user
}

// ledger is what each home of a group keeps about each stay, so that any of them can report it.
type ledger struct {
	event      Event         // about the end of the stay
	vouchedFor time.Duration // the seat's clock when another device last had media from it
	maxStay    time.Duration // see [ticket.Detail]
	inviter    invitation.User
	invitation uint32 // see [ticket.Detail]
}

// learn merges a roster's entry for the same stay, except for its event.
func (d *ledger) learn(m *ticket.Member) {
	d.vouchedFor = max(d.vouchedFor, m.Vouched)
	d.maxStay = shorterLimit(d.maxStay, m.MaxStay)
	d.inviter = cmp.Or(d.inviter, m.Inviter)
	d.invitation = cmp.Or(m.Invitation, d.invitation)
}

func (d *ledger) learnEvent(m *ticket.Member) {
	in := Event{Final, m.ReportedTalk}
	if m.Estimate {
		in.Grade = Estimate
	}
	if m.Reported && in.Grade > d.event.Grade {
		d.event = in
	}
}

func (d *ledger) describe(m *ticket.Member) {
	m.MaxStay, m.Inviter = d.maxStay, d.inviter
	m.Vouched, m.Invitation = d.vouchedFor, d.invitation
	m.Reported = d.event.Grade > OneSided // a one-sided event must not keep the member's own home from reporting
	m.Estimate = d.event.Grade == Estimate
	m.ReportedTalk = d.event.Talk
}

// GroupSync is the part of a [Sync] for a group call.
type GroupSync struct {
	ticket.Group

	Guests  []Guest
	YourEnd *protocol.CallEnd // how the receiver's seat has ended; nil: it has not, or that is not known

	// Digest stands for the members whom the sender hears (abridge.go); 0: the sender needs the whole roster.
	Digest uint64
	// Abridged is set if the roster lacks the members whom the receiver hears itself.
	Abridged bool
}

func newGroup(s *Step) *group { return &group{consent: consent{required: s.Config.Restricted}} }

// noMembership is the membership of each seat in a call of two. It is never changed.
var noMembership membership

// known returns the seat's membership for reading.
func (p *peer) known() *membership { return cmp.Or(p.membership, &noMembership) }

// ownLedger returns the ledger of this leg's stay for reading.
func (l *leg) ownLedger() *ledger {
	if l.group == nil {
		return &noMembership.ledger
	}
	return &l.group.ledger
}

func (l *leg) standing() standing.Standing {
	if l.group == nil {
		return standing.OfPair
	}
	return l.group.standing
}

// may reports whether the leg's seat has a right.
func (l *leg) may(r standing.Right) bool { return l.standing().May(r) }

// prove notes further evidence for the seat of a group. The stay begins for the back end when the seat may report it.
func (l *leg) prove(s *Step, with standing.Proof) {
	before, now := l.group.standing, &l.group.standing
	now.Prove(with)
	gains := func(r standing.Right) bool { return now.May(r) && !before.May(r) }
	if gains(standing.Report) {
		l.emitJoin(s)
	}
	l.link.viewDue = l.link.viewDue || gains(standing.Publish)
}

// isCaller reports whether this leg's user has sent the call's first invitation.
func (l *leg) isCaller() bool {
	if l.group == nil {
		return l.side == invitation.Caller
	}
	return l.user() == l.group.Caller
}

// callID returns the id by which other homes know the call.
func (l *leg) callID() invitation.ID {
	if l.group != nil {
		return l.group.ID
	}
	return l.id
}

// charter returns the call's charter. For a call of two it has only the fields that identify the call.
func (l *leg) charter() *ticket.Charter {
	if l.group != nil {
		return &l.group.Charter
	}
	c := l.check()
	return &ticket.Charter{ID: l.id, Caller: c.Caller, Callee: c.Callee}
}

// offset returns how long the call had lasted when a stay began.
func (g *group) offset(stay uint64) time.Duration {
	if g == nil {
		return 0
	}
	return sinceStart(&g.Charter, stay)
}

// sinceStart returns how long a call had lasted when a stay began, according to the wall clocks of two nodes.
func sinceStart(c *ticket.Charter, stay uint64) time.Duration {
	if c.Started == 0 || stay <= c.Started {
		return 0
	}
	return time.Duration(min(stay-c.Started, uint64(longest/time.Millisecond))) * time.Millisecond
}

func (h *Home) useGroups() *groups {
	if h.groups == nil {
		h.groups = &groups{legs: map[invitation.ID]*leg{}}
	}
	return h.groups
}

// inCall returns the leg to which the envelopes of a call belong, or nil.
func (h *Home) inCall(id invitation.ID) *leg {
	if h.groups != nil && h.groups.legs[id] != nil {
		return h.groups.legs[id]
	}
	if l := h.find(id); l != nil && l.group == nil {
		return l
	}
	return nil
}

// knowsGroups reports whether all apps in the call can continue with a further member.
func (l *leg) knowsGroups() bool {
	if l.group != nil {
		return true
	}
	return l.joinable() && l.own.Details.Groups && l.partner().Details.Groups
}

// pairCharter returns the charter that a call of two gets as a group.
func (l *leg) pairCharter(s *Step) ticket.Charter {
	c, p := *l.charter(), l.partner()
	c.Started = startedAt(s, min(l.own.clock(s.Now), p.clock(s.Now)))
	c.Video, c.ChannelID = l.own.Details.Video && p.Details.Video, l.channelID()
	c.Serial, c.Tag = l.serial(), l.tag()
	c.RelayOnly = l.role().RelayOnly
	c.Named, c.Dialed = l.hasAlias() || p.Details.Named, l.dialed()
	return c
}

// startedAt returns the wall clock of some time ago. It is never 0.
func startedAt(s *Step, ago time.Duration) uint64 {
	return s.WallClock - min(uint64(ago.Milliseconds()), s.WallClock-1)
}

// adoptForm makes a call of two a group if a Sync shows that it is one. It returns false if the leg must ignore the
// Sync.
func (l *leg) adoptForm(s *Step, in *Sync) bool {
	switch {
	case in.Group == nil, l.group != nil:
	case l.stage == joining:
		l.group, l.partner().membership = newGroup(s), new(membership)
		l.group.Charter, l.trust.permission = in.Group.Charter, permitted
	case !l.own.answered():
		return false
	default:
		if l.own.Details == nil || !l.own.Details.Groups { // the user has just moved to an app that does not know groups
			end := protocol.CallEnd{Reason: invitation.CallHungUp, Text: string(invitation.GroupsUnsupported)}
			l.endCall(s, end, endedHere)
		}
		l.becomeGroup(s, in.Group.Charter)
	}
	return true
}

// becomeGroup turns an answered call of two into a group.
func (l *leg) becomeGroup(s *Step, c ticket.Charter) {
	c.Serial, c.Tag = max(c.Serial, l.serial()), cmp.Or(c.Tag, l.tag())
	l.group, l.peers = newGroup(s), l.peers[:1]
	l.group.Charter = c
	l.group.standing.Enter(standing.Members, standing.Admitted)
	l.trust.permission = permitted
	p := l.partner()
	p.membership, p.certainty = new(membership), seen
	if p.heard() {
		l.prove(s, standing.Confirmed)
	}
	guestIsLate := l.stage.over() && s.Now < l.addingUntil()
	mayHaveForgotten := guestIsLate && p.hasEnded
	if mayHaveForgotten || p.nodeLostAt != 0 { // the other side's home may never report the join
		s.Effects = append(s.Effects, Effect{Member: &MemberEvent{
			Call: c, Member: p.address().Device, Name: p.profile().Name, Stay: p.Stay, Invitation: l.id,
		}})
	}
	l.changed()
}

// advanceGroup does what the forms of a group need before the leg decides.
func (l *leg) advanceGroup(s *Step) {
	g := l.group
	if s.reached(g.claiming.waitUntil) {
		l.stopWaiting(s)
	}
	if p := l.firstGuest(s.Now); p != nil && p.sentAt == 0 { // its first Sync has probably come before this leg's answer
		l.sendSync(s, p, true)
	}
	l.contactBriefed(s)
	l.search(s)
	l.tellEarlierLeg(s)
	l.callRoll(s)
	l.endIfGivenUp(s)
	l.passOnRemoval(s.Now)
	if s.reached(g.notifyAt) {
		g.notifyAt, g.notifiedAt = 0, s.Now
		l.changed()
	}
	lastSign := l.own.answeredAt.Add(l.ownSeat(s.Now).Held)
	for i := range l.peers {
		if p := &l.peers[i]; p.seatKept() {
			l.vouchFor(s.Now, p, lastSign)
		}
	}
	l.correctEstimates(s)
	l.askConsent(s)
}

// vouchFor notes until when this device has had media from another seat.
func (l *leg) vouchFor(now Time, p *peer, lastSign Time) {
	until := l.mutedAt(p)
	if l.hears(p) {
		until = lastSign
	}
	if until != 0 {
		// A device that returns after its end says only then whom it has stopped hearing.
		until = min(until, lastSign, now)
		p.mediaUntil = l.own.clock(until)
		p.vouchedFor = max(p.vouchedFor, p.clock(until))
	}
}

// groupDeadlines passes the times at which a leg has something to do only because its call is a group.
func (l *leg) groupDeadlines(s *Step, consider func(...Time)) {
	g := l.group
	consider(g.notifyAt, g.listAt, l.entryFailsAt(s), l.looksForOthersUntil(), l.consentAt(), g.claiming.renewAt)
	consider(l.awaitsLostUntil(s), g.claiming.waitUntil, l.awakeAt())
	consider(g.succession.tellAt, g.rollCallAt, l.givenUpAt(), l.mayArriveUntil())
	consider(g.claiming.askAgainAt, l.withholdsEndUntil(), g.claiming.newsUntil, l.awaitsSeekersUntil())
	consider(l.awaitsNamedUntil(), l.searchAt())
	for _, guest := range g.succession.guests {
		consider(guest.until)
	}
	for i := range l.home.guests() {
		consider(l.crossingUntil(&l.home.groups.guests[i]))
	}
	l.eachStayEventAt(s.Now, func(at Time) { consider(at) })
	for i := range l.peers {
		p := &l.peers[i]
		consider(p.joinsUntil, p.addedAgainUntil, l.stayEndsAt(p))
		for _, guest := range p.guests {
			consider(guest.until)
		}
	}
}
