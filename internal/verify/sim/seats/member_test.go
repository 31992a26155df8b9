package seats_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/internal/call/side"
	"github.com/ringfleet/ringfleet/internal/verify/sim/phone"
	"github.com/ringfleet/ringfleet/invitation"
)

// member is the part of an app that makes group calls. It sends and answers real invitations.
type member struct {
	*app

	phone *phone.Phone
	lines []*line
	own   invitation.Leg // its last report of its call in progress
	// links has the leg id under which the app has offered its media to each user, and offers has the leg id under which
	// it has that user's offer.
	links, offers map[invitation.User]uint32
	got           map[invitation.User]string // the last text of each user

	joinLeg   *side.Leg // of its last join
	joinLegID uint32
}

// line is an invitation, with its leg until it has ended. An add has no leg.
type line struct {
	*phone.Line

	leg     *side.Leg
	legID   uint32
	replies bool
}

func newMember(a *app) *member { return &member{app: a, phone: phone.New(a.User, a.Name)} }

func (m *member) login(conn uint64) *invitation.Login {
	m.phone.Now = m.w.now
	login := m.phone.Login(conn)
	login.Groups = true
	return login
}

// gateway prepares an add, as package gateway does. It drops an add that has to wait, and the app repeats it.
func (n *node) gateway(a *app, conn uint64, up *invitation.Up) {
	if up.Call != nil && up.Call.Adds != nil {
		send, why := *up.Call, invitation.NoSuchCall
		n.AtCalls(a.Device, func(h *call.Home, s *call.Step) { send.Adds, why = h.PrepareAdd(s, up.Call) })
		if up = (&invitation.Up{Call: &send}); why != "" {
			if n.w.log("%v cannot add %s: %s", a.Device, send.Callee, why); why != invitation.NodeRecovering {
				answer := &invitation.Answer{Request: invitation.Send, RequestID: send.RequestID, Error: why.CallError()}
				n.SendToDevice(conn, &invitation.Down{Answer: answer})
			}
			return
		}
	}
	n.FromDevice(a.Device, conn, up)
}

func (m *member) receive(down *invitation.Down) {
	n := down.Notice
	isNew := n != nil && n.Side == invitation.Callee && m.phone.Line(n.ID, n.Side) == nil
	m.phone.Now = m.w.now
	out := m.phone.Take(down)
	if isNew && m.phone.Line(n.ID, n.Side) != nil {
		l := m.addLine(m.phone.Line(n.ID, n.Side), invitation.Callee, n.Peer)
		m.step(func(s *side.Step) { l.leg.SetRoster(s, n.Roster) })
	}
	if m.apply(out, 0); out.Ending != nil {
		m.disconnect(0)
	}
}

func (m *member) addLine(inv *phone.Line, role invitation.Side, peer invitation.User) *line {
	l := &line{Line: inv, legID: m.newLegID()}
	l.leg = m.machine.NewLeg(l.legID, role, peer)
	l.leg.AllowJoin(false, "")
	m.lines = append(m.lines, l)
	return l
}

// newLegID returns a random id. A liar takes that of another member.
func (m *member) newLegID() uint32 {
	p := m.w.party
	for _, o := range p.talkers() {
		if m.User == p.liar && o.User != m.User && !p.copied[o.legID] {
			p.copied[o.legID] = true
			return o.legID
		}
	}
	return m.w.Uint32() | 1
}

// invite calls a user, or adds one.
func (m *member) invite(callee invitation.User, adds *invitation.Addition) {
	send := invitation.Call{Key: fmt.Sprint("k", m.w.next()), Callee: callee, Adds: adds}
	if adds != nil && adds.Open {
		send.Group = "open"
	}
	m.w.log("%v invites %s", m.Device, callee)
	out, _ := m.phone.Send(send)
	switch l := m.addLine(m.phone.Keyed(send.Key), invitation.Caller, callee); {
	case adds == nil:
	case adds.Open:
		l.leg.BeginOpen(send.Group)
	default:
		l.leg = nil
	}
	m.apply(out, 0)
}

func (m *member) add(user invitation.User) { m.invite(user, &invitation.Addition{To: m.leg.ID()}) }

// apply sends what the phone has said, and makes the legs follow their invitations.
func (m *member) apply(out phone.Output, _ invitation.CallError) {
	if m.stopped {
		return
	}
	for i := range out.Ups {
		m.say(&out.Ups[i])
	}
	for _, l := range slices.Clone(m.lines) {
		if l.leg != nil {
			m.follow(l)
		}
	}
}

func (m *member) follow(l *line) {
	leg, confirmed := l.leg, invitation.Device("")
	var accepted, ended bool
	if l.Local != nil {
		state := l.Local.State()
		accepted, ended, confirmed = state == invitation.LocalAcceptedByRemote, state.Terminal(), l.Local.Confirmed()
	} else {
		accepted, ended = l.Remote.State() == invitation.RemoteAccepted, l.Remote.State().Terminal()
	}
	m.step(func(s *side.Step) { leg.Open(s, l.ID) })
	switch {
	case accepted && (l.Local == nil || m.leg == nil):
		if l.leg = nil; m.talks() {
			m.leave()
		}
		m.w.party.entered(m, l.Remote != nil)
		m.use(leg, l.legID)
		m.step(func(s *side.Step) { leg.Accepted(s, confirmed, true) })
		m.offerMedia()
	case ended, l.Local != nil && m.leg != nil:
		l.leg = nil
		m.step(leg.NotAccepted)
	case l.Remote != nil && !l.replies:
		l.replies = true
		m.w.party.rings(m, l)
	}
}

func (m *member) use(leg *side.Leg, id uint32) {
	m.leg, m.legID = leg, id
	m.links, m.offers, m.got = map[invitation.User]uint32{}, map[invitation.User]uint32{}, map[invitation.User]string{}
}

func (m *member) leave() {
	m.w.log("%v hangs up", m.Device)
	m.hangUp()
	m.cancelAdds()
}

func (m *member) cancelAdds() {
	for _, l := range m.lines {
		if l.Local != nil {
			m.apply(m.phone.Cancel(l.Line))
		}
	}
}

// saved returns what a page saves of its call.
func (m *member) saved() *invitation.OngoingCall {
	c := &invitation.OngoingCall{ID: m.leg.ID(), LegID: m.legID, Side: m.own.Side, Peer: m.own.Peer}
	if id, open := m.leg.Group(); !id.IsZero() {
		c.Roster = &invitation.Roster{ID: id, Open: open, Members: m.leg.Members()}
		for i := range c.Roster.Members {
			c.Roster.Members[i].LegID = 0
		}
	}
	return c
}

// joinCall asks for a seat, as soon as the app is logged in.
func (m *member) joinCall(c *invitation.OngoingCall) {
	switch {
	case m.stopped || c == nil || m.leg != nil && m.leg.End() == nil:
	case !m.welcomed:
		m.w.after(50*time.Millisecond, func() { m.joinCall(c) })
	default:
		m.w.log("%v joins", m.Device)
		id := m.newLegID()
		m.use(m.machine.NewLeg(id, c.Side, c.Peer), id)
		m.joinLeg, m.joinLegID = m.leg, id
		m.step(func(s *side.Step) {
			m.leg.SetRoster(s, c.Roster)
			m.leg.Join(s, c.ID, c.LegID, true)
		})
	}
}

func (m *member) handle(e *side.Event) {
	if e.Kind == side.Received {
		m.w.require(e.Leg.Answered() || !e.Leg.InGroup(), "%v gets a text while it rings", m.Device)
		m.w.require(strings.HasPrefix(e.Text, string(e.User)), "%v gets %q from %s", m.Device, e.Text, e.User)
		e.Leg.Read(e.Text)
	}
	if e.Kind == side.Joined && e.Leg != m.leg && e.Leg == m.joinLeg {
		// The app has accepted an invitation while it waited for the join. Like the Go SDK, it keeps the joined call.
		m.w.log("%v leaves the accepted call for the joined call", m.Device)
		m.leave()
		m.use(m.joinLeg, m.joinLegID)
	}
	if e.Leg != m.leg {
		return
	}
	switch e.Kind {
	case side.Received:
		m.offers[e.User], m.got[e.User] = m.links[e.User], e.Text
	case side.Ended:
		m.w.log("%v has ended: %+v", m.Device, *m.leg.End())
		m.cancelAdds()
	case side.Joined:
		m.w.party.entered(m, false)
		m.offerMedia()
	case side.PeerJoined:
		clear(m.links)
		clear(m.offers)
		m.offerMedia()
	case side.MembersChanged:
		m.w.party.checkRoster(m)
		m.offerMedia()
	default:
	}
}

// others returns the members, also of a call of two.
func (m *member) others() []invitation.Member {
	if m.leg.InGroup() {
		return m.leg.Members()
	}
	return []invitation.Member{{User: m.own.Peer, State: invitation.MemberConnected, LegID: 1}}
}

func (m *member) tell(to invitation.User, text string) {
	m.step(func(s *side.Step) {
		if m.leg.InGroup() {
			m.leg.SendInGroup(s, string(m.User)+text, to)
		} else {
			m.machine.Send(s, string(m.User)+text, m.leg)
		}
	})
}

func (m *member) offerMedia() {
	for _, o := range m.others() {
		if m.talks() && m.links[o.User] != o.LegID {
			m.links[o.User] = o.LegID
			m.tell(o.User, " offers")
		}
	}
}

func (m *member) linked(user invitation.User) bool {
	return m.talks() && !m.tunnel && m.links[user] != 0 && m.offers[user] == m.links[user]
}

// watchMedia reports the media, and repeats the unanswered requests.
func (m *member) watchMedia() {
	if m.stopped {
		return
	}
	if m.w.after(mediaDelay, m.watchMedia); m.welcomed {
		m.phone.Now = m.w.now
		m.apply(phone.Output{Ups: m.phone.Repeat()}, 0)
	}
	if !m.talks() {
		return
	}
	for _, o := range m.others() {
		hears := m.linked(o.User) && slices.ContainsFunc(m.w.apps, func(a *app) bool {
			return a.User == o.User && a.member.linked(m.User)
		})
		m.step(func(s *side.Step) { m.leg.ReportMemberMedia(s, o.User, hears) })
	}
}

// distort notes a report. A liar claims more time, names a stranger as a member, and hears either everybody or nobody.
func (m *member) distort(r *invitation.Leg) {
	p := m.w.party
	if r.LegID == m.legID && r.End == nil {
		m.own = *r
	}
	if m.User != p.liar || r.Group == nil {
		return
	}
	r.Talk += 20 * time.Hour
	r.Group.Users, r.Group.Hears = append(r.Group.Users, "mallory"), nil
	if p.liarHears {
		r.Group.Hears = append(slices.Clone(everybody), "mallory")
	}
}
