package sim

import (
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/sim/phone"
	"github.com/ringfleet/ringfleet/invitation"
)

// Mutant breaks a rule of the machines or phones, to show that the simulator detects it. The zero value breaks nothing.
type Mutant struct {
	Message      func(*node, *facts.Message) bool            // called before each message is sent; false drops it
	ToInvitation func(*node, *home.ToInvitation)             // called for each message from a home to an invitation
	View         func(*home.View)                            // called for each new view
	Phone        func(*handset, *protocol.Down) phone.Output // replaces how a phone handles a message
	Login        func(*invitation.Login)                     // called for each login of a phone
	// after a pause, a node still processes the logins that waited during the pause
	KeepWaiting bool
	HangUp      bool // a node closes the connection of a device that logs out
	// a new directory assumes at once that all devices have registered
	TrustsAtOnce bool
	TrustsClock  bool // a phone does not compare its clocks after a sleep
	OneByOne     bool // phones send the invitations of a group as separate ones

	Talk TalkMutant
	Pace PaceMutant
}

// Result is the result of a world.
type Result struct {
	Failure  Failure   // the first one
	Findings []Finding // all failures, with their causes
	Allowed  map[Allowance]bool
	Calls    int
	Ends     map[string]int // how often callers received each outcome
	Loss     float64        // rate at which messages between nodes are lost
	Faults   int            // number of faults of nodes
}

// maxFaults is the maximum number of faults of nodes in a world.
const maxFaults = 2

// Run simulates the world of a seed for 12 minutes of its own time. trace may be nil.
func Run(seed uint64, m Mutant, trace io.Writer) Result {
	return draw(seed, m, trace).finish(12 * time.Minute)
}

// finish simulates the world for a time, and judges it.
func (w *World) finish(d time.Duration) Result {
	w.run(d)
	w.judgeAll()
	return w.result()
}

// result returns what has happened in the world so far.
func (w *World) result() Result {
	r := Result{Failure: w.failure, Calls: len(w.calls), Ends: map[string]int{}, Loss: w.loss, Faults: w.faults}
	r.Allowed = w.allowed
	if w.history != nil {
		r.Findings = w.history.findings
	} else if w.failure.Kind != "" {
		r.Findings = []Finding{{Failure: w.failure}}
	}
	for _, c := range w.calls {
		part := c.parts[c.from]
		r.Ends[fmt.Sprint(part.End, " ", part.Reason)]++
	}
	return r
}

// draw returns the world of a seed, with everything scheduled that will happen in it.
func draw(seed uint64, m Mutant, trace io.Writer) *World {
	r := rand.New(rand.NewPCG(seed, 3))
	faults := r.IntN(maxFaults + 1)
	w := newWorld(seed, 3+r.IntN(3), m, trace)
	w.history = &history{world: w}
	w.single = w.IntN(4) == 0
	w.loss = float64(w.IntN(4)) * 0.1
	for _, n := range w.nodes {
		n.newDirectory()
		if faults == 0 { // large clock differences are allowed only if no part of the directory can be lost
			n.wallClock *= 3600
		}
	}
	users := []invitation.User{"alice", "bob", "carol", "dave"}[:2+w.IntN(3)]
	for _, u := range users {
		for i := range 1 + w.IntN(2) {
			p := w.phone(u, invitation.Device(fmt.Sprint("d", i)))
			if w.IntN(4) == 0 {
				w.after(w.ms(0, 8000), p.connect)
			} else {
				p.connect()
			}
		}
	}
	w.drawPhones()
	for range 1 + w.IntN(3) {
		w.drawCall(users)
	}
	for range faults {
		w.drawFault(w.IntN(len(w.nodes)))
	}
	if r.IntN(4) == 0 {
		w.drawGroup(users)
	}
	if r.IntN(4) == 0 {
		w.drawBusy()
	}
	if r.IntN(4) == 0 {
		w.drawCrossing()
	}
	if r.IntN(4) == 0 {
		w.drawBadLine()
	}
	if r.IntN(4) == 0 {
		w.drawLargeUser()
	}
	if r.IntN(4) == 0 {
		w.drawLiar(users)
	}
	return w
}

// soon returns one of a few moments, so that many things happen at almost the same time.
func (w *World) soon() time.Duration { return time.Duration(1+w.IntN(4))*time.Second + w.ms(0, 80) }

func (w *World) anyPhone() *handset { return w.phones[w.IntN(len(w.phones))] }

// drawPhones makes phones log out, restart and lose their connections.
func (w *World) drawPhones() {
	if w.IntN(4) == 0 {
		p := w.anyPhone()
		w.after(w.soon(), func() {
			if p.Conn != 0 {
				w.log("%s/%s logs out", p.User, p.Device)
				p.handle(p.Logout())
			}
		})
	}
	if w.IntN(4) == 0 {
		w.after(w.soon(), w.anyPhone().restart)
	}
	for range w.IntN(3) {
		p := w.anyPhone()
		if w.IntN(2) == 0 { // it changes networks: the node notices late that the connection is gone
			w.after(w.soon(), func() { p.disconnect(w.ms(0, 25000), w.ms(20, 500)) })
		} else {
			w.after(w.soon(), func() { p.disconnect(w.ms(0, 500), w.ms(20, 8000)) })
		}
	}
}

// drawCall makes a phone call a user. Some of the callee's devices answer.
func (w *World) drawCall(users []invitation.User) {
	p, to := w.anyPhone(), users[w.IntN(len(users))]
	if to == p.User {
		return
	}
	var timers invitation.Timers
	if w.IntN(2) == 0 { // short timers, which race with everything else
		timers.Expire, timers.AcceptWindow = w.ms(2000, 5000), w.ms(1000, 3000)
	}
	p.callAfter(w.ms(1000, 1500), func() {
		c := w.send(p, to, timers)
		for _, callee := range w.phones {
			if callee.User == to && w.IntN(4) > 0 {
				refuse := w.IntN(4) == 0
				w.after(w.soon(), func() { callee.answer(c, refuse) })
			}
		}
		if w.IntN(3) == 0 {
			w.after(w.soon(), c.cancel)
		}
	})
}

func (w *World) drawFault(i int) {
	at := w.soon()
	switch w.IntN(5) {
	case 0:
		w.after(at, func() { w.kill(i, w.ms(1, 300)) })
	case 1:
		w.after(at, func() { w.kill(i, w.ms(300, 20000)) })
	case 2:
		w.after(at, func() { w.drain(i) })
	case 3:
		w.after(at, func() { w.suspend(i, w.ms(500, 12000)) })
	case 4:
		w.after(at, func() { w.cut(i, w.ms(500, 12000)) })
	}
}

// answer accepts or refuses the call, if the phone rings.
func (p *handset) answer(c *call, refuse bool) {
	l := p.Line(c.id, invitation.Callee)
	if l == nil || p.asleep {
		return
	}
	p.Now = p.clock()
	p.world.log("%s/%s answers %s, refuses: %v", p.User, p.Device, shortID(c.id), refuse)
	if refuse {
		out, _ := p.Refuse(l, "no")
		p.handle(out)
		return
	}
	out, _ := p.Accept(l, "yes")
	p.handle(out)
}

// cancel cancels the call.
func (c *call) cancel() {
	p := c.from
	if l := p.outgoing(c.id); l != nil && !p.asleep {
		p.world.log("%s/%s cancels %s", p.User, p.Device, shortID(c.id))
		out, _ := p.Cancel(l)
		p.handle(out)
	}
}
