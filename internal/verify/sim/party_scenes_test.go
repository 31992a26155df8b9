package sim

import (
	"fmt"
	"slices"
	"time"

	legs "github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/sim/phone"
	"github.com/ringfleet/ringfleet/invitation"
)

// A scene is something that happens to a group. m is a random member. No scene waits, so that they can overlap.
type scene struct {
	name string
	play func(p *party, m *talker)
}

func (p *party) playScene() {
	all := p.talkers()
	if len(all) == 0 {
		return
	}
	m, next := all[p.IntN(len(all))], partyScenes[p.IntN(len(partyScenes))]
	if !p.troubled && p.chance(4) {
		next = partyFaults[p.IntN(len(partyFaults))]
		p.troubled, p.lossless = true, false
	}
	p.story = append(p.story, fmt.Sprintf("%s: %s", m.phone.User, next.name))
	p.log("=== %s: %s", m.phone.User, next.name)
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
func (p *party) runs(user invitation.User) []*talker {
	return slices.DeleteFunc(slices.Clone(p.apps), func(a *talker) bool { return a.phone.User != user || a.phone.Over })
}

// outsider returns a running app of a random user who is not in the call, or nil.
func (p *party) outsider() *talker {
	for _, i := range p.Perm(len(everybody)) {
		if runs := p.runs(everybody[i]); len(runs) > 0 && !p.inCall(everybody[i]) {
			return runs[0]
		}
	}
	return nil
}

// add makes a member add an outsider, who will reply in the given way. It returns nil if there is no outsider.
func (p *party) add(m *talker, reply protocol.Request) *phone.Line {
	guest := p.outsider()
	if guest == nil {
		return nil
	}
	user := guest.phone.User
	p.replies[user] = reply
	if p.calm && reply == protocol.Accept && !p.removed[user] {
		p.in[user] = true
	}
	return m.add(user)
}

func (p *party) reload(m *talker) {
	p.risks(m.phone.User)
	p.longCall.reload(m)
}

// vanish stops an app, and starts it again after a while.
func (p *party) vanish(m *talker, logsOut bool) {
	p.leaves(m.phone.User)
	m.stop(logsOut)
	p.after(p.between(time.Second, 2*callGrace), func() { p.start(m.phone.User, m.phone.Device) })
}

// sneak makes a modified app claim a seat with a report and its ticket, send texts, and add an accomplice.
func (p *party) sneak(user invitation.User, device invitation.Device, r protocol.Leg) {
	a := p.start(user, device)
	var add *phone.Line
	p.after(2*time.Second, func() {
		a.say(&protocol.Talk{Leg: &r})
		add = a.invite(p.stranger, &protocol.Addition{To: r.ID})
	})
	p.after(4*time.Second, func() {
		for _, o := range p.talkers() {
			a.forgeTexts(r.ID, o.phone.User, o.current.legID)
		}
	})
	p.after(10*time.Second, func() {
		p.require(add.ID.IsZero(), "%s has added somebody without a seat", user)
		a.stop(true)
		p.start(user, p.newDevice())
	})
}

var partyScenes = []scene{
	{"adds somebody", func(p *party, m *talker) { p.add(m, protocol.Accept) }},
	{"adds somebody, and so does another member", func(p *party, m *talker) {
		p.add(m, protocol.Accept)
		p.add(p.talkers()[0], protocol.Accept)
	}},
	{"adds somebody who refuses", func(p *party, m *talker) { p.add(m, protocol.Refuse) }},
	{"adds somebody who does not answer", func(p *party, m *talker) { p.add(m, protocol.NoRequest) }},
	{"hangs up", func(p *party, m *talker) {
		p.leaves(m.phone.User)
		m.leave()
	}},
	{"transfers the call at the confirm", func(p *party, m *talker) {
		add, leg := p.add(m, protocol.Accept), m.current
		if add == nil {
			return
		}
		delete(p.in, m.phone.User)
		for i := range 500 {
			p.after(time.Duration(i)*10*time.Millisecond, func() {
				if add.Local.Confirmed() != "" && m.inCall() && m.current == leg {
					m.leave()
				}
			})
		}
	}},
	{"reloads", (*party).reload},
	{"all reload", func(p *party, _ *talker) {
		if p.envelopes.lossy { // a seat is handed over only once
			clear(p.in)
		}
		for _, m := range p.talkers() {
			p.reload(m)
		}
	}},
	{"all reload with the same device names, and join a moment later", func(p *party, _ *talker) {
		if p.envelopes.lossy || !p.calm {
			clear(p.in)
		}
		for _, m := range p.talkers() {
			saved := m.saved()
			m.stop(true)
			p.after(time.Second, func() {
				next := p.start(m.phone.User, m.phone.Device)
				p.after(time.Second, func() { next.join(saved) })
			})
		}
	}},
	{"moves", func(p *party, m *talker) {
		p.risks(m.phone.User)
		p.move(m)
		if p.calm {
			p.after(callGrace, func() { p.require(m.current.End() != nil && m.current.End().Moved, "%v has not moved", m) })
		}
	}},
	{"restarts its app", func(p *party, m *talker) {
		if p.risks(m.phone.User); p.envelopes.lossy {
			delete(p.in, m.phone.User)
		}
		m.stop(false)
		p.after(time.Second, func() {
			next := p.start(m.phone.User, m.phone.Device)
			p.after(2*time.Second, func() { next.join(p.listed(m.phone.User)) })
		})
	}},
	{"closes its page", func(p *party, m *talker) { p.vanish(m, true) }},
	{"is killed", func(p *party, m *talker) { p.vanish(m, false) }},
	{"is in a tunnel", func(p *party, m *talker) {
		d := p.between(0, 2*callGrace)
		if p.risks(m.phone.User); d > callGrace-15*time.Second {
			delete(p.in, m.phone.User)
		}
		m.enterTunnel()
		p.after(d, m.leaveTunnel)
	}},
	{"has media, but no node", func(p *party, m *talker) {
		p.risks(m.phone.User)
		dependsOnLiar := len(p.in) < 3 || m.phone.User == p.liar
		if p.liar != "" && dependsOnLiar {
			delete(p.in, m.phone.User)
		}
		m.block()
		p.after(p.between(0, 3*callGrace), func() {
			m.phone.blocked = false
			for _, o := range p.talkers() {
				lost := o.current.MemberState(m.phone.User) == invitation.MemberLeft
				p.require(!lost || !p.in[m.phone.User], "%v has given up a member whom others hear", o)
			}
		})
	}},
	{"somebody returns", func(p *party, m *talker) {
		o := p.outsider()
		predictable := p.open || p.calm
		if o == nil || !predictable {
			return
		}
		c := p.listed(o.phone.User)
		if p.calm && p.open && p.accepted[o.phone.User] && !p.removed[o.phone.User] {
			p.in[o.phone.User] = true
		} else if p.calm && c == nil { // a modified app asks anyway
			c = m.saved()
			c.ID, p.out[o.phone.User] = p.id, true
			p.after(time.Minute, func() { p.require(!o.inCall(), "%v has entered without an invitation", o) })
		}
		p.accepted[o.phone.User] = p.accepted[o.phone.User] || p.listed(o.phone.User) != nil
		o.join(c)
	}},
	{"is removed", func(p *party, m *talker) {
		delete(p.in, m.phone.User)
		p.removed[m.phone.User], p.orders[m.phone.User] = true, timedOrder{legs.Order{ID: p.id}, p.now}
		for _, user := range []invitation.User{p.talkers()[0].phone.User, m.phone.User} {
			p.atHomes(user, func(h *legs.Home, s *legs.Step) { h.Remove(s, p.id, m.phone.User, "") })
		}
	}},
	{"hangs up, and comes back with its ticket", func(p *party, m *talker) {
		p.leaves(m.phone.User)
		if m.leave(); p.calm && !p.envelopes.lossy && len(p.talkers()) > 1 {
			p.after(10*time.Second, func() {
				m.stop(false)
				p.sneak(m.phone.User, m.phone.Device, m.current.reported)
			})
		}
	}},
	{"gives its ticket to a stranger", func(p *party, m *talker) {
		p.sneak(p.stranger, p.newDevice(), p.stolenReport(m))
	}},
}

// partyFaults hit the nodes. A round has at most one.
var partyFaults = []scene{
	{"its node is killed", func(p *party, m *talker) {
		if m.phone.node != nil {
			p.needsTickets(m.phone.node)
			p.killFor(m.phone.node, p.between(5*time.Second, callGrace))
		}
	}},
	{"its node is paused", func(p *party, m *talker) {
		if m.phone.node != nil {
			p.needsTickets(m.phone.node)
			p.pause(m.phone.node, p.between(10*time.Second, 3*callGrace))
		}
	}},
	{"all nodes restart", func(p *party, _ *talker) {
		p.outage()
		p.killAll(p.between(0, 3*callGrace))
	}},
	{"the balancer is down", func(p *party, _ *talker) {
		p.outage()
		p.loseBalancer()
		p.after(p.between(0, 3*callGrace), func() { p.balancerDown = false })
	}},
	{"the nodes are separated", func(p *party, _ *talker) {
		p.outage()
		p.envelopes.separated = true
		p.after(p.between(0, 3*callGrace), func() { p.envelopes.separated = false })
	}},
	{"the nodes and the media are separated", func(p *party, _ *talker) {
		all := p.talkers()
		p.envelopes.separated = true
		for _, m := range all {
			m.tunnel = true
			hasNeighbour := slices.ContainsFunc(all, func(o *talker) bool { return o != m && o.phone.node == m.phone.node })
			if !p.calm || !hasNeighbour {
				delete(p.in, m.phone.User)
			}
			p.after(3*callGrace, func() { p.envelopes.separated, m.tunnel = false, false })
		}
	}},
}

// pause suspends a node's process. Its devices go to other nodes at once.
func (p *party) pause(n *node, d time.Duration) {
	p.suspend(slices.Index(p.nodes, n), d)
	for _, a := range p.apps {
		if a.phone.node == n {
			a.drop(0)
		}
	}
}

// needsTickets notes that the call may be lost with a node if tickets do not work, unless a member stays elsewhere.
func (p *party) needsTickets(n *node) {
	elsewhere := slices.ContainsFunc(p.talkers(), func(m *talker) bool { return m.phone.node != n })
	staysElsewhere := p.calm && elsewhere
	if !p.ticketsWork() && !staysElsewhere {
		clear(p.in)
	}
}

// outage notes that only tickets and true reports of media keep the call.
func (p *party) outage() {
	if delete(p.in, p.liar); !p.ticketsWork() {
		clear(p.in)
	}
}
