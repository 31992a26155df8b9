package call

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// A guest is a user whose invitation to a group call rings. The home of the member who has sent the invitation names its
// guests in its Syncs. The others show them as ringing, and do not end the call while they wait for one.

const (
	// arrivalTime is how long members wait for a guest whose accept was confirmed.
	arrivalTime = 15 * time.Second
	// addingTime is how long a slow agent may need to send an add, to find that its call is over, and to cancel it.
	addingTime = 30 * time.Second
	// crossingTime is how long members wait for a guest whose accept may have crossed the adder's hang-up.
	crossingTime = 500 * time.Millisecond
	// briefGuests is the interval at which a guest is told who is in the call. A push may wake its phone at any time.
	briefGuests = 3 * time.Second
)

// wordTime is how long a home relies on what another home has said about its guests. It outlasts askIdle.
const wordTime = askIdle + 15*time.Second

// Guest is a user for whom the sender of a Sync waits.
type Guest struct {
	User  invitation.User
	After uint64 // the user has arrived once a later stay is known
	For   time.Duration
	// Joins is set if the user does not ring. The user has asked to join an open call, may just have accepted, or has
	// not taken a transfer that is about to return.
	Joins bool
}

// awaited is a [Guest] on the clock of this node.
type awaited struct {
	user  invitation.User
	after uint64
	until Time
	joins bool
}

// guest is the record of an invitation that this device has sent, or that the agent has sent into its call.
type guest struct {
	awaited

	charter    ticket.Charter
	invitation invitation.ID
	inviter    invitation.User    // "": the back end has invited the user
	asked      *invitation.Roster // the members in the question to may-invite
	maxStay    time.Duration      // from its answer
	briefAt    Time
	briefed    []invitation.Member // see briefChanges
	ring       heldRing
	// announcedUntil is the end of the wait that this leg has last announced to all other homes; 0: it has not.
	announcedUntil Time
	endedAt        Time // when the agent has last ended the wait; 0: it has not
	// keepUntil keeps a callee of an open call who has refused at once, because the other sends may not have arrived yet.
	keepUntil Time
	rings     bool // the device's invitation has not ended
	confirmed bool
	transfer  bool // see [protocol.Adder]
	canceled  bool // the home has asked for the end of the ring
	overtaken bool // the user has joined the call without this invitation, which still rings
	standsIn  bool // see standInFor
}

func (g *guest) live(now Time) bool { return g.rings || now < g.until }

// openCall returns the open call that this device begins under a name, before anybody has answered.
func (h *Home) openCall(name string, video bool, channelID string) *ticket.Group {
	d := h.session.Device
	c := ticket.Charter{ID: invitation.NewID(d.User, d.Name, name), Caller: d.User, Video: video}
	if invitation.ValidText(channelID, invitation.MaxChannel) {
		c.ChannelID = channelID
	}
	return h.unansweredCall(c)
}

func (h *Home) unansweredCall(c ticket.Charter) *ticket.Group {
	d := h.session.Device
	out := &ticket.Group{Charter: c, Members: []ticket.Member{{User: d.User, Device: d.Name, Status: ticket.Seated}}}
	out.Detailed = true
	for _, g := range h.guests() {
		if g.charter.ID == c.ID {
			out.Serial, out.Tag = cmp.Or(out.Serial, g.charter.Serial), cmp.Or(out.Tag, g.charter.Tag)
			out.Named, out.RelayOnly = out.Named || g.charter.Named, out.RelayOnly || g.charter.RelayOnly
			markRinging(out, g.user, g.rings || g.confirmed)
			g.describe(out, d.User)
		}
	}
	return out
}

// describe adds what may-invite has said about the guest to a roster.
func (g *guest) describe(out *ticket.Group, inviter invitation.User) {
	if m := out.Find(g.user); m != nil {
		m.Inviter, m.MaxStay = inviter, g.maxStay
	}
	for _, other := range g.asked.Members {
		out.Cover(g.user, other.User)
	}
}

func (h *Home) guests() []guest {
	if h.groups == nil {
		return nil
	}
	return h.groups.guests
}

// PrepareAdd returns what the invitation of a send with Adds has to carry, or why it cannot be sent.
// After the cause NodeRecovering the sender should try again soon.
func (h *Home) PrepareAdd(s *Step, send *protocol.Call) (*protocol.Addition, invitation.Cause) {
	h.Update(s)
	known, why := h.groupOf(s, send)
	if why != "" {
		return nil, why
	}
	known.Members[0].Name = s.Home.Profile().Name
	sender := cmp.Or(h.named(send.Adds.To), h.inCall(known.ID))
	if sender != nil {
		sender.describeRole(s, known)
	}
	id := send.About(h.session.Device.User, h.session.Device.Name)
	wasTaken := send.Resumed != nil && send.Resumed.Local != invitation.LocalIdle
	repeats := wasTaken || h.guestOf(id) != nil
	switch m := known.Find(send.Callee); {
	case send.Adds.For.Transfer && !repeats && known.Count(ticket.Seated) < 2: // the call would end with the hang-up
		return nil, invitation.NobodyToTransfer
	case m == nil, m.Status == ticket.Removed, repeats:
	case present(m), m.Rings && send.Resumed == nil:
		return nil, invitation.AlreadyMember
	}
	a, why := additionFor(known, send.Callee)
	if a != nil && sender != nil {
		a.Alias = sender.role().Profile.OrNil()
	}
	if l := h.inCall(known.ID); l != nil && a != nil && !repeats {
		l.noteAdding(s.Now, send.Callee)
		l.awaitReturn(s.Now, send)
	}
	return a, why
}

// additionFor returns what an invitation to a call has to carry, or why the callee cannot enter the call.
func additionFor(known *ticket.Group, callee invitation.User) (*protocol.Addition, invitation.Cause) {
	m, a := known.Find(callee), known.Addition(callee)
	switch {
	case m != nil && m.Status == ticket.Removed:
		return nil, invitation.MemberRemoved
	case m == nil && len(known.Members) >= invitation.MaxRoster, len(a.Roster.Members) >= invitation.MaxMembers:
		return nil, invitation.CallFull
	}
	return a, ""
}

// present reports whether a member is in the call with a device that is not missing. Any other member can be added
// again, because its app may have crashed.
func present(m *ticket.Member) bool { return m.Status == ticket.Seated && !m.Away }

// groupOf returns the call to which a send adds a user. A leg that is new to this home must first hear from the other
// members, who may know that its user has left.
func (h *Home) groupOf(s *Step, send *protocol.Call) (*ticket.Group, invitation.Cause) {
	l := h.named(send.Adds.To)
	if !s.Home.KnowsGroups() {
		return nil, invitation.GroupsUnsupported
	}
	if send.Adds.Open {
		known := h.openCall(send.Group, send.Video, send.ChannelID)
		l = h.inCall(known.ID)
		if l == nil {
			known.Serial = cmp.Or(known.Serial, openSerial(s, send))
			return known, ""
		}
	}
	switch {
	case l == nil && s.Now < h.session.ConnectedAt.Add(settleTime):
		return nil, invitation.NodeRecovering
	case l != nil && l.stage == ringing: // an add can overtake the device's report of the answer
		return nil, invitation.NodeRecovering
	case l != nil && l.leftRingsBehind() && l.bringsOwnRing(send):
		return l.groupWithoutHost(s.Now)
	case l == nil || !l.stage.seated() || l.forsaken(s):
		return nil, invitation.NoSuchCall
	case l.group == nil:
		return l.pairAsGroup(s)
	}
	if why := l.group.standing.BarsAdd(l.ringOf(send), l.others(s.Now)); why != "" {
		return nil, why
	}
	if l.awaitsMembers(s.Now, send) {
		return nil, invitation.NodeRecovering
	}
	return l.shareRoster(s.Now), ""
}

// ringOf returns the kind of ring that a send asks for. The agent has checked whether a transfer must return.
func (l *leg) ringOf(send *protocol.Call) standing.Ring {
	switch {
	case l.isReturn(send), l.bringsOwnRing(send):
		return standing.ResumedRing
	case send.Adds.Open:
		return standing.FirstRing
	}
	return standing.NewRing
}

// others returns who else is in the leg's call.
func (l *leg) others(now Time) standing.Company {
	switch {
	case !l.lone():
		return standing.Seated
	case l.awaitsGuests(now):
		return standing.Guests
	}
	return standing.Nobody
}

// awaitsMembers reports whether a send must wait for the homes of further members, whose rosters may be newer. A ring
// that the host brings along has begun already, and does not wait for them.
func (l *leg) awaitsMembers(now Time, send *protocol.Call) bool {
	mayStillAnswer := func(p *peer) bool { return p.seatKept() && !p.heard() && p.missingSince(now) == 0 }
	return !l.bringsOwnRing(send) && l.anyPeer(mayStillAnswer)
}

// pairAsGroup returns the group that a call of two would become.
func (l *leg) pairAsGroup(s *Step) (*ticket.Group, invitation.Cause) {
	p := l.partner()
	switch {
	case s.reached(l.searchEndsAt()):
		return nil, invitation.GroupsUnsupported
	case !p.heard() || !p.answered() || l.trust.permission == undecided:
		return nil, invitation.NodeRecovering
	case !l.knowsGroups():
		return nil, invitation.GroupsUnsupported
	}
	members := []ticket.Member{new(l.ownSeat(s.Now)).entry(l.user()), p.entry(p.user)}
	members[0].Status, members[1].Status = ticket.Seated, ticket.Seated
	members[0].Talk, members[1].Talk = l.own.clock(s.Now), p.clock(s.Now)
	members[1].Away = p.missingSince(s.Now) != 0
	return &ticket.Group{Charter: l.pairCharter(s), Members: members, Detailed: true, Observations: l.shareLog(s.Now)}, ""
}

// Overhear replaces Update after the device's home has got a message from the device, other than a Talk.
func (h *Home) Overhear(s *Step, up *protocol.Up) {
	d := h.session.Device
	if up.Word != nil {
		h.noteAccept(s, up.Word)
	}
	if w := up.Word; w != nil && w.Kind == invitation.WordConfirmed {
		h.confirmGuest(s, w.ID)
	}
	if w := up.Word; w != nil && w.Kind == invitation.WordDone {
		h.acceptAfterLogout(s, w) // before follow, because this report may have closed the connection
	}
	h.follow(s)
	if send := up.Call; send != nil && send.Adds != nil && d.Name != invitation.Agent {
		if id := send.About(d.User, d.Name); s.Home.Rings(id) {
			h.expect(s, guest{awaited: awaited{user: send.Callee}, invitation: id, inviter: d.User, rings: true}, send.Adds)
			if send.Resumed != nil && send.Resumed.Confirmed != "" {
				h.confirmGuest(s, id)
			}
		}
	}
	h.finish(s)
}

// Expect makes the members wait for a user whom the agent has invited, with the result of PrepareAdd. The agent renews the
// wait while its invitation rings, and ends it with the duration 0, even after this device has left. Expect reports
// whether the device is still in the call. The zero id says that a prepared add has failed.
func (h *Home) Expect(s *Step, id invitation.ID, user invitation.User, a *protocol.Addition, d time.Duration) bool {
	return h.HoldRing(s, id, user, a, d, Ring{})
}

// HoldRing is like Expect, and also makes the member hold the ring. It cancels a ring that it knows to have ended,
// or for which nobody waits.
func (h *Home) HoldRing(
	s *Step, id invitation.ID, user invitation.User, a *protocol.Addition, d time.Duration, r Ring,
) bool {
	if l := h.inCall(a.Roster.ID); l != nil && id.IsZero() {
		l.endAdding(user)
		h.update(s, l)
	}
	if g := h.guestOf(id); g != nil && d == 0 {
		g.until, g.endedAt = s.Now, s.Now
		if l := h.inCall(g.charter.ID); l != nil {
			l.retractGuest(s.Now, g) // an ended leg that is due now is forgotten before updateGuest can do that
			l.dropFromLost(g.user)
		}
		h.noteEnded(g)
	}
	h.cancelInherited(s, id, user, a.Roster.ID)
	return h.atCall(s, a.Roster.ID, func(l *leg) {
		if r.For > 0 && (l.knowsEnded(id) || l.forsaken(s)) {
			s.Effects = append(s.Effects, Effect{CancelRing: id})
			return
		}
		if l.group != nil && !id.IsZero() {
			l.hearOfRing(s, user, r)
		}
		if g := h.guestOf(id); g != nil {
			g.until, g.canceled = s.Now.Add(d), false
			l.hold(s.Now, g, r)
			l.announceGuest(s.Now, g)
		} else if d > 0 {
			g := guest{awaited: awaited{user: user, until: s.Now.Add(d)}, invitation: id, transfer: a.For.Transfer}
			if a.For.Device != "" && len(a.Roster.Members) > 0 {
				g.inviter = a.Roster.Members[0].User
			}
			l.hold(s.Now, &g, r)
			h.expect(s, g, a)
		}
	})
}

// dropFromLost removes a user whose ring has ended from the guests of the lost members. Their homes may have dropped
// their legs, and then never say that the ring is over.
func (l *leg) dropFromLost(user invitation.User) {
	for i := range l.peers {
		if p := &l.peers[i]; p.status == ticket.Lost && p.membership != nil {
			p.guests = slices.DeleteFunc(p.guests, func(a awaited) bool { return a.user == user && !a.joins })
		}
	}
}

func (h *Home) guestOf(id invitation.ID) *guest {
	if i := slices.IndexFunc(h.guests(), func(g guest) bool { return g.invitation == id }); i >= 0 {
		return &h.groups.guests[i]
	}
	return nil
}

// expect adds a guest. It replaces an earlier invitation of that user to the call.
func (h *Home) expect(s *Step, g guest, a *protocol.Addition) {
	known := ticket.ParseGroup(a.Seats)
	if known == nil || len(known.Members) == 0 || h.guestOf(g.invitation) != nil {
		return
	}
	g.charter, g.briefAt = known.Charter, s.Now.Add(retryFirst)
	g.asked, g.maxStay = a.Roster, known.GuestStay
	if known.Started == 0 {
		g.keepUntil = s.Now.Add(arrivalTime)
	}
	if m := known.Find(g.user); m != nil && !present(m) {
		g.after = m.Stay
	}
	replaced := func(o guest) bool {
		bothRing := g.held() && o.live(s.Now) // two members have invited the user at the same time
		return o.user == g.user && o.charter.ID == known.ID && !bothRing
	}
	h.useGroups().guests = append(slices.DeleteFunc(h.guests(), replaced), g)
	if l := h.inCall(known.ID); l != nil && l.stage.seated() && l.charter().Same(&known.Charter) {
		if l.group == nil {
			l.becomeGroup(s, known.Charter)
		}
		l.adoptTag(known.Tag)
		l.group.Named, l.group.RelayOnly = l.group.Named || known.Named, l.group.RelayOnly || known.RelayOnly
		detail := ticket.Detail{Inviter: known.Members[0].User, MaxStay: g.maxStay}
		l.learnMember(s, &ticket.Member{User: g.user, Detail: detail})
		l.group.coverAll(g.user, a.Roster)
		l.endAdding(g.user)
		l.announceGuest(s.Now, h.guestOf(g.invitation))
		h.update(s, l)
	}
}

func (h *Home) confirmGuest(s *Step, id invitation.ID) {
	if g := h.guestOf(id); g != nil && g.rings && !g.confirmed {
		g.confirmed, g.until = true, s.Now.Add(arrivalTime)
	}
}

// updateGroups follows the invitations from and to the device. It runs after each input, because only the device's
// home knows them.
func (h *Home) updateGroups(s *Step) {
	all := h.groups
	if all.awaiting {
		all.awaiting = false
		for _, l := range slices.Clone(h.legs) {
			if !l.may(standing.Describe) {
				h.update(s, l)
			}
		}
	}
	all.due = 0
	unanswered := map[invitation.ID]bool{} // the open calls whose list of invited users is kept only here
	for i := range all.guests {
		g := &all.guests[i]
		h.updateGuest(s, g)
		kept := s.Now < g.keepUntil
		if kept {
			all.due = mono.Earliest(all.due, g.keepUntil)
		}
		needed := kept || g.live(s.Now)
		if needed && h.inCall(g.charter.ID) == nil {
			unanswered[g.charter.ID] = true
		}
	}
	all.guests = slices.DeleteFunc(all.guests, func(g guest) bool {
		return !g.live(s.Now) && !g.overtaken && !unanswered[g.charter.ID]
	})
	if len(all.guests) == 0 && len(all.legs) == 0 && !all.awaiting {
		h.groups = nil
	}
}

func (h *Home) updateGuest(s *Step, g *guest) {
	l, stops := h.groups.legs[g.charter.ID], g.rings && !s.Home.Rings(g.invitation)
	if stops {
		g.rings = false
		if g.confirmed {
			g.until = s.Now.Add(arrivalTime)
		}
	}
	g.overtaken = g.overtaken && s.Home.Rings(g.invitation)
	if l != nil {
		l.cancelIfRejected(s, g)
	}
	switch {
	case l == nil:
	case l.hasArrived(g.awaited):
		if g.rings && !g.confirmed {
			g.overtaken = l.group.required
		}
		g.rings, g.until = false, 0
	case stops, !g.live(s.Now):
		if stops || g.endedAt != s.Now { // otherwise HoldRing has just done so
			l.retractGuest(s.Now, g)
		}
		h.update(s, l)
	}
	if !g.live(s.Now) {
		return
	}
	h.standInFor(s, l, g)
	if l != nil {
		h.groups.due = mono.Earliest(h.groups.due, l.remind(s, g))
	}
	if s.reached(g.briefAt) {
		g.briefAt = s.Now.Add(briefGuests)
		h.brief(s, l, g)
		if l != nil && l.ringsOn(g) { // only the replies show whether the call still goes on
			l.changed()
			h.update(s, l)
		}
	}
	if l != nil && l.ringsOn(g) {
		h.briefChanges(s, l, g)
	}
	h.groups.due = mono.Earliest(h.groups.due, g.briefAt)
	if !g.rings {
		h.groups.due = min(h.groups.due, g.until)
	}
}

func (l *leg) hasArrived(a awaited) bool {
	if p := l.member(a.user); p != nil {
		return p.Stay > a.after || p.status == ticket.Removed
	}
	calledBack := l.stage.over() && a.after >= l.own.Stay // for example by the return of a transfer
	return a.user == l.user() && !calledBack
}

// ownGuests returns the users who have not arrived although this leg has invited them, or has answered their question
// for a seat. A device cancels its invitations when it leaves. After that the members wait only for a guest whose accept
// it has confirmed, or who rings for an open call that continues.
func (l *leg) ownGuests(now Time) (out []Guest) {
	if l.group == nil {
		return nil
	}
	for _, g := range l.home.guests() {
		canceled := l.stage.over() && !g.confirmed && !l.ringsOn(&g)
		if g.rings && !canceled {
			g.until = now.Add(wordTime)
		}
		switch {
		case g.charter.ID != l.group.ID, now >= g.until, l.hasArrived(g.awaited):
		case !l.rejectsRing(&g):
			out = append(out, Guest{User: g.user, After: g.after, For: g.until.Sub(now), Joins: g.joins})
		case now < l.crossingUntil(&g):
			out = append(out, Guest{User: g.user, After: g.after, For: l.crossingUntil(&g).Sub(now), Joins: true})
		}
	}
	for i := range l.peers {
		if p := &l.peers[i]; now < p.joinsUntil && p.status != ticket.Removed {
			out = append(out, Guest{User: p.user, After: p.Stay, For: p.joinsUntil.Sub(now), Joins: true})
		}
	}
	return append(out, l.inheritedGuests(now)...)
}

// eachAwaited passes the guests of all members that have not arrived.
func (l *leg) eachAwaited(now Time, f func(awaited)) {
	for _, g := range l.ownGuests(now) {
		f(awaited{g.User, g.After, now.Add(g.For), g.Joins})
	}
	for i := range l.peers {
		for _, a := range l.peers[i].known().guests {
			if now < a.until && !l.hasArrived(a) {
				f(a)
			}
		}
	}
}

// awaitsGuestsOf reports whether the home of another seat has recently named a guest who has not arrived.
func (l *leg) awaitsGuestsOf(now Time, p *peer) bool {
	return slices.ContainsFunc(p.known().guests, func(a awaited) bool { return now < a.until && !l.hasArrived(a) })
}

func (l *leg) awaitsGuests(now Time) (awaits bool) {
	l.eachAwaited(now, func(awaited) { awaits = true })
	return awaits
}
