package side

import (
	"cmp"
	"maps"
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file has the rules of docs/clients/protocol-groups.md.

// group is what a leg keeps in addition if its call has more than two users.
type group struct {
	id      invitation.ID // zero until the first roster
	name    string        // of the sends that begin an open call
	members []*member
	open    bool
	missed  bool // see Leg.TakeMissed
}

type member struct {
	invitation.Member

	texts *texts // with one stream while the member is seated. The leg's peer has the leg's own texts
	known bool   // see Leg.Members
	heard bool   // the app has reported its media as connected
}

// BeginOpen makes a caller's leg part of an open call whose sends have the given group. Call it before Open.
func (l *Leg) BeginOpen(name string) { l.group = &group{name: name, open: true} }

// SetRoster applies the roster of an offer or an ongoing call, unless the leg has one. r may be nil.
func (l *Leg) SetRoster(s *Step, r *invitation.Roster) {
	if r != nil && l.group == nil {
		l.receiveRoster(s, r, false)
	}
}

// InGroup reports whether the call is a group.
func (l *Leg) InGroup() bool { return l.group != nil }

// Group returns the id of a group call, and whether it is open. The id is zero until the leg has a roster.
func (l *Leg) Group() (id invitation.ID, open bool) {
	if l.group == nil {
		return id, false
	}
	return l.group.id, l.group.open
}

// CanAdd reports whether the leg is in a call whose apps all know groups.
func (l *Leg) CanAdd() bool { return l.stage == talking && l.seat.canAdd }

// Seated returns how many other users of a group are connected or reconnecting.
func (l *Leg) Seated() (n int) {
	for _, m := range l.members() {
		if m.State.Seated() {
			n++
		}
	}
	return n
}

// Room returns the call's room on the media server, or nil.
func (l *Leg) Room() *invitation.Room { return l.room }

// Members returns the other users of a group. The app knows them from then on.
func (l *Leg) Members() (all []invitation.Member) {
	for _, m := range l.members() {
		all, m.known = append(all, m.Member), m.State.Seated()
	}
	return all
}

// MemberState returns the state of one user of a group; 0 if it has no such user. The app knows the user from then on.
func (l *Leg) MemberState(user invitation.User) invitation.MemberState {
	m := l.member(user)
	if m == nil {
		return 0
	}
	m.known = m.State.Seated()
	return m.State
}

func (l *Leg) members() []*member {
	if l.group == nil {
		return nil
	}
	return l.group.members
}

func (l *Leg) member(user invitation.User) *member {
	if i := slices.IndexFunc(l.members(), func(m *member) bool { return m.User == user }); i >= 0 {
		return l.group.members[i]
	}
	return nil
}

func (l *Leg) anyMember(has func(*member) bool) bool { return slices.ContainsFunc(l.members(), has) }

// eachTexts passes the texts for the other side, or for each member.
func (l *Leg) eachTexts(f func(*texts)) {
	if l.group == nil {
		f(&l.texts)
	}
	for _, m := range l.members() {
		f(m.texts)
	}
}

// lastStream returns the stream of the other side's latest leg in a call of two; the zero value if there is none.
func (t *texts) lastStream() (last stream) {
	for _, o := range t.streams {
		if o.listed || !last.listed {
			last = o
		}
	}
	return last
}

// PeerLegID returns the other side's leg in an answered call of two; 0 if it is not known.
func (l *Leg) PeerLegID() uint32 {
	if !l.Answered() {
		return 0
	}
	return l.texts.lastStream().legID
}

// adoptPeer makes the other side of the leg's invitation the first member, with the texts and the media that it has.
func (l *Leg) adoptPeer() {
	t, last := &l.texts, l.texts.lastStream()
	t.peer, t.streams = l.peer, []stream{last}
	l.group.members = []*member{{
		Member: invitation.Member{User: l.peer, State: invitation.MemberConnected, LegID: last.legID},
		texts:  t, known: true, heard: l.media.state == MediaConnected,
	}}
}

func (l *Leg) receiveRoster(s *Step, r *invitation.Roster, samePaths bool) {
	if l.group == nil {
		if l.group = new(group); l.Answered() {
			l.adoptPeer()
		}
	}
	g := l.group
	changed, members := g.id != r.ID || len(g.members) != len(r.Members), make([]*member, len(r.Members))
	for i, next := range r.Members {
		m := cmp.Or(l.member(next.User), &member{texts: &texts{peer: next.User}})
		before := m.Member
		l.updateMember(s, m, next, samePaths)
		members[i], changed = m, changed || m.Member != before
	}
	for _, m := range g.members {
		if !slices.Contains(members, m) {
			l.dropStream(m)
		}
	}
	if g.id, g.open, g.members = r.ID, r.Open, members; changed {
		s.emit(Event{Kind: MembersChanged, Leg: l})
	}
	if l.media.state == MediaConnected && !l.anyMember(func(m *member) bool { return m.heard }) {
		l.setMedia(s, false, false)
	}
	before := l.Trouble()
	if l.updateQuality(s.Now); l.Trouble() != before { // the member with the poor connection has left
		l.reportChange(s)
	}
}

func (l *Leg) updateMember(s *Step, m *member, next invitation.Member, samePaths bool) {
	reachable := next.State == invitation.MemberConnected && next.LegID != 0
	next.Profile.Name = cmp.Or(next.Profile.Name, m.Profile.Name)
	next.Profile.Picture = cmp.Or(next.Profile.Picture, m.Profile.Picture)
	switch {
	case !next.State.Seated():
		l.dropStream(m)
		m.Member, m.known, m.heard = next, false, false
		return
	case next.LegID == 0:
		next.LegID, next.Leads, next.Hold = m.LegID, m.Leads, m.Hold
		next.Inputs = m.Inputs
	case next.LegID != m.LegID && m.LegID != 0:
		l.dropStream(m)
	}
	if m.Member = next; len(m.texts.streams) == 0 {
		m.texts.streams = []stream{{}}
	}
	to := &m.texts.streams[0]
	to.legID = next.LegID
	l.followView(s, m.texts, to, reachable, samePaths)
}

func (l *Leg) dropStream(m *member) {
	l.group.missed = l.group.missed || m.texts.acknowledged() < m.texts.sent()
	m.texts.restart()
}

func (g *group) frame() *protocol.LegGroup {
	r := &protocol.LegGroup{ID: g.id}
	if g.id.IsZero() {
		r.Name = g.name
	}
	for _, m := range g.members {
		if m.State.Seated() && !g.id.IsZero() {
			r.Users = append(r.Users, m.User)
		}
		if m.heard {
			r.Hears = append(r.Hears, m.User)
		}
	}
	return r
}

// SendInGroup sends a text to one seated member, or with "" to all whom the app knows. It returns how many members get
// it. If it rejects the text, it has changed nothing.
func (l *Leg) SendInGroup(s *Step, text string, to invitation.User) (int, Rejection) {
	if !protocol.ValidMessage(text, l.device.maxMessage) {
		return 0, Rejection{Cause: invitation.MessageText}
	}
	var outboxes []*texts
	full := false
	for _, m := range l.members() {
		switch {
		case l.Over() || !m.State.Seated() || m.User != to && (to != "" || !m.known):
		case l.backlog(m.texts).Fits(text):
			outboxes = append(outboxes, m.texts)
		default:
			full = true
		}
	}
	if full && len(outboxes) == 0 {
		return 0, Rejection{Cause: invitation.MessageBacklog}
	}
	if wait := l.device.pace(s.Now, protocol.MessageFrames(text)*len(outboxes)); wait > 0 {
		return 0, Rejection{invitation.MessageRate, wait}
	}
	for _, t := range outboxes {
		l.send(s, t, text)
	}
	l.group.missed = l.group.missed || full
	l.finish(s)
	return len(outboxes), Rejection{}
}

// Flushed returns a function that reports whether the texts that a group's leg has sent so far have arrived or were
// given up.
func (l *Leg) Flushed() func() bool {
	last := map[*texts]uint32{}
	l.eachTexts(func(t *texts) { last[t] = t.sent() })
	return func() bool {
		maps.DeleteFunc(last, func(t *texts, number uint32) bool { return t.acknowledged() >= number })
		return len(last) == 0
	}
}

// TakeMissed reports whether a text for a member was given up since the last call.
func (l *Leg) TakeMissed() (missed bool) {
	missed, l.group.missed = l.group.missed, false
	return missed
}

// groupState is currentPeer for a group.
func (l *Leg) groupState() PeerState {
	switch {
	case l.anyMember(func(m *member) bool { return m.State == invitation.MemberConnected }):
		return PeerConnected
	case l.anyMember(func(m *member) bool { return m.State.Seated() }):
		return PeerReconnecting
	}
	return l.peerState
}

// allHold reports whether the group has seated members, and all of them hold the call.
func (l *Leg) allHold() bool {
	return l.anyMember(func(m *member) bool { return m.State.Seated() }) &&
		!l.anyMember(func(m *member) bool { return m.State.Seated() && !m.Hold })
}
