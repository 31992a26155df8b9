package sim

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// arrival is a message or event in flight. Machines and phones send only data, which the explorer can copy and compare.
type arrival interface{ arrive(w *World) }

// script is an event that a test has scheduled.
type script func()

func (do script) arrive(*World) { do() }

// onNode is a function that runs on a node.
type onNode struct {
	at *node
	do func()
}

func (a onNode) arrive(*World) {
	if a.at.ready(a) {
		a.do()
	}
}

// messageArrives is a message between machines. Its times are on the receiving node's clock.
type messageArrives struct {
	at      *node
	message *facts.Message
}

func (a messageArrives) arrive(*World) {
	if a.at.ready(a) {
		a.at.receive(a.message)
	}
}

type toInvitationArrives struct {
	at      *node
	message *home.ToInvitation
}

func (a toInvitationArrives) arrive(*World) {
	if a.at.ready(a) {
		a.at.ToInvitation(a.message)
	}
}

// undeliveredArrives is a message that returns to its sender because the invitation that it was for has ended.
type undeliveredArrives struct {
	at      *node
	message *home.ToInvitation
}

func (a undeliveredArrives) arrive(*World) {
	if a.at.ready(a) {
		a.at.Undelivered(a.message)
	}
}

type toHomeArrives struct {
	at      *node
	message *home.ToHome
}

func (a toHomeArrives) arrive(*World) {
	if a.at.ready(a) {
		a.at.ToHome(a.message)
	}
}

type loginArrives struct {
	at    *node
	from  *handset
	conn  uint64
	login *invitation.Login
	legs  []*protocol.Leg
	came  Time // when it reached the node, which may have been suspended; 0: now
}

func (a loginArrives) arrive(w *World) {
	n, p := a.at, a.from
	if a.came == 0 {
		a.came = w.now
	}
	switch {
	case !n.ready(a):
	case w.now.Sub(a.came) <= home.MaxPause || w.mutant.KeepWaiting:
		n.connect(p.device(), a.conn, 0, a.login, a.legs...)
	case p.Conn == a.conn: // the node was suspended for too long, so the phone connects again
		p.disconnect(0, w.ms(20, 1000))
	}
}

type upArrives struct {
	at   *node
	from *handset
	conn uint64
	up   *protocol.Up
}

func (a upArrives) arrive(w *World) {
	n, d := a.at, a.from.device()
	if n.ready(a) && n.fromDevice(d, a.conn, a.up) && a.up.Logout && w.mutant.HangUp {
		w.toDevice(a.conn, &protocol.Down{Ending: &protocol.Ending{End: invitation.EndLoggedOut}})
		n.lose(d, a.conn, 0)
	}
}

type downArrives struct {
	to   *handset
	conn uint64
	down *protocol.Down
}

func (a downArrives) arrive(w *World) {
	if p := a.to; p.Conn == a.conn && !p.missesWelcome(a.down) {
		p.Now = p.clock()
		w.judgeNotice(p, a.down.Notice)
		w.judgeCalleeEnding(p, a.down.Notice)
		w.judgeCallerEnding(p, a.down.Notice)
		if w.mutant.Phone != nil {
			p.handle(w.mutant.Phone(p, a.down))
			return
		}
		p.talker.expect(a.down)
		p.handle(p.Take(a.down))
		p.talker.receive(a.down)
	}
}

// lossArrives makes a node notice that a connection has ended.
type lossArrives struct {
	at     *node
	device facts.Device
	conn   uint64
}

func (a lossArrives) arrive(*World) {
	if a.at.ready(a) {
		a.at.Disconnect(a.device, a.conn)
	}
}

// phoneArrives makes a phone connect.
type phoneArrives struct{ phone *handset }

func (a phoneArrives) arrive(*World) { a.phone.connect() }

// memberCheck makes a node update its view of the members.
type memberCheck struct{ node *node }

func (a memberCheck) arrive(*World) { a.node.checkMembers() }

// after calls do after a time.
func (w *World) after(d time.Duration, do func()) { w.later(d, script(do)) }

// later schedules an arrival after a time.
func (w *World) later(d time.Duration, a arrival) {
	if w.explorer != nil {
		w.explorer.post(false, a)
		return
	}
	if w.events++; w.events > w.eventLimit {
		w.fail(Endless, "more than %d events", w.eventLimit)
		return
	}
	w.queue.push(event{w.now.Add(max(d, 0)), w.events, a})
}

// inOrder schedules an arrival after a time, but not before earlier arrivals between the same two parties.
func (w *World) inOrder(from, to any, d time.Duration, a arrival) {
	if w.explorer != nil {
		w.explorer.post(true, a)
		return
	}
	at := max(w.now.Add(d), w.arrivals[pair{from, to}]+1)
	w.arrivals[pair{from, to}] = at
	w.later(at.Sub(w.now), a)
}
