package seats_test

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/invitation"
)

// A scene is something that happens to a group. m is a random member. No scene waits, so that they can overlap.
type scene struct {
	name string
	play func(p *party, m *member)
}

func (p *party) playScene() {
	all := p.talkers()
	if len(all) == 0 {
		return
	}
	m, next := all[p.IntN(len(all))], scenes[p.IntN(len(scenes))]
	if !p.troubled && p.chance(4) {
		next, p.troubled, p.lossless = faults[p.IntN(len(faults))], true, false
	}
	p.story = append(p.story, fmt.Sprintf("%s: %s", m.User, next.name))
	p.log("=== %s: %s", m.User, next.name)
	next.play(p, m)
}

// risks notes that a user may lose the call, unless nothing else happens.
func (p *party) risks(user invitation.User) {
	if !p.calm {
		delete(p.in, user)
	}
}

func (p *party) leaves(user invitation.User) {
	delete(p.in, user)
	p.out[user] = len(p.runs(user)) < 2 || p.calm
}

// runs returns the running apps of a user.
func (p *party) runs(user invitation.User) []*app {
	return slices.DeleteFunc(slices.Clone(p.apps), func(a *app) bool { return a.User != user || a.stopped })
}

// outsider returns a running app of a random user who is not in the call, or nil.
func (p *party) outsider() *member {
	for _, i := range p.Perm(len(everybody)) {
		if runs := p.runs(everybody[i]); len(runs) > 0 && !p.inCall(everybody[i]) {
			return runs[0].member
		}
	}
	return nil
}

func (p *party) add(m *member, reply invitation.Request) *member {
	guest := p.outsider()
	if guest != nil {
		if p.replies[guest.User] = reply; p.calm && reply == invitation.Accept && !p.removed[guest.User] {
			p.in[guest.User] = true
		}
		m.add(guest.User)
	}
	return guest
}

func (p *party) reload(m *member) {
	saved, name := m.saved(), [...]invitation.Device{m.Name, p.newName()}[p.IntN(2)]
	p.risks(m.User)
	m.stop(true)
	p.after(m.delay+p.between(0, 300*time.Millisecond), func() { p.start(m.User, name).member.joinCall(saved) })
}

// vanish stops an app, and starts it again after a while.
func (p *party) vanish(m *member, logsOut bool) {
	p.leaves(m.User)
	m.stop(logsOut)
	p.after(p.between(time.Second, 2*grace), func() { p.start(m.User, m.Name) })
}

// sneak makes a modified app claim a seat with a report and its ticket, send texts, and add an accomplice.
func (p *party) sneak(user invitation.User, device invitation.Device, r invitation.Leg) {
	a := p.start(user, device)
	p.after(2*time.Second, func() {
		a.say(&invitation.Up{Talk: &invitation.Talk{Leg: &r}})
		a.member.invite("mallory", &invitation.Addition{To: r.ID})
	})
	p.after(4*time.Second, func() {
		for _, o := range p.talkers() {
			for seq := range uint32(10) {
				text := &invitation.CallMessage{ID: r.ID, Peer: o.User, PeerLegID: o.legID, Seq: seq + 1, Text: lie}
				a.say(&invitation.Up{Talk: &invitation.Talk{Message: text}})
			}
		}
	})
	p.after(10*time.Second, func() {
		p.require(a.member.lines[0].ID.IsZero(), "%s has added somebody without a seat", user)
		a.stop(true)
		p.start(user, p.newName())
	})
}

var scenes = []scene{
	{"adds somebody", func(p *party, m *member) { p.add(m, invitation.Accept) }},
	{"adds somebody, and so does another member", func(p *party, m *member) {
		p.add(m, invitation.Accept)
		p.add(p.talkers()[0], invitation.Accept)
	}},
	{"adds somebody who refuses", func(p *party, m *member) { p.add(m, invitation.Refuse) }},
	{"adds somebody who does not answer", func(p *party, m *member) { p.add(m, invitation.NoRequest) }},
	{"hangs up", func(p *party, m *member) {
		p.leaves(m.User)
		m.leave()
	}},
	{"transfers the call at the confirm", func(p *party, m *member) {
		if p.add(m, invitation.Accept) == nil {
			return
		}
		delete(p.in, m.User)
		add, leg := m.lines[len(m.lines)-1], m.leg
		for i := range 500 {
			p.after(time.Duration(i)*10*time.Millisecond, func() {
				if add.Local.Confirmed() != "" && m.talks() && m.leg == leg {
					m.leave()
				}
			})
		}
	}},
	{"reloads", (*party).reload},
	{"all reload", func(p *party, _ *member) {
		if p.lossy { // a seat is handed over only once
			clear(p.in)
		}
		for _, m := range p.talkers() {
			p.reload(m)
		}
	}},
	{"all reload with the same device names, and join a moment later", func(p *party, _ *member) {
		if p.lossy || !p.calm {
			clear(p.in)
		}
		for _, m := range p.talkers() {
			saved := m.saved()
			m.stop(true)
			p.after(time.Second, func() {
				next := p.start(m.User, m.Name).member
				p.after(time.Second, func() { next.joinCall(saved) })
			})
		}
	}},
	{"moves", func(p *party, m *member) {
		p.risks(m.User)
		p.start(m.User, p.newName()).member.joinCall(m.saved())
		if p.calm {
			p.after(grace, func() { p.require(m.leg.End() != nil && m.leg.End().Moved, "%v has not moved", m.Device) })
		}
	}},
	{"restarts its app", func(p *party, m *member) {
		if p.risks(m.User); p.lossy {
			delete(p.in, m.User)
		}
		m.stop(false)
		p.after(time.Second, func() {
			next := p.start(m.User, m.Name).member
			p.after(2*time.Second, func() { next.joinCall(p.listed(m.User)) })
		})
	}},
	{"closes its page", func(p *party, m *member) { p.vanish(m, true) }},
	{"is killed", func(p *party, m *member) { p.vanish(m, false) }},
	{"is in a tunnel", func(p *party, m *member) {
		d := p.between(0, 2*grace)
		if p.risks(m.User); d > grace-15*time.Second {
			delete(p.in, m.User)
		}
		m.enterTunnel()
		p.after(d, func() { m.blocked, m.tunnel = false, false })
	}},
	{"has media, but no node", func(p *party, m *member) {
		if p.risks(m.User); p.liar != "" && (len(p.in) < 3 || m.User == p.liar) {
			delete(p.in, m.User)
		}
		m.block()
		p.after(p.between(0, 3*grace), func() {
			m.blocked = false
			for _, o := range p.talkers() {
				lost := o.leg.MemberState(m.User) == invitation.MemberLeft
				p.require(!lost || !p.in[m.User], "%v has given up a member whom others hear", o.Device)
			}
		})
	}},
	{"somebody returns", func(p *party, m *member) {
		o := p.outsider()
		if o == nil || !p.open && !p.calm {
			return
		}
		c := p.listed(o.User)
		if p.calm && p.open && p.accepted[o.User] && !p.removed[o.User] {
			p.in[o.User] = true
		} else if p.calm && c == nil { // a modified app asks anyway
			c = m.saved()
			c.ID, p.out[o.User] = p.id, true
			p.after(time.Minute, func() { p.require(!o.talks(), "%v has entered without an invitation", o.Device) })
		}
		p.accepted[o.User] = p.accepted[o.User] || p.listed(o.User) != nil
		o.joinCall(c)
	}},
	{"is removed", func(p *party, m *member) {
		delete(p.in, m.User)
		p.removed[m.User], p.orders[m.User] = true, timedOrder{call.Order{ID: p.id}, p.now}
		for _, user := range []invitation.User{p.talkers()[0].User, m.User} {
			p.atHomes(user, func(h *call.Home, s *call.Step) { h.Remove(s, p.id, m.User, "") })
		}
	}},
	{"hangs up, and comes back with its ticket", func(p *party, m *member) {
		p.leaves(m.User)
		if m.leave(); p.calm && !p.lossy && len(p.talkers()) > 1 {
			p.after(10*time.Second, func() {
				m.stop(false)
				p.sneak(m.User, m.Name, m.own)
			})
		}
	}},
	{"gives its ticket to a stranger", func(p *party, m *member) {
		r := m.own
		if p.chance(2) {
			r.LegID, r.Replaces, r.Answered = 7, r.LegID, false
		}
		p.sneak("mallory", p.newName(), r)
	}},
}

// faults hit the nodes. A round has at most one.
var faults = []scene{
	{"its node is killed", func(p *party, m *member) {
		if m.node != nil {
			p.needsTickets(m.node)
			m.node.kill()
			p.after(p.between(5*time.Second, grace), p.startNodes)
		}
	}},
	{"its node is paused", func(p *party, m *member) {
		if m.node != nil {
			p.needsTickets(m.node)
			m.node.pause(p.between(10*time.Second, 3*grace))
		}
	}},
	{"all nodes restart", func(p *party, _ *member) {
		p.outage()
		for _, n := range p.nodes {
			n.kill()
		}
		p.after(p.between(0, 3*grace), p.startNodes)
	}},
	{"the balancer is down", func(p *party, _ *member) {
		p.outage()
		p.loseBalancer()
		p.after(p.between(0, 3*grace), func() { p.balancerDown = false })
	}},
	{"the nodes are separated", func(p *party, _ *member) {
		p.outage()
		p.partitioned = true
		p.after(p.between(0, 3*grace), func() { p.partitioned = false })
	}},
	{"the nodes and the media are separated", func(p *party, _ *member) {
		all := p.talkers()
		p.partitioned = true
		for _, m := range all {
			if m.tunnel = true; !p.calm ||
				!slices.ContainsFunc(all, func(o *member) bool { return o != m && o.node == m.node }) {
				delete(p.in, m.User)
			}
			p.after(3*grace, func() { p.partitioned, m.tunnel = false, false })
		}
	}},
}

// needsTickets notes that the call may be lost with a node if tickets do not work, unless a member stays elsewhere.
func (p *party) needsTickets(n *node) {
	if !p.ticketsWork() && (!p.calm || !slices.ContainsFunc(p.talkers(), func(m *member) bool { return m.node != n })) {
		clear(p.in)
	}
}

// outage notes that only tickets and true reports of media keep the call.
func (p *party) outage() {
	if delete(p.in, p.liar); !p.ticketsWork() {
		clear(p.in)
	}
}
