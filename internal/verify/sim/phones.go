package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/sim/phone"
	"github.com/ringfleet/ringfleet/invitation"
)

// handset is a phone of the world: the app and its connection.
type handset struct {
	*phone.Phone
	world      *World
	node       *node // the node that it is connected to; nil: none
	since      Time
	loggedInAt Time                 // when the app was started
	killedAt   Time                 // 0: it runs
	logsOut    bool                 // it logs out as soon as it is connected
	answered   invitation.CallError // the error of the last answer
	busy       facts.Busy           // as its user has set it
	busyAt     Time                 // when the user set the busy state; 0: never
	missed     []invitation.ID      // calls that were refused because the user was busy

	welcomesToMiss int  // how often its connection may still break just before a Welcome
	smallLogin     bool // its Login holds at most one report
	reportedAt     Time // when it last sent the reports that its Login could not hold

	talker *talker // nil: the app uses invitations only
	// latency is how much longer than usual its messages take. The end of a connection takes twice as long, so that it
	// arrives after the last message.
	latency      time.Duration
	blocked      bool     // it reaches no node
	awayUntil    Time     // it does not connect before this time
	longAbsences []period // when it could not connect; see noteAbsence

	// A phone sleeps once at most (sleep.go).
	asleep  bool
	sleptOn *node         // the node that it was connected to
	slept   time.Duration // for how long its clock stops
	wokeAt  Time
}

func (w *World) phone(user invitation.User, name invitation.Device) *handset {
	p := &handset{Phone: phone.New(user, name), world: w}
	w.phones = append(w.phones, p)
	w.talks.equipPhone(p)
	return p
}

func (p *handset) device() facts.Device { return facts.Device{User: p.User, Name: p.Device} }

// outgoing returns the phone's line for an invitation that it has sent, nil if there is none.
func (p *handset) outgoing(id invitation.ID) *phone.Line {
	for _, l := range p.Lines() {
		if l.Local != nil && invitation.NewID(p.User, p.Device, l.Key) == id {
			return l
		}
	}
	return nil
}

// connect connects the phone to any node that accepts clients.
func (p *handset) connect() {
	w := p.world
	if p.node != nil || p.Over || p.asleep {
		return
	}
	if w.now < p.awayUntil {
		w.later(p.awayUntil.Sub(w.now), phoneArrives{p})
		return
	}
	var to []*node
	for _, n := range w.nodes {
		if n.up && !n.refuses && !n.suspended && !n.cutOff {
			to = append(to, n)
		}
	}
	if len(to) == 0 || p.blocked || w.balancerDown {
		p.noteAbsence(time.Second)
		w.later(time.Second, phoneArrives{p})
		return
	}
	p.connectTo(to[w.IntN(len(to))])
}

func (p *handset) connectTo(n *node) {
	w := p.world
	w.connections++
	conn := w.connections
	p.node, p.since, p.Now = n, w.now, p.clock()
	if p.Stamp == 0 {
		p.loggedInAt = w.now
	}
	w.history.noteConnected(p, n)
	login := p.Login(conn)
	p.limitLogin(login)
	if w.mutant.Login != nil {
		w.mutant.Login(login)
	}
	login.Busy = p.busyNow()
	login.Groups = p.talker.knowsGroups()
	var legs []*protocol.Leg
	if login.Resume && conn%3 != 0 { // legs in the login are optional, so some logins have none
		legs = p.talker.loginLegs()
	}
	w.log("%s/%s connects to %s, connection %d", p.User, p.Device, n.name(), conn)
	w.inOrder(p, conn, p.delay(), loginArrives{at: n, from: p, conn: conn, login: login, legs: legs})
	for _, up := range p.Repeat() {
		for _, c := range w.calls {
			if up.Call.Request == protocol.Send && c.id == invitation.NewID(p.User, p.Device, up.Call.Key) {
				c.againAt = w.now
			}
		}
		p.send(&up)
	}
	if p.logsOut {
		p.handle(p.Logout())
	}
}

// connect passes a login to the device's home. age is the time since the login's connection was opened.
func (n *node) connect(d facts.Device, conn uint64, age time.Duration, login *invitation.Login, legs ...*protocol.Leg) {
	n.Connect(d, n.wallClockAt(0), conn, age, login, legs...)
}

// delay returns how long a message takes between the phone and its node.
func (p *handset) delay() time.Duration { return p.latency + p.world.ms(1, 10) }

// send sends a message from the phone to its node.
func (p *handset) send(up *protocol.Up) {
	conn, n := p.Conn, p.node
	if conn == 0 {
		return
	}
	p.world.inOrder(p, conn, p.delay(), upArrives{n, p, conn, up})
}

// toDevice sends a message from a node to the phone with this connection.
func (w *World) toDevice(conn uint64, d *protocol.Down) {
	if receive := w.scripted[conn]; receive != nil {
		receive(d)
	}
	for _, p := range w.phones {
		if p.Conn == conn {
			w.inOrder(conn, p, p.delay(), downArrives{p, conn, d})
		}
	}
}

// handle checks the phone's events and results, and sends its messages.
func (p *handset) handle(out phone.Output) {
	w := p.world
	for _, r := range out.Results {
		w.answered(p, r)
	}
	for i := range out.Events {
		w.judge(p, &out.Events[i])
	}
	for _, r := range out.Results {
		w.judgeWon(p, r)
	}
	for i := range out.Ups {
		w.noteReport(out.Ups[i].Word)
		p.talker.beforeRequest(out.Ups[i].Call)
		p.send(&out.Ups[i])
	}
	p.talker.follow(out.Events)
	if out.Ending == nil {
		return
	}
	w.log("%s/%s: its connection is ended: %v", p.User, p.Device, out.Ending.End)
	p.node = nil
	p.talker.disconnected()
	w.judgeEnd(p, out.Ending.End)
	if out.Ending.End.Reconnect() {
		w.later(w.ms(50, 1000), phoneArrives{p})
	} else {
		p.endSession()
	}
}

// endSession ends the invitations and calls of an app whose login is over.
func (p *handset) endSession() {
	p.handle(p.GiveUp())
	p.talker.sessionEnded()
}

// awaitsReport reports whether a phone that logs out has confirmed or accepted an invitation, and does not know yet
// that the other side was told. Such a phone reconnects to send its report, as package client does.
func (p *handset) awaitsReport() bool {
	return slices.ContainsFunc(p.Lines(), func(l *phone.Line) bool {
		return l.Local != nil && l.Local.Confirmed() != "" && !l.Local.State().Terminal() ||
			l.Remote != nil && l.Remote.State() == invitation.RemoteAccepted
	})
}

// disconnect breaks the connection. The argument `learns` is the delay until the node notices, and `again` is the delay
// until the phone reconnects.
func (p *handset) disconnect(learns, again time.Duration) {
	w, n, conn := p.world, p.node, p.Conn
	if n == nil {
		return
	}
	w.log("%s/%s loses its connection", p.User, p.Device)
	p.Lose()
	p.node = nil
	p.talker.disconnected()
	if p.Over { // it was logging out
		if p.awaitsReport() {
			p.Over, p.logsOut = false, true
		} else {
			p.endSession()
		}
	}
	if again >= longAbsence {
		p.noteAbsence(again)
	}
	n.lose(p.device(), conn, learns+2*p.latency)
	w.later(again, phoneArrives{p})
}

// lose makes a node notice, after a time, that a connection is gone.
func (n *node) lose(d facts.Device, conn uint64, after time.Duration) {
	n.world.later(after, lossArrives{n, d, conn})
}

// restart restarts the app, which forgets everything.
func (p *handset) restart() {
	w := p.world
	var learns time.Duration
	if p.node != nil {
		learns = w.ms(0, 500)
	}
	p.kill(learns)
	w.log("%s/%s: the app is started again", p.User, p.Device)
	w.after(w.ms(20, 3000), w.phone(p.User, p.Device).connect)
}

// kill kills the app. The argument `learns` is the delay until its node notices.
func (p *handset) kill(learns time.Duration) {
	w, n, conn := p.world, p.node, p.Conn
	w.log("%s/%s: the app is killed", p.User, p.Device)
	p.Lose()
	p.node, p.Over = nil, true
	p.killedAt = cmp.Or(p.killedAt, w.now)
	p.talker.killed()
	if n != nil {
		n.lose(p.device(), conn, learns+2*p.latency)
	}
	for _, c := range w.calls {
		c.forget(p)
	}
}
