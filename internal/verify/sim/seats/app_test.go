package seats_test

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/internal/call/side"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// kind is what a user's app does.
type kind uint8

const (
	older  kind = iota // its SDK knows no tickets
	plain              // it reports no media, and is not joinable
	modern             // it does both
)

// app is one run of an app on a device.
type app struct {
	facts.Device

	w       *world
	machine *side.Device
	leg     *side.Leg
	legID   uint32
	timer   call.Time
	stopped bool
	last    invitation.Leg // its last report of the call in progress

	node        *node
	conn, stamp uint64
	welcomed    bool
	delay       time.Duration // to its node
	blocked     bool          // it reaches no node
	tunnel      bool          // it has no media either
	silentConn  uint64
	lastPong    call.Time

	offerFrom string // the leg whose offer it has; the media needs the offers of both sides
	texts     int    // how many have reached its connection

	member *member // nil: the app does not know groups
}

func (w *world) start(user invitation.User, device invitation.Device) *app {
	a := &app{
		Device: facts.Device{User: user, Name: device}, w: w, machine: side.New(1),
		delay: w.between(time.Millisecond, 150*time.Millisecond),
	}
	if w.party != nil {
		a.member = newMember(a)
	}
	w.apps = append(w.apps, a)
	a.connect()
	a.watchMedia()
	return a
}

func (a *app) connect() {
	w := a.w
	n := w.nodes[w.IntN(len(w.nodes))]
	switch {
	case a.stopped || a.node != nil:
	case n.down || n.paused || w.balancerDown || a.blocked:
		w.after(w.between(0, time.Second), a.connect)
	default:
		conn, login := w.next(), &invitation.Login{User: a.User, Device: a.Name, Resume: a.stamp != 0, Stamp: a.stamp}
		if a.member != nil {
			login = a.member.login(conn)
		}
		a.node, a.conn = n, conn
		w.log("%v connects to %v", a.Device, n.View.Self)
		// Package sim covers logins under skewed clocks. Here the skew applies only to calls.
		w.after(a.delay, func() {
			if !n.paused { // a node closes the logins that have waited during a pause
				n.do(func() { n.Connect(a.Device, uint64(w.now)/1e6, conn, 0, login) })
			}
		})
	}
}

// disconnect breaks the connection, which the node notices after a time.
func (a *app) disconnect(noticed time.Duration) {
	if n, conn := a.node, a.conn; n != nil {
		a.node, a.conn, a.welcomed = nil, 0, false
		a.step(a.machine.Disconnected)
		a.w.after(a.delay+noticed, func() { n.do(func() { n.Disconnect(a.Device, conn) }) })
		a.w.after(a.w.between(0, time.Second), a.connect)
	}
}

func (a *app) enterTunnel() {
	sincePong := a.w.between(0, keepAlive-2*time.Second)
	a.blocked, a.tunnel, a.silentConn, a.lastPong = true, true, a.conn, a.w.now.Add(-sincePong)
	a.disconnect(idle - sincePong)
}

// stop closes the page, which logs out, or kills the app.
func (a *app) stop(logsOut bool) {
	if logsOut {
		a.say(&invitation.Up{Logout: true})
	}
	a.stopped = true
	a.disconnect(0)
}

func (a *app) say(up *invitation.Up) {
	if n, conn := a.node, a.conn; n != nil {
		a.w.after(a.delay, func() { n.do(func() { n.gateway(a, conn, up) }) })
	}
}

func (a *app) receive(conn uint64, down *invitation.Down) {
	if a.member != nil && conn == a.conn && down.Talk == nil {
		defer a.member.receive(down)
	}
	switch {
	case conn != a.conn:
	case down.Welcome != nil:
		a.stamp, a.welcomed = down.Welcome.Stamp, true
		maxAbsence := down.Welcome.MaxAbsence
		if a.w.kinds[a.User] == older {
			maxAbsence = 0
		}
		a.step(func(s *side.Step) { a.machine.Welcome(s, down.Welcome.CallGrace, maxAbsence, 0) })
	case down.Talk != nil:
		if v := down.Talk.View; v != nil && a.User == "mallory" {
			a.w.require(len(v.Peers) == 0 && v.Joined == nil && v.Ticket == "" && v.Roster == nil,
				"a stranger gets the view %+v", *v)
		} else if v != nil && *trace {
			a.w.log("%v gets %v %v %v %v", a.Device, v.Roster, v.Peers, v.End, v.JoinError)
		}
		if down.Talk.Message != nil {
			a.texts++
		}
		a.step(func(s *side.Step) { a.machine.Receive(s, down.Talk) })
	}
}

func (a *app) step(input func(*side.Step)) {
	if a.stopped {
		return
	}
	s := side.Step{Now: a.w.now}
	input(&s)
	for _, t := range s.Frames {
		if t.Leg != nil && t.Leg.End == nil {
			a.last = *t.Leg
		}
		if t.Leg != nil && a.User == "alice" && a.w.aliceLies {
			a.w.exaggerate(t.Leg)
		}
		if t.Leg != nil && a.member != nil {
			a.member.distort(t.Leg)
		}
		a.say(&invitation.Up{Talk: t})
	}
	for _, e := range s.Events {
		if a.member != nil {
			a.member.handle(&e)
			continue
		}
		switch e.Kind {
		case side.Received:
			a.w.require(e.Text != lie, "%v gets a text of a stranger", a.Device)
			a.offerFrom = e.Text
		case side.Joined, side.PeerJoined:
			a.offer()
		default:
		}
	}
	a.w.arm(&a.timer, a.machine.Deadline(), func() { a.step(a.machine.Tick) })
}

func (a *app) newLeg() {
	role, peer := invitation.Caller, invitation.User("bob")
	if a.User == "bob" {
		role, peer = invitation.Callee, "alice"
	}
	a.legID = a.w.Uint32() | 1
	if a.leg = a.machine.NewLeg(a.legID, role, peer); a.w.kinds[a.User] == modern {
		a.leg.AllowJoin(false, "")
	}
}

func (a *app) offer() { a.step(func(s *side.Step) { a.machine.Send(s, fmt.Sprint(a.legID), a.leg) }) }

func (a *app) hangUp() { a.step(func(s *side.Step) { a.leg.HangUp(s, "") }) }

// join asks for the seat of a leg, as soon as the app is logged in.
func (a *app) join(replaces uint32) {
	if !a.welcomed && !a.stopped {
		a.w.after(10*time.Millisecond, func() { a.join(replaces) })
		return
	}
	a.w.log("%v joins", a.Device)
	a.newLeg()
	a.step(func(s *side.Step) { a.leg.Join(s, callID, replaces, true) })
}

// listed returns the leg that the user's list of ongoing calls has, or 0.
func (w *world) listed(user invitation.User) (legID uint32) {
	w.atHomes(user, func(h *call.Home, s *call.Step) {
		for _, c := range h.Calls(s) {
			if c.Ongoing != nil {
				legID = c.Ongoing.LegID
			}
		}
	})
	return legID
}

func (a *app) talks() bool { return !a.stopped && a.leg != nil && a.leg.Answered() && !a.leg.Over() }

func (a *app) hasMedia() bool {
	return a.talks() && !a.tunnel && slices.ContainsFunc(a.w.apps, func(o *app) bool {
		return o.talks() && !o.tunnel && o.offerFrom == fmt.Sprint(a.legID) && a.offerFrom == fmt.Sprint(o.legID)
	})
}

// mediaDelay is how long an app takes at most to notice a change of its media.
const mediaDelay = 3 * time.Second

func (a *app) watchMedia() {
	if a.member != nil {
		a.member.watchMedia()
		return
	}
	if a.w.kinds[a.User] != modern || a.stopped || a.leg != nil && a.leg.Over() {
		return
	}
	if a.talks() {
		a.step(func(s *side.Step) { a.leg.ReportMedia(s, a.hasMedia()) })
	}
	a.w.after(mediaDelay, a.watchMedia)
}
