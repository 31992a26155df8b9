package call

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
)

// A group call is a leg with more seats. It has the same stages, clocks, Syncs and messages as a call of two, which
// becomes a group with its first guest. The files group*.go have what a third seat adds:
//
//	group_entry.go    how a leg gets its seat
//	group_guests.go   the invitations that add users
//	group_roster.go   how homes agree on who has a seat
//	group_decide.go   when a seat is lost, and when the call is over
//	group_events.go   what the back end learns
//	group_listing.go  what users outside the call learn
//
// Only homes write the roster. A device says nothing about another member, except that it has media from that member.

// group is what a leg keeps in addition if its call is a group. Its id differs from the leg's if the user was added.
type group struct {
	ticket.Charter

	shown *invitation.Roster // in the device's last view
	hears []invitation.User  // as in the device's last report
	// expired is the roster in the device's ticket if that ticket has expired. It proves no seat, and is kept until a
	// member confirms the seat; see learnFromExpired.
	expired *ticket.Group

	notifiedAt Time // when the other homes were last told of the hold or the media
	notifyAt   Time // when they are told of a further change; 0: there is none
	listAt     Time // when to renew the listings

	admitted bool // an invitation, a ticket or a member has shown that the leg has a seat
	arrived  bool // another member has known this stay, perhaps before the leg came to this home
	accepted bool // another member has answered this home, and has not denied the seat
	reported bool // see ticket.Member.Reported
	removed  bool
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
	guests []awaited // whom the member has invited

	goneAt     Time // when the status last changed from Seated
	mutedAt    Time // when this device stopped having media from the member
	heardUntil Time // until when the word of a third member, who has media from this one, keeps the seat

	status   ticket.Status
	reported bool
	listed   bool // this home has listed the call for the user
}

// GroupSync is the part of a [Sync] for a group call.
type GroupSync struct {
	ticket.Group

	Guests  []Guest
	YourEnd *invitation.CallEnd // how the receiver's seat has ended; nil: it has not, or that is not known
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

func (p *peer) seated() bool { return p.status == ticket.Seated }

// precedes reports whether a member has entered the call before this leg's user. All homes agree on that order.
func (l *leg) precedes(p *peer) bool {
	if p.Stay == 0 && l.own.Stay == 0 {
		return p.user == l.group.Caller
	}
	return cmp.Or(cmp.Compare(p.Stay, l.own.Stay), cmp.Compare(p.user, l.user())) < 0
}

// linkID returns how messages between this leg and another seat name one of their two legs. It changes with a comeback
// of either, because one of the devices has given up the messages and the media by then.
func (l *leg) linkID(p *peer, legID uint32) uint32 { return max(legID+l.own.Comebacks+p.Comebacks, 1) }

// offset returns how long the call had lasted when a stay began.
func (g *group) offset(stay uint64) time.Duration {
	if g == nil || g.Started == 0 || stay <= g.Started {
		return 0
	}
	return time.Duration(stay-g.Started) * time.Millisecond
}

// advanceGroup is advanceCall for a group.
func (l *leg) advanceGroup(s *Step) {
	g := l.group
	l.updateDoubt(s)
	if !g.admitted && !l.stage.over() {
		l.enterByInvitation(s)
	}
	switch {
	case !l.own.answered():
		l.advanceRinging(s)
		return
	case !l.register(s):
		return
	case !g.admitted:
		l.advanceSeeking(s)
		return
	}
	if p := l.firstGuest(s.Now); p != nil && p.sentAt == 0 { // its first Sync has probably come before this leg's answer
		l.sendSync(s, p, true)
	}
	if s.reached(g.notifyAt) {
		g.notifyAt, g.notifiedAt = 0, s.Now
		l.changed()
	}
	if l.decideGroup(s); l.stage == dropped {
		return
	}
	if !l.stage.over() { // the call goes on, even if another home has reported its end
		l.finale.event = Event{}
	}
	l.emitGroup(s, s.reached(l.forgetAt(s)))
	settled := l.stage.over() && !l.delayed() && l.groupSettled(s)
	l.inform(s, settled)
	l.show(s, settled)
	if l.list(s); settled {
		l.fire(onDropped)
	}
}

// firstGuest returns the callee who has answered this device's open call, as long as the leg waits for that callee's
// home. The device already counts the callee as a member, so it gets no roster until then.
func (l *leg) firstGuest(now Time) *peer {
	g, p := l.group, l.member(l.link.peer)
	if g.shown != nil || l.own.Stay != 0 || p == nil || p.status != ticket.Invited || l.own.clock(now) >= arrivalTime {
		return nil
	}
	return p
}

// groupDeadlines passes the times at which advanceGroup has something to do.
func (l *leg) groupDeadlines(s *Step, consider func(...Time)) {
	consider(l.group.notifyAt, l.group.listAt, l.giveUpAt(s), l.deservesWaitUntil(), l.ownEventAt(), l.lastEventAt(s.Now))
	for i := range l.peers {
		p := &l.peers[i]
		consider(l.memberLostAt(s, p), l.memberEventAt(p))
		for _, guest := range p.guests {
			consider(guest.until)
		}
	}
}

// reportHearing applies from whom the device has media. Until it knows of the group, it reports only its first peer.
func (l *leg) reportHearing(now Time, r *invitation.Leg) {
	var hears []invitation.User
	if r.Group != nil {
		hears = r.Group.Hears
	} else if r.Media == invitation.MediaConnected {
		hears = []invitation.User{r.Peer}
	}
	for i := range l.peers {
		if p := &l.peers[i]; l.hears(p) && !slices.Contains(hears, p.user) {
			p.mutedAt = now
		}
	}
	l.group.hears = hears
}

func (l *leg) hears(p *peer) bool { return slices.Contains(l.group.hears, p.user) }

// roster returns the other members as the device sees them.
func (l *leg) roster(now Time) *invitation.Roster {
	r := &invitation.Roster{ID: l.group.ID, Open: l.group.Open()}
	for i, m := range l.describeGroup(now).Members[1:] {
		shown := invitation.Member{User: m.User, State: m.State()}
		if i < len(l.peers) {
			p := &l.peers[i]
			if shown.Profile.Name = m.Name; p.seated() && p.heard() {
				shown.Profile, shown.LegID, shown.Hold, shown.Leads = p.profile(), l.linkID(p, p.LegID), p.Hold, l.precedes(p)
			}
		}
		if shown.State != 0 {
			r.Members = append(r.Members, shown)
		}
	}
	return r
}

// updateRoster makes a view and the listings due if the roster has changed.
func (l *leg) updateRoster(now Time) {
	g, r := l.group, l.roster(now)
	if l.firstGuest(now) != nil || g.shown != nil && slices.Equal(g.shown.Members, r.Members) {
		return
	}
	sameState := func(a, b invitation.Member) bool { return a.State == b.State }
	if g.shown == nil || !slices.EqualFunc(g.shown.Members, r.Members, sameState) {
		g.listAt = now
	}
	g.shown, l.link.viewDue = r, true
}
